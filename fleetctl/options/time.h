/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Points in time as people type them. */

#include <stdint.h>

/* Parse a timestamp of systemd.time(7) into milliseconds since the epoch, at least 1: "-2h", "2 hours
 * ago", "03:12", "yesterday", "2026-03-01 03:12:30", "@1771000000". Also "yesterday 22:00", "Mar 01
 * 03:12:30" as journals print it, and RFC 3339. Times are local unless a zone follows. Returns 0 or
 * -EINVAL. */
int time_parse(const char *text, uint64_t now_ms, uint64_t *ret_ms);
