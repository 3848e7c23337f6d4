/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides who makes the automatic backups, when, and who keeps copies. Pure. */

#include "lib/model/record/cluster.h"

/* How many copies there are, and how often a backup is made. */
enum {
        BACKUP_COPIES = 2,
        BACKUP_INTERVAL_S = 24 * 60 * 60,
        BACKUP_INTERIM_S = 3 * 60, /* the least time from any backup to an interim one */
        BACKUP_SKEW_S = 60 * 60,   /* a backup dated further ahead than this counts as overdue */
};

/* The machines that have joined by token, by ID. */
typedef struct BackupMachines {
        StrList admitted; /* have a key that is not revoked */
        StrList present;  /* admitted machines that are in the cluster and not leaving; sorted */
} BackupMachines;

/* Free the lists. */
void backup_machines_done(BackupMachines *machines);

/* Which member of a replicated store makes the backups: the same as before while it is present, else
 * preferably one that keeps copies. Returns its ID, borrowed, or NULL if no member is present. */
const char *backup_choose_maker(const ClusterRecord *cluster, const BackupMachines *machines);

/* Fill an empty list with the machines that are to keep copies of the backups of `maker`. Machines that
 * already keep copies come first. Then come the store's members, which have the authorities' keys
 * anyway. A missing machine stays in the list only if no other can replace it. Returns 0 or -ENOMEM. */
[[nodiscard]] int backup_choose_copies(const ClusterRecord *cluster, const char *maker,
                                       const BackupMachines *machines, StrList *copies);

/* May this machine delete its backups, the newest of which was made at `at_s`? Only if the record
 * names enough other machines for copies, and is not older than that backup. The record in a
 * restored store may be older. */
bool backup_is_relieved(const ClusterBackup *backup, const char *machine, uint64_t at_s);

/* Seconds until the interval after a backup has passed; 0 = now. `at_s` is its time, or 0 if none. */
uint64_t backup_due_in_s(uint64_t at_s, uint64_t interval_s, uint64_t now_s);
