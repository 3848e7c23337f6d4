/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Gives the content of a unit in a release other values of the deployable variables. Pure. */

#include "fleetctl/folder/folder.h"
#include "lib/model/record/updates/release.h"

/* Does the release have a deployable variable in the unit's service? */
bool revalue_concerns(const Release *release, const char *unit);

/* Returns the unit's content in `contents`, the contents of `release`, with {{NAME}} in place of each
 * deployable value; or NULL if the release lacks the unit. The caller frees it. */
UnitFile *revalue_pattern(const ReleasesRecord *record, const Release *release,
                          const Folder *contents, const char *unit);

/* Returns the pattern with these values of the release's deployable variables. The caller frees it. */
UnitFile *revalue_expand(const UnitFile *pattern, const Release *release, const StrList *values);

/* Is `file` the pattern with some values, and some versions of its secrets? */
bool revalue_matches(const UnitFile *pattern, const UnitFile *file);

/* Has `file` an option in which the release gives the unit's service a deployable variable? */
bool revalue_is_used(const Release *release, const char *unit, const UnitFile *file);
