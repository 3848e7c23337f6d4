/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* ReloadOn= in a unit file: the attached files (attached.h) that the service reads again when it is
 * reloaded. change.h says what follows for an update. */

#include "lib/base/collections/strlist.h"
#include "lib/unit/unit-file.h"

/* Append the files and directories of ReloadOn=, named as on the machine. The caller frees the list in
 * any case. Returns 0, -ENOMEM, or -EINVAL with the reason. */
int reload_on_read(const UnitFile *file, StrList *ret_names, Diag *diag);

/* Is this option a File= that is one of these names, or within one? */
bool reload_on_covers(const StrList *names, const UnitOption *option);

/* Check that a reload can deliver those files. Returns 0, -ENOMEM, or -EINVAL with the reason. */
int reload_on_check(const UnitFile *file, Diag *diag);
