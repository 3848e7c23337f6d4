/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/rollout.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "fleetctl/plan/changes.h"
#include "fleetctl/rollout/step.h"
#include "lib/model/record/unit.h"
#include "tests/unit/fault.h"
#include "tests/unit/fleetctl/world.h"

#define UP(name, content) \
        { name, content, JOB_STATE_LAUNCHED, JOB_STATE_LAUNCHED, NULL, "active" }
#define RUN(name, content) \
        { name, content, JOB_STATE_LAUNCHED }
#define JOB(version) "[Service]\nType=oneshot\nExecStart=/bin/app " version
#define AFTER_JOB    "[Unit]\nAfter=migrate.service\n[Service]\nExecStart=/bin/app 2"
#define SOCKET       "[Socket]\nListenStream=/run/%i"
#define FINISHED(name, content) \
        { name, content, JOB_STATE_LAUNCHED, JOB_STATE_LAUNCHED, NULL, "inactive" }

enum { TURNS_MAX = 12, TURN_MAX_BYTES = 256, TEXT_MAX_BYTES = 16 * 1024 };

/* A rollout. In `turns` are the units that have their turn together, each turn after all of the one
 * before have ended. A unit gets its change, unless there is a mark before its name:
 *
 *     ?  it is only awaited        +  it is only loaded        <  it gets its former content
 *
 * "!" before all that makes the unit fail. */
typedef struct Story {
        const char *claim;
        size_t n_parallel;
        Wanted wanted[8];
        Present present[8];
        const char *turns[TURNS_MAX];
        const char *left;    /* units that are left alone */
        const char *summary; /* NULL = any */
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
        { "after a restore, the services of sockets take turns, too",
          1,
          { { "s@1.service", "1", JOB_STATE_LOADED },
            RUN("s@1.socket", SOCKET),
            { "s@2.service", "1", JOB_STATE_LOADED },
            RUN("s@2.socket", SOCKET) },
          { { "s@1.service", "1", JOB_STATE_LOADED, JOB_STATE_LOADED, NULL, "active",
              .differs = true },
            UP("s@1.socket", SOCKET),
            { "s@2.service", "1", JOB_STATE_LOADED, JOB_STATE_LOADED, NULL, "active",
              .differs = true },
            UP("s@2.socket", SOCKET) },
          { "s@1.service", "s@2.service" },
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
          { "?web@2.service", "web@1.service", "web@3.service" },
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
          { "!web@1.service", "<web@1.service", "db.service" },
          "api.service far.service web@2.service" },
        { "new units begin together, whatever they name",
          1,
          { RUN("a.service",
                "[Unit]\nRequires=b.service\nAfter=b.service\n[Service]\nExecStart=/bin/app"),
            RUN("b.service", "1"),
            RUN("c.service", "[Unit]\nAfter=a.service\n[Service]\nExecStart=/bin/app 2") },
          { UP("c.service", "1") },
          { "a.service b.service", "c.service" },
          "" },
        { "Before= orders them, too",
          1,
          { RUN("a.service", "2"),
            RUN("b.service", "[Unit]\nBefore=a.service\n[Service]\nExecStart=/bin/app 2") },
          { UP("a.service", "1"), UP("b.service", "1") },
          { "b.service", "a.service" },
          "" },
        { "units that wait for each other begin all the same",
          1,
          { RUN("a.service", "[Unit]\nAfter=b.service\n[Service]\nExecStart=/bin/app 2"),
            RUN("b.service", "[Unit]\nAfter=a.service\n[Service]\nExecStart=/bin/app 2") },
          { UP("a.service", "1"), UP("b.service", "1") },
          { "a.service", "b.service" },
          "" },
        { "the summary names who runs in which version",
          1,
          { RUN("db.service", "2"), RUN("web@1.service", "2"), RUN("web@2.service", "2"),
            RUN("web@3.service", "2"), RUN("web@4.service", "2") },
          { UP("db.service", "2"), UP("web@1.service", "1"), UP("web@2.service", "1"),
            UP("web@3.service", "1"), UP("web@4.service", "1") },
          { "!web@1.service", "<web@1.service" },
          "web@2.service web@3.service web@4.service",
          "Not everything could be changed:\n"
          "  web@1.service failed with the new version fb2a512, and runs in the former version "
          "ab71d0d again\n"
          "  web@2.service .. web@4.service were left alone, with the former version ab71d0d\n"
          "1 of 5 units are as infra/ says.\n" },
        { "the instance that has failed is reverted first, then those that had passed, in turns",
          1,
          { RUN("db.service", "2"), RUN("web@1.service", "2"), RUN("web@2.service", "2"),
            RUN("web@3.service", "2"), RUN("web@4.service", "2") },
          { UP("db.service", "1"), UP("web@1.service", "1"), UP("web@2.service", "1"),
            UP("web@3.service", "1"), UP("web@4.service", "1") },
          { "db.service web@1.service", "web@2.service", "!web@3.service", "<web@3.service",
            "<web@1.service", "<web@2.service" },
          "web@4.service",
          "Not everything could be changed:\n"
          "  web@1.service, web@2.service had the new version fb2a512, and have the former version "
          "ab71d0d again\n"
          "  web@3.service failed with the new version fb2a512, and runs in the former version "
          "ab71d0d again\n"
          "  web@4.service was left alone, with the former version ab71d0d\n"
          "1 of 5 units are as infra/ says.\n" },
        { "if the former content fails too, no second instance is taken down for it",
          1,
          { RUN("web@1.service", "2"), RUN("web@2.service", "2") },
          { UP("web@1.service", "1"), UP("web@2.service", "1") },
          { "web@1.service", "!web@2.service", "!<web@2.service" },
          "",
          "Not everything could be changed:\n"
          "  web@1.service still has the new version fb2a512\n"
          "  web@2.service is not up; 'fleetctl status' and 'fleetctl journal' show why\n"
          "1 of 2 units are as infra/ says.\n" },
        { "what is After= a job is neither replaced nor first started before that has succeeded",
          1,
          { RUN("api.service", AFTER_JOB), RUN("migrate.service", JOB("2")),
            RUN("web.service", AFTER_JOB) },
          { UP("web.service", "1") },
          { "+api.service migrate.service", "api.service web.service" },
          "" },
        { "a job ends its run first; if it then fails, it is not reverted, and what is After= it "
          "is left",
          1,
          { RUN("migrate.service", JOB("2")), RUN("web.service", AFTER_JOB) },
          { FINISHED("migrate.service", JOB("1")), UP("web.service", "1") },
          { "?migrate.service", "!migrate.service" },
          "web.service",
          "Not everything could be changed:\n"
          "  migrate.service has not succeeded; 'fleetctl status' and 'fleetctl journal' show why\n"
          "  web.service was left alone, with the former version ab71d0d: the job migrate.service "
          "has not succeeded\n"
          "0 of 2 units are as infra/ says.\n" },
        { "a failed job that the folder lacks holds it up, too",
          1,
          { RUN("db.service", "2"), RUN("web.service", AFTER_JOB) },
          { UP("db.service", "1"),
            { "migrate.service", JOB("1"), JOB_STATE_LAUNCHED, JOB_STATE_LAUNCHED, NULL, "failed" },
            UP("web.service", "1") },
          { "db.service" },
          "web.service" },
};

/* The policy of apply. */
static const RolloutPolicy apply = { .order = ROLLOUT_BY_DEPENDENCIES,
                                     .on_failure = FAILURE_REVERTS_SERVICE,
                                     .runs = RUNS_GATE,
                                     .is_update = true,
                                     .source = "infra/" };

/* A story as it is played. */
typedef struct Play {
        RolloutPolicy policy;
        Changes changes;
        Rollout rollout;
        char turns[TURNS_MAX][TURN_MAX_BYTES];
        char left[TURN_MAX_BYTES];
} Play;

static void play_done(Play *play) {
        rollout_done(&play->rollout);
        changes_done(&play->changes);
}

static void requests_done(Requests *requests) {
        free(requests->items);
}

static void note(char text[TURN_MAX_BYTES], const char *mark, const char *name) {
        size_t n = strlen(text);

        (void)snprintf(text + n, TURN_MAX_BYTES - n, "%s%s%s", n > 0 ? " " : "", mark, name);
}

/* Decides all that can be decided without waiting. */
static void decide(Rollout *rollout, Requests *requests) {
        bool has_answered;

        do {
                has_answered = false;
                rollout_decide(rollout, requests);
                FOREACH_STEP (step, rollout) {
                        if (step->question != QUESTION_FORMER)
                                continue;
                        step_take_former(step, step->change->current->options,
                                         step->change->desired);
                        has_answered = true;
                }
        } while (has_answered);
}

/* The mark for what is requested of the step, or NULL if nothing is. */
static const char *find_mark(const Step *step, const Requests *requests) {
        const Change *change = step->change;

        for (size_t i = 0; i < requests->n_items; i++) {
                const Unit *unit = &requests->items[i].unit;

                if (!streq(unit->name, change->name))
                        continue;
                if (change->current && unit->options == change->current->options)
                        return "<";
                return streq_optional(unit->desired_state, job_state_to_string(change->desired))
                               ? ""
                               : "+";
        }
        return NULL;
}

/* Ends the waits for these copies. Returns whether there were any. */
static bool conclude(const Copies *copies, WaitEnd end) {
        bool any = false;

        for (size_t i = 0; i < copies->n_items; i++) {
                Copy *copy = &copies->items[i];

                if (copy->stage != STAGE_AWAITED && copy->stage != STAGE_POLLED)
                        continue;
                copy->wait.end = end;
                copy_conclude(copy);
                any = true;
        }
        return any;
}

/* Takes one turn, in which the units fail that `script` says, and writes down what has happened. */
static void take_turn(Rollout *rollout, const char *script, char ret_turn[TURN_MAX_BYTES]) {
        _cleanup_(requests_done) Requests requests = { 0 };

        decide(rollout, &requests);
        FOREACH_STEP (step, rollout) {
                const char *mark = find_mark(step, &requests), *name = step->change->name;
                char failing[TURN_MAX_BYTES];
                bool fails, is_awaited;

                (void)snprintf(failing, sizeof(failing), "!%s%s", mark ?: "?", name);
                fails = script && strstr(script, failing);
                is_awaited = conclude(step->state == STEP_PREPARING ? &step->others : &step->copies,
                                      fails ? WAIT_END_FAILED : WAIT_END_REACHED);
                if (mark || is_awaited)
                        note(ret_turn, "", fails && is_awaited ? failing : failing + 1);
        }
}

static int play_story(const Story *story, const World *world, const char *set, Play *ret_play) {
        _cleanup_(strlist_done) StrList faults = { 0 };
        Rollout *rollout = &ret_play->rollout;
        int r = changes_find(&world->folder, &world->cluster,
                             &(ChangesOptions){ .set = set, .has_gates = true }, &ret_play->changes,
                             &faults);

        ret_play->policy = apply;
        ret_play->policy.set = set;
        ret_play->policy.parallel = (Count){ .value = story->n_parallel, .is_given = true };
        if (r == 0)
                r = rollout_make(&ret_play->changes, &ret_play->policy, rollout);
        for (size_t i = 0; r == 0 && i < TURNS_MAX && !rollout_is_over(rollout); i++)
                take_turn(rollout, story->turns[i], ret_play->turns[i]);
        for (size_t i = 0; i < rollout->n_steps; i++)
                if (rollout->steps[i].state == STEP_LEFT)
                        note(ret_play->left, "", rollout->steps[i].change->name);
        return r;
}

static void check_story(const Story *story) {
        _cleanup_(world_done) World world = { 0 };
        _cleanup_(play_done) Play play = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);
        bool has_failure = false;

        world_make(&world, story->wanted, story->present);
        ck_assert_int_eq(play_story(story, &world, NULL, &play), 0);
        for (size_t i = 0; i < TURNS_MAX; i++) {
                const char *turn = story->turns[i] ?: "";

                ck_assert_msg(streq(play.turns[i], turn),
                              "%s: \"%s\" instead of \"%s\" in turn %zu", story->claim,
                              play.turns[i], turn, i + 1);
                has_failure |= strchr(turn, '!') != NULL;
        }
        ck_assert_msg(rollout_is_over(&play.rollout), "%s", story->claim);
        ck_assert_str_eq(play.left, story->left);
        ck_assert_msg(rollout_has_succeeded(&play.rollout, false) ==
                              (!has_failure && !story->left[0]),
                      "%s", story->claim);
        summary_of_steps(&play.rollout, false, &text);
        if (story->summary)
                ck_assert_str_eq(text.data, story->summary);
}

START_TEST(test_turns) {
        for (size_t i = 0; i < ELEMENTSOF(stories); i++)
                check_story(&stories[i]);
}
END_TEST

/* Whichever way a story ends, its plan and its summary can be printed. */
START_TEST(test_stories_are_printed) {
        for (size_t i = 0; i < ELEMENTSOF(stories); i++) {
                _cleanup_(world_done) World world = { 0 };
                _cleanup_(play_done) Play play = { 0 };
                _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);

                world_make(&world, stories[i].wanted, stories[i].present);
                ck_assert_int_eq(play_story(&stories[i], &world, "x", &play), 0);
                show_changes(&play.changes, &(ShowOptions){ .folder = "x", .runs_jobs = true },
                             &text);
                plan_json(&play.changes, true, &text);
                summary_of_steps(&play.rollout, false, &text);
        }
}
END_TEST

/* More copies are down than the record can list. */
START_TEST(test_a_full_list_of_copies_left_down) {
        _cleanup_(left_down_done) LeftDown first = { 0 }, next = { 0 };
        const LeftStop stop = { .n_stopped = 1, .n_running = 10, .n_copies = 11 + LEFT_DOWN_MAX };
        Change change = { 0 };
        Step step = { .change = &change, .left_down = &first };

        for (int i = 0; i <= LEFT_DOWN_MAX; i++)
                left_down_set(&step, (char[]){ (char)('a' + i), '\0' }, LEFT_TRIED);
        change.left_down = left_down_to_store(&step);
        ck_assert_uint_eq(change.left_down.n_items, LEFT_DOWN_MAX);

        left_down_init(&next, &change.left_down);
        step.left_down = &next;
        ck_assert_uint_eq(left_down_least_parallel(&step, stop), LEFT_DOWN_MAX + 1);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_turns, test_stories_are_printed,
                                       test_a_full_list_of_copies_left_down };

        return tests_run("rollout", tests, ELEMENTSOF(tests));
}
