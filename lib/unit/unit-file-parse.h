/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parser of unit files, for code that does not keep every option. Private to lib/unit. */

#include "lib/unit/unit-file.h"

/* A callback that adds an option, or the parts of it that the caller needs, to `file`. The option's
 * strings are valid only during the call. `is_first` means that the option is the first after the
 * header of a section. Returns 0 or -ENOMEM. */
typedef int (*UnitOptionFn)(UnitFile *file, const UnitOption *option, bool is_first);

/* Pass each option of the text to `take`, and set `file->ignored_line`. Returns like
 * unit_file_parse(). */
[[nodiscard]] int unit_file_scan(const char *text, size_t n_bytes, UnitFile *file,
                                 UnitOptionFn take, Diag *diag);
