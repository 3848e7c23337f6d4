/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The subcommands of fleet-admin for backups, as in programs/admin/pki/command.h. */

#include "lib/base/diag.h"

/* What a machine does for the backups. */
typedef enum BackupRole {
        BACKUP_ROLE_NONE,
        BACKUP_ROLE_COPIES, /* it keeps copies */
        BACKUP_ROLE_MAKES, /* it makes them, and has no authority through which others could fetch them */
        BACKUP_ROLE_SHARES, /* it makes them, and others keep copies */
} BackupRole;

/* backup, which fleetd passes on: makes a generation now. */
int command_backup(int argc, char **argv, Diag *diag);

/* backups SOCKET MACHINE GENERATIONS store|client, which fleetd runs (fleetd/jobs/backups.c): does what is
 * due. Whatever the outcome, it prints three numbers: the seconds until it is to run again, or 0 for
 * never; the BackupRole; and the time of the newest backup here, or 0.
 *
 * backups delete: deletes the generations on this machine. */
int command_backups(int argc, char **argv, Diag *diag);
