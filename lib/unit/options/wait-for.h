/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* WaitFor= in [X-Fleet]: the units that must be healthy somewhere in the cluster before this one
 * starts. */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum { WAIT_FOR_MAX = 16 /* units that one file names */ };

/* Append the names in WaitFor= that the list lacks, at most WAIT_FOR_MAX. Specifiers are expanded for
 * the unit `name`. An empty value resets the option. Returns 0 or -ENOMEM. */
[[nodiscard]] int wait_for_read(const UnitFile *file, const char *name, StrList *ret_names);

/* Does the file name any unit in WaitFor=? */
bool wait_for_is_used(const UnitFile *file);

/* Check the option. Returns 0, -ENOMEM, or -EINVAL with a message. */
[[nodiscard]] int wait_for_check(const UnitFile *file, Diag *diag);

/* Does `awaited`, a name from the option, mean this unit? "db.service" also means db.container, and a
 * template means its instances. */
bool wait_for_means(const char *awaited, const char *unit);
