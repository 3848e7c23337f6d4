/* SPDX-License-Identifier: Apache-2.0 */

#include "engine/schedule/group.h"
#include "engine/schedule/placement.h"
#include "tests/unit/engine/table.h"
#include "tests/unit/fault.h"

/* Timers, sockets and paths, and the units that they activate. */

#define TWO                           \
        {                             \
                { "m1" }, {           \
                        "m2", "d=ssd" \
                }                     \
        }
#define SSD "MachineMetadata=d=ssd"

static const JobState L = JOB_STATE_LAUNCHED;

START_TEST(test_an_activator_goes_to_its_service) {
        static const TableRow rows[] = {
                { "by name",
                  TWO,
                  { { "a.timer" }, { "a.path" }, { "a" } },
                  "a.path=m1 a=m1 a.timer=m1" },
                { "by option",
                  TWO,
                  { { "a.socket", "[Socket]\nService=z.service" },
                    { "b.timer", "[Timer]\nUnit=z.service" },
                    { "z", SSD } },
                  "a.socket=m2 b.timer=m2 z=m2" },
                { "instances",
                  TWO,
                  { { "t@1.timer", "[Timer]\nUnit=a@%i.service" },
                    { "t@2.timer", "[Timer]\nUnit=a@%i.service" },
                    { "a@1", NULL, "m2" },
                    { "a@2", NULL, "m1" } },
                  "a@1=m2 a@2=m1 t@1.timer=m2 t@2.timer=m1" },
                { "both where the timer fits",
                  TWO,
                  { { "a.timer", SSD }, { "a" } },
                  "a=m2 a.timer=m2" },
                { "a service that fits nowhere",
                  TWO,
                  { { "a.timer" }, { "a", "MachineID=m3" } },
                  "a=- a.timer=-",
                  "a.timer",
                  "its service a.service is on no machine" },
                { "no circle",
                  TWO,
                  { { "a.timer" }, { "a", "MachineOf=b.service" }, { "b", "MachineOf=a.timer" } },
                  "a=m1 a.timer=m1 b=m1" },
                { "no circle in the reason",
                  TWO,
                  { { "a.timer" }, { "a", "MachineOf=a.timer\nMachineMetadata=d=hdd" } },
                  "a=- a.timer=m1" },
        };

        table_check(rows, ELEMENTSOF(rows));
}
END_TEST

START_TEST(test_pairs_that_are_not_joined) {
        static const TableRow rows[] = {
                { "MachineID",
                  TWO,
                  { { "a.timer", "MachineID=m2" }, { "a", NULL, "m1" } },
                  "a=m1 a.timer=m2" },
                { "MachineOf",
                  TWO,
                  { { "a.timer", "MachineOf=b.service" }, { "a", NULL, "m1" }, { "b", SSD } },
                  "a=m1 a.timer=m2 b=m2" },
                { "MachineMetadata",
                  TWO,
                  { { "a.timer", SSD }, { "a", NULL, "m1" } },
                  "a=m1 a.timer=m2" },
                { "Conflicts",
                  TWO,
                  { { "a.timer" }, { "a", "Conflicts=a.*" } },
                  "a=m1 a.timer=m2" },
                { "a global timer",
                  TWO,
                  { { "a.timer", "Global=true" }, { "a" } },
                  "a=m1 a.timer=m1,m2" },
                { "a global service",
                  TWO,
                  { { "a.timer" }, { "a", "Global=true\n" SSD } },
                  "a=m2 a.timer=m1" },
                { "an unloaded service",
                  TWO,
                  { { "a.timer" }, { "a", .is_inactive = true } },
                  "a=- a.timer=m1" },
                { "Accept",
                  TWO,
                  { { "a.socket", "[Socket]\nAccept=yes" }, { "a" } },
                  "a=m1 a.socket=m2" },
                { "itself", TWO, { { "a.timer", "[Timer]\nUnit=a.timer" } }, "a.timer=m1" },
                { "apart already",
                  TWO,
                  { { "a.timer", NULL, "m2" }, { "a", NULL, "m1" } },
                  "a=m1 a.timer=m2" },
                { "placed, while its service fits nowhere",
                  TWO,
                  { { "a.timer", NULL, "m2" }, { "a", "MachineID=m3" } },
                  "a=- a.timer=m2" },
        };

        table_check(rows, ELEMENTSOF(rows));
}
END_TEST

static void begin(Cluster *cluster) {
        cluster_init(cluster, 1);
        view_machine(cluster, "m1", "");
        view_machine(cluster, "m2", "");
        view_machine(cluster, "m3", "");
}

START_TEST(test_the_timer_comes_first) {
        _cleanup_(cluster_done) Cluster cluster;

        begin(&cluster);
        view_unit(&cluster, "a.timer", "", L, 1);
        view_unit_record(&cluster, "a", "Memory=0", L, 1);
        EXPECT(&cluster, "a=- a.timer=m1");
        view_file(&cluster, "Memory=0");
        EXPECT(&cluster, "a=m1 a.timer=m1");
        view_unit_gone(&cluster, "a");
        EXPECT(&cluster, "a.timer=m1");
        view_unit(&cluster, "a", "MachineID=m3", L, 2);
        EXPECT(&cluster, "a=m3 a.timer=m3");

        /* The service moves while the timer's new file is on its way. */
        view_unit_record(&cluster, "a.timer", "Spread=zone", L, 2);
        view_unit(&cluster, "a", "MachineID=m2", L, 3);
        EXPECT(&cluster, "a=m2 a.timer=m3");
        view_file(&cluster, "Spread=zone");
        EXPECT(&cluster, "a=m2 a.timer=m2");

        view_unit(&cluster, "b", "", L, 1);
        EXPECT(&cluster, "a=m2 a.timer=m2 b=m1");
        view_unit(&cluster, "a.timer", "[Timer]\nUnit=b.service", L, 3);
        EXPECT(&cluster, "a=m2 a.timer=m1 b=m1");

        view_unit(&cluster, "b", "MachineID=m4", L, 2);
        EXPECT(&cluster, "a=m2 a.timer=- b=-");
        view_unit_gone(&cluster, "b");
        EXPECT(&cluster, "a=m2 a.timer=m1");
}
END_TEST

START_TEST(test_a_container_is_its_service) {
        _cleanup_(cluster_done) Cluster cluster;

        begin(&cluster);
        view_metadata(&cluster, "m3", "podman=5");
        view_unit(&cluster, "a.timer", "", L, 1);
        EXPECT(&cluster, "a.timer=m1");
        view_unit(&cluster, "a.container", "MachineID=m3\n", L, 1);
        view_unit(&cluster, "a.socket", "", L, 1);
        EXPECT(&cluster, "a.container=m3 a.socket=m3 a.timer=m3");
}
END_TEST

static void begin_placed(Cluster *cluster, const char *timer_on) {
        begin(cluster);
        view_unit(cluster, "a", "", L, 1);
        view_unit(cluster, "a.timer", "", L, 1);
        view_row(cluster, "m1", "a", "", 1);
        view_row(cluster, timer_on, "a.timer", "", 1);
        view_plan_all(cluster);
        ck_assert_str_eq(view_placement_machine(cluster, "a.timer"), timer_on);
        (void)view_commit(cluster);
}

START_TEST(test_a_pair_after_a_loss) {
        static const char *const rows[][3] = {
                { "m1", "m1", "a=m2 a.timer=m2" },
                { "m3", "m1", "a=m3 a.timer=m3" },
                { "m3", "m3", "a=m1 a.timer=m1" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(cluster_done) Cluster cluster;

                begin_placed(&cluster, rows[i][0]);
                view_machine_gone(&cluster, rows[i][1]);
                EXPECT(&cluster, rows[i][2]);
        }
}
END_TEST

START_TEST(test_a_pair_after_a_drain) {
        static const char *const rows[][3] = {
                { "m1", "a.service", "a=m2 a.timer=m2" },
                { "m3", "a.service", "a=m3 a.timer=m3" },
                { "m3", "a.timer", "a=m1 a.timer=m1" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(cluster_done) Cluster cluster;
                Candidates candidates;
                ClusterMachine *to;
                Group group;

                begin_placed(&cluster, rows[i][0]);
                ck_assert(group_find(&group, &cluster, rows[i][1]));
                candidates_init(&candidates, &cluster);
                ck_assert_int_eq(target_find_away(&candidates, &group, &(StrList){ 0 }, &to), 0);
                candidates_done(&candidates);
                ck_assert_int_eq(group_move(&group, &cluster, to), 0);
                view_plan_all(&cluster);
                EXPECT(&cluster, rows[i][2]);

                /* Only what has moved would have to go back. */
                ck_assert(group_find(&group, &cluster, rows[i][1]));
                ck_assert_uint_eq(group.n_units, i == 0 ? 2 : 1);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_an_activator_goes_to_its_service,
                test_pairs_that_are_not_joined,
                test_the_timer_comes_first,
                test_a_container_is_its_service,
                test_a_pair_after_a_loss,
                test_a_pair_after_a_drain,
        };

        return tests_run("engine placement pairs", tests, ELEMENTSOF(tests));
}
