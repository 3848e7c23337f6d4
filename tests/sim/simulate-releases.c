/* SPDX-License-Identifier: Apache-2.0 */

/* simulate-releases: plays stories of apply, scale, secret set, restart and rollback with the real fleetctl.
 * After each command, the program and the secret of each process must be those of a model, which is written
 * from docs/reference/updates.md and calls no code of the product. Where the manual leaves a choice, such as which
 * instance is the canary, the model checks the range and adopts what it sees.
 *
 * In the stories of this file, which have the even seeds, the set keeps its services. In the others they come
 * and go (release-members.c). */

#include <check.h>
#include <stdarg.h>
#include <unistd.h>

#include "tests/sim/release-members.h"
#include "tests/sim/seeds.h"
#include "tests/sim/site.h"

enum {
        N_SERVICES = 3,
        N_COPIES = SITE_REPLICAS_MAX, /* instances, or the machines of a global unit */
        N_STEPS_MAX = 24,
        N_KEPT = 10,
        N_FORMER_VERSIONS = 5,
        BAD_SECRET = 1000, /* and above */
        LIMIT_MS = 1800 * 1000,
};

/* What runs of one service. */
typedef struct Seen {
        unsigned programs[N_COPIES]; /* 0 = no process */
        unsigned secrets[N_COPIES];
        uint64_t began_us[N_COPIES];
} Seen;

typedef enum Outcome { UNFINISHED, FAILED, COMPLETE, LEFT } Outcome;

typedef struct ModelRelease {
        unsigned programs[N_SERVICES];
        Outcome outcome;
} ModelRelease;

typedef struct ModelService {
        Seen seen;         /* after the last command */
        unsigned n_copies; /* that exist, running or not */
        unsigned template; /* its program; 0 if it has none */
        unsigned former;   /* where `rollback UNIT` goes; 0 = the model does not say */
        unsigned n_hidden; /* versions that may lie between, with other secrets */
        bool was_stopped;  /* its last apply was stopped or has failed: it may be unfinished */
} ModelService;

typedef struct Story {
        Site site;
        VirtualEnv dice;
        unsigned n_programs, n_secrets;
        unsigned started_with[N_SERVICES][SITE_REPLICAS_MAX][SITE_MACHINES]; /* secrets */
        LoopTimer check_secrets;
        unsigned n_begun; /* processes */
        char output[16 * 1024];
        char broken[512];

        /* The model. */
        ModelService services[N_SERVICES];
        ModelRelease releases[N_STEPS_MAX + 2]; /* by number, from 1 */
        unsigned n_releases;
        unsigned secret;
        bool has_spread[SITE_PROGRAMS_MAX]; /* it has run on all copies of its service */
        bool is_lost; /* the model does not say whether a release is still kept, so the story ends */
        bool is_folder_spent; /* the model does not say whether applying it again makes a release */
} Story;

static unsigned draw(Story *story, unsigned bound) {
        return (unsigned)env_random_below(&story->dice.env, bound);
}

static void __attribute__((format(printf, 3, 4)))
expect(Story *story, bool holds, const char *format, ...) {
        va_list args;

        if (holds || *story->broken)
                return;
        va_start(args, format);
        (void)vsnprintf(story->broken, sizeof(story->broken), format, args);
        va_end(args);
        site_trace(&story->site, "BROKEN: %s", story->broken);
}

/* --- the machines --- */

static bool is_bad(const Story *story, unsigned program) {
        return story->site.programs[program].course != FAKE_RUNS;
}

static bool is_global(const Story *story, size_t service) {
        return story->site.services[service].kind == SERVICE_GLOBAL;
}

static void on_check_secrets(LoopTimer *timer) {
        Story *story = container_of(timer, Story, check_secrets);

        for (size_t i = 0; i < (size_t)N_SERVICES * SITE_REPLICAS_MAX * SITE_MACHINES; i++) {
                const Copy copy = { i % N_SERVICES, i / N_SERVICES % SITE_REPLICAS_MAX,
                                    i / N_SERVICES / SITE_REPLICAS_MAX };

                if (site_is_alive(&story->site, copy) &&
                    story->started_with[copy.service][copy.replica][copy.machine] >= BAD_SECRET)
                        site_crash(&story->site, copy);
        }
}

static void on_event(Site *site, Copy copy, FakeEvent event, const Process *) {
        Story *story = container_of(site, Story, site);
        unsigned *secret = &story->started_with[copy.service][copy.replica][copy.machine];

        if (event == FAKE_BEGAN) {
                *secret = (unsigned)strtoul(site_secret(site, copy), NULL, 10);
                story->n_begun++;
        } else if (event == FAKE_READY && *secret >= BAD_SECRET)
                timer_set_in(site->sim.rig.loop, &story->check_secrets, US_PER_MS);
}

static Seen look(Story *story, size_t service) {
        Seen seen = { 0 };

        for (Copy copy = { service }; copy.replica < SITE_REPLICAS_MAX; copy.replica++)
                for (copy.machine = 1; copy.machine < SITE_MACHINES; copy.machine++) {
                        const size_t i = is_global(story, service) ? copy.machine - 1
                                                                   : copy.replica;
                        const Process *process = site_process(&story->site, copy);

                        if (!site_is_alive(&story->site, copy))
                                continue;
                        expect(story, seen.programs[i] == 0, "a copy runs twice");
                        seen.programs[i] = process->program;
                        seen.began_us[i] = process->began_us;
                        seen.secrets[i] = story->started_with[service][copy.replica][copy.machine];
                }
        return seen;
}

/* --- commands --- */

typedef struct Awaited {
        const Story *story;
        const Ctl *ctl;
        unsigned n_begun;
} Awaited;

static bool has_begun_or_ended(void *userdata) {
        const Awaited *awaited = userdata;

        return awaited->story->n_begun >= awaited->n_begun || !ctl_is_running(awaited->ctl);
}

/* Returns the exit code. With `n_begun`, fleetctl is killed soon after it has started that many processes. */
static int __attribute__((format(printf, 3, 4)))
run(Story *story, unsigned n_begun, const char *format, ...) {
        Rig *rig = &story->site.sim.rig;
        Ctl ctl = { .latency_us = 200 + draw(story, 5000) };
        char line[512];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(line, sizeof(line), format, args);
        va_end(args);
        site_start(&story->site, &ctl, "*", line);
        if (n_begun > 0) {
                (void)virtual_env_run(
                        &rig->env, rig->loop, rig->env.now_us + (uint64_t)LIMIT_MS * US_PER_MS,
                        has_begun_or_ended, &(Awaited){ story, &ctl, story->n_begun + n_begun });
                rig_run_ms(rig, draw(story, 40)); /* no program is ready by then */
                ctl_kill(&ctl);
        }
        expect(story, ctl_wait(&ctl, LIMIT_MS), "%s does not end", line);
        (void)snprintf(story->output, sizeof(story->output), "%s", ctl.output.data ?: "");
        ctl_done(&ctl);
        return ctl.exit_code;
}

static unsigned read_template(Story *story, size_t service) {
        const char *program;

        if (!service_is_template(&story->site.services[service]))
                return 0;
        (void)run(story, 0, "cat %c@.service", (char)('a' + service));
        program = strstr(story->output, "Program=");
        return program ? (unsigned)strtoul(program + strlen("Program="), NULL, 10) : 0;
}

/* --- the model's checks --- */

static bool runs_on_all_copies(const ModelService *service, unsigned program) {
        for (size_t i = 0; i < service->n_copies; i++)
                if (service->seen.programs[i] != program)
                        return false;
        return true;
}

static bool runs_everywhere(const ModelService *service, unsigned program) {
        return runs_on_all_copies(service, program) &&
               (service->template == 0 || service->template == program);
}

static bool has_dead_copy(const Story *story) {
        for (size_t s = 0; s < N_SERVICES; s++)
                for (size_t i = 0; i < story->services[s].n_copies; i++)
                        if (story->services[s].seen.programs[i] == 0)
                                return true;
        return false;
}

/* Looks at the machines. Whatever has happened, there is no surplus copy, and no other secret. */
static void observe(Story *story) {
        rig_run_ms(&story->site.sim.rig, draw(story, 4) == 0 ? 15000 : 2500);
        for (size_t s = 0; s < N_SERVICES; s++) {
                ModelService *service = &story->services[s];
                const unsigned secret = story->site.services[s].has_secret ? story->secret : 0;

                service->seen = look(story, s);
                service->template = read_template(story, s);
                for (size_t i = 0; i < N_COPIES; i++) {
                        const bool runs = service->seen.programs[i] > 0;

                        expect(story, !runs || i < service->n_copies, "%c has a copy too many",
                               (char)('a' + s));
                        expect(story, !runs || service->seen.secrets[i] == secret,
                               "copy %zu of %c has the secret %u, not %u", i + 1, (char)('a' + s),
                               service->seen.secrets[i], secret);
                }
        }
}

static void expect_program(Story *story, size_t s, unsigned program) {
        expect(story, runs_everywhere(&story->services[s], program),
               "%c does not run program %u everywhere", (char)('a' + s), program);
}

/* The copies that both have. With `is_untouched`, the very same processes. */
static void expect_as_before(Story *story, const ModelService *before, size_t s,
                             bool is_untouched) {
        const ModelService *now = &story->services[s];

        expect(story, now->template == before[s].template, "%c has another template",
               (char)('a' + s));
        for (size_t i = 0; i < before[s].n_copies && i < now->n_copies; i++)
                expect(story,
                       now->seen.programs[i] == before[s].seen.programs[i] &&
                               (!is_untouched ||
                                now->seen.began_us[i] == before[s].seen.began_us[i]),
                       "copy %zu of %c has changed", i + 1, (char)('a' + s));
}

static void expect_all_as_before(Story *story, const ModelService *before, bool is_untouched) {
        for (size_t s = 0; s < N_SERVICES; s++)
                expect_as_before(story, before, s, is_untouched);
}

/* --- the model's releases --- */

static unsigned newest_complete(const Story *story, unsigned last) {
        while (last > 0 && story->releases[last].outcome != COMPLETE)
                last--;
        return last;
}

static void arrive(Story *story, unsigned number) {
        site_trace(&story->site, "the model is at release %u of %u", number, story->n_releases);
        story->releases[number].outcome = COMPLETE;
        for (unsigned i = number + 1; i <= story->n_releases; i++)
                if (story->releases[i].outcome != FAILED)
                        story->releases[i].outcome = LEFT;
}

/* Units that were named may now be as a release says. */
static void arrive_by_hand(Story *story) {
        for (unsigned i = story->n_releases; i > 0; i--) {
                bool is_there = story->releases[i].outcome == COMPLETE ||
                                story->releases[i].outcome == LEFT;

                for (size_t s = 0; s < N_SERVICES; s++)
                        is_there &= runs_everywhere(&story->services[s],
                                                    story->releases[i].programs[s]);
                story->is_lost |= is_there && i + N_KEPT <= story->n_releases;
                if (is_there) {
                        arrive(story, i);
                        return;
                }
        }
}

/* Continues the last release, or adds one. NULL if the folder changes nothing. */
static ModelRelease *begin_release(Story *story) {
        ModelRelease next = { 0 }, *last = &story->releases[story->n_releases];
        bool changes = false;

        for (size_t s = 0; s < N_SERVICES; s++) {
                const Service *wanted = &story->site.services[s];
                ModelService *service = &story->services[s];

                next.programs[s] = wanted->program;
                changes |= !runs_everywhere(service, wanted->program) ||
                           service->n_copies < wanted->n_instances;
        }
        if (last->outcome == UNFINISHED &&
            memcmp(last->programs, next.programs, sizeof(next.programs)) == 0)
                return last;
        story->releases[story->n_releases + 1] = next;
        return changes ? &story->releases[++story->n_releases] : NULL;
}

/* --- the steps --- */

static void give_program(Story *story, size_t s, bool is_good) {
        story->site.programs[++story->n_programs] =
                (FakeProgram){ is_good ? FAKE_RUNS : FAKE_EXITS_1, 50 + draw(story, 300), 300 };
        story->site.services[s].program = story->n_programs;
        site_trace(&story->site, "%c gets the %s program %u", (char)('a' + s),
                   is_good ? "good" : "bad", story->n_programs);
}

/* Returns the service that has a bad program, or N_SERVICES. */
static size_t change_folder(Story *story, bool may_be_bad) {
        const size_t sure = draw(story, N_SERVICES);
        const bool is_good = !may_be_bad || draw(story, 3) > 0;

        for (size_t s = 0; s < N_SERVICES; s++) {
                Service *service = &story->site.services[s];

                if (s == sure || is_bad(story, service->program) || draw(story, 3) == 0)
                        give_program(story, s, is_good || s != sure);
                if (s == sure && service_is_template(service) && service->n_instances < 4 &&
                    draw(story, 6) == 0)
                        service->n_instances++;
        }
        site_write_folder(&story->site);
        story->is_folder_spent = !is_good;
        return is_good ? N_SERVICES : sure;
}

/* What `rollback UNIT` undoes is clear if the service had one program before. */
static void note_former(Story *story, const ModelService *before, size_t s, bool has_passed) {
        ModelService *service = &story->services[s];
        const unsigned program = before[s].seen.programs[0];

        if (has_passed && runs_everywhere(&before[s], story->site.services[s].program))
                return;
        service->former = has_passed && !before[s].was_stopped &&
                                          runs_everywhere(&before[s], program)
                                  ? program
                                  : 0;
        service->was_stopped = !has_passed;
        service->n_hidden = 0;
}

static void step_apply(Story *story, const ModelService *before) {
        const bool is_whole = !has_dead_copy(story);
        const bool changes = story->is_folder_spent || !is_whole || draw(story, 4) > 0;
        const size_t bad = changes ? change_folder(story, is_whole) : N_SERVICES;
        const unsigned manner = is_whole ? draw(story, 4) : 3;
        bool is_canary = manner == 0, is_done = true;
        ModelRelease *release = begin_release(story);
        int code;

        /* Whether a missing instance is created beside canaries, or before a kill, is not said. */
        for (size_t s = 0; s < N_SERVICES; s++)
                if (story->services[s].n_copies < story->site.services[s].n_instances) {
                        story->services[s].n_copies = story->site.services[s].n_instances;
                        is_done = is_canary = false;
                }
        code = run(story, manner == 1 && is_done ? 1 + draw(story, 4) : 0, "apply %s%s",
                   is_canary ? "--canary=1 " : "", story->site.folder);
        if (code == CTL_KILLED) {
                expect(story, site_await_updates(&story->site), "the cluster does not finish it");
                code = bad < N_SERVICES;
        }
        observe(story);
        expect(story, code == (bad < N_SERVICES), "apply exits with %d", code);
        is_done = code == 0;
        for (size_t s = 0; s < N_SERVICES; s++) {
                if (!is_canary && s != bad)
                        expect_program(story, s, story->site.services[s].program);
                is_done &= runs_everywhere(&story->services[s], story->site.services[s].program);
                /* It is not said whether canaries finish a global unit that a stopped apply has brought everywhere. */
                story->is_lost |= is_canary && is_global(story, s) && before[s].was_stopped &&
                                  runs_everywhere(&story->services[s],
                                                  story->site.services[s].program);
                note_former(story, before, s, s != bad);
        }
        if (release)
                release->outcome = is_done ? COMPLETE : code == 1 ? FAILED : UNFINISHED;
}

static void step_scale(Story *story, const ModelService *before) {
        ModelService *service = story->services;

        service->n_copies = 1 + draw(story, N_COPIES);
        expect(story, run(story, 0, "scale a@.service=%u", service->n_copies) == 0, "scale fails");
        observe(story);
        expect_all_as_before(story, before, true);
        for (size_t i = before->n_copies; i < service->n_copies; i++)
                expect(story, service->seen.programs[i] == service->template,
                       "a new instance does not run the template's program");
        /* The next apply takes new instances into the set; and only the first is sure to have a history. */
        story->is_folder_spent = true;
        if (!runs_everywhere(before, before->template))
                service->former = service->seen.programs[0] != service->template ? service->former
                                                                                 : 0;
}

static int set_secret(Story *story, unsigned value) {
        char path[sizeof(story->site.sim.directory) + 8];
        FILE *file;
        int code;

        (void)snprintf(path, sizeof(path), "%s/value", story->site.sim.directory);
        file = fopen(path, "we");
        ck_assert_ptr_nonnull(file);
        (void)fprintf(file, "%u", value);
        ck_assert_int_eq(fclose(file), 0);
        code = run(story, 0, "secret set key %s", path);
        ck_assert_int_eq(unlink(path), 0);
        return code;
}

/* A global unit that has two contents makes it refuse. */
static void step_secret(Story *story, const ModelService *before) {
        const unsigned value = ++story->n_secrets + (draw(story, 4) == 0 ? BAD_SECRET : 0);
        const int code = set_secret(story, value);
        const bool is_refused = strstr(story->output, "on some machines only");

        expect(story, code == (value >= BAD_SECRET || is_refused), "secret set exits with %d",
               code);
        story->secret = code == 0 ? value : story->secret;
        observe(story);
        expect_all_as_before(story, before, is_refused);
        for (size_t s = 0; s < N_SERVICES; s++)
                story->services[s].n_hidden++;
}

static const char *pattern_of(const Story *story, size_t s) {
        static const char *const words[][N_SERVICES] = { { "a", "b", "c" },
                                                         { "a@*", "b@*", "c@*" } };

        return words[service_is_template(&story->site.services[s])][s];
}

static void step_restart(Story *story, const ModelService *before) {
        const int code = run(story, 0, "restart %s", pattern_of(story, draw(story, N_SERVICES)));

        expect(story, code == 0, "restart fails");
        observe(story);
        expect_all_as_before(story, before, false);
}

static void step_rollback_unit(Story *story, const ModelService *before) {
        const size_t named = draw(story, N_SERVICES);
        ModelService *service = &story->services[named];
        const unsigned former = service->n_hidden < N_FORMER_VERSIONS ? service->former : 0;
        const bool may_be_killed = former > 0 && service->n_copies > 1 &&
                                   runs_everywhere(service, service->seen.programs[0]);
        int code;

        code = run(story, may_be_killed && draw(story, 2) == 0, "rollback %s",
                   pattern_of(story, named));
        /* The same command joins it, or finds it finished. */
        if (code == CTL_KILLED) {
                rig_run_ms(&story->site.sim.rig, draw(story, 30000));
                code = run(story, 0, "rollback %s", pattern_of(story, named));
        }
        observe(story);
        expect(story, code == 0 || former == 0, "rollback of %s fails", pattern_of(story, named));
        expect(story, code != 0 || !has_dead_copy(story),
               "rollback exits with 0, but a copy is down");
        if (former > 0)
                expect_program(story, named, former);
        for (size_t s = 0; s < N_SERVICES; s++)
                if (s != named)
                        expect_as_before(story, before, s, true);
        service->former = 0;
        story->is_folder_spent = true;
        if (code != 0)
                return;
        expect(story,
               !runs_everywhere(&before[named], before[named].seen.programs[0]) ||
                       runs_everywhere(service, service->seen.programs[0]),
               "rollback has split %s", pattern_of(story, named));
        expect(story,
               story->has_spread[service->seen.programs[0]] ||
                       !runs_everywhere(service, service->seen.programs[0]),
               "rollback has brought program %u everywhere, which only some copies had",
               service->seen.programs[0]);
        arrive_by_hand(story);
}

/* One of the last ten whose programs work, or 0. */
static unsigned draw_release(Story *story) {
        const unsigned n = story->n_releases < N_KEPT ? story->n_releases : N_KEPT;
        const unsigned number = story->n_releases - draw(story, n);

        for (size_t s = 0; s < N_SERVICES; s++)
                if (is_bad(story, story->releases[number].programs[s]))
                        return 0;
        return number;
}

/* Begins an apply, and lets it start one process. */
static void begin_rival(Story *story, Ctl *rival) {
        Rig *rig = &story->site.sim.rig;
        char line[sizeof(story->site.folder) + 32];

        (void)change_folder(story, false);
        for (size_t s = 0; s < N_SERVICES; s++)
                if (story->services[s].n_copies < story->site.services[s].n_instances)
                        return;
        begin_release(story)->outcome = UNFINISHED;
        (void)snprintf(line, sizeof(line), "apply --healthy-for=%u %s", 1 + draw(story, 9),
                       story->site.folder);
        site_start(&story->site, rival, "+", line);
        (void)virtual_env_run(&rig->env, rig->loop,
                              rig->env.now_us + (uint64_t)LIMIT_MS * US_PER_MS, has_begun_or_ended,
                              &(Awaited){ story, rival, story->n_begun + 1 });
}

static void step_rollback_set(Story *story, const ModelService *before) {
        const unsigned named = draw(story, 4) == 0 ? draw_release(story) : 0;
        const unsigned number = named ?: newest_complete(story, story->n_releases - 1);
        const bool is_dry = draw(story, 8) == 0;
        char flag[32] = "", words[32];
        int code;

        if (named > 0)
                (void)snprintf(flag, sizeof(flag), " --release=%u", named);
        code = run(story, 0, "rollback --set=site%s%s", flag, is_dry ? " --dry-run" : "");
        (void)snprintf(words, sizeof(words), "release %u of", number);
        const bool says_where = strstr(story->output, words);

        observe(story);
        if (number == 0 || is_dry)
                expect_all_as_before(story, before, true);
        for (size_t s = 0; number > 0 && !is_dry && s < N_SERVICES; s++) {
                expect_program(story, s, story->releases[number].programs[s]);
                if (runs_everywhere(&before[s], story->releases[number].programs[s]))
                        expect_as_before(story, before, s, true);
                story->services[s].former = 0;
        }
        expect(story, code == (number == 0), "rollback --set exits with %d", code);
        expect(story, number == 0 || says_where, "rollback --set does not name release %u", number);
        if (number > 0 && !is_dry)
                arrive(story, number);
}

static void step_rollback_during_apply(Story *story, const ModelService *) {
        const unsigned number = newest_complete(story, story->n_releases);
        Ctl rival = { 0 };

        if (number > 0)
                begin_rival(story, &rival);
        if (!ctl_is_running(&rival))
                return;
        expect(story, run(story, 0, "rollback --set=site") == 0,
               "rollback --set gives way to an apply");
        expect(story, ctl_wait(&rival, LIMIT_MS) && rival.exit_code == 1,
               "the apply has not failed");
        ctl_done(&rival);
        observe(story);
        for (size_t s = 0; s < N_SERVICES; s++) {
                expect_program(story, s, story->releases[number].programs[s]);
                story->services[s].former = 0;
                story->services[s].was_stopped = true;
                story->has_spread[story->site.services[s].program] = true; /* perhaps */
        }
        arrive(story, number);
}

/* --- a story --- */

static void set_up(Story *story) {
        static const ServiceKind kinds[] = { SERVICE_INSTANCES, SERVICE_SINGLE, SERVICE_GLOBAL };

        story->site.on_event = on_event;
        story->check_secrets.fn = on_check_secrets;
        for (size_t s = 0; s < N_SERVICES; s++) {
                Service *service = &story->site.services[s];

                service->kind = kinds[s == 0 ? 0 : draw(story, ELEMENTSOF(kinds))];
                service->n_instances = service_is_template(service) ? 2 + draw(story, 2) : 0;
                service->has_secret = s == 0 || draw(story, 2) == 0;
                story->services[s].n_copies = is_global(story, s) ? SITE_WORKERS
                                                                  : service->n_instances ?: 1;
                give_program(story, s, true);
        }
        site_write_folder(&story->site);
        story->secret = ++story->n_secrets;
        expect(story, set_secret(story, story->secret) == 0, "the first secret cannot be set");
        story->releases[0].outcome = LEFT;
        begin_release(story)->outcome = COMPLETE;
        expect(story, run(story, 0, "apply %s", story->site.folder) == 0, "the first apply fails");
        observe(story);
}

/* While a copy is down, only the first two steps promise anything. */
static const char *play(uint64_t seed, bool is_traced) {
        static void (*const steps[])(Story * story, const ModelService *before) = {
                step_apply,
                step_rollback_set,
                step_apply,
                step_apply,
                step_apply,
                step_secret,
                step_secret,
                step_scale,
                step_restart,
                step_rollback_unit,
                step_rollback_set,
                step_rollback_unit,
                step_rollback_during_apply,
        };
        static Story story; /* large */

        if (seed % 2 == 1)
                return release_members_play(seed, is_traced);
        story = (Story){ 0 };
        virtual_env_init(&story.dice, ~seed);
        site_init(&story.site, seed, is_traced);
        set_up(&story);
        for (unsigned n = draw(&story, 8) == 0 ? N_STEPS_MAX : 4 + draw(&story, 6);
             n > 0 && !*story.broken && !story.is_lost; n--) {
                ModelService before[N_SERVICES];

                memcpy(before, story.services, sizeof(before));
                for (size_t s = 0; s < N_SERVICES; s++)
                        story.has_spread[before[s].seen.programs[0]] |= runs_on_all_copies(
                                &before[s], before[s].seen.programs[0]);
                steps[draw(&story, has_dead_copy(&story) ? 2 : ELEMENTSOF(steps))](&story, before);
        }
        timer_clear(&story.check_secrets);
        site_done(&story.site);
        return *story.broken ? story.broken : NULL;
}

int main(int argc, char **argv) {
        return seeds_main(argc, argv, play);
}
