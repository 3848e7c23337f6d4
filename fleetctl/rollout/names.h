/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Several units in a few words: "web@1.service .. web@5.service". Pure. */

#include <stddef.h>

#include "lib/base/buf.h"

/* Append the names, after sorting them naturally (2 before 10): up to two of them, the
 * first and the last of a gapless range, or two and how many more there are. */
void names_print(const char **names, size_t n_names, Buf *out);
