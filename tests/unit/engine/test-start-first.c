/* SPDX-License-Identifier: Apache-2.0 */

/* UpdateOrder=start-first: where the new copy goes, and what becomes of the old one. */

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

int main(void) {
        const TTest *const tests[] = { test_the_new_copy_starts_beside_the_old_one,
                                       test_a_revert_returns_to_the_old_copy,
                                       test_a_unit_that_cannot_move_is_replaced_in_place };

        return tests_run("engine start-first", tests, ELEMENTSOF(tests));
}
