/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Data that a unit seems to write, but that fleet cannot keep or check for it. Pure. */

#include "lib/base/collections/strlist.h"
#include "lib/unit/unit-file.h"

/* Does the file have Data=disposable? */
bool unit_data_is_disposable(const UnitFile *file);

/* Append a text for each attached path that is mounted writable, and one for the folders in
 * ReadWritePaths= that may have data. Returns 0 or -ENOMEM. */
[[nodiscard]] int undeclared_data_find(const UnitFile *file, const char *name, StrList *warnings);

/* Append a warning for each piece of local data that the machine cannot find before a start, and so
 * does not check; or one if no option names that data. Returns 0 or -ENOMEM. */
[[nodiscard]] int unchecked_data_find(const UnitFile *file, const char *name, StrList *warnings);

/* Are those only warnings? They are if the file has Data=, and for a volume that has its own driver. */
bool unchecked_data_is_accepted(const UnitFile *file, const char *name);
