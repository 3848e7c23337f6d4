/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Whole numbers that people write. */

#include <stdint.h>

/* Parse a text of decimal digits, and nothing else. Returns 0, -EINVAL for any other text, or -ERANGE
 * if the number is not from `min` to `max`. After an error, `*ret_number` is unchanged. */
[[nodiscard]] int number_parse_within(const char *text, uint64_t min, uint64_t max,
                                      uint64_t *ret_number);
