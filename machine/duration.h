/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include <stdint.h>

/* Parse a duration like Go's time.ParseDuration, whose format fleet's configuration uses (section 8
 * of tests/compatibility.md): one or more numbers, each with an optional fraction and a unit (ns,
 * us, ms, s, m or h), as in "30s", "1m30s", "1.5h"; or "0". Fractions of a microsecond are dropped.
 * Returns 0, -EINVAL, or -ERANGE if it is negative or longer than UINT64_MAX nanoseconds (584
 * years). */
int duration_parse(const char *text, uint64_t *ret_us);
