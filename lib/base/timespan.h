/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Durations. Unit files, flags and fleet.conf all take the forms of systemd.time(7). */

#include <stdint.h>

/* Parse a time span such as "90", "1.5h" or "1min 30s". A number alone is seconds. "infinity" and
 * spans too long to represent give UINT64_MAX. Returns 0 or -EINVAL. */
[[nodiscard]] int timespan_parse(const char *text, uint64_t *ret_us);
