/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* After= a unit that is active early (CheckSpec.is_active_early). systemd ends the start of such a unit
 * before its check has passed. So a drop-in orders the later unit after fleet-after@NAME.service as
 * well, which waits for the check (programs/health/after.c). That holds whoever starts the two.
 *
 * That service ends at once if NAME has no such check, so a drop-in that is left over does no harm. */

#include "lib/host/systemd/private.h"

/* Write or remove the drop-in of the unit with this file; NULL = it is being removed. Returns 1 if the
 * drop-in has changed, 0, or a negative errno. */
int systemd_after_bind(HostSystemd *host, const char *name, const UnitFile *file);

/* The same for a unit that is in place. A file that cannot be read changes nothing. */
int systemd_after_renew(HostSystemd *host, const char *name);
