/* SPDX-License-Identifier: Apache-2.0 */

/* Commands while a service cannot start, because its database is down or a machine is broken. Running
 * processes are not affected. The promises are judged by the processes:
 *
 *   1. However many commands fail, they take at most one copy more down than UpdateParallel= says, and
 *      that one is never the last.
 *   2. Exit 0 of a deployment means that its version runs wherever it can, and somewhere.
 *   3. What only deployments have taken down returns by itself, and the rest with the next apply.
 *   4. A broken machine fails at most one deployment of a global unit.
 *   5. A version that works can be rolled out, if need be with the flag that fleetctl names.
 *
 * In half of the stories the service requires a proxy on its machine, and is restarted with that. */

#include <check.h>
#include <stdarg.h>
#include <sys/param.h>

#include "lib/model/record/updates/update.h"
#include "tests/sim/seeds.h"
#include "tests/sim/site.h"

enum {
        TAGS = 32,
        TICK_MS = 100,
        CRASH_US = 1200 * US_PER_MS, /* within the healthy period */
        HANG_MS = 90 * 1000,
        RETRIES_MS = 3 * UPDATE_RETRY_MAX_S * 1000,
        COMMAND_LIMIT_MS = 3600 * 1000,
        NO_MACHINE = SITE_MACHINES,
};

/* What a process does if it cannot work. */
typedef enum Symptom {
        SYMPTOM_EXITS,
        SYMPTOM_LOOPS, /* it exits, and systemd restarts it */
        SYMPTOM_HANGS, /* for longer than an update waits, and then fails */
        SYMPTOM_FAILS_CHECK,
        _SYMPTOM_MAX,
} Symptom;

/* The proxy that the service requires. */
typedef enum Proxy {
        PROXY_NONE,
        PROXY_GLOBAL,
        PROXY_INSTANCES, /* one for each instance of the service */
        PROXY_SINGLE,    /* on the only machine */
        PROXY_PAIR,      /* two global ones */
        PROXY_CHAIN,     /* likewise, and the second requires the first */
} Proxy;

/* How the service's version relates to the proxy's. */
typedef enum Coupling {
        COUPLING_LOOSE,  /* both use the variable */
        COUPLING_STRICT, /* and the service starts only beside a proxy of its own version */
        COUPLING_NONE,   /* only the proxy uses the variable */
        _COUPLING_MAX,
} Coupling;

/* The last process on a machine. */
typedef struct App {
        UnitName unit;
        unsigned tag;
        FakeEvent event;
        uint64_t began_us;
        bool is_doomed;
} App;

typedef struct Outage {
        Site site;
        VirtualEnv dice;
        bool is_global;
        unsigned n_copies, n_parallel;
        Symptom symptom;
        Proxy proxy;
        Coupling coupling;
        unsigned proxy_tags[SITE_MACHINES], second_tags[SITE_MACHINES];
        /* Of the service, the worker, the migration and the proxy. */
        FakeProgram programs[SITE_MACHINES][4 * TAGS];
        App apps[SITE_MACHINES];
        size_t broken;       /* a machine on which no version starts */
        unsigned least_tag;  /* no lower one starts anywhere; TAGS while the database is down */
        unsigned bad_tag;    /* the service of this build fails */
        unsigned last_tag;   /* the latest build */
        unsigned n_starts;   /* of the service */
        unsigned n_promised; /* this many copies must work at all times */
        Ctl ctl;
        char fault[512];
} Outage;

static Outage outage;
static Site *const site = &outage.site;

static unsigned pick(unsigned n) {
        return (unsigned)env_random_below(&outage.dice.env, n);
}

static void require(bool holds, const char *promise) {
        if (holds || *outage.fault)
                return;
        (void)snprintf(outage.fault, sizeof(outage.fault),
                       "%s (%u %s, parallel %u, symptom %d, proxy %d, coupling %d)", promise,
                       outage.n_copies, outage.is_global ? "machines" : "instances",
                       outage.n_parallel, (int)outage.symptom, (int)outage.proxy,
                       (int)outage.coupling);
        site_trace(site, "BROKEN: %s", outage.fault);
}

/* --- processes --- */

static bool can_start(size_t machine, unsigned tag) {
        if (outage.coupling == COUPLING_NONE)
                tag = outage.proxy_tags[machine];
        if (outage.coupling == COUPLING_STRICT &&
            (tag != outage.proxy_tags[machine] ||
             (outage.proxy >= PROXY_PAIR && tag != outage.second_tags[machine])))
                return false;
        return machine != outage.broken && tag >= outage.least_tag && tag != outage.bad_tag;
}

static void set_programs(void) {
        static const FakeProgram runs = { FAKE_RUNS, TICK_MS };
        const FakeProgram fails[_SYMPTOM_MAX] = {
                runs, runs, { FAKE_EXITS_1, HANG_MS, 1 }, { FAKE_FAILS_CHECK, TICK_MS }
        };

        for (size_t i = 0; i < SITE_MACHINES; i++)
                for (unsigned tag = 1; tag < TAGS; tag++)
                        outage.programs[i][tag] = can_start(i, tag) ? runs : fails[outage.symptom];
}

static void set_least_tag(unsigned least) {
        outage.least_tag = least;
        site_trace(site, "versions start from tag %u on", least);
        set_programs();
}

static void on_process(const char *name, FakeEvent event, unsigned tag, void *userdata) {
        const size_t machine = (size_t)((SimMachine *)userdata - site->sim.machines);
        App *app = &outage.apps[machine];

        if (begins_with(name, "proxy") && event == FAKE_BEGAN) {
                site_trace(site, "  machine %zu: %s (tag %u) begins", machine, name, tag % TAGS);
                (begins_with(name, "proxy2") ? outage.second_tags
                                             : outage.proxy_tags)[machine] = tag % TAGS;
                set_programs();
        }
        if (!begins_with(name, "app"))
                return;
        site_trace(site, "  machine %zu: %s (tag %u) %s", machine, name, tag,
                   site_event_words[event]);
        app->event = event;
        if (event != FAKE_BEGAN)
                return;
        *app = (App){ .tag = tag,
                      .began_us = site_now_us(site),
                      .is_doomed = !can_start(machine, tag) };
        (void)snprintf(app->unit.text, sizeof(app->unit.text), "%s", name);
        outage.n_starts++;
}

/* The copies that work with this tag, or with any if it is 0. */
static unsigned count_working(unsigned tag) {
        unsigned n = 0;

        for (size_t i = 0; i < outage.n_copies; i++) {
                const App *app = &outage.apps[i];
                const unsigned own = outage.coupling == COUPLING_NONE ? outage.proxy_tags[i]
                                                                      : app->tag;

                n += app->event == FAKE_READY && !app->is_doomed && (tag == 0 || own == tag);
        }
        return n;
}

static unsigned count_possible(void) {
        return outage.n_copies - (outage.broken != NO_MACHINE);
}

static void revive(size_t i, App app) {
        SimMachine *machine = &site->sim.machines[i];

        on_process(app.unit.text, FAKE_BEGAN, app.tag, machine);
        fake_machine_unit_revive(machine->fake, app.unit.text);
}

/* What systemd and the health check do with a process that could not work when it began. */
static void follow_doomed(size_t i) {
        FakeMachine *fake = site->sim.machines[i].fake;
        App *app = &outage.apps[i];
        /* On a broken machine, the unit has hit its start limit. */
        const bool loops = outage.symptom == SYMPTOM_LOOPS && i != outage.broken;

        if (loops && app->event == FAKE_FAILED)
                revive(i, *app);
        if (app->event != FAKE_READY || site_now_us(site) < app->began_us + CRASH_US)
                return;
        if (loops)
                fake_machine_unit_fall(fake, app->unit.text);
        else if (outage.symptom != SYMPTOM_FAILS_CHECK)
                fake_machine_unit_exit(fake, app->unit.text, false);
        else if (can_start(i, app->tag)) {
                fake_machine_set_check(fake, app->unit.text, HOST_CHECK_PASSING);
                app->is_doomed = false;
        }
}

static void tick(void) {
        rig_run_ms(&site->sim.rig, TICK_MS);
        for (size_t i = 0; i < outage.n_copies; i++)
                if (outage.apps[i].is_doomed)
                        follow_doomed(i);
        require(count_working(0) >= outage.n_promised, "too many copies are down");
}

static void pass_ms(unsigned ms) {
        for (unsigned i = 0; i < ms / TICK_MS; i++)
                tick();
}

/* --- commands --- */

__attribute__((format(printf, 1, 2))) static void start(const char *format, ...) {
        char line[256];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(line, sizeof(line), format, args);
        va_end(args);
        ctl_done(&outage.ctl);
        outage.ctl = (Ctl){ 0 };
        site_start(site, &outage.ctl, "*", line);
}

/* Returns the exit code. */
static int finish(void) {
        for (unsigned ms = 0; ctl_is_running(&outage.ctl) && ms < COMMAND_LIMIT_MS; ms += TICK_MS)
                tick();
        require(!ctl_is_running(&outage.ctl), "a command does not end");
        return outage.ctl.exit_code;
}

static int deploy(void) {
        start("deploy --set=app TAG=%u", ++outage.last_tag);
        if (finish() == 0)
                require(count_working(outage.last_tag) == count_possible(),
                        "deploy exits with 0, but its version does not run");
        return outage.ctl.exit_code;
}

static void start_secret_set(void) {
        char value[16];

        (void)snprintf(value, sizeof(value), "%u", pick(1000000));
        site_write_file(site, "value", value);
        start("secret set key %s/value", site->folder);
}

typedef enum Verb {
        VERB_DEPLOY,
        VERB_DEPLOY_FORMER,
        VERB_DEPLOY_ROLLBACK,
        VERB_APPLY, /* from here on, the leader retries nothing */
        VERB_APPLY_NEW,
        VERB_CANARY,
        VERB_NO_REVERT,
        VERB_SECRET,
        VERB_RESTART,
        VERB_ROLLBACK,
        VERB_ROLLBACK_SET,
        _VERB_MAX,
} Verb;

static void start_verb(Verb verb) {
        static const char *const words[_VERB_MAX] = {
                [VERB_DEPLOY_ROLLBACK] = "deploy --set=app --rollback",
                [VERB_APPLY_NEW] = "apply",
                [VERB_CANARY] = "apply --canary=1",
                [VERB_NO_REVERT] = "apply --no-revert",
                [VERB_RESTART] = "restart app*",
                [VERB_ROLLBACK] = "rollback app*",
                [VERB_ROLLBACK_SET] = "rollback --set=app",
        };

        if (verb <= VERB_DEPLOY_FORMER)
                start("deploy --set=app TAG=%u",
                      verb == VERB_DEPLOY ? ++outage.last_tag : 1 + pick(outage.last_tag));
        else if (verb == VERB_APPLY)
                start("apply %s", site->folder);
        else if (verb >= VERB_APPLY_NEW && verb <= VERB_NO_REVERT)
                start("%s --var=TAG=%u %s", words[verb], ++outage.last_tag, site->folder);
        else if (verb == VERB_RESTART && outage.proxy != PROXY_NONE && pick(3) > 0)
                start("restart proxy*%s", pick(2) ? " app*" : "");
        else if (verb == VERB_SECRET)
                start_secret_set();
        else
                start("%s", words[verb]);
}

/* --- stories --- */

/* It takes time, in which the states change. */
static void write_migration(void) {
        FILE *file = site_open_file(site, "migrate.container");

        (void)fprintf(file,
                      "[Container]\nImage=builds.example/migrate:{{TAG}}\n[Service]\nType=oneshot\n"
                      "[X-Fake]\nProgram=%d\n",
                      2 * TAGS);
        ck_assert_int_eq(fclose(file), 0);
        for (size_t i = 0; i < SITE_MACHINES; i++)
                for (unsigned tag = 1; tag < TAGS; tag++)
                        outage.programs[i][2 * TAGS + tag] = (FakeProgram){ FAKE_EXITS_0, 0,
                                                                            pick(3000) };
}

static void write_proxy(FILE *app, const char *path, const char *name) {
        FILE *file = site_open_file(site, path);

        if (outage.proxy == PROXY_CHAIN && streq(name, "proxy2"))
                (void)fputs("[Unit]\nRequires=proxy.service\n", file);
        (void)fprintf(file,
                      "[Container]\nImage=builds.example/proxy:{{TAG}}\n[X-Fake]\nProgram=%d\n"
                      "[Unit]\nAfter=migrate.service\n[X-Fleet]\nUpdateParallel=%u\n%s",
                      3 * TAGS, outage.n_parallel, pick(2) ? "Secret=key\n" : "");
        if (outage.proxy == PROXY_INSTANCES) {
                (void)fprintf(file, "Instances=%u\nConflicts=proxy@*\n", outage.n_copies);
                (void)fprintf(app, "MachineOf=%s.container\n", name);
        } else if (outage.proxy != PROXY_SINGLE)
                (void)fputs("Global=true\n", file);
        (void)fprintf(app, "[Unit]\nRequires=%s.service\nAfter=%s.service\n", name, name);
        ck_assert_int_eq(fclose(file), 0);
}

static void write_folder(void) {
        FILE *file = site_open_file(site, outage.is_global ? "app.container" : "app@.container");

        (void)fprintf(file,
                      "[Container]\nImage=builds.example/app:%s\n[X-Fake]\nProgram=0\n"
                      "[Unit]\nAfter=migrate.service\n"
                      "[X-Fleet]\nSecret=key\nUpdateTimeout=20s\nUpdateParallel=%u\n",
                      outage.coupling == COUPLING_NONE ? "1" : "{{TAG}}", outage.n_parallel);
        if (outage.symptom == SYMPTOM_FAILS_CHECK)
                (void)fputs("Port=http:8080\nHealthCheck=http /\n", file);
        if (outage.is_global)
                (void)fputs("Global=true\n", file);
        else
                (void)fprintf(file, "Instances=%u\nConflicts=app@*\n", outage.n_copies);
        if (outage.proxy == PROXY_INSTANCES)
                write_proxy(file, "proxy@.container", "proxy@%i");
        else if (outage.proxy != PROXY_NONE)
                write_proxy(file, "proxy.container", "proxy");
        if (outage.proxy >= PROXY_PAIR)
                write_proxy(file, "proxy2.container", "proxy2");
        ck_assert_int_eq(fclose(file), 0);

        file = site_open_file(site, "worker.container");
        (void)fprintf(file,
                      "[Unit]\nAfter=app.service app@%u.service\n"
                      "[Container]\nImage=builds.example/worker:{{TAG}}\n[X-Fake]\nProgram=%d\n",
                      outage.n_copies, TAGS);
        ck_assert_int_eq(fclose(file), 0);
        site_write_file(site, "fleet.set", "app\nTAG=1\nDeploy=TAG\n");
}

static void set_up(uint64_t seed, bool is_traced) {
        outage = (Outage){ .broken = NO_MACHINE, .last_tag = 1 };
        virtual_env_init(&outage.dice, ~seed);
        outage.is_global = pick(4) > seed % 2;
        if (seed % 2) {
                outage.proxy = outage.is_global || pick(2) ? PROXY_GLOBAL : PROXY_INSTANCES;
                outage.coupling = (Coupling)pick(_COUPLING_MAX);
                if (seed % 3 == 0 && outage.proxy == PROXY_GLOBAL)
                        outage.proxy = pick(2) ? PROXY_PAIR : PROXY_CHAIN;
        }
        outage.n_copies = 1 + pick(SITE_MACHINES);
        if (seed % 14 == 1) {
                outage.proxy = PROXY_SINGLE;
                outage.n_copies = 1;
        }
        outage.n_parallel = pick(4) > 0 ? 1 : 2;
        outage.symptom = (Symptom)pick(_SYMPTOM_MAX);
        site_init_some(site, outage.n_copies, seed, is_traced);
        for (size_t i = 0; i < outage.n_copies; i++) {
                SimMachine *machine = &site->sim.machines[i];

                outage.proxy_tags[i] = outage.second_tags[i] = 1;
                fake_machine_set_programs(machine->fake, outage.programs[i],
                                          ELEMENTSOF(outage.programs[i]));
                fake_machine_set_process_observer(machine->fake, on_process, machine);
        }
        set_least_tag(1);
        write_folder();
        if (pick(2))
                write_migration();
        start_secret_set();
        require(finish() == 0, "the secret cannot be set");
        start_verb(VERB_APPLY);
        require(finish() == 0, "the first apply fails");
        outage.n_promised = outage.n_copies - MIN(outage.n_copies, outage.n_parallel);
        require(deploy() == 0, "the first deployment fails");
        outage.n_promised = 0;
}

/* With `ends_copy`, the copy there fails at once; otherwise at its next start. */
static void break_machine(bool ends_copy) {
        outage.broken = pick(outage.n_copies);
        site_trace(site, "machine %zu is broken", outage.broken);
        set_least_tag(1);
        if (ends_copy)
                fake_machine_unit_exit(site->sim.machines[outage.broken].fake, "app.service",
                                       false);
        pass_ms(1000);
}

static void break_next_worker(void) {
        for (size_t i = 0; i < SITE_MACHINES; i++)
                outage.programs[i][TAGS + outage.last_tag + 1] = (FakeProgram){ FAKE_EXITS_1, 0,
                                                                                500 };
}

static void play_broken_machine(void) {
        const bool is_known = outage.n_copies == 2 || pick(2);

        break_machine(is_known);
        if (!is_known)
                require(deploy() == 1, "a deployment passes although it has taken a copy down");
        for (unsigned i = pick(3); i > 0; i--) {
                if (pick(2))
                        break_next_worker();
                else
                        outage.bad_tag = outage.last_tag + 1;
                set_least_tag(1);
                require(deploy() == 1, "a bad build is deployed");
                pass_ms(pick(30000));
                require(count_working(outage.last_tag) == 0, "a rejected build keeps running");
        }
        require(deploy() == 0, "a broken machine blocks deployments");
}

/* The service crashes once, or the clocks differ. Neither excuses its failure after the next restart. */
static void mislead(uint64_t seed) {
        if (seed % 5 < 2)
                site->sim.ctl_ahead_us = (seed % 5 ? 600 : -600) * (int64_t)US_PER_S;
        /* A fake machine would not interrupt the restart that hangs; test_dependents.py has that. */
        if (seed % 4 != 1 || outage.symptom == SYMPTOM_HANGS)
                return;
        for (size_t i = 0; i < outage.n_copies; i++) {
                fake_machine_unit_fall(site->sim.machines[i].fake, outage.apps[i].unit.text);
                tick();
                revive(i, outage.apps[i]);
        }
        pass_ms(2000);
}

/* A build fails in the middle of its rollout or after it, while the former one can start. */
static void play_bad_build(void) {
        const size_t machine = pick(outage.n_copies);
        const unsigned good_tag = outage.last_tag, fault = pick(3);

        outage.n_promised = outage.n_copies - MIN(outage.n_copies, outage.n_parallel);
        if (fault == 0)
                break_next_worker();
        /* A start that hangs would outlast the proxy's revert. */
        else if (fault == 1 && outage.symptom != SYMPTOM_HANGS)
                outage.programs[machine][3 * TAGS + good_tag + 1] = (FakeProgram){ FAKE_EXITS_1, 0,
                                                                                   500 };
        else
                outage.bad_tag = good_tag + 1;
        set_least_tag(1);
        /* An apply would not revert a single unit or instances that have passed by themselves. */
        start_verb(fault == 0 || outage.proxy == PROXY_SINGLE ||
                                   (outage.proxy == PROXY_INSTANCES &&
                                    outage.coupling == COUPLING_LOOSE) ||
                                   pick(2)
                           ? VERB_DEPLOY
                           : VERB_APPLY_NEW);
        if (pick(3) == 0) {
                pass_ms(1000 + pick(10000));
                if (ctl_is_running(&outage.ctl))
                        ctl_kill(&outage.ctl);
                pass_ms(RETRIES_MS);
        } else
                require(finish() == 1, "a bad build is rolled out");
        /* The fake machines ignore After=, so the service may have begun before its proxy's revert. */
        if (outage.symptom == SYMPTOM_HANGS &&
            (outage.coupling == COUPLING_STRICT || outage.proxy == PROXY_SINGLE))
                pass_ms(RETRIES_MS);
        require(count_working(good_tag) == outage.n_copies, "a bad build is not taken back");
        require(deploy() == 0, "a deployment fails after a bad build");
}

/* Lets the command end, or kills it so that the next one meets what the leader continues. */
static void finish_or_kill(void) {
        if (pick(4) > 0)
                (void)finish();
        pass_ms(pick(2) ? 1000 + pick(5000) : pick(40000));
        if (ctl_is_running(&outage.ctl))
                ctl_kill(&outage.ctl);
}

/* Until it has failed, a copy that has just started on the broken machine looks like a working one. */
static void await_broken_copy(void) {
        while (outage.broken != NO_MACHINE && outage.apps[outage.broken].event <= FAKE_READY)
                tick();
}

static void apply_as_advised(void) {
        const char *flag;

        await_broken_copy();
        start_verb(VERB_APPLY_NEW);
        flag = finish() != 0 ? strstr(outage.ctl.output.data, "--parallel=") : NULL;
        if (!flag || (outage.least_tag == 1 && outage.coupling != COUPLING_STRICT))
                return;
        start("apply %.*s --var=TAG=%u %s", (int)strcspn(flag, " "), flag, outage.last_tag,
              site->folder);
        (void)finish();
}

static void play_outage(void) {
        /* Such a service is none of a deployment's business once an admin has taken it down. */
        const bool is_apart = outage.proxy == PROXY_SINGLE && outage.coupling == COUPLING_NONE;
        const unsigned n_verbs = pick(2) || is_apart ? VERB_APPLY : _VERB_MAX;
        const unsigned n_starts = outage.n_starts + pick(2 * outage.n_copies);
        const int n_spare = (int)count_possible() - (int)outage.n_parallel;

        break_next_worker();
        start_verb(pick(2) ? VERB_DEPLOY : (Verb)pick(n_verbs));
        while (ctl_is_running(&outage.ctl) && outage.n_starts < n_starts)
                tick();
        set_least_tag(TAGS);
        outage.n_promised = n_spare > 0 ? (unsigned)MAX(n_spare - 1, 1) : 0;
        for (unsigned i = 3 + pick(5); i > 0; i--) {
                finish_or_kill();
                start_verb((Verb)pick(n_verbs));
        }
        (void)finish();
        outage.last_tag++;
        require(deploy() == 1, "a deployment passes without its database");
        /* CI may end with the tag that the set has. */
        if (n_verbs == VERB_APPLY && pick(2)) {
                start("deploy --set=app %s", pick(2) ? "TAG=2" : "--rollback");
                require(finish() == 1 || count_working(0) > 0,
                        "deploy exits with 0 during an outage");
        }

        /* The database returns, perhaps with a schema that only the next build accepts. */
        outage.n_promised = 0;
        set_least_tag(pick(3) > 0 ? 1 : outage.last_tag + 1);
        if (outage.symptom == SYMPTOM_HANGS)
                pass_ms(HANG_MS); /* a restart would only join the start in progress */
        if (n_verbs == VERB_APPLY && outage.least_tag == 1 && pick(2)) {
                pass_ms(RETRIES_MS);
                require(count_working(0) == count_possible(), "copies stay down after the outage");
        } else {
                apply_as_advised();
                /* Each of them may have an unfinished update to clear away. */
                if (outage.proxy != PROXY_NONE && outage.ctl.exit_code != 0 &&
                    outage.least_tag > 1) {
                        pass_ms(HANG_MS);
                        apply_as_advised();
                }
                require(count_working(outage.last_tag) == count_possible(),
                        "a version that works cannot be applied");
        }
        require(deploy() == 0, "a deployment fails after the outage");
}

static const char *play(uint64_t seed, bool is_traced) {
        bool may_break;

        set_up(seed, is_traced);
        may_break = outage.is_global && outage.n_copies > 1 && outage.symptom <= SYMPTOM_LOOPS;
        if (outage.proxy != PROXY_NONE && pick(3) == 0) {
                mislead(seed);
                play_bad_build();
        } else if (may_break && pick(3) == 0)
                play_broken_machine();
        else {
                if (may_break && pick(3) == 0)
                        break_machine(true);
                play_outage();
        }
        ctl_done(&outage.ctl);
        site_done(site);
        return *outage.fault ? outage.fault : NULL;
}

int main(int argc, char **argv) {
        return seeds_main(argc, argv, play);
}
