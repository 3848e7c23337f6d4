/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/unit/engine/view.h"
#include "tests/unit/fault.h"

#define LOCAL "Data=local\n"

static const JobState L = JOB_STATE_LAUNCHED;

/* db is on m2, and would prefer m1 if it were placed again. */
static void begin(Cluster *cluster) {
        cluster_init(cluster, 1);
        view_machine(cluster, "m2", "");
        view_unit(cluster, "db", LOCAL, L, 1);
        EXPECT(cluster, "db=m2");
        view_machine(cluster, "m1", "disk=ssd");
}

START_TEST(test_data_waits_for_its_machine) {
        _cleanup_(cluster_done) Cluster cluster;

        begin(&cluster);
        view_machine_leaving(&cluster, "m2");
        EXPECT(&cluster, "db=m2");
        ck_assert_str_eq(view_row_text(&cluster, "m2", "db"), "g1 leaving");
        view_machine_gone(&cluster, "m2");
        EXPECT(&cluster, "db=m2");
        ck_assert_str_eq(
                view_why(&cluster, "db"),
                "its data is on machine m2, which is not there; it starts when the machine is back. "
                "Only if the data is lost for good: fleetctl data forget db.service");

        view_unit(&cluster, "db", LOCAL, JOB_STATE_INACTIVE, 2);
        EXPECT(&cluster, "db=-");
        view_unit(&cluster, "db", LOCAL, L, 3);
        EXPECT(&cluster, "db=-");
        view_machine(&cluster, "m2", "");
        EXPECT(&cluster, "db=m2");
        view_plan_all(&cluster);
        ck_assert_uint_eq(view_commit(&cluster), 0);
}
END_TEST

/* As after an upgrade that makes its data local: the placement has no home yet. */
START_TEST(test_an_assigned_unit_gets_its_home_even_if_that_is_away) {
        _cleanup_(cluster_done) Cluster cluster;

        cluster_init(&cluster, 1);
        view_machine(&cluster, "m1", "");
        view_unit(&cluster, "db", LOCAL, L, 1);
        view_row(&cluster, "m2", "db", LOCAL, 1);
        view_placement(&cluster, "db", "m2", NULL, 1);
        view_plan_all(&cluster);
        EXPECT(&cluster, "db=m2");
}
END_TEST

START_TEST(test_data_outlasts_updates) {
        _cleanup_(cluster_done) Cluster cluster;

        begin(&cluster);
        view_unit(&cluster, "db", LOCAL "MachineMetadata=disk=ssd", L, 2);
        EXPECT(&cluster, "db=-");
        ck_assert_str_eq(view_why(&cluster, "db"),
                         "its data is on machine m2; m2: metadata disk=ssd wanted, has no disk");
        view_unit(&cluster, "db", LOCAL "MachineID=typo", L, 3);
        EXPECT(&cluster, "db=-");

        view_unit_record(&cluster, "db", LOCAL "Conflicts=x", L, 4);
        view_plan_all(&cluster);
        EXPECT(&cluster, "db=-");
        view_file(&cluster, LOCAL "Conflicts=x");
        EXPECT(&cluster, "db=m2");
}
END_TEST

START_TEST(test_an_operator_moves_a_unit_from_its_data) {
        static const char *const ways[] = { LOCAL "MachineID=m1", "Data=shared", NULL };

        for (size_t i = 0; i < ELEMENTSOF(ways); i++) {
                _cleanup_(cluster_done) Cluster cluster;

                begin(&cluster);
                view_machine_gone(&cluster, "m2");
                if (!ways[i])
                        view_unit_gone(&cluster, "db");
                view_unit(&cluster, "db", ways[i] ? ways[i] : LOCAL, L, 2);
                EXPECT(&cluster, "db=m1");

                view_machine(&cluster, "m2", "");
                view_unit(&cluster, "db", LOCAL, L, 3);
                EXPECT(&cluster, "db=m1");
                view_machine_gone(&cluster, "m1");
                EXPECT(&cluster, "db=m1");
                view_unit_gone(&cluster, "db");
                EXPECT(&cluster, "");
                ck_assert_uint_eq(cluster.units.n_nodes, 0);
        }
}
END_TEST

START_TEST(test_data_keeps_the_unit_that_it_follows) {
        static const char *const options[] = { "", "MachineOf=db.service" };

        for (size_t i = 0; i < ELEMENTSOF(options); i++) {
                _cleanup_(cluster_done) Cluster cluster;

                begin(&cluster);
                view_unit(&cluster, "db", LOCAL "MachineOf=pod.service", L, 2);
                view_unit(&cluster, "pod", options[i], L, 1);
                EXPECT(&cluster, "db=m2 pod=m2");
                view_machine_gone(&cluster, "m2");
                EXPECT(&cluster, "db=m2 pod=m2");
                ck_assert(begins_with(view_why(&cluster, "pod"), "the data of db.service is on"));
                view_unit(&cluster, "db", "MachineOf=pod.service", L, 3);
                EXPECT(&cluster, "db=m1 pod=m1");
        }
}
END_TEST

START_TEST(test_data_drags_no_other_unit_away) {
        _cleanup_(cluster_done) Cluster cluster;

        begin(&cluster);
        view_unit(&cluster, "web", "", L, 1);
        view_unit(&cluster, "all", LOCAL "Global=true", L, 1);
        EXPECT(&cluster, "all=m1,m2 db=m2 web=m1");
        view_unit(&cluster, "db", LOCAL "MachineOf=web.service", L, 2);
        view_plan_all(&cluster);
        EXPECT(&cluster, "all=m1,m2 db=- web=m1");
}
END_TEST

/* Requests a container that needs podman 5, and returns the machine that it gets. */
static const char *place_container(Cluster *cluster, JobState desired, uint64_t generation) {
        static const char text[] = "[Container]\nNotify=healthy\n[X-Fleet]\n" LOCAL;
        Record unit = { .key = { RECORD_UNIT, .unit = "db.container" },
                        .unit = { .desired = desired, .generation = generation } };
        const Record file = { .key = { RECORD_FILE, .unit = unit.unit.file },
                              .mod_revision = 1,
                              .text = text,
                              .n_text_bytes = strlen(text) };

        unit_text_hash(text, strlen(text), unit.unit.file);
        ck_assert_int_eq(cluster_apply(cluster, &file), 0);
        ck_assert_int_eq(cluster_apply(cluster, &unit), 0);
        view_plan_all(cluster);
        (void)view_commit(cluster);
        return cluster_find_unit(cluster, "db.container")->stored.machine;
}

START_TEST(test_an_old_podman_takes_back_a_container_whose_data_it_has) {
        const Record machine = { .key = { RECORD_MACHINE, "m1" }, .machine.level = LEVEL_CURRENT };
        _cleanup_(cluster_done) Cluster cluster;

        cluster_init(&cluster, 1);
        ck_assert_int_eq(cluster_apply(&cluster, &machine), 0);
        view_metadata(&cluster, "m1", "podman=4.9.3");
        ck_assert_pstr_eq(place_container(&cluster, L, 1), NULL);
        view_metadata(&cluster, "m1", "podman=5.0.0");
        ck_assert_pstr_eq(place_container(&cluster, L, 1), "m1");
        view_metadata(&cluster, "m1", "podman=4.9.3");
        ck_assert_pstr_eq(place_container(&cluster, JOB_STATE_INACTIVE, 2), NULL);
        ck_assert_pstr_eq(place_container(&cluster, L, 3), "m1");
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_data_waits_for_its_machine,
                test_an_assigned_unit_gets_its_home_even_if_that_is_away,
                test_data_outlasts_updates,
                test_an_old_podman_takes_back_a_container_whose_data_it_has,
                test_an_operator_moves_a_unit_from_its_data,
                test_data_keeps_the_unit_that_it_follows,
                test_data_drags_no_other_unit_away,
        };

        return tests_run("engine data-affinity", tests, ELEMENTSOF(tests));
}
