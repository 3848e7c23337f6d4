/* SPDX-License-Identifier: Apache-2.0 */

/* The order in which units go into transactions. */

#include <stdio.h>
#include <syslog.h>

#include "engine/view/cluster-wanted.h"
#include "lib/base/log.h"
#include "tests/sim/rig.h"
#include "tests/unit/engine/view.h"
#include "tests/unit/fault.h"

enum { N_MACHINES = 100, N_EACH = 5 };

typedef struct Fixture {
        Rig rig;
        Cluster cluster;
} Fixture;

static void add_units(Fixture *f, const char *prefix, unsigned n) {
        char name[32];

        for (unsigned i = 0; i < n; i++) {
                (void)snprintf(name, sizeof(name), "%s%03u", prefix, i);
                view_unit(&f->cluster, name, "", JOB_STATE_LAUNCHED, 1);
        }
}

static void set_up(Fixture *f) {
        char id[32];

        log_set_max_priority(LOG_CRIT);
        rig_init(&f->rig, 1);
        (void)rig_connect(&f->rig);
        cluster_init(&f->cluster, 1);
        for (unsigned i = 0; i < N_MACHINES; i++) {
                (void)snprintf(id, sizeof(id), "m%03u", i);
                view_machine(&f->cluster, id, "");
        }
        add_units(f, "a", N_MACHINES * N_EACH);
        view_plan_all(&f->cluster);
}

static void tear_down(Fixture *f) {
        cluster_done(&f->cluster);
        rig_done(&f->rig);
        log_set_max_priority(LOG_INFO);
}

static void fill(Fixture *f) {
        RegistryWrite write = { 0 };
        CommitCounts counts;

        registry_write_begin(&write, f->rig.registries[0]);
        ck_assert_int_eq(commit_fill(&f->cluster, &write, &counts), 0);
        ck_assert_uint_gt(registry_write_size(&write), 0);
        ck_assert_uint_le(registry_write_size(&write), STORE_TXN_OPS_MAX);
        registry_write_clear(&write);
}

static size_t count_stored(const ClusterMachine *machine) {
        size_t n = 0;

        FOREACH_IN_LIST (ClusterAssignment, assignment, &machine->assignments, machine_node)
                n += assignment->is_stored;
        return n;
}

/* Only the end of a transaction parts them. */
START_TEST(test_a_machine_gets_its_units_together) {
        size_t n_stored[N_MACHINES] = { 0 }, n_deliveries = 0, n_commits = 0;
        Fixture f;

        set_up(&f);
        for (; !list_is_empty(&f.cluster.uncommitted); n_commits++) {
                fill(&f);
                for (size_t i = 0; i < N_MACHINES; i++) {
                        const size_t n = count_stored(f.cluster.by_id[i]);

                        n_deliveries += n != n_stored[i];
                        n_stored[i] = n;
                }
        }
        for (size_t i = 0; i < N_MACHINES; i++)
                ck_assert_uint_eq(n_stored[i], N_EACH);
        ck_assert_uint_le(n_deliveries, N_MACHINES + n_commits);
        tear_down(&f);
}
END_TEST

/* The last machine gets a new unit, loses one, and gets more. The first transaction ends before the
 * removal, so it must not bring those. */
START_TEST(test_no_unit_overtakes_a_removal) {
        const char *const there = "MachineID=m099";
        const ClusterMachine *machine;
        Fixture f;

        set_up(&f);
        view_unit(&f.cluster, "old", there, JOB_STATE_LAUNCHED, 1);
        view_plan(&f.cluster);
        (void)view_commit(&f.cluster);
        machine = cluster_find_machine(&f.cluster, "m099");

        view_unit(&f.cluster, "first", there, JOB_STATE_LAUNCHED, 1);
        view_plan(&f.cluster);
        add_units(&f, "b", N_MACHINES - 1);
        view_plan(&f.cluster);
        view_unit_gone(&f.cluster, "old");
        view_plan(&f.cluster);
        view_unit(&f.cluster, "last", there, JOB_STATE_LAUNCHED, 1);
        view_plan(&f.cluster);
        fill(&f);
        ck_assert_uint_eq(count_stored(machine), N_EACH + 2);
        ck_assert(list_node_is_linked(&cluster_find_unit(&f.cluster, "last.service")->commit_node));
        tear_down(&f);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_machine_gets_its_units_together,
                                       test_no_unit_overtakes_a_removal };

        return tests_run("engine commit", tests, ELEMENTSOF(tests));
}
