/* SPDX-License-Identifier: Apache-2.0 */

#include <check.h>
#include <stdlib.h>
#include <string.h>

#include "engine/schedule/placement.h"
#include "tests/unit/engine/table.h"
#include "tests/unit/fault.h"

/* Global units. */

/* A global unit has a row on every machine that it fits on, and no placement as long as it has a
 * row. */
START_TEST(test_placement_of_a_global_unit) {
        static const TableRow rows[] = {
                { "everywhere",
                  { { "m1" }, { "m2" }, { "m3" } },
                  { { "g", "Global=true" } },
                  "g=m1,m2,m3",
                  "g",
                  "" },
                { "where it fits",
                  { { "m1", "d=ssd" }, { "m2" }, { "m3", "d=ssd" } },
                  { { "g", "Global=true\nMachineMetadata=d=ssd" } },
                  "g=m1,m3" },
                { "nowhere",
                  { { "m1" } },
                  { { "g", "Global=true\nMachineMetadata=d=ssd" } },
                  "g=-",
                  "g",
                  "m1: metadata d=ssd wanted, has no d" },
                { "keeps its row on a machine that is not there",
                  { { "m1" } },
                  { { "g", "Global=true", "m9" } },
                  "g=m1,m9" },
                { "and only there",
                  { { "m1" } },
                  { { "g", "Global=true\nMachineMetadata=d=ssd", "m1" } },
                  "g=-" },
                { "of two that conflict the first by name, although the other was there",
                  { { "m1" }, { "m2" } },
                  { { "h", "Global=true", "m1" }, { "g", "Global=true\nConflicts=h.service" } },
                  "g=m1,m2 h=-",
                  "h",
                  "m1, m2: g.service conflicts with it" },
                { "a unit that was there keeps a global one off",
                  { { "m1" }, { "m2" } },
                  { { "z", NULL, "m1" }, { "g", "Global=true\nConflicts=z.service" } },
                  "g=m2 z=m1" },
                { "inactive",
                  { { "m1" } },
                  { { "g", "Global=true", "m1", .is_inactive = true } },
                  "g=-" },
        };

        table_check(rows, ELEMENTSOF(rows));
}
END_TEST

/* A global unit is unloaded and gets another file, which arrives after its record: the machines that
 * are ending it stay known until they have. */
START_TEST(test_unloaded_before_its_file_arrives) {
        Cluster cluster;

        cluster_init(&cluster, 1);
        view_machine(&cluster, "m1", "");
        view_machine(&cluster, "m2", "");
        view_unit(&cluster, "g", "Global=true", JOB_STATE_LAUNCHED, 1);
        view_plan_all(&cluster);
        view_commit(&cluster);

        view_unit_record(&cluster, "g", "Global=yes", JOB_STATE_INACTIVE, 2);
        view_plan(&cluster);
        view_commit(&cluster);
        ck_assert_str_eq(view_plan_text(&cluster), "g=-");
        ck_assert_str_eq(view_left(&cluster, "g"), "m1,m2");
        view_file(&cluster, "Global=yes");
        view_plan(&cluster);
        ck_assert_str_eq(view_left(&cluster, "g"), "m1,m2");
        view_ended(&cluster, "g", "m1");
        view_plan(&cluster);
        ck_assert_str_eq(view_left(&cluster, "g"), "m2");

        view_unit(&cluster, "g", "Global=yes", JOB_STATE_LAUNCHED, 3);
        view_plan(&cluster);
        ck_assert_str_eq(view_left(&cluster, "g"), "");
        ck_assert_str_eq(view_row_text(&cluster, "m1", "g"), "g3");
        cluster_done(&cluster);
}
END_TEST

static void expect_rows(const Cluster *cluster, const char *const rows[4]) {
        static const char *const machines[] = { "m1", "m2", "m3", "m4" };

        for (size_t i = 0; i < ELEMENTSOF(machines); i++)
                ck_assert_str_eq(view_row_text(cluster, machines[i], "g"), rows[i]);
}

/* New content reaches the machines one by one. Each step changes the row of one machine, and a
 * machine that joins has the content of its neighbours. */
START_TEST(test_new_content_machine_by_machine) {
        static const struct {
                const char *upto;
                Restart restart;
                const char *rows[4];
        } steps[] = {
                { "m1", { NULL, 0 }, { "g4", "g3 former", "g3 former", "" } },
                { "m2", { NULL, 0 }, { "g4", "g4", "g3 former", "" } },
                { "m1", { (char *)"m2", 5 }, { "g4", "g5 r5 former", "g3 former", "" } },
                { "m2", { (char *)"m2", 6 }, { "g4", "g6 r6", "g3 former", "" } },
        };
        UnitRecord record = { .desired = JOB_STATE_LAUNCHED, .generation = 3 };
        char former[UNIT_HASH_BYTES];
        Cluster cluster;

        cluster_init(&cluster, 1);
        for (const char *const *id = (const char *const[]){ "m1", "m2", "m3", NULL }; *id; id++) {
                view_machine(&cluster, *id, "");
                view_row(&cluster, *id, "g", "Global=true", 3);
        }
        view_unit_says(&cluster, "g", "Global=true", &record);
        view_plan_all(&cluster);
        ck_assert_uint_eq(view_commit(&cluster), 0);
        memcpy(former, container_of(hash_map_first(&cluster.files), ClusterFile, node)->hash,
               sizeof(former));

        record.generation = 4;
        for (size_t i = 0; i < ELEMENTSOF(steps); i++) {
                record.rollout = unit_rollout_new(former, steps[i].upto, 3);
                ck_assert_ptr_nonnull(record.rollout);
                record.restarts = (Restarts){ .entries = (Restart *)&steps[i].restart,
                                              .n_entries = steps[i].restart.machine != NULL };
                view_unit_says(&cluster, "g", "Global=yes", &record);
                free(record.rollout);
                view_plan(&cluster);
                expect_rows(&cluster, steps[i].rows);
                ck_assert_uint_eq(view_commit(&cluster), 1);
        }

        view_machine(&cluster, "m4", "");
        view_plan(&cluster);
        expect_rows(&cluster, (const char *const[4]){ "g4", "g6 r6", "g3 former", "g3 former" });
        cluster_done(&cluster);
}
END_TEST

/* Of two global units that conflict, the first by name wins as soon as the other becomes global. */
START_TEST(test_a_conflicting_unit_becomes_global) {
        Cluster cluster;

        cluster_init(&cluster, 1);
        view_machine(&cluster, "m1", "");
        view_unit(&cluster, "h", "", JOB_STATE_LAUNCHED, 1);
        view_plan(&cluster);
        view_commit(&cluster);
        view_unit(&cluster, "g", "Global=true\nConflicts=h.service", JOB_STATE_LAUNCHED, 1);
        view_plan(&cluster);
        ck_assert_str_eq(view_plan_text(&cluster), "g=- h=m1");
        view_commit(&cluster);

        view_unit(&cluster, "h", "Global=true", JOB_STATE_LAUNCHED, 2);
        view_plan(&cluster);
        ck_assert_str_eq(view_plan_text(&cluster), "g=m1 h=-");
        cluster_done(&cluster);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_placement_of_a_global_unit,
                test_unloaded_before_its_file_arrives,
                test_new_content_machine_by_machine,
                test_a_conflicting_unit_becomes_global,
        };

        return tests_run("engine placement globals", tests, ELEMENTSOF(tests));
}
