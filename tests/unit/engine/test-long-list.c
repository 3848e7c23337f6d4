/* SPDX-License-Identifier: Apache-2.0 */

/* The leader's long lists: they are split, and take turns. */

#include "engine/view/long-list.h"

#include <errno.h>
#include <stdio.h>

#include "engine/view/cluster-private.h"
#include "tests/sim/rig.h"
#include "tests/unit/fault.h"

enum { N_SPLITS = 3, N_UNITS = N_SPLITS * 2048, N_RECORDS = 50 };

typedef struct Reader {
        unsigned n_records;
        bool is_synced;
} Reader;

static void on_record(RegistryFollow *follow, const Record *) {
        ((Reader *)long_list_owner(follow))->n_records++;
}

static void on_synced(RegistryFollow *follow) {
        ((Reader *)long_list_owner(follow))->is_synced = true;
}

static int start(LongList *list, Reader *reader) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };

        return long_list_start(list, &(RecordKind){ RECORD_VERSIONS }, 1, &fns, reader);
}

START_TEST(test_lists_are_split_and_take_turns) {
        Reader first = { 0 }, second = { 0 };
        uint64_t n_answers;
        Cluster cluster;
        LongList list;
        size_t client;
        char name[64];
        Rig rig;

        rig_init(&rig, 1);
        client = rig_connect(&rig);
        cluster_init(&cluster, 1);
        list = (LongList){ rig.registries[client], &cluster };
        for (unsigned i = 0; i < N_UNITS; i++) {
                (void)snprintf(name, sizeof(name), "versions/u%u.service", i);
                ck_assert_ptr_nonnull(cluster_unit(&cluster, name + strlen("versions/")));
                if (i % (N_UNITS / N_RECORDS + 1) == 0)
                        rig_set(&rig, name, "{\"versions\":[]}");
        }
        rig_run_ms(&rig, 1000);

        n_answers = store_answers(rig.stores[client]);
        ck_assert_int_eq(start(&list, &first), 0);
        ck_assert_int_eq(start(&list, &second), -EBUSY);
        ck_assert(!long_list_stop(&list, &second));
        rig_run_ms(&rig, 1000);
        ck_assert(first.is_synced);
        ck_assert_uint_eq(first.n_records, N_RECORDS);
        ck_assert_uint_eq(store_answers(rig.stores[client]) - n_answers, N_SPLITS + 1);

        ck_assert(long_list_stop(&list, &first));
        ck_assert_int_eq(start(&list, &second), 0);
        ck_assert(long_list_stop(&list, &second));
        rig_run_ms(&rig, 1000);
        ck_assert(!second.is_synced);

        cluster_done(&cluster);
        rig_close(&rig, client);
        rig_done(&rig);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_lists_are_split_and_take_turns };

        return tests_run("engine long-list", tests, ELEMENTSOF(tests));
}
