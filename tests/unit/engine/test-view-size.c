/* SPDX-License-Identifier: Apache-2.0 */

/* The leader has 600 bytes for a unit, and must also hold machines and the pages of a list. */

#include <malloc.h>
#include <stdio.h>

#include "engine/schedule/placement.h"
#include "engine/view/cluster-wanted.h"
#include "lib/base/log.h"
#include "tests/unit/engine/view.h"
#include "tests/unit/fault.h"

enum { MACHINES = 100, TEMPLATES = 4, UNITS = 4000, UNIT_MAX_BYTES = 460 };

static const char options[] = "Spread=rack\nConflicts=%p-backup.service";

/* With sanitizers it is 0, and test_sizes_of_structs has to do. */
static size_t heap_bytes(void) {
        const struct mallinfo2 info = mallinfo2();

        return info.uordblks + info.hblkhd;
}

/* The table in which tests note their allocations must not grow during the measurement. */
static void grow_leak_table(void) {
        _cleanup_(strlist_done) StrList blocks = { 0 };

        for (unsigned i = 0; i < 8 * UNITS; i++)
                ck_assert_int_eq(strlist_add(&blocks, ""), 0);
}

static const char *machine_id(unsigned number) {
        static char id[33];

        (void)snprintf(id, sizeof(id), "%032x", number);
        return id;
}

/* No two have the same generation. */
static void submit_all(Cluster *cluster, unsigned version) {
        for (unsigned i = 0; i < UNITS; i++) {
                char name[32], text[128];

                (void)snprintf(name, sizeof(name), "t%02u@%06u", i % TEMPLATES, i);
                (void)snprintf(text, sizeof(text), "%s\nConflicts=v%u-%u.service", options, version,
                               i % TEMPLATES);
                view_unit(cluster, name, text, JOB_STATE_LAUNCHED, (uint64_t)version * UNITS + i);
        }
}

static void expect_small(Cluster *cluster, size_t n_bytes_before) {
        while (!list_is_empty(&cluster->dirty))
                ck_assert_int_eq(placement_plan(cluster), 0);
        ck_assert_uint_gt(view_commit(cluster), UNITS / 2);
        /* The moves off leaving machines end within seconds. */
        FOREACH_IN_LIST_SAFE (ClusterUnitExtra, moving, &cluster->moving, moving_node)
                cluster_end_move(cluster, moving->unit);
        (void)view_commit(cluster);
        ck_assert_uint_eq(cluster->n_explained, 0);
        ck_assert_uint_le((heap_bytes() - n_bytes_before) / UNITS, UNIT_MAX_BYTES);
}

static unsigned n_unwatched;

static void count_unwatched(int priority, const LogSubject *subject, const char *text) {
        n_unwatched += priority == LOG_WARNING && subject->unit &&
                       strstr(text, "256 units are moving");
}

START_TEST(test_a_full_table_of_moves_is_logged) {
        Cluster cluster;

        cluster_init(&cluster, 1);
        view_machine(&cluster, "old", "rack=a");
        for (unsigned i = 0; i <= MOVES_MAX; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%u", i);
                view_unit(&cluster, name, "", JOB_STATE_LAUNCHED, i + 1);
        }
        while (!list_is_empty(&cluster.dirty))
                ck_assert_int_eq(placement_plan(&cluster), 0);
        (void)view_commit(&cluster);

        n_unwatched = 0;
        log_set_sink(count_unwatched);
        log_set_max_priority(LOG_WARNING);
        view_machine(&cluster, "new", "rack=a");
        view_machine_leaving(&cluster, "old");
        while (!list_is_empty(&cluster.dirty))
                ck_assert_int_eq(placement_plan(&cluster), 0);
        ck_assert_uint_eq(n_unwatched, 1);
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_bytes_of_a_unit) {
        Cluster cluster;
        size_t n_bytes;

        grow_leak_table();
        cluster_init(&cluster, 1);
        for (unsigned i = 0; i < MACHINES; i++)
                view_machine(&cluster, machine_id(i), i % 2 ? "rack=a" : "rack=b");
        n_bytes = heap_bytes();

        submit_all(&cluster, 1);
        expect_small(&cluster, n_bytes);
        submit_all(&cluster, 2);
        expect_small(&cluster, n_bytes);

        for (unsigned i = 0; i < MACHINES / 2; i++)
                view_machine_gone(&cluster, machine_id(i));
        expect_small(&cluster, n_bytes);

        for (unsigned i = MACHINES / 2; i < MACHINES - 2; i++)
                view_machine_leaving(&cluster, machine_id(i));
        expect_small(&cluster, n_bytes);
        cluster_done(&cluster);
}
END_TEST

/* malloc() adds 8 bytes, and rounds up to 16. */
START_TEST(test_sizes_of_structs) {
        ck_assert_uint_le(offsetof(ClusterUnit, name), 260);
        ck_assert_uint_le(sizeof(ClusterAssignment), 136);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_full_table_of_moves_is_logged, test_bytes_of_a_unit,
                                       test_sizes_of_structs };

        return tests_run("engine view size", tests, ELEMENTSOF(tests));
}
