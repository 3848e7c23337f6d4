/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the backups need from the fleetd of this machine. Functions block, and return 0 or a negative errno
 * with a message: -EAGAIN while fleetd has no store. */

#include "lib/backup/file.h"
#include "programs/admin/backup/plan.h"

/* Fill zeroed lists. */
int backup_ask_machines(BackupMachines *machines, Diag *diag);

/* Make a new generation, with the authorities' files if this machine has them and a secrets key. The
 * caller has the folder's lock. Its name is later than `after_s`, the time of another machine's last
 * backup, and than all names here, even if a clock is wrong. */
int backup_make(uint64_t after_s, char *ret_path, BackupHead *ret_head, Diag *diag);
