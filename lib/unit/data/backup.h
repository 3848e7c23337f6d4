/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Backup=, BackupKeep= and BackupCommand= in [X-Fleet] (fleet.unit(5)). */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

/* The value of Backup=, or of BackupCommand=; NULL if there is none. Borrowed. Only systemd can tell
 * whether a calendar expression is valid. */
const char *backup_calendar(const UnitFile *file);
const char *backup_command(const UnitFile *file);

/* Append the flags of `restic forget` for BackupKeep= or its default; none for "all". Returns 0,
 * -ENOMEM, or -EINVAL with a message. */
[[nodiscard]] int backup_keep_flags(const UnitFile *file, StrList *flags, Diag *diag);

/* Check the three options. Returns as backup_keep_flags(). */
[[nodiscard]] int backup_check(const UnitFile *file, Diag *diag);
