/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What fleetd and fleet-quadlet exchange. Each Quadlet unit of the machine has a folder with the
 * files named here.
 *
 * A generated service carries the Quadlet file that it was generated from, in comments, and a
 * checksum. So one file, replaced atomically, records what systemd runs and which content of the
 * cluster that is. */

#include "lib/base/buf.h"

/* Written by fleetd: the sources, as host_prepare() takes them. */
static const char generated_sources[] = "sources";

/* Written by fleet-quadlet: the service; why it was refused; why it cannot start yet. */
static const char generated_service[] = "service";
static const char generated_refusal[] = "refusal";
static const char generated_delay[] = "delay";

/* From fleet-quadlet, empty: it has looked for volumes in the image (lib/host/files/data.h). */
static const char generated_inspected[] = "inspected";

/* From fleet-quadlet, after a start has failed: podman's error line as plain text, or nothing. */
static const char generated_error[] = "error";

/* Append the text of `service` with a header that has the name and text of its Quadlet file, and a
 * checksum. Errors as buf_append(). */
int generated_seal(const char *name, const char *source, const char *service, Buf *out);

/* Was this text generated from the Quadlet unit `name`? If `name` is NULL, any unit matches. */
bool generated_is_of(const char *text, const char *name);

/* Replace the text of a generated service by that of its Quadlet file, in place. Returns false, and
 * changes nothing, if the text is not a generated service or was edited. */
bool generated_unseal(char *text);
