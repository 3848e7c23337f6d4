/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides the values of a folder's variables from its set's releases, so that none changes unasked
 * (docs/reference/folder.md). Pure. */

#include "fleetctl/plan/intent.h"

/* Note the variables of --reset-var. Appends a fault for one that has no default, or is also given. */
void values_reset(Intent *intent, const StrList *names, StrList *ret_faults);

/* Give the deployable variables that no flag has set their deployed values, and call
 * variables_finish(). The intent must have its cluster. Sets `kept_from` and `kept_by_units`.
 * Another variable that was given a value, and would return to its default unasked, is a fault. */
void values_finish(Intent *intent, const ReleasesRecord *releases, StrList *ret_faults);

/* The same for the instances that scaled_adopt() has added since. */
void values_finish_scaled(Intent *intent, const ReleasesRecord *releases);

/* Append "NAME=VALUE" for each deployable variable whose value can be read from this content of a unit,
 * by the uses that the releases have recorded. */
void values_of_content(const ReleasesRecord *releases, const char *unit, const UnitFile *file,
                       StrList *ret_values);

/* After a restore, the releases have the backup's values. Returns -ESTALE with a message if the changes
 * would replace a version that the store lacks by one with a deployable value that is not `given`. */
[[nodiscard]] int values_check_restored(const Intent *intent, const StrList *given, Diag *diag);

/* Has a failed deployment left the unit's service with this "NAME=VALUE", as its former one fails? */
bool values_cannot_return(const ReleasesRecord *releases, const char *unit, const char *value);

/* Does `text` come from substituting some image tags for the variables in `use`? */
bool values_fit(const char *use, const char *text);
