/* SPDX-License-Identifier: Apache-2.0 */

/* UpdateOrder=start-first: where the new copy goes, and what becomes of the old one. */

#include <stdio.h>

#include "engine/view/cluster-wanted.h"
#include "tests/unit/engine/view.h"
#include "tests/unit/fault.h"

#define L JOB_STATE_LAUNCHED

static void set_up(Cluster *cluster, const char *options) {
        cluster_init(cluster, 1);
        view_machine(cluster, "m1", "on=yes");
        view_unit(cluster, "a", options, L, 1);
        view_plan_all(cluster);
        EXPECT(cluster, "a=m1");
        view_machine(cluster, "m2", "");
}

static void update(Cluster *cluster, const char *options, uint64_t generation) {
        view_unit_says(
                cluster, "a", options,
                &(UnitRecord){ .desired = L, .generation = generation, .starts_first = true });
}

static const ClusterPlacement *placement(const Cluster *cluster) {
        return cluster_placement(cluster_find_unit(cluster, "a.service"));
}

START_TEST(test_the_new_copy_starts_beside_the_old_one) {
        Cluster cluster;

        set_up(&cluster, "Conflicts=x.service");
        update(&cluster, "Conflicts=y.service", 2);
        EXPECT(&cluster, "a=m2");
        ck_assert_str_eq(view_row_text(&cluster, "m2", "a"), "g2");
        ck_assert_str_eq(placement(&cluster)->from, "m1");
        ck_assert_ptr_nonnull(cluster_placement_former(placement(&cluster)));
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_a_revert_returns_to_the_old_copy) {
        Cluster cluster;

        set_up(&cluster, "Conflicts=x.service");
        view_machine(&cluster, "m3", "");
        update(&cluster, "Conflicts=y.service", 2);
        view_plan(&cluster);
        view_commit(&cluster);

        update(&cluster, "Conflicts=x.service", 3);
        EXPECT(&cluster, "a=m1");
        ck_assert(placement(&cluster)->is_return);
        ck_assert_ptr_null(cluster_placement_former(placement(&cluster)));
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_a_unit_that_cannot_move_is_replaced_in_place) {
        static const char *const options[] = { "MachineID=m1", "MachineMetadata=on=yes",
                                               "Exclusive=true" };

        for (size_t i = 0; i < ELEMENTSOF(options); i++) {
                Cluster cluster;

                set_up(&cluster, options[i]);
                update(&cluster, options[i], 2);
                EXPECT(&cluster, "a=m1");
                ck_assert_str_eq(view_row_text(&cluster, "m1", "a"), "g2");
                ck_assert_ptr_null(placement(&cluster)->from);
                cluster_done(&cluster);
        }
}
END_TEST

START_TEST(test_an_earlier_request_begins_no_move) {
        Cluster cluster;

        set_up(&cluster, "Conflicts=x.service");
        view_unit(&cluster, "a", "Conflicts=x.service", L, 3);
        EXPECT(&cluster, "a=m1");
        update(&cluster, "Conflicts=y.service", 2);
        EXPECT(&cluster, "a=m1");
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_an_old_copy_holds_up_only_what_does_not_fit_beside_it) {
        static const struct {
                const char *old, *other, *plan;
        } rows[] = {
                { "[Container]\nPublishPort=80:80", "[Container]\nPublishPort=81:80", "a=m2 b=m1" },
                { "[Container]\nPublishPort=80:80", "[Container]\nPublishPort=80:80", "a=m2 b=m2" },
                { "Conflicts=b.service", "", "a=m2 b=m2" },
                { "Memory=400M", "Memory=600M", "a=m2 b=m1" },
                { "Memory=500M", "Memory=600M", "a=m2 b=m2" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Cluster cluster;

                cluster_init(&cluster, 1);
                view_machine(&cluster, "m1", "memory=1000");
                view_unit(&cluster, "a", rows[i].old, L, 1);
                view_plan_all(&cluster);
                EXPECT(&cluster, "a=m1");
                view_machine(&cluster, "m2", "memory=1000");
                view_unit(&cluster, "b", rows[i].other, L, 1);
                EXPECT(&cluster, "a=m1 b=m2");
                update(&cluster, "Conflicts=y.service", 2);
                EXPECT(&cluster, "a=m2 b=m2");
                view_unit_says(
                        &cluster, "b", rows[i].other,
                        &(UnitRecord){ .desired = L, .generation = 3, .starts_first = true });
                EXPECT(&cluster, rows[i].plan);
                if (streq(rows[i].plan, "a=m2 b=m2")) {
                        ck_assert_str_eq(view_row_text(&cluster, "m2", "b"), "g1");
                        ck_assert_ptr_nonnull(strstr(view_why(&cluster, "b"), "start first on m1"));
                }
                cluster_end_move(&cluster, cluster_find_unit(&cluster, "a.service"));
                EXPECT(&cluster, "a=m2 b=m1");
                cluster_done(&cluster);
        }
}
END_TEST

static const char b_old[] = "UpdateOrder=start-first",
                  b_new[] = "UpdateOrder=start-first\nConflicts=z";

static void request_b(Cluster *cluster, const char *options, uint64_t generation,
                      bool starts_first) {
        view_unit_says(cluster, "b", options,
                       &(UnitRecord){ .desired = L,
                                      .generation = generation,
                                      .starts_first = starts_first });
}

/* b runs on m2, and waits for the old copy of a on m1. */
static void set_up_waiting(Cluster *cluster) {
        set_up(cluster, "Conflicts=b.service");
        cluster_find_machine(cluster, "m1")->level = LEVEL_2_4;
        cluster_find_machine(cluster, "m2")->level = LEVEL_2_4;
        request_b(cluster, b_old, 1, false);
        EXPECT(cluster, "a=m1 b=m2");
        update(cluster, "Conflicts=y.service", 2);
        request_b(cluster, b_new, 3, true);
        EXPECT(cluster, "a=m2 b=m2");
}

START_TEST(test_the_next_request_decides_whether_a_unit_waits_on) {
        static const struct {
                const char *options;
                bool starts_first;
                const char *row;
        } rows[] = {
                { b_new, true, "g1 former" },
                { b_new, false, "g4" }, /* its copy is down */
                { b_old, true, "g4" },  /* a rollback */
                { b_old, false, "g4" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Cluster cluster;

                set_up_waiting(&cluster);
                request_b(&cluster, rows[i].options, 4, rows[i].starts_first);
                EXPECT(&cluster, "a=m2 b=m2");
                ck_assert_str_eq(view_row_text(&cluster, "m2", "b"), rows[i].row);
                cluster_done(&cluster);
        }
}
END_TEST

START_TEST(test_a_wait_does_not_end_in_place_by_itself) {
        Cluster cluster;

        set_up_waiting(&cluster);
        view_drain(&cluster, "m1", true);
        view_mark_all_dirty(&cluster);
        EXPECT(&cluster, "a=m2 b=m2");
        ck_assert_str_eq(view_row_text(&cluster, "m2", "b"), "g1 former");
        ck_assert_ptr_nonnull(strstr(view_why(&cluster, "b"), "no other machine fits"));

        request_b(&cluster, b_new, 4, true);
        EXPECT(&cluster, "a=m2 b=m2");
        ck_assert_str_eq(view_row_text(&cluster, "m2", "b"), "g4");
        cluster_done(&cluster);
}
END_TEST

START_TEST(test_a_failover_of_the_new_copy_spares_the_old_one) {
        enum { REVERT, STOP, OLD_COPY_ENDS, THIRD_MACHINE, N_ENDS };

        for (int end = 0; end < N_ENDS; end++) {
                Cluster cluster;

                set_up(&cluster, "Conflicts=x.service");
                update(&cluster, "Conflicts=y.service", 2);
                EXPECT(&cluster, "a=m2");
                view_machine_gone(&cluster, "m2");
                EXPECT(&cluster, "a=m2");
                ck_assert_ptr_nonnull(strstr(view_why(&cluster, "a"), "runs its old copy"));
                view_unit(&cluster, "a", "Conflicts=y.service", L, 3);
                EXPECT(&cluster, "a=m2");

                if (end == THIRD_MACHINE)
                        view_machine(&cluster, "m3", "");
                else if (end == OLD_COPY_ENDS)
                        cluster_end_move(&cluster, cluster_find_unit(&cluster, "a.service"));
                else if (end == STOP)
                        view_unit(&cluster, "a", "Conflicts=y.service", JOB_STATE_LOADED, 4);
                else
                        view_unit(&cluster, "a", "Conflicts=x.service", L, 4);
                EXPECT(&cluster, end == THIRD_MACHINE ? "a=m3" : "a=m1");
                cluster_done(&cluster);
        }
}
END_TEST

static uint32_t trial_group(const Cluster *cluster, const char *name) {
        const ClusterUnit *unit = cluster_find_unit(cluster, name);

        return cluster_present_assignment(unit)->wanted.has_trial_group ? unit->extra->trial_group
                                                                        : 0;
}

START_TEST(test_sidecars_that_ask_for_it_move_along_and_back) {
        Cluster cluster;

        set_up(&cluster, "Conflicts=x.service");
        cluster_find_machine(&cluster, "m1")->level = LEVEL_2_4;
        cluster_find_machine(&cluster, "m2")->level = LEVEL_2_4;
        view_unit(&cluster, "b", "MachineOf=a.service", L, 1);
        EXPECT(&cluster, "a=m1 b=m1");
        update(&cluster, "Conflicts=y.service", 2);
        EXPECT(&cluster, "a=m1 b=m1");

        view_unit(&cluster, "b", "MachineOf=a.service\nUpdateOrder=start-first", L, 2);
        EXPECT(&cluster, "a=m1 b=m1");
        update(&cluster, "Conflicts=z.service", 3);
        EXPECT(&cluster, "a=m2 b=m2");
        ck_assert_uint_ne(trial_group(&cluster, "a.service"), 0);
        ck_assert_uint_eq(trial_group(&cluster, "a.service"), trial_group(&cluster, "b.service"));
        update(&cluster, "Conflicts=y.service", 4);
        EXPECT(&cluster, "a=m1 b=m1");

        update(&cluster, "Conflicts=z.service", 5);
        EXPECT(&cluster, "a=m2 b=m2");
        cluster_end_move(&cluster, cluster_find_unit(&cluster, "a.service"));
        EXPECT(&cluster, "a=m2 b=m2");
        ck_assert_uint_eq(trial_group(&cluster, "a.service"), 0);
        cluster_done(&cluster);
}
END_TEST

/* Requests the instances one by one. Returns how many have started first. */
static size_t update_instances(Cluster *cluster, size_t n, const char *options,
                               uint64_t generation) {
        size_t n_moved = 0;
        char name[48];

        for (size_t i = 0; i < n; i++) {
                (void)snprintf(name, sizeof(name), "a@%zu.service", i);
                view_unit_says(cluster, name, options,
                               &(UnitRecord){ .desired = L,
                                              .generation = generation,
                                              .starts_first = true });
                view_plan_all(cluster);
                view_commit(cluster);
                n_moved += cluster_placement(cluster_find_unit(cluster, name))->from != NULL;
                cluster_end_move(cluster, cluster_find_unit(cluster, name));
        }
        for (size_t i = 0; i < cluster->n_present; i++)
                for (size_t k = 0; k < cluster->n_present; k++)
                        ck_assert_msg(cluster->by_id[i]->n_wanted <=
                                              cluster->by_id[k]->n_wanted + 1,
                                      "%s", view_plan_text(cluster));
        return n_moved;
}

START_TEST(test_instances_stay_evenly_spread) {
        static const char *const machines[] = { "m1", "m2", "m3", "m4", "m5" };

        for (size_t n_machines = 2; n_machines <= ELEMENTSOF(machines); n_machines++)
                for (size_t n = 1; n <= 10; n++) {
                        Cluster cluster;

                        cluster_init(&cluster, 1);
                        for (size_t i = 0; i < n_machines; i++)
                                view_machine(&cluster, machines[i], "");
                        update_instances(&cluster, n, "Conflicts=x.service", 1);
                        ck_assert_msg(update_instances(&cluster, n, "Conflicts=y.service", 2) == n,
                                      "%zu on %zu", n, n_machines);
                        update_instances(&cluster, n, "Conflicts=z.service", 3);
                        update_instances(&cluster, n, "Conflicts=z.service", 4);
                        cluster_done(&cluster);
                }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_an_earlier_request_begins_no_move,
                                       test_the_next_request_decides_whether_a_unit_waits_on,
                                       test_a_wait_does_not_end_in_place_by_itself,
                                       test_a_failover_of_the_new_copy_spares_the_old_one,
                                       test_an_old_copy_holds_up_only_what_does_not_fit_beside_it,
                                       test_sidecars_that_ask_for_it_move_along_and_back,
                                       test_instances_stay_evenly_spread,
                                       test_the_new_copy_starts_beside_the_old_one,
                                       test_a_revert_returns_to_the_old_copy,
                                       test_a_unit_that_cannot_move_is_replaced_in_place };

        return tests_run("engine start-first", tests, ELEMENTSOF(tests));
}
