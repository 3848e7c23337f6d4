/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The host's part in looking after the data of units. A backend without disks checks nothing. */

#include "lib/host/files/data.h"
#include "lib/host/host.h"

/* Say what the cluster knows of the unit's data; the unit need not be loaded yet. From then on each
 * start, whoever requests it, waits while data is missing. It also applies to a start that waits
 * already, and outlasts this daemon. An ID of 0 ends that. Returns 0 or a negative errno. */
[[nodiscard]] int host_expect_data(Host *host, const char *name, DataExpectation expected);

/* Which data the unit's start waits for, and what to do; or NULL. It is empty while a restore or a move
 * holds the data. When this changes, the unit is reported. Borrowed until the next turn of the loop. */
const char *host_missing_data(const Host *host, const char *name);

/* Likewise, which data the unit lacks after a boot. */
const char *host_data_warning(const Host *host, const char *name);

/* Does this host run real containers? Otherwise host_tell_image() must not be called. */
bool host_has_images(const Host *host);

/* Leave generated_known (lib/host/files/generated.h) for the next host_prepare() of the Quadlet unit;
 * NULL removes it. Returns 0 or a negative errno. */
[[nodiscard]] int host_tell_image(Host *host, const char *name, const char *known);

/* Read the loaded service that was generated from this Quadlet unit. The caller frees it, also after an
 * error. Returns 0 or a negative errno. */
[[nodiscard]] int host_read_service(const Host *host, const char *name, char **ret_text);
