/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/apply/order.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fleetctl/apply/outcome.h"
#include "fleetctl/apply/plan-json.h"
#include "fleetctl/apply/show.h"
#include "tests/unit/fault.h"
#include "tests/unit/fleetctl/world.h"

#define UP(name, content) \
        { name, content, JOB_STATE_LAUNCHED, JOB_STATE_LAUNCHED, NULL, "active" }
#define RUN(name, content) \
        { name, content, JOB_STATE_LAUNCHED }

enum { TURNS_MAX = 12 };

/* A rollout. In `turns` are the units that have their turn together, each turn after all of the one
 * before have ended; "!" before a name makes the unit fail. */
typedef struct Story {
        const char *claim;
        size_t n_parallel;
        Wanted wanted[8];
        Present present[8];
        const char *turns[TURNS_MAX];
        const char *left; /* units that are left alone */
} Story;

static const Story stories[] = {
        { "instances have their turn one after the other, then their template",
          1,
          { { "web@.service", "2", JOB_STATE_INACTIVE },
            RUN("web@1.service", "2"),
            RUN("web@2.service", "2"),
            RUN("web@3.service", "2") },
          { { "web@.service", "1", JOB_STATE_INACTIVE, JOB_STATE_INACTIVE, NULL, NULL },
            UP("web@1.service", "1"),
            UP("web@2.service", "1"),
            UP("web@3.service", "1") },
          { "web@1.service", "web@2.service", "web@3.service", "web@.service" },
          "" },
        { "or two at a time, and other services beside them",
          2,
          { RUN("db.service", "2"), RUN("web@1.service", "2"), RUN("web@2.service", "2"),
            RUN("web@3.service", "2") },
          { UP("db.service", "1"), UP("web@1.service", "1"), UP("web@2.service", "1"),
            UP("web@3.service", "1") },
          { "db.service web@1.service web@2.service", "web@3.service" },
          "" },
        { "one that has the new content already goes first",
          1,
          { RUN("web@1.service", "2"), RUN("web@2.service", "2"), RUN("web@3.service", "2") },
          { UP("web@1.service", "1"), UP("web@2.service", "2"), UP("web@3.service", "1") },
          { "web@2.service", "web@1.service", "web@3.service" },
          "" },
        { "after a failure the others of the service are left, and what needs them; the rest goes "
          "on",
          1,
          { RUN("api.service", "[Unit]\nRequires=web@1.service\n[Service]\nExecStart=/bin/app 2"),
            RUN("db.service", "[Unit]\nAfter=web@1.service\n[Service]\nExecStart=/bin/app 2"),
            RUN("far.service", "[Unit]\nRequires=api.service\n[Service]\nExecStart=/bin/app 2"),
            RUN("web@1.service", "2"), RUN("web@2.service", "2") },
          { UP("api.service", "1"), UP("db.service", "1"), UP("far.service", "1"),
            UP("web@1.service", "1"), UP("web@2.service", "1") },
          { "!web@1.service", "db.service" },
          "api.service far.service web@2.service " },
        { "new units begin together, whatever they name",
          1,
          { RUN("a.service",
                "[Unit]\nRequires=b.service\nAfter=b.service\n[Service]\nExecStart=/bin/app"),
            RUN("b.service", "1"),
            RUN("c.service", "[Unit]\nAfter=a.service\n[Service]\nExecStart=/bin/app 2") },
          { UP("c.service", "1") },
          { "a.service b.service", "c.service" },
          "" },
        { "units that wait for each other begin all the same",
          1,
          { RUN("a.service", "[Unit]\nAfter=b.service\n[Service]\nExecStart=/bin/app 2"),
            RUN("b.service", "[Unit]\nAfter=a.service\n[Service]\nExecStart=/bin/app 2") },
          { UP("a.service", "1"), UP("b.service", "1") },
          { "a.service", "b.service" },
          "" },
};

/* Takes one turn: settles its units, and compares which they were. */
static bool take_turn(Order *order, const char *turn, const char *claim) {
        _cleanup_(freep) size_t *due = calloc(order->n_steps, sizeof(*due));
        size_t n_due = order_next(order, due);
        char names[256] = "";

        for (size_t i = 0; i < n_due; i++) {
                const char *name = order->steps[due[i]].change->name;
                char failing[128];
                size_t n = strlen(names);
                bool fails;

                (void)snprintf(failing, sizeof(failing), "!%s", name);
                fails = turn && strstr(turn, failing);
                (void)snprintf(names + n, sizeof(names) - n, "%s%s", i > 0 ? " " : "",
                               fails ? failing : name);
                if (fails)
                        order_move(order, due[i], STEP_REVERTING);
                order_move(order, due[i], fails ? STEP_REVERTED : STEP_DONE);
        }
        ck_assert_msg(streq(names, turn ? turn : ""), "%s: \"%s\" instead of \"%s\"", claim, names,
                      turn ? turn : "");
        return n_due > 0;
}

START_TEST(test_turns) {
        for (size_t i = 0; i < ELEMENTSOF(stories); i++) {
                const Story *story = &stories[i];
                _cleanup_(world_done) World world = { 0 };
                _cleanup_(order_done) Order order = { 0 };
                char left[256] = "";
                size_t turn = 0;

                world_make(&world, story->wanted, story->present);
                ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ 0 }), 0);
                ck_assert_int_eq(order_make(&world.changes, story->n_parallel, &order), 0);
                while (take_turn(&order, story->turns[turn], story->claim))
                        turn++;

                for (size_t k = 0; k < order.n_steps; k++)
                        if (order.steps[k].state == STEP_LEFT) {
                                size_t n = strlen(left);

                                (void)snprintf(left + n, sizeof(left) - n, "%s ",
                                               order.steps[k].change->name);
                        }
                ck_assert_str_eq(left, story->left);
                ck_assert(order_is_well(&order) == (story->left[0] == '\0'));
        }
}
END_TEST

/* The summary names who runs in which version. */
START_TEST(test_outcome) {
        static const Wanted wanted[] = { RUN("db.service", "2"),    RUN("web@1.service", "2"),
                                         RUN("web@2.service", "2"), RUN("web@3.service", "2"),
                                         RUN("web@4.service", "2"), { 0 } };
        static const Present present[] = { UP("db.service", "2"),    UP("web@1.service", "1"),
                                           UP("web@2.service", "1"), UP("web@3.service", "1"),
                                           UP("web@4.service", "1"), { 0 } };
        _cleanup_(world_done) World world = { 0 };
        _cleanup_(order_done) Order order = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(4096);

        world_make(&world, wanted, present);
        ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ 0 }), 0);
        ck_assert_int_eq(order_make(&world.changes, 1, &order), 0);
        ck_assert(take_turn(&order, "!web@1.service", "outcome"));
        ck_assert(!take_turn(&order, NULL, "outcome"));
        ck_assert_int_eq(outcome_describe(&world.changes, &order, "infra/", &text), 0);
        ck_assert_str_eq(
                text.data,
                "Not everything could be changed:\n"
                "  web@1.service failed with the new version fb2a512, and runs in the former "
                "version ab71d0d again\n"
                "  web@2.service .. web@4.service were left alone, with the former version "
                "ab71d0d\n"
                "1 of 5 units are as infra/ says.\n");
}
END_TEST

/* From comparing to the summary, all of it. */
static int run_all(const World *world) {
        _cleanup_(changes_done) Changes changes = { 0 };
        _cleanup_(order_done) Order order = { 0 };
        _cleanup_(strlist_done) StrList faults = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(16 * 1024);
        int r = changes_find(&world->folder, &world->cluster, &(ChangesOptions){ .set = "x" },
                             &changes, &faults);

        if (r == 0)
                r = show_changes(&changes, &(ShowOptions){ .folder = "x" }, &text);
        if (r == 0)
                r = plan_json(&changes, true, &text);
        if (r == 0)
                r = order_make(&changes, 1, &order);
        return r < 0 ? r : outcome_describe(&changes, &order, "x", &text);
}

/* Each allocation fails once. That is an error, but for files that cannot be compared then and count
 * as different. Nothing leaks. */
START_TEST(test_order_without_memory) {
        for (size_t i = 0; i < ELEMENTSOF(stories); i++) {
                _cleanup_(world_done) World world = { 0 };
                size_t n = 0, n_errors = 0;
                bool has_failed;

                world_make(&world, stories[i].wanted, stories[i].present);
                do {
                        int r;

                        fault_arm(n++);
                        r = run_all(&world);
                        has_failed = fault_disarm();
                        ck_assert(r == 0 || (r == -ENOMEM && has_failed));
                        n_errors += r < 0;
                } while (has_failed);
                ck_assert_uint_gt(n_errors, n / 2);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_turns, test_outcome, test_order_without_memory };

        return tests_run("order", tests, ELEMENTSOF(tests));
}
