/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/reread.h"

#include "engine/view/cluster-refresh.h"

void reread_stop(Reread *reread, bool is_due) {
        (void)long_list_stop(reread->list, reread);
        cluster_compare_end(reread->cluster, 0);
        reread->state = REREAD_IDLE;
        reread->is_due = is_due;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Reread *reread = long_list_owner(follow);

        if (cluster_compare(reread->cluster, record, follow->revision) < 0)
                reread->failed(reread);
}

static void on_synced(RegistryFollow *follow);

static int begin_list(Reread *reread, RereadState state) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        static const RecordKind kinds[] = { RECORD_UNIT, RECORD_PLACEMENT, RECORD_SCHEDULE };
        const size_t first = state == REREAD_LISTING_ASSIGNMENTS ? ELEMENTSOF(kinds) - 1 : 0;
        const size_t end = ELEMENTSOF(kinds) - (reread->state == REREAD_LISTING_ASSIGNMENTS);
        const int r = long_list_start(reread->list, kinds + first, end - first, &fns, reread);

        if (r == 0)
                reread->state = state;
        else if (r != -EBUSY)
                reread->failed(reread);
        return r;
}

static void on_synced(RegistryFollow *follow) {
        Reread *reread = long_list_owner(follow);
        const int64_t revision = follow->revision;

        (void)long_list_stop(reread->list, reread);
        if (reread->state == REREAD_LISTING_ASSIGNMENTS) {
                (void)begin_list(reread, REREAD_LISTING);
                return;
        }
        cluster_compare_end(reread->cluster, revision);
        reread->state = REREAD_SWEEPING;
        reread->cursor = 0;
}

void reread_begin_if_due(Reread *reread) {
        if (!reread->is_due || reread->state != REREAD_IDLE ||
            begin_list(reread, reread->cluster->is_mirror ? REREAD_LISTING_ASSIGNMENTS
                                                          : REREAD_LISTING) < 0)
                return;
        reread->is_due = false;
        cluster_compare_begin(reread->cluster);
}

void reread_turn(Reread *reread) {
        int r;

        if (reread->state != REREAD_SWEEPING || !list_is_empty(&reread->cluster->dirty))
                return;

        r = cluster_compare_sweep(reread->cluster, &reread->cursor);
        if (r < 0) {
                reread->failed(reread);
                return;
        }
        if (r == 0) {
                reread->state = REREAD_IDLE;
                reread->n_done++;
        }
        loop_wake(registry_loop(reread->list->registry));
}
