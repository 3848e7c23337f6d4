/* SPDX-License-Identifier: Apache-2.0 */

/* What drains and rebalancing decide. tests/sim/test-drain.c has the moves themselves. */

#include <stdio.h>

#include "engine/drain/operation-step.h"
#include "engine/view/cluster-wanted.h"
#include "tests/unit/engine/table.h"
#include "tests/unit/fault.h"

enum { NOW_S = 1000000 };

static const JobState L = JOB_STATE_LAUNCHED;

static void put(Cluster *cluster, const TableUnit *unit) {
        view_unit(cluster, unit->name, unit->options, unit->is_loaded ? JOB_STATE_LOADED : L, 1);
        view_row(cluster, unit->on, unit->name, unit->options, 1);
}

static void settle(Cluster *cluster) {
        while (!list_is_empty(&cluster->moving))
                cluster_end_move(cluster, container_of(list_first(&cluster->moving),
                                                       ClusterUnitExtra, moving_node)
                                                  ->unit);
        view_plan(cluster);
        view_commit(cluster);
}

static void build(Cluster *cluster, const TableRow *row) {
        cluster_init(cluster, 1);
        cluster->wall_s = NOW_S;
        for (const TableMachine *machine = row->machines; machine->id; machine++)
                view_machine(cluster, machine->id, machine->metadata);
        for (const TableUnit *unit = row->units; unit->name; unit++)
                put(cluster, unit);
        settle(cluster);
}

static int advance(Cluster *cluster, Operation *operation) {
        _cleanup_(candidates_done) Candidates candidates;

        candidates_init(&candidates, cluster);
        return operation_advance(operation, &candidates, &(Moves){ 0 });
}

/* Every move succeeds at once. Returns how many units have moved. */
static size_t carry_out(Cluster *cluster, Operation *operation) {
        size_t n_moves = 0;

        for (unsigned i = 0; !operation->progress.is_done; i++) {
                ck_assert_uint_lt(i, 1000);
                ck_assert_int_ge(advance(cluster, operation), 0);
                for (size_t k = 0; k < operation->progress.units.n_items; k++)
                        n_moves += operation->progress.units.items[k].state == PROGRESS_MOVING;
                settle(cluster);
        }
        return n_moves;
}

static Operation order_of(OperationVerb verb) {
        return (Operation){ .verb = verb,
                            .machine = verb == OPERATION_DRAIN ? "m1" : OPERATION_CLUSTER,
                            .n_parallel = 2 };
}

/* "a planned m2, b pinned WHY". Static. */
static const char *told(const Operation *operation) {
        static char text[1024];
        size_t n = 0;

        text[0] = '\0';
        for (size_t i = 0; i < operation->progress.units.n_items; i++) {
                const ProgressUnit *unit = &operation->progress.units.items[i];

                n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%.*s %s %s", i > 0 ? ", " : "",
                                      (int)strcspn(unit->unit, "."), unit->unit,
                                      progress_state_to_string(unit->state),
                                      unit->to ? unit->to : unit->why);
        }
        return text;
}

static void check_rows(const TableRow *rows, size_t n_rows, OperationVerb verb) {
        for (const TableRow *row = rows; row < rows + n_rows; row++) {
                _cleanup_(cluster_done) Cluster cluster;
                _cleanup_(operation_forget) Operation operation = order_of(verb);

                build(&cluster, row);
                view_drain(&cluster, "m1", verb == OPERATION_DRAIN);
                settle(&cluster);
                carry_out(&cluster, &operation);
                ck_assert_msg(streq(view_plan_text(&cluster), row->plan), "%s: %s", row->claim,
                              view_plan_text(&cluster));
                ck_assert_str_eq(told(&operation), row->why ? row->why : "");
        }
}

#define TWO                                     \
        { "m1", "memory=8192,hostname=one" }, { \
                "m2", "memory=8192"             \
        }
#define RACKS                                     \
        { "m1", "rack=a" }, { "m2", "rack=a" }, { \
                "m3", "rack=b"                    \
        }

static const TableRow drains[] = {
        { "all but global units go",
          { TWO },
          { { "a", "", "m1" },
            { "b", "Exclusive=true", "m1" },
            { "c", "", "m1", .is_loaded = true },
            { "g", "Global=true", "m1" } },
          "a=m2 b=m2 c=m2 g=m1,m2" },
        { "an instance does not crowd itself",
          { RACKS },
          { { "a", "", "m2" },
            { "b", "", "m2" },
            { "w@1", "Spread=rack", "m1" },
            { "w@2", "Spread=rack", "m2" },
            { "w@3", "Spread=rack", "m3" },
            { "w@4", "Spread=rack", "m3" } },
          "a=m2 b=m2 w@1=m2 w@2=m2 w@3=m3 w@4=m3" },
        { "a group goes where all fit",
          { RACKS },
          { { "a", "", "m1" },
            { "b", "MachineOf=a.service\nConflicts=c*", "m1" },
            { "c", "", "m2" },
            { "d", "", "m3" } },
          "a=m3 b=m3 c=m2 d=m3" },
        { "or stays",
          { TWO },
          { { "a", "Memory=4G", "m1" },
            { "b", "MachineOf=a.service\nMemory=4G", "m1" },
            { "c", "Memory=1G", "m2" } },
          "a=m1 b=m1 c=m2",
          .why = "a misfit m2: Memory=8G wanted, has 7G left of 8G, b misfit m2: Memory=8G wanted, "
                 "has 7G left of 8G" },
        { "the largest goes first",
          { TWO, { "m3", "memory=1024" } },
          { { "a", "Memory=1G", "m1" }, { "b", "Memory=8G", "m1" } },
          "a=m3 b=m2" },
        { "pinned units are named",
          { TWO },
          { { "a", "MachineID=m1", "m1" },
            { "b", "MachineOf=a.service", "m1" },
            { "c", "MachineMetadata=hostname=one", "m1" },
            { "d", "Data=local", "m1" } },
          "a=m1 b=m1 c=m1 d=m1",
          .why = "a pinned MachineID= names this machine, b pinned it goes with a.service, c "
                 "pinned MachineMetadata= names this host, d pinned its data is on this machine "
                 "(Data= in fleet.unit(5))" },
        { "no other unit is pushed off",
          { TWO },
          { { "a", "Replaces=b.service", "m1" }, { "b", "", "m2" } },
          "a=m1 b=m2",
          .why = "a misfit m2: would replace b.service" },
        { "a global peer must be there",
          { TWO },
          { { "a", "MachineOf=g.service", "m1" },
            { "g", "Global=true\nMachineMetadata=hostname=one", "m1" } },
          "a=m1 g=m1",
          .why = "a misfit m2: MachineOf=g.service is not there" },
        { "the last machine keeps all",
          { { "m1", "" } },
          { { "a", "", "m1" } },
          "a=m1",
          .why = "a misfit there is no other machine" },
};

START_TEST(test_what_a_drain_moves) {
        check_rows(drains, ELEMENTSOF(drains), OPERATION_DRAIN);
}
END_TEST

static const TableRow balances[] = {
        { "by number",
          { TWO },
          { { "a", "", "m1" }, { "b", "", "m1" }, { "c", "", "m1" } },
          "a=m1 b=m1 c=m2" },
        { "by spread before number",
          { TWO },
          { { "a", "MachineID=m2", "m2" },
            { "b", "MachineID=m2", "m2" },
            { "w@1", "", "m1" },
            { "w@2", "", "m1" } },
          "a=m2 b=m2 w@1=m1 w@2=m2" },
        { "over racks",
          { RACKS },
          { { "w@1", "Spread=rack", "m1" }, { "w@2", "Spread=rack", "m2" } },
          "w@1=m3 w@2=m2" },
        { "by memory",
          { TWO },
          { { "a", "Memory=3G", "m1" },
            { "b", "Memory=3G", "m1" },
            { "c", "", "m2" },
            { "d", "", "m2" } },
          "a=m1 b=m2 c=m2 d=m1" },
        { "not for a little",
          { TWO },
          { { "a", "Memory=1G", "m1" },
            { "b", "Memory=1G", "m1" },
            { "c", "", "m2" },
            { "d", "", "m2" } },
          "a=m1 b=m1 c=m2 d=m2" },
        { "not to a machine that is too small, or may be",
          { { "m1", "memory=8192" }, { "m2", "memory=1024" }, { "m3", "" } },
          { { "w@1", "[Service]\nMemoryLow=4G", "m1" },
            { "w@2", "[Service]\nMemoryLow=4G", "m1" } },
          "w@1=m1 w@2=m1" },
        { "some never move",
          { TWO },
          { { "a", "Exclusive=true", "m1" },
            { "b", "MachineOf=a.service", "m1" },
            { "c", "Data=local", "m1" },
            { "d", "", "m1", .is_loaded = true },
            { "e", "[Service]\nType=oneshot", "m1" } },
          "a=m1 b=m1 c=m1 d=m1 e=m1" },
        { "nor does the peer of an Exclusive unit",
          { TWO },
          { { "a", "", "m1" },
            { "b", "MachineOf=a.service\nExclusive=true", "m1" },
            { "c", "MachineID=m1", "m1" },
            { "d", "MachineID=m1", "m1" } },
          "a=m1 b=m1 c=m1 d=m1" },
        { "an instance that goes along does not join another",
          { TWO },
          { { "v@1", "", "m1" },
            { "c", "MachineID=m1", "m1" },
            { "d", "MachineID=m1", "m1" },
            { "e", "MachineID=m1", "m1" },
            { "w@1", "MachineOf=v@1.service", "m1" },
            { "w@2", "MachineID=m2", "m2" } },
          "c=m1 d=m1 e=m1 v@1=m1 w@1=m1 w@2=m2" },
        { "a group counts as its units",
          { TWO },
          { { "a", "", "m1" }, { "b", "MachineOf=a.service", "m1" } },
          "a=m1 b=m1" },
};

START_TEST(test_what_rebalancing_moves) {
        check_rows(balances, ELEMENTSOF(balances), OPERATION_REBALANCE);
}
END_TEST

START_TEST(test_a_drained_machine_gets_only_global_units) {
        _cleanup_(cluster_done) Cluster cluster;

        build(&cluster,
              &(TableRow){ .machines = { TWO },
                           .units = { { "a", "", "m2" }, { "p", "MachineID=m1", "m1" } } });
        view_drain(&cluster, "m1", true);
        view_unit(&cluster, "b", "Conflicts=a*", L, 1);
        view_unit(&cluster, "g", "Global=true", L, 1);
        view_unit(&cluster, "q", "MachineID=m1", L, 1);
        EXPECT(&cluster, "a=m2 b=- g=m1,m2 p=m1 q=-");
        ck_assert_str_eq(view_why(&cluster, "b"), "m1: is drained; m2: conflicts with a.service");
        view_machine_gone(&cluster, "m1");
        settle(&cluster);
        view_machine(&cluster, "m1", "");
        EXPECT(&cluster, "a=m2 b=- g=m1,m2 p=m1 q=-");
        view_drain(&cluster, "m1", false);
        EXPECT(&cluster, "a=m2 b=m1 g=m1,m2 p=m1 q=m1");
}
END_TEST

static void expect_preview(Cluster *cluster, const char *text) {
        _cleanup_(operation_forget) Operation operation = order_of(OPERATION_PREVIEW);

        ck_assert_int_eq(advance(cluster, &operation), 0);
        ck_assert_str_eq(told(&operation), text);
        view_plan_all(cluster);
        ck_assert_uint_eq(view_commit(cluster), 0);
}

START_TEST(test_units_rest_for_an_hour_after_any_move) {
        _cleanup_(operation_forget) Operation automatic = order_of(OPERATION_AUTO);
        _cleanup_(cluster_done) Cluster cluster;

        build(&cluster, &(TableRow){ .machines = { TWO },
                                     .units = { { "a", "", "m1" }, { "b", "", "m1" } } });
        expect_preview(&cluster, "b planned m2");
        view_machine_gone(&cluster, "m1");
        EXPECT(&cluster, "a=m2 b=m2");
        view_machine(&cluster, "m1", "");
        cluster.wall_s = NOW_S + GROUP_COOLDOWN_S - 1;
        ck_assert_int_eq(advance(&cluster, &automatic), 0);
        ck_assert_str_eq(told(&automatic), "b resting m1, a resting m1");
        ck_assert_uint_eq(automatic.balance.rest_s, 1);
        /* Not if a person asks. */
        expect_preview(&cluster, "b planned m1");
}
END_TEST

/* Units of this form on the first `n_full` machines, in turn. */
static void build_many(Cluster *cluster, unsigned n_machines, unsigned n_full, unsigned n_units,
                       const TableUnit *form) {
        char id[16], name[32];

        build(cluster, &(TableRow){ 0 });
        for (unsigned i = 1; i <= n_machines; i++) {
                (void)snprintf(id, sizeof(id), "m%u", i);
                view_machine(cluster, id, "");
        }
        for (unsigned i = 0; i < n_units; i++) {
                (void)snprintf(id, sizeof(id), "m%u", 1 + i % n_full);
                (void)snprintf(name, sizeof(name), "%s%u", form->name, i);
                put(cluster, &(TableUnit){ name, form->options, id });
        }
        settle(cluster);
}

START_TEST(test_rebalancing_moves_no_more_than_it_must) {
        for (unsigned i = 0; i < 2; i++) {
                _cleanup_(cluster_done) Cluster cluster;
                _cleanup_(operation_forget) Operation preview = order_of(OPERATION_PREVIEW),
                                                      operation = order_of(OPERATION_REBALANCE);

                build_many(&cluster, 5, 3, 600, &(TableUnit){ i ? "w@" : "u", "" });
                carry_out(&cluster, &preview);
                ck_assert(preview.progress.is_partial);
                ck_assert_uint_eq(preview.progress.units.n_items, BALANCE_UNITS_MAX);
                ck_assert_uint_eq(carry_out(&cluster, &operation), 240);
                for (size_t m = 0; m < cluster.n_present; m++)
                        ck_assert_uint_eq(cluster.by_id[m]->n_wanted, 120);
        }
}
END_TEST

START_TEST(test_a_long_search_goes_on_where_it_stopped) {
        _cleanup_(cluster_done) Cluster cluster;
        _cleanup_(operation_forget) Operation operation = order_of(OPERATION_PREVIEW);

        /* Each of them tries every machine in vain. */
        build_many(&cluster, 1000, 1, 700, &(TableUnit){ "u", "Memory=1M" });
        put(&cluster, &(TableUnit){ "a", "", "m1" });
        settle(&cluster);
        ck_assert_int_eq(advance(&cluster, &operation), 1);
        carry_out(&cluster, &operation);
        ck_assert_str_eq(told(&operation), "a planned m10");
}
END_TEST

START_TEST(test_a_group_that_is_too_large_stays) {
        _cleanup_(cluster_done) Cluster cluster;
        _cleanup_(operation_forget) Operation operation = order_of(OPERATION_DRAIN);

        build_many(&cluster, 2, 1, GROUP_UNITS_MAX + 1,
                   &(TableUnit){ "u", "MachineOf=u0.service" });
        ck_assert_uint_eq(carry_out(&cluster, &operation), 0);
        ck_assert_uint_eq(operation.progress.units.n_items, PROGRESS_UNITS_MAX);
        ck_assert_uint_eq(operation.progress.units.n_more, 1);
}
END_TEST

START_TEST(test_all_orders_share_the_turns) {
        _cleanup_(cluster_done) Cluster cluster;
        _cleanup_(candidates_done) Candidates candidates;
        _cleanup_(operation_forget) Operation operation = order_of(OPERATION_DRAIN);

        build_many(&cluster, 2, 1, 3, &(TableUnit){ "u", "" });
        candidates_init(&candidates, &cluster);
        ck_assert_int_eq(
                operation_advance(&operation, &candidates, &(Moves){ .n_moves = MOVES_MAX - 1 }),
                0);
        ck_assert_str_eq(told(&operation), "u0 moving m2");
        ck_assert_uint_eq(operation.progress.n_left, 3);
}
END_TEST

/* Returns how many of the units whose names begin with `prefix` are moving. */
static size_t count_moving(const Operation *operation, const char *prefix) {
        const ProgressList *units = &operation->progress.units;
        size_t n = 0;

        FOREACH_IN_ARRAY (const ProgressUnit, unit, units->items, units->n_items)
                n += unit->state == PROGRESS_MOVING && begins_with(unit->unit, prefix);
        return n;
}

static void put_instances(Cluster *cluster, const char *prefix, unsigned n, const char *options) {
        for (unsigned i = 0; i < n; i++) {
                char name[16];

                (void)snprintf(name, sizeof(name), "%s%u", prefix, i);
                put(cluster, &(TableUnit){ name, options, "m1" });
        }
}

START_TEST(test_services_move_side_by_side_each_at_its_pace) {
        static const OperationVerb verbs[] = { OPERATION_DRAIN, OPERATION_REBALANCE };

        FOREACH_IN_ARRAY (const OperationVerb, verb, verbs, ELEMENTSOF(verbs)) {
                _cleanup_(cluster_done) Cluster cluster;
                _cleanup_(operation_forget) Operation operation = order_of(*verb);

                operation.n_parallel = 0;
                build(&cluster, &(TableRow){ .machines = { TWO } });
                put_instances(&cluster, "few@", 7, "");
                put_instances(&cluster, "many@", 12, "");
                put_instances(&cluster, "own@", 6, "UpdateParallel=2");
                put_instances(&cluster, "single", 10, "");
                view_drain(&cluster, "m1", *verb == OPERATION_DRAIN);
                settle(&cluster);
                ck_assert_int_eq(advance(&cluster, &operation), 0);
                ck_assert_uint_eq(count_moving(&operation, "few@"), 1);
                ck_assert_uint_eq(count_moving(&operation, "many@"), 3);
                ck_assert_uint_eq(count_moving(&operation, "own@"), 2);
                ck_assert_uint_ge(count_moving(&operation, "single"), 5);
                settle(&cluster);
                ck_assert_uint_ge(carry_out(&cluster, &operation), 6);
        }
}
END_TEST

int main(void) {
        const TTest *tests[] = {
                test_what_a_drain_moves,
                test_what_rebalancing_moves,
                test_a_drained_machine_gets_only_global_units,
                test_units_rest_for_an_hour_after_any_move,
                test_rebalancing_moves_no_more_than_it_must,
                test_a_long_search_goes_on_where_it_stopped,
                test_a_group_that_is_too_large_stays,
                test_services_move_side_by_side_each_at_its_pace,
                test_all_orders_share_the_turns,
        };

        return tests_run("engine operations", tests, ELEMENTSOF(tests));
}
