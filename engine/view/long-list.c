/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/view/long-list.h"

#include <assert.h>

enum {
        /* Limits a page: two are in memory beside the view, but many small ones take etcd longer. */
        PAGE_BYTES_PER_UNIT = 8,
        UNITS_PER_SPLIT = 2048,  /* on average; the longest range has about six times as many */
        MACHINES_PER_SPLIT = 16, /* used for a standby whose view has too few units to split by */
};

struct LongListRun {
        RegistryFollow follow;
        void *owner;
        StrList units;
        StrList machines;
};

static void run_free(LongListRun *run) {
        registry_follow_stop(&run->follow);
        strlist_done(&run->units);
        strlist_done(&run->machines);
        free(run);
}

/* Takes the first `n` keys, which in a hash map are a random sample. Returns 0 or -ENOMEM. */
static int take_sample(const HashMap *map, size_t n, StrList *ret_keys) {
        int r = 0;

        for (HashNode *node = hash_map_first(map); r == 0 && node && ret_keys->n_items < n;
             node = hash_map_next(map, node))
                r = strlist_add(ret_keys, node->key);
        strlist_sort(ret_keys);
        return r;
}

/* The keys of in-set/ begin with the names of sets, which the view does not have. */
static const StrList *splits_of(const LongListRun *run, RecordKind kind) {
        if (kind == RECORD_IN_SET)
                return NULL;
        return kind == RECORD_SCHEDULE ? &run->machines : &run->units;
}

int long_list_start(LongList *list, const RecordKind *kinds, size_t n_kinds,
                    const RegistryFollowFns *fns, void *owner) {
        const Cluster *cluster = list->cluster;
        const size_t n_splits = cluster->units.n_nodes / UNITS_PER_SPLIT;
        const size_t n_machine_splits = n_splits > 0 || !cluster->is_mirror
                                                ? n_splits
                                                : cluster->machines.n_nodes / MACHINES_PER_SPLIT;
        RegistryFollowKey keys[LONG_LIST_KINDS_MAX];
        LongListRun *run;
        int r;

        assert(n_kinds <= LONG_LIST_KINDS_MAX);

        if (list->run)
                return -EBUSY;
        run = calloc(1, sizeof(*run));
        if (!run)
                return -ENOMEM;

        for (size_t i = 0; i < n_kinds; i++)
                keys[i] = (RegistryFollowKey){ .key = { .kind = kinds[i] },
                                               .splits = splits_of(run, kinds[i]),
                                               .is_list_only = true };
        r = take_sample(&cluster->units, n_splits, &run->units)
                ?: take_sample(&cluster->machines, n_machine_splits, &run->machines)
                ?: registry_follow_start(list->registry, &run->follow, keys, n_kinds, fns);
        if (r < 0) {
                run_free(run);
                return r;
        }
        registry_follow_limit_pages(&run->follow, cluster->units.n_nodes * PAGE_BYTES_PER_UNIT);
        run->owner = owner;
        list->run = run;
        return 0;
}

void *long_list_owner(RegistryFollow *follow) {
        return container_of(follow, LongListRun, follow)->owner;
}

bool long_list_stop(LongList *list, const void *owner) {
        if (!list->run || list->run->owner != owner)
                return false;
        run_free(TAKE(list->run));
        return true;
}
