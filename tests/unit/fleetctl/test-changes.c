/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/plan/changes.h"

#include <string.h>

#include "tests/unit/fault.h"
#include "tests/unit/fleetctl/world.h"

#define LAUNCHED JOB_STATE_LAUNCHED
#define LOADED   JOB_STATE_LOADED
#define INACTIVE JOB_STATE_INACTIVE

/* One unit in the folder and in the cluster, and what has to happen to it. */
typedef struct Case {
        const char *claim;
        const char *wanted;
        JobState desired;
        Present present; /* without a name: the cluster does not have it */
        ChangeKind kind;
        UnitChange cost;
} Case;

static const Case cases[] = {
        { "a unit is as it should be",
          "1",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, LAUNCHED, "x", "active" },
          CHANGE_NONE,
          0 },
        { "a job that has finished is",
          "1",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, LAUNCHED, "x", "inactive" },
          CHANGE_NONE,
          0 },
        { "the cluster lacks it", "1", LAUNCHED, { 0 }, CHANGE_CREATE, 0 },
        { "a running unit changes",
          "2",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, LAUNCHED, "x", "active" },
          CHANGE_CONTENT,
          UNIT_CHANGE_RESTART },
        { "only its limits change",
          "[Service]\nExecStart=/bin/app 1\nMemoryMax=1G",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, LAUNCHED, "x", "active" },
          CHANGE_CONTENT,
          UNIT_CHANGE_RELOAD },
        { "one that has failed costs nothing",
          "2",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, LAUNCHED, "x", "failed" },
          CHANGE_CONTENT,
          0 },
        { "it has failed",
          "1",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, LAUNCHED, "x", "failed" },
          CHANGE_STATE,
          0 },
        { "somebody has stopped it",
          "1",
          LAUNCHED,
          { "a.service", "1", LOADED, LOADED, "x", "inactive" },
          CHANGE_STATE,
          0 },
        { "it was requested, and is not up yet",
          "1",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, INACTIVE, "x", NULL },
          CHANGE_AWAIT,
          0 },
        { "what a timer starts may fail",
          "1",
          LOADED,
          { "a.service", "1", LOADED, LOADED, "x", "failed" },
          CHANGE_NONE,
          0 },
        { "it belongs to no set yet",
          "1",
          LAUNCHED,
          { "a.service", "1", LAUNCHED, LAUNCHED, NULL, "active" },
          CHANGE_SET,
          0 },
};

START_TEST(test_changes_kinds) {
        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                const Wanted wanted[] = { { "a.service", cases[i].wanted, cases[i].desired },
                                          { 0 } };
                const Present present[] = { cases[i].present, { 0 } };
                _cleanup_(world_done) World world = { 0 };
                const Change *change;

                world_make(&world, wanted, present);
                ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ .set = "x" }), 0);
                change = world_find(&world, "a.service");
                ck_assert_msg(change->kind == cases[i].kind, "%s: %d", cases[i].claim,
                              change->kind);
                ck_assert_msg(change_cost(change) == cases[i].cost, "%s", cases[i].claim);
                ck_assert_uint_eq(changes_count(&world.changes, CHANGE_NONE),
                                  cases[i].kind == CHANGE_NONE);
        }
}
END_TEST

static const Present five[] = {
        { "a.service", "1", LAUNCHED, LAUNCHED, "x", NULL },
        { "b.service", "1", LAUNCHED, LAUNCHED, "x", NULL },
        { "c.service", "1", LAUNCHED, LAUNCHED, "x", NULL },
        { "d.service", "1", LAUNCHED, LAUNCHED, "y", NULL },
        { "e.service", "1", LAUNCHED, LAUNCHED, NULL, NULL },
        { 0 },
};

/* Pruning destroys units of the set alone, and more than half of them only on demand. */
START_TEST(test_prune) {
        static const Wanted two[] = { { "a.service", "1", LAUNCHED },
                                      { "b.service", "1", LAUNCHED },
                                      { 0 } };
        static const struct {
                const Wanted *wanted;
                ChangesOptions options;
                int result;
                size_t n_items;
                size_t n_strays;
        } prunes[] = {
                { two, { .set = "x" }, 0, 2, 1 },
                { two, { .set = "x", .prune = PRUNE_SET }, 0, 3, 0 },
                { two + 1, { .set = "x", .prune = PRUNE_SET }, CHANGES_E_FAULTS, 3, 0 },
                { two + 1, { .set = "x", .prune = PRUNE_ALL }, 0, 3, 0 },
                { two + 2, { .set = "x", .prune = PRUNE_SET }, CHANGES_E_FAULTS, 3, 0 },
                { two + 2, { .set = "", .prune = PRUNE_ALL }, CHANGES_E_FAULTS, 0, 0 },
        };

        for (size_t i = 0; i < ELEMENTSOF(prunes); i++) {
                _cleanup_(world_done) World world = { 0 };

                world_make(&world, prunes[i].wanted, five);
                ck_assert_int_eq(world_compare(&world, &prunes[i].options), prunes[i].result);
                ck_assert_uint_eq(world.changes.n_items, prunes[i].n_items);
                ck_assert_uint_eq(
                        changes_count_strays(&world.changes, &world.cluster, prunes[i].options.set),
                        prunes[i].n_strays);
                if (prunes[i].options.prune != PRUNE_NONE && prunes[i].result == 0)
                        ck_assert_int_eq(world_find(&world, "c.service")->kind, CHANGE_PRUNE);
        }
}
END_TEST

/* Units of another set are named, each of them, and are taken only from the set that the user says. */
START_TEST(test_other_sets) {
        static const Wanted wanted[] = { { "a.service", "1", LAUNCHED },
                                         { "d.service", "1", LAUNCHED },
                                         { "e.service", "1", LAUNCHED },
                                         { 0 } };
        static const struct {
                ChangesOptions options;
                const char *fault; /* the first */
                size_t n_faults;
        } takes[] = {
                { { .set = "x" },
                  "d.service belongs to the set y; --take-from=y hands it over",
                  1 },
                { { .set = "x", .take_from = "z" },
                  "d.service belongs to the set y; --take-from=y hands it over",
                  1 },
                { { .set = "" },
                  "a.service belongs to the set x, and the folder to none: use --set=x",
                  2 },
                { { .set = "x", .take_from = "y" }, NULL },
                { { .set = "x", .takes_all = true }, NULL },
                { { .set = NULL }, NULL },
        };

        for (size_t i = 0; i < ELEMENTSOF(takes); i++) {
                _cleanup_(world_done) World world = { 0 };
                int r;

                world_make(&world, wanted, five);
                r = world_compare(&world, &takes[i].options);
                ck_assert_int_eq(r, takes[i].fault ? CHANGES_E_FAULTS : 0);
                ck_assert_uint_eq(world.faults.n_items, takes[i].n_faults);
                if (takes[i].fault)
                        ck_assert_str_eq(world.faults.items[0], takes[i].fault);
                ck_assert(world_find(&world, "d.service")->changes_set ==
                          (takes[i].options.set != NULL));
        }
}
END_TEST

START_TEST(test_former_content_that_still_runs_is_awaited) {
        _cleanup_(world_done) World world = { 0 };

        world_make(&world, (Wanted[]){ { "a.service", "2", LAUNCHED }, { 0 } },
                   (Present[]){ { "a.service", "2", LAUNCHED, LAUNCHED, NULL, "active" }, { 0 } });
        world.cluster.units.units[0].machine_id = strdup("m1");
        world.cluster.states.states[0].machine_id = strdup("m1");
        world.cluster.states.states[0].hash = strdup("ab71d0d90233c6f33e7bdbd10acd17b5d4275c5d");
        ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ 0 }), 0);
        ck_assert_int_eq(world_find(&world, "a.service")->kind, CHANGE_AWAIT);
}
END_TEST

START_TEST(test_a_stale_state_is_awaited) {
        _cleanup_(world_done) World world = { 0 };

        world_make(&world, (Wanted[]){ { "a.service", "2", LAUNCHED }, { 0 } },
                   (Present[]){ { "a.service", "2", LAUNCHED, LAUNCHED, NULL, "active" }, { 0 } });
        world.cluster.states.states[0].is_stale = true;
        ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ 0 }), 0);
        ck_assert_int_eq(world_find(&world, "a.service")->kind, CHANGE_AWAIT);
}
END_TEST

START_TEST(test_prune_spares_what_a_container_names) {
        static const Wanted wanted[] = {
                { "a@1.container", "[Container]\nImage=x\nNetwork=n.network\nVolume=v@%i.volume:/v",
                  LAUNCHED },
                { 0 },
        };
        static const Present present[] = { { "n.network", "1", .set = "x" },
                                           { "unused.network", "1", .set = "x" },
                                           { "v@.volume", "1", .set = "x" },
                                           { 0 } };
        const ChangesOptions options = { .set = "x", .prune = PRUNE_ALL };
        _cleanup_(world_done) World world = { 0 };

        world_make(&world, wanted, present);
        ck_assert_int_eq(world_compare(&world, &options), CHANGES_E_FAULTS);
        ck_assert_uint_eq(world.faults.n_items, 2);
        ck_assert_str_eq(world.faults.items[1],
                         "--prune would destroy v@.volume, which a@1.container still names");
}
END_TEST

/* Only what a unit cannot run without is spared. */
START_TEST(test_prune_spares_what_a_unit_needs) {
        static const struct {
                const char *content;
                JobState desired;
                bool is_refused;
        } names[] = {
                { "[X-Fleet]\nMachineOf=c.service", LAUNCHED, true },
                { "[Unit]\nRequires=c.service", LAUNCHED, true },
                { "[Unit]\nRequisite=c.service", LAUNCHED, true },
                { "[Unit]\nBindsTo=c.service", LAUNCHED, true },
                { "[Unit]\nRequires=c.service", LOADED, true },
                { "[Unit]\nRequires=c.service", INACTIVE, false },
                { "[Unit]\nRequires=b.service", LAUNCHED, false },
                { "[Unit]\nWants=c.service\nAfter=c.service", LAUNCHED, false },
        };

        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                const Wanted wanted[] = { { "a.service", names[i].content, names[i].desired },
                                          { "b.service", "1", LAUNCHED },
                                          { 0 } };
                _cleanup_(world_done) World world = { 0 };
                int r;

                world_make(&world, wanted, five);
                r = world_compare(&world, &(ChangesOptions){ .set = "x", .prune = PRUNE_SET });
                ck_assert_msg(r == (names[i].is_refused ? CHANGES_E_FAULTS : 0), "%s: %d",
                              names[i].content, r);
                ck_assert_uint_eq(world.faults.n_items, names[i].is_refused);
                if (names[i].is_refused)
                        ck_assert_str_eq(
                                world.faults.items[0],
                                "--prune would destroy c.service, which a.service still names");
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_changes_kinds,
                                       test_prune,
                                       test_other_sets,
                                       test_a_stale_state_is_awaited,
                                       test_former_content_that_still_runs_is_awaited,
                                       test_prune_spares_what_a_container_names,
                                       test_prune_spares_what_a_unit_needs };

        return tests_run("changes", tests, ELEMENTSOF(tests));
}
