/* SPDX-License-Identifier: Apache-2.0 */

/* Rows during updates: how a request is to be carried out, failover that waits for the verdict, and
 * global units that gain and lose machines. */

#include <stdio.h>

#include "engine/gc/gc.h"
#include "engine/view/cluster-wanted.h"
#include "tests/unit/engine/view.h"
#include "tests/unit/fault.h"

#define L      JOB_STATE_LAUNCHED
#define GLOBAL "Global=true\n"
#define ON     GLOBAL "MachineMetadata=on=yes"

static void set_up(Cluster *cluster, const char *options) {
        cluster_init(cluster, 1);
        view_machine(cluster, "m1", "");
        view_machine(cluster, "m2", "on=yes");
        view_machine(cluster, "m3", "");
        view_unit(cluster, "a", options, L, 3);
        view_plan_all(cluster);
        view_commit(cluster);
}

static ClusterAssignment *row_on(const Cluster *cluster, const char *machine) {
        ClusterAssignment *row = cluster_find_assignment(cluster_find_unit(cluster, "a.service"),
                                                         cluster_find_machine(cluster, machine));

        ck_assert_ptr_nonnull(row);
        return row;
}

/* "healthy_ms keeps starts_once" */
static const char *manner(const Cluster *cluster, const char *machine) {
        const ClusterSchedule *row = &row_on(cluster, machine)->wanted;
        static char text[64];

        (void)snprintf(text, sizeof(text), "%u %u %d", row->healthy_ms, (unsigned)row->keeps,
                       row->starts_once);
        return text;
}

/* Returns how many records the leader writes. */
static size_t request(Cluster *cluster, const char *options, UnitRecord record) {
        record.desired = record.desired ?: L;
        view_unit_says(cluster, "a", options, &record);
        free(record.rollout);
        view_plan(cluster);
        return view_commit(cluster);
}

/* From the content that the machine has, at generation 3. */
static UnitRollout *rollout(const Cluster *cluster, const char *machine, const char *upto) {
        UnitRollout *made = unit_rollout_new(row_on(cluster, machine)->wanted.file, upto, 3);

        ck_assert_ptr_nonnull(made);
        return made;
}

static void lose(Cluster *cluster, const char *machine) {
        view_machine_gone(cluster, machine);
        cluster_set_just_lost(cluster, cluster_find_machine(cluster, machine), true);
}

START_TEST(test_a_verdict_rewrites_no_row) {
        Restart restart = { (char *)"m2", 5 };
        UnitRecord record = {
                .desired = JOB_STATE_LOADED, .generation = 4, .healthy_ms = 70, .starts_once = true
        };
        Cluster cluster;

        set_up(&cluster, GLOBAL);
        ck_assert_uint_eq(request(&cluster, GLOBAL, record), 3);
        ck_assert_str_eq(manner(&cluster, "m1"), "70 0 1");

        record.healthy_ms = record.starts_once = 0;
        ck_assert_uint_eq(request(&cluster, GLOBAL, record), 0);
        view_machine(&cluster, "m4", "");
        EXPECT(&cluster, "a=m1,m2,m3,m4");
        ck_assert_str_eq(manner(&cluster, "m4"), "0 0 0");

        record.healthy_ms = 80;
        record.restarts = (Restarts){ .entries = &restart, .n_entries = 1 };
        ck_assert_uint_eq(request(&cluster, GLOBAL, record), 1);
        ck_assert_str_eq(manner(&cluster, "m2"), "80 0 0");
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_keeps_names_the_last_request_for_that_machine) {
        Restart restart = { (char *)"m2", 5 };
        const Restarts restarts = { .entries = &restart, .n_entries = 1 };
        Cluster cluster;

        set_up(&cluster, GLOBAL);
        request(&cluster, "Global=yes",
                (UnitRecord){ .generation = 4,
                              .keeps = 3,
                              .healthy_ms = 70,
                              .rollout = rollout(&cluster, "m3", "m1") });
        view_machine(&cluster, "m4", "");
        EXPECT(&cluster, "a=m1,m2,m3,m4");
        ck_assert_str_eq(manner(&cluster, "m1"), "70 3 0");
        ck_assert_str_eq(manner(&cluster, "m2"), "0 0 0");
        ck_assert_str_eq(manner(&cluster, "m4"), "0 0 0");

        request(&cluster, "Global=yes", (UnitRecord){ .generation = 4, .restarts = restarts });
        request(&cluster, "Global=1",
                (UnitRecord){ .generation = 6, .keeps = 4, .restarts = restarts });
        ck_assert_str_eq(manner(&cluster, "m1"), "0 3 0");
        ck_assert_str_eq(manner(&cluster, "m2"), "0 5 0");
        cluster_done(&cluster);
}
END_TEST

/* The verdict, the next request and the end of the delay each release the unit. */
START_TEST(test_failover_waits_for_the_verdict) {
        for (unsigned how = 0; how < 3; how++) {
                Cluster cluster;

                set_up(&cluster, "");
                request(&cluster, "", (UnitRecord){ .generation = 4, .healthy_ms = 70 });
                /* It would take its peer along. */
                view_unit(&cluster, "b", "MachineOf=a.service", L, 1);
                EXPECT(&cluster, "a=m1 b=m1");
                lose(&cluster, "m1");
                EXPECT(&cluster, "a=m1 b=m1");
                ck_assert(strstr(view_why(&cluster, "a"), "was lost during an update"));
                view_mark_all_dirty(&cluster);
                EXPECT(&cluster, "a=m1 b=m1");

                if (how == 0)
                        request(&cluster, "", (UnitRecord){ .generation = 4 });
                else if (how == 1)
                        request(&cluster, "", (UnitRecord){ .generation = 5, .healthy_ms = 70 });
                else
                        cluster_set_just_lost(&cluster, cluster_find_machine(&cluster, "m1"),
                                              false);
                EXPECT(&cluster, "a=m2 b=m2");
                ck_assert_str_eq(manner(&cluster, "m2"), how == 0 ? "0 0 0" : "70 0 0");
                cluster_done(&cluster);
        }
}
END_TEST

START_TEST(test_a_machine_that_has_left_holds_nothing_back) {
        static const char on[] = "MachineMetadata=on=yes";
        Cluster cluster;

        set_up(&cluster, on);
        request(&cluster, on, (UnitRecord){ .generation = 4, .healthy_ms = 70 });
        view_machine_leaving(&cluster, "m2");
        EXPECT(&cluster, "a=m2");
        lose(&cluster, "m2");
        view_metadata(&cluster, "m3", "on=yes");
        EXPECT(&cluster, "a=m3");
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_a_successor_has_the_period_of_its_file) {
        Cluster cluster;

        set_up(&cluster, "HealthyFor=9s");
        ck_assert_int_eq(cluster_begin_move(&cluster, row_on(&cluster, "m1"),
                                            cluster_find_machine(&cluster, "m2"), NULL),
                         0);
        EXPECT(&cluster, "a=m2");
        ck_assert_str_eq(manner(&cluster, "m2"), "9000 0 0");

        view_drain(&cluster, "m1", true);
        view_machine_gone(&cluster, "m2");
        EXPECT(&cluster, "a=m3");
        ck_assert_str_eq(manner(&cluster, "m3"), "9000 0 0");

        ck_assert_int_eq(cluster_begin_move(&cluster, row_on(&cluster, "m3"),
                                            cluster_find_machine(&cluster, "m1"), NULL),
                         0);
        ck_assert_str_eq(manner(&cluster, "m1"), "0 0 0");
        cluster_done(&cluster);
}
END_TEST

/* m1 is passed by `upto`; m3 is not, and gets lost. */
START_TEST(test_a_global_unit_loses_machines_when_the_rollout_ends) {
        for (unsigned is_taken_back = 0; is_taken_back < 2; is_taken_back++) {
                Cluster cluster;

                set_up(&cluster, GLOBAL);
                request(&cluster, ON,
                        (UnitRecord){ .generation = 4, .rollout = rollout(&cluster, "m3", "m2") });
                view_machine_gone(&cluster, "m3");
                EXPECT(&cluster, "a=m1,m2,m3");
                ck_assert_str_eq(view_row_text(&cluster, "m1", "a"), "g3 former");
                ck_assert_str_eq(view_row_text(&cluster, "m2", "a"), "g4");
                ck_assert(row_on(&cluster, "m1")->stored->is_outgoing);
                ck_assert(row_on(&cluster, "m3")->stored->is_outgoing);
                for (uint64_t us = 1; us < 3 * UNUSED_FILE_GRACE_US; us += UNUSED_FILE_GRACE_US)
                        unused_files_scan(&cluster, us);
                ck_assert(list_is_empty(&cluster.unused));

                request(&cluster, is_taken_back ? GLOBAL : ON,
                        (UnitRecord){ .generation = is_taken_back ? 3 : 4 });
                EXPECT(&cluster, is_taken_back ? "a=m1,m2,m3" : "a=m2");
                ck_assert(!is_taken_back || !row_on(&cluster, "m1")->stored->is_outgoing);
                ck_assert(!is_taken_back || !row_on(&cluster, "m3")->stored->is_outgoing);
                cluster_done(&cluster);
        }
}
END_TEST

START_TEST(test_new_content_that_fits_nowhere_stops_nothing) {
        static const char options[] = GLOBAL "Conflicts=b*";
        UnitRollout *stopped;
        Cluster cluster;

        set_up(&cluster, GLOBAL);
        view_unit(&cluster, "b1", "", L, 1);
        view_unit(&cluster, "b2", "", L, 1);
        view_unit(&cluster, "b3", "", L, 1);
        EXPECT(&cluster, "a=m1,m2,m3 b1=m1 b2=m2 b3=m3");
        request(&cluster, options,
                (UnitRecord){ .generation = 4, .rollout = rollout(&cluster, "m3", "m1") });
        ck_assert_ptr_nonnull(strstr(view_why(&cluster, "a"), "conflicts with b1"));
        view_mark_all_dirty(&cluster);
        EXPECT(&cluster, "a=m1,m2,m3 b1=m1 b2=m2 b3=m3");

        stopped = rollout(&cluster, "m3", "m1");
        stopped->generation = 5;
        request(&cluster, options,
                (UnitRecord){ .desired = JOB_STATE_LOADED, .generation = 6, .rollout = stopped });
        ck_assert_str_eq(view_row_text(&cluster, "m1", "a"), "g5 former");
        ck_assert_int_eq(row_on(&cluster, "m1")->wanted.desired, JOB_STATE_LOADED);
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_a_gained_machine_never_runs_the_former_content) {
        Cluster cluster;

        set_up(&cluster, ON);
        request(&cluster, GLOBAL,
                (UnitRecord){ .generation = 4, .rollout = rollout(&cluster, "m2", "m2") });
        ck_assert_str_eq(view_row_text(&cluster, "m1", "a"), "g4");
        ck_assert_str_eq(view_row_text(&cluster, "m3", "a"), "g3 former");
        ck_assert_int_eq(row_on(&cluster, "m3")->wanted.desired, JOB_STATE_LOADED);
        view_machine_gone(&cluster, "m3");
        EXPECT(&cluster, "a=m1,m2,m3");
        ck_assert_int_eq(row_on(&cluster, "m3")->wanted.desired, JOB_STATE_LOADED);

        view_machine(&cluster, "m3", "");
        request(&cluster, GLOBAL,
                (UnitRecord){ .generation = 4, .rollout = rollout(&cluster, "m3", "m3") });
        ck_assert_str_eq(view_row_text(&cluster, "m3", "a"), "g4");
        ck_assert_int_eq(row_on(&cluster, "m3")->wanted.desired, L);
        cluster_done(&cluster);
}
END_TEST

static void set_level(Cluster *cluster, const char *id, FeatureLevel level) {
        const Record record = { .key = { .kind = RECORD_MACHINE, .machine = id },
                                .machine.level = level };

        ck_assert_int_eq(cluster_apply(cluster, &record), 0);
        view_plan(cluster);
        view_commit(cluster);
}

START_TEST(test_an_old_machine_gets_no_unit_that_it_would_misread) {
        const ClusterUnit *unit;
        Cluster cluster;

        set_up(&cluster, "ImageRevision=2\n");
        for (char id[] = "n0"; id[1] < '7'; id[1]++)
                set_level(&cluster, id, LEVEL_2_4);
        unit = cluster_find_unit(&cluster, "a.service");
        ck_assert_ptr_null(unit->wanted->machine);
        ck_assert_ptr_nonnull(strstr(unit->wanted->why,
                                     ": its fleetd does not support ImageRevision=: upgrade it"));
        ck_assert_ptr_nonnull(strstr(unit->wanted->why, "more: with too old a fleetd"));

        set_level(&cluster, "m3", LEVEL_3_0);
        ck_assert_pstr_eq(unit->wanted->machine, "m3");
        view_machine_bad(&cluster, "m3", 1);
        view_plan(&cluster);
        ck_assert_pstr_eq(unit->wanted->machine, "m3");
        cluster_done(&cluster);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_verdict_rewrites_no_row,
                test_an_old_machine_gets_no_unit_that_it_would_misread,
                test_keeps_names_the_last_request_for_that_machine,
                test_failover_waits_for_the_verdict,
                test_a_machine_that_has_left_holds_nothing_back,
                test_a_successor_has_the_period_of_its_file,
                test_a_global_unit_loses_machines_when_the_rollout_ends,
                test_new_content_that_fits_nowhere_stops_nothing,
                test_a_gained_machine_never_runs_the_former_content,
        };

        return tests_run("engine updates", tests, ELEMENTSOF(tests));
}
