/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What fleetd and fleet-quadlet exchange. Each Quadlet unit of the machine has a folder with the
 * files named here.
 *
 * A generated service carries the Quadlet file that it was generated from, in comments, and a
 * checksum. So one file, replaced atomically, records what systemd runs and which content of the
 * cluster that is. */

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"

/* Written by fleetd: the sources, as host_prepare() takes them. A network with Span=true is followed by
 * a source whose name begins with SPAN_SOURCE_PREFIX, and whose text is its number. */
static const char generated_sources[] = "sources";

/* Written by fleet-quadlet: the service; why it was refused; why it cannot start yet. */
static const char generated_service[] = "service";
static const char generated_refusal[] = "refusal";
static const char generated_delay[] = "delay";

/* Written by fleetd, unless the store is out of reach: what the cluster knows of the unit's image and
 * volumes, in the lines below. */
static const char generated_known[] = "known";

/* Beginnings of lines, in that file and in a service. A pin is "KEY DIGEST ID": the image for the
 * versions that have this key (programs/quadlet/image.c). A volume is "NAME:PATH"
 * (lib/unit/data/image-volumes.h). */
static const char generated_pin[] = "# It runs ";
static const char generated_volume[] = "# It keeps ";

/* Whole lines. In a service: it has the lines above, if any apply. In `known`: a restart asks for the
 * newest image; the unit is loaded already, and must stay as it is; or this is a revert or rollback. */
static const char generated_examined[] = "# Its image was examined.";
static const char generated_restart[] = "# It is restarted.";
static const char generated_adoption[] = "# It is adopted.";
static const char generated_way_back[] = "# It goes back.";

/* From fleet-quadlet, after a start has failed: podman's error line as plain text, or nothing. */
static const char generated_error[] = "error";

/* Append the text of `service` with a header that has the name and text of its Quadlet file, and a
 * checksum. Errors as buf_append(). */
[[nodiscard]] int generated_seal(const char *name, const char *source, const char *service,
                                 Buf *out);

/* Was this text generated from the Quadlet unit `name`? If `name` is NULL, any unit matches. */
bool generated_is_of(const char *text, const char *name);

/* Replace the text of a generated service by that of its Quadlet file, in place. Returns false, and
 * changes nothing, if the text is not a generated service or was edited. */
bool generated_unseal(char *text);

/* Append the rest of each line that has this beginning. Returns 0 or -ENOMEM. */
[[nodiscard]] int generated_list(const char *text, const char *beginning, StrList *list);

/* Append a line with this beginning for each item. Errors as buf_append(). */
[[nodiscard]] int generated_print(const char *beginning, const StrList *list, Buf *out);

/* Does the text have this line? */
bool generated_says(const char *text, const char *line);

/* The first of `pins` that has the key with which `pin` begins, or NULL. */
const char *generated_find_pin(const StrList *pins, const char *pin);
