/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/backup/plan.h"

void backup_machines_done(BackupMachines *machines) {
        strlist_done(&machines->admitted);
        strlist_done(&machines->present);
}

const char *backup_choose_maker(const ClusterRecord *cluster, const BackupMachines *machines) {
        const char *chosen = NULL;
        int best = 0;

        for (size_t i = 0; i < cluster->n_members; i++) {
                const char *id = cluster->members[i].machine;
                const int rank = streq_optional(id, cluster->backup.machine)
                                         ? 3
                                         : 1 + strlist_has(&cluster->backup.copies, id);

                if (rank > best && strlist_has(&machines->present, id) &&
                    !strlist_has(&cluster->removed, id)) {
                        best = rank;
                        chosen = id;
                }
        }
        return chosen;
}

static int offer(StrList *copies, const char *id, const char *maker, const StrList *eligible) {
        if (copies->n_items == BACKUP_COPIES || streq(id, maker) || !strlist_has(eligible, id))
                return 0;
        return strlist_add_once(copies, id);
}

int backup_choose_copies(const ClusterRecord *cluster, const char *maker,
                         const BackupMachines *machines, StrList *copies) {
        const StrList *former = &cluster->backup.copies, *present = &machines->present;
        int r = 0;

        for (size_t i = 0; r == 0 && i < former->n_items; i++)
                r = offer(copies, former->items[i], maker, present);
        for (size_t i = 0; r == 0 && i < cluster->n_members; i++)
                r = offer(copies, cluster->members[i].machine, maker, present);
        for (size_t i = 0; r == 0 && i < present->n_items; i++)
                r = offer(copies, present->items[i], maker, present);
        for (size_t i = 0; r == 0 && i < former->n_items; i++)
                r = offer(copies, former->items[i], maker, &machines->admitted);
        strlist_sort(copies);
        return r;
}

bool backup_is_relieved(const ClusterBackup *backup, const char *machine, uint64_t at_s) {
        return backup->copies.n_items >= BACKUP_COPIES && !strlist_has(&backup->copies, machine) &&
               !streq_optional(backup->machine, machine) && backup->at_s >= at_s;
}

uint64_t backup_due_in_s(uint64_t at_s, uint64_t interval_s, uint64_t now_s) {
        if (at_s == 0 || at_s > now_s + BACKUP_SKEW_S || now_s >= at_s + interval_s)
                return 0;
        return at_s + interval_s - now_s;
}
