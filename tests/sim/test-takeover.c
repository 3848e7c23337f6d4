/* SPDX-License-Identifier: Apache-2.0 */

/* Interrupts an update after each of its writes, and types no other command. The processes must end as
 * they do if nothing is interrupted, and no program may begin more often.
 *
 * `test-takeover crashing/child/3` prints what happens in that run, and `test-takeover all` plays
 * all runs. Without an argument, it leaves out most runs of the less common kinds. */

#include <check.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "tests/sim/site.h"
#include "tests/unit/fault.h"

enum {
        N_SERVICES = 3,
        N_COMMON_SCENES = 4, /* the first ones */
        LIMIT_MS = 600 * 1000,
        SETTLE_MS = 5 * 1000,
        OUTAGE_MS = 40 * 1000,
        RECOVERY_US = 30 * US_PER_S, /* from a kill until a crashed service is back */
};

/* The programs. */
enum { OLD = 1, NEW, CRASHES, OLD_JOB, NEW_JOB, FAILING_JOB, N_PROGRAMS };

static const FakeProgram programs[N_PROGRAMS] = {
        [OLD] = { FAKE_RUNS, 100 },
        [NEW] = { FAKE_RUNS, 100 },
        [CRASHES] = { FAKE_EXITS_1, 100, 500 },
        [OLD_JOB] = { FAKE_EXITS_0, 0, 300 },
        [NEW_JOB] = { FAKE_EXITS_0, 0, 4000 },
        [FAILING_JOB] = { FAKE_EXITS_1, 0, 4000 },
};

/* A service, and its programs in the first and in the second folder; 0 = it is not there. */
typedef struct Part {
        ServiceKind kind;
        unsigned first, second;
        unsigned port;
} Part;

typedef struct Scene {
        const char *name;
        const char *line; /* the command, which goes back unless it is an apply or sets a secret */
        int exit_code;
        Part parts[N_SERVICES];
} Scene;

#define ALL_KINDS(first, second)                                                           \
        {                                                                                  \
                { SERVICE_INSTANCES, first, second }, { SERVICE_SINGLE, first, second }, { \
                        SERVICE_GLOBAL, first, second                                      \
                }                                                                          \
        }
#define MIGRATION(job)                              \
        {                                           \
                { SERVICE_JOB, OLD_JOB, job }, {    \
                        SERVICE_INSTANCES, OLD, NEW \
                }                                   \
        }
#define RENAME                                                                 \
        {                                                                      \
                { SERVICE_INSTANCES, OLD, NEW }, { SERVICE_SINGLE, OLD, 0 }, { \
                        SERVICE_SINGLE, 0, NEW                                 \
                }                                                              \
        }

static const Scene scenes[] = {
        { "good", "apply", 0, ALL_KINDS(OLD, NEW) },
        { "crashing-single", "apply", 1, { { SERVICE_SINGLE, OLD, CRASHES } } },
        { "migration", "apply", 0, MIGRATION(NEW_JOB) },
        { "rollback-of-migration", "rollback --set=site", 0, MIGRATION(NEW_JOB) },
        { "crashing", "apply", 1, ALL_KINDS(OLD, CRASHES) },
        { "failing-migration", "apply", 1, MIGRATION(FAILING_JOB) },
        { "canary", "apply --canary=1", 0, ALL_KINDS(OLD, NEW) },
        { "rename", "apply --prune", 0, RENAME },
        { "failing-swap",
          "apply --prune=all",
          1,
          { { SERVICE_SINGLE, OLD, 0, 80 }, { SERVICE_SINGLE, 0, CRASHES, 80 } } },
        { "rollback", "rollback --set=site", 0, ALL_KINDS(OLD, NEW) },
        { "rollback-of-units", "rollback a@* b", 0, ALL_KINDS(OLD, NEW) },
        { "exact-rollback", "rollback --set=site --exact", 0, RENAME },
        { "secret", "secret set key", 0, ALL_KINDS(OLD, OLD) },
};

/* What is interrupted. For all but the first, the client is killed as soon as the update is stored. */
typedef enum Victim { CLIENT, CHILD, LEADER, STORE, N_VICTIMS } Victim;
static const char *const victims[] = { "client", "child", "leader", "store" };

/* What the machines have seen, and what the cluster says of the releases. */
typedef struct Outcome {
        char processes[512];
        char releases[512];
        unsigned n_begun[N_SERVICES][N_PROGRAMS];
} Outcome;

typedef struct Run {
        Site site;
        Ctl client;
        Victim victim;
        unsigned n_writes_left; /* until the interruption; 0 = there is none, or it has happened */
        const char *storing_path; /* of the write after which the cluster has all that it needs */
        bool is_stored;           /* that write has arrived */
        Ctl *target;              /* that has made the last write */
        LoopTimer kill;
        uint64_t killed_us, recovered_us;
        Outcome outcome;
} Run;

static Run run;            /* large */
static const char *wanted; /* the name of the only run to play, or NULL */
static bool plays_all;

static void on_event(Site *site, Copy copy, FakeEvent event, const Process *) {
        const unsigned program = site_process(site, copy)->program;

        run.outcome.n_begun[copy.service][program] += event == FAKE_BEGAN;
        if (event == FAKE_READY && program == OLD)
                run.recovered_us = site_now_us(site);
}

/* Without its quorum, the store answers nobody, and lets no lease expire. */
static void set_store_down(bool is_down) {
        memory_store_set_quorum(run.site.sim.rig.memory, !is_down);
        for (size_t i = 0; i < SITE_MACHINES; i++)
                sim_cut(&run.site.sim, i, is_down);
}

/* The write has been carried out, but its answer has not arrived. */
static void on_kill(LoopTimer *) {
        run.killed_us = site_now_us(&run.site);
        if (run.target == &run.client || run.victim == CHILD)
                ctl_kill(run.target);
        else if (run.victim == STORE)
                set_store_down(true);
}

static void on_request(Ctl *ctl, const char *method, const char *target, const char *) {
        const bool stores = !streq(method, "GET") && begins_with(target, run.storing_path);
        const bool is_counted = (ctl == &run.client) == (run.victim == CLIENT);

        run.is_stored |= stores;
        if (streq(method, "GET") || begins_with(target, "/fleet/v1/wait"))
                return;
        if (is_counted ? run.n_writes_left > 0 && --run.n_writes_left == 0 : stores) {
                run.target = ctl;
                timer_set_in(run.site.sim.rig.loop, &run.kill, ctl->latency_us / 2);
        }
}

static void on_child(Site *, SiteChild *child, bool) {
        child->ctl.on_request = on_request;
}

static void write_value(char *path, size_t n_bytes, const char *value) {
        FILE *file;

        (void)snprintf(path, n_bytes, "%s/value", run.site.sim.directory);
        file = fopen(path, "we");
        ck_assert_ptr_nonnull(file);
        (void)fputs(value, file);
        ck_assert_int_eq(fclose(file), 0);
}

static void write_folder(const Scene *scene, bool is_second) {
        for (size_t i = 0; i < N_SERVICES; i++) {
                const Part *part = &scene->parts[i];

                run.site.services[i] = (Service){
                        .kind = part->kind,
                        .n_instances = part->kind == SERVICE_INSTANCES ? 3 : 0,
                        .program = is_second ? part->second : part->first,
                        .port = part->port,
                        .is_after_a = i > 0 && scene->parts->kind == SERVICE_JOB,
                        .has_secret = begins_with(scene->line, "secret"),
                };
        }
        site_write_folder(&run.site);
}

static void look(Outcome *outcome) {
        _cleanup_(buf_done) Buf text = buf_make(sizeof(outcome->processes) - 1);
        Ctl history = { 0 };

        for (Copy copy = { 0 }; copy.service < N_SERVICES; copy.service++)
                for (copy.replica = 0; copy.replica < SITE_REPLICAS_MAX; copy.replica++)
                        for (copy.machine = 1; copy.machine < SITE_MACHINES; copy.machine++)
                                if (site_is_alive(&run.site, copy))
                                        (void)buf_printf(&text, " %c%zu=%u%s",
                                                         (char)('a' + copy.service), copy.replica,
                                                         site_process(&run.site, copy)->program,
                                                         site_secret(&run.site, copy));
        (void)snprintf(outcome->processes, sizeof(outcome->processes), "%s", text.data ?: "");

        site_start(&run.site, &history, "*", "history --set=site -o json");
        ck_assert(ctl_wait(&history, LIMIT_MS));
        ck_assert_msg(history.exit_code == 0, "%s", history.output.data);
        buf_clear(&text);
        for (const char *at = history.output.data; (at = strstr(at, "\"outcome\"")); at++)
                (void)buf_printf(&text, " %.*s", (int)strcspn(at, ",}\n"), at);
        (void)snprintf(outcome->releases, sizeof(outcome->releases), "%s", text.data);
        ctl_done(&history);
}

static bool is_struck_or_over(void *) {
        return run.target != &run.client && run.target && !timer_is_set(&run.kill);
}

/* These cannot happen in a callback of the loop. */
static void strike(void) {
        Sim *sim = &run.site.sim;
        size_t leader;

        if (!virtual_env_run(&sim->rig.env, sim->rig.loop,
                             sim->rig.env.now_us + (uint64_t)OUTAGE_MS * US_PER_MS,
                             is_struck_or_over, NULL))
                return;
        leader = run.target->machine;
        if (run.victim == LEADER) {
                sim_crash(sim, leader);
                rig_run_ms(&sim->rig, 1000);
                sim_start(sim, leader);
                return;
        }
        rig_run_ms(&sim->rig, OUTAGE_MS);
        set_store_down(false);
}

/* Returns the outcome from before the command in `ret_before`. */
static void play(const Scene *scene, Victim victim, unsigned n_writes, Outcome *ret_before) {
        char line[256], value[128];
        const char *argument = "";

        run = (Run){ .victim = victim, .kill.fn = on_kill };
        site_init(&run.site, 1, wanted && n_writes > 0);
        memcpy(run.site.programs, programs, sizeof(programs));
        write_value(value, sizeof(value), "old");
        if (begins_with(scene->line, "secret"))
                site_run(&run.site, "secret set key %s", argument = value);
        write_value(value, sizeof(value), "new");
        write_folder(scene, false);
        site_run(&run.site, "apply %s", run.site.folder);
        write_folder(scene, true);
        if (begins_with(scene->line, "rollback"))
                site_run(&run.site, "apply --prune %s", run.site.folder);
        if (begins_with(scene->line, "apply"))
                argument = run.site.folder;
        look(ret_before);

        run.site.on_event = on_event;
        run.site.on_child = on_child;
        run.client.on_request = on_request;
        run.n_writes_left = n_writes;
        run.storing_path = argument == value ? "/fleet/v1/secrets" : "/fleet/v1/updates";
        (void)snprintf(line, sizeof(line), "%s %s", scene->line, argument);
        site_start(&run.site, &run.client, "*", line);
        ck_assert(ctl_wait(&run.client, LIMIT_MS));
        if (victim >= LEADER)
                strike();
        ck_assert_msg(site_await_updates(&run.site), "%s does not end", scene->name);
        rig_run_ms(&run.site.sim.rig, SETTLE_MS);
        look(&run.outcome);

        ctl_done(&run.client);
        ck_assert_int_eq(unlink(value), 0);
        site_done(&run.site);
}

/* Returns whether the run has ended as expected, and else prints why not. */
static bool judge(const char *name, const Scene *scene, const Outcome *expected) {
        const Outcome *outcome = &run.outcome;
        const bool is_timed = streq(scene->name, "crashing-single") && run.victim <= CHILD &&
                              run.killed_us > 0;

        if (!streq(outcome->processes, expected->processes))
                (void)printf("%s: runs%s, not%s\n", name, outcome->processes, expected->processes);
        else if (memcmp(outcome->n_begun, expected->n_begun, sizeof(outcome->n_begun)) != 0)
                (void)printf("%s: a program has begun more or less often\n", name);
        else if (!streq(outcome->releases, expected->releases))
                (void)printf("%s: has the releases%s, not%s\n", name, outcome->releases,
                             expected->releases);
        else if (is_timed && run.recovered_us > run.killed_us + RECOVERY_US)
                (void)printf("%s: the former version is back too late\n", name);
        else
                return true;
        return false;
}

/* Returns the number of runs that fail. */
static unsigned play_writes(const Scene *scene, Victim victim, const Outcome *whole,
                            unsigned *n_runs) {
        const bool is_common = scene < scenes + N_COMMON_SCENES && victim <= CHILD;
        const unsigned stride = plays_all || wanted ? 1 : is_common ? CASE_STRIDE : 12;
        unsigned n_failed = 0;

        for (unsigned n = 1 + stride / 2; n < 100; n += stride) {
                Outcome before = { 0 };
                char name[80];

                (void)snprintf(name, sizeof(name), "%s/%s/%u", scene->name, victims[victim], n);
                if (wanted && !streq(name, wanted))
                        continue;
                play(scene, victim, n, &before);
                (*n_runs)++;
                n_failed += !judge(name, scene, run.is_stored ? whole : &before);
                if (run.n_writes_left > 0)
                        break;
        }
        return n_failed;
}

START_TEST(test_each_write) {
        unsigned n_runs = 0, n_failed = 0;

        FOREACH_IN_ARRAY (const Scene, scene, scenes, ELEMENTSOF(scenes)) {
                Outcome before = { 0 }, whole;

                play(scene, CLIENT, 0, &before);
                whole = run.outcome;
                ck_assert_int_eq(run.client.exit_code, scene->exit_code);
                ck_assert_int_ne(memcmp(&whole, &before, sizeof(whole)), 0);
                for (Victim victim = 0; victim < N_VICTIMS; victim++)
                        n_failed += play_writes(scene, victim, &whole, &n_runs);
        }
        (void)printf("%u runs\n", n_runs);
        ck_assert_msg(n_runs > 0 && n_failed == 0, "%u of %u runs fail", n_failed, n_runs);
}
END_TEST

int main(int argc, char **argv) {
        const TTest *const tests[] = { test_each_write };

        plays_all = argc > 1 && streq(argv[1], "all");
        wanted = argc > 1 && !plays_all ? argv[1] : NULL;
        return tests_run("sim takeover", tests, ELEMENTSOF(tests));
}
