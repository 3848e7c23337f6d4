/* SPDX-License-Identifier: Apache-2.0 */

/* The set has a job (a), instances (b), and up to four single services with ports on one machine. All wait
 * for the job. The model is written from docs/reference/updates.md, and only remembers the folder of each release. */

#include "tests/sim/release-members.h"

#include <stdarg.h>

#include "tests/sim/site.h"

enum {
        JOB,
        INSTANCES,
        FIRST_SINGLE,
        N_SERVICES = SITE_SERVICES_MAX,
        N_RELEASES_MAX = 9, /* so that the cluster keeps them all */
        LIMIT_MS = 1800 * 1000,
};

/* What runs. The job never does. */
typedef struct Running {
        unsigned programs[N_SERVICES][SITE_REPLICAS_MAX]; /* 0 = no process */
        uint64_t starts_us; /* the sum of the times at which they began */
} Running;

typedef struct ModelRelease {
        Service folder[N_SERVICES];
        bool is_complete;
} ModelRelease;

typedef struct Story {
        Site site;
        VirtualEnv dice;
        unsigned n_programs, n_ports, n_begun;
        unsigned n_runs[SITE_PROGRAMS_MAX];        /* of the job, by program */
        ModelRelease releases[N_RELEASES_MAX + 1]; /* by number, from 1 */
        unsigned n_releases;
        unsigned present;  /* the release that runs whole, or 0 */
        bool is_under_way; /* the latest command has stored its update, or changed a unit */
        char broken[512];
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

static void on_event(Site *site, Copy copy, FakeEvent event, const Process *) {
        Story *story = container_of(site, Story, site);
        const unsigned program = site_process(site, copy)->program;

        story->n_begun += event == FAKE_BEGAN;
        if (event == FAKE_BEGAN && copy.service == JOB)
                expect(story, ++story->n_runs[program] == 1, "the job runs program %u again",
                       program);
}

static Running look(Story *story) {
        Running running = { 0 };

        rig_run_ms(&story->site.sim.rig, 2500);
        for (Copy copy = { INSTANCES }; copy.service < N_SERVICES; copy.service++)
                for (copy.replica = 0; copy.replica < SITE_REPLICAS_MAX; copy.replica++)
                        for (copy.machine = 1; copy.machine < SITE_MACHINES; copy.machine++) {
                                const Process *process = site_process(&story->site, copy);

                                if (!site_is_alive(&story->site, copy))
                                        continue;
                                running.programs[copy.service][copy.replica] = process->program;
                                running.starts_us += process->began_us;
                        }
        return running;
}

static void expect_folder(Story *story, const Service *folder) {
        const Running running = look(story);

        for (size_t s = INSTANCES; s < N_SERVICES; s++)
                for (size_t i = 0; i < SITE_REPLICAS_MAX; i++) {
                        const unsigned wanted = i < (folder[s].n_instances ?: 1) ? folder[s].program
                                                                                 : 0;

                        expect(story, running.programs[s][i] == wanted,
                               "copy %zu of %c runs program %u, not %u", i + 1, (char)('a' + s),
                               running.programs[s][i], wanted);
                }
}

static void expect_untouched(Story *story, const Running *before) {
        const Running running = look(story);

        expect(story, memcmp(&running, before, sizeof(running)) == 0, "a process has changed");
}

/* --- commands --- */

typedef struct Awaited {
        const Story *story;
        const Ctl *ctl;
        unsigned n_begun;
} Awaited;

static bool has_begun_or_ended(void *userdata) {
        const Awaited *awaited = userdata;

        return awaited->story->n_begun > awaited->n_begun || !ctl_is_running(awaited->ctl);
}

/* Lets the command start a process, and run for a while after that. */
static void begin(Story *story, Ctl *ctl, const char *label, const char *line) {
        Rig *rig = &story->site.sim.rig;
        Awaited awaited = { story, ctl, story->n_begun };

        ctl->latency_us = 200 + draw(story, 5000);
        site_start(&story->site, ctl, label, line);
        (void)virtual_env_run(&rig->env, rig->loop,
                              rig->env.now_us + (uint64_t)LIMIT_MS * US_PER_MS, has_begun_or_ended,
                              &awaited);
        rig_run_ms(rig, draw(story, draw(story, 2) ? 100 : 5000));
}

static void on_request(Ctl *ctl, const char *method, const char *target, const char *) {
        Story *story = container_of(ctl->sim, Story, site.sim);

        story->is_under_way |= strstr(target, "update=") ||
                               (streq(method, "POST") && streq(target, "/fleet/v1/units"));
}

/* One command in three is killed, but not before the cluster knows what it wants. Returns its exit
 * code, or `if_killed`. */
static int run(Story *story, const char *line, int if_killed) {
        Ctl ctl = { .on_request = on_request };

        story->is_under_way = false;
        begin(story, &ctl, "*", line);
        if (draw(story, 3) == 0 && story->is_under_way)
                ctl_kill(&ctl);
        expect(story, ctl_wait(&ctl, LIMIT_MS) && site_await_updates(&story->site),
               "%s does not end", line);
        ctl_done(&ctl);
        return ctl.exit_code == CTL_KILLED ? if_killed : ctl.exit_code;
}

/* --- the folder --- */

static void give_program(Story *story, size_t s, FakeCourse course) {
        story->site.programs[++story->n_programs] = (FakeProgram){ course, 50 + draw(story, 300),
                                                                   s == JOB ? 1000 : 300 };
        story->site.services[s].program = story->n_programs;
}

/* A single service that is in the folder, or that is not; 0 if there is none. */
static size_t draw_single(Story *story, bool is_there) {
        const size_t n_singles = N_SERVICES - FIRST_SINGLE, first = draw(story, n_singles);

        for (size_t i = 0; i < n_singles; i++) {
                const size_t s = FIRST_SINGLE + (first + i) % n_singles;

                if ((story->site.services[s].program > 0) == is_there)
                        return s;
        }
        return 0;
}

/* A new service takes the port of `old`, which is pruned or gets another port. */
static void hand_port_over(Story *story, size_t old, bool is_rename) {
        Service *services = story->site.services;
        const size_t new = draw_single(story, false);

        if (new == 0)
                return;
        give_program(story, new, FAKE_RUNS);
        services[new].port = services[old].port;
        services[old].port = 8000 + ++story->n_ports;
        if (is_rename)
                services[old].program = 0;
}

/* Begins with the folder of the release that runs, if one does. Returns a single service that it has. */
static size_t change_folder(Story *story) {
        Service *services = story->site.services;

        if (story->present > 0)
                memcpy(services, story->releases[story->present].folder,
                       sizeof(Service[N_SERVICES]));
        give_program(story, JOB, FAKE_EXITS_0);
        for (size_t s = INSTANCES; s < N_SERVICES; s++)
                if (services[s].program > 0 &&
                    (story->site.programs[services[s].program].course != FAKE_RUNS ||
                     draw(story, 2)))
                        give_program(story, s, FAKE_RUNS);
        if (draw(story, 3) == 0)
                services[INSTANCES].n_instances = 1 + draw(story, 3);
        return draw_single(story, true);
}

static void change_members(Story *story, size_t single) {
        const unsigned manner = draw(story, 4);

        if (manner < 2)
                hand_port_over(story, single, manner == 0);
        else if (manner == 2 && draw_single(story, true) != single)
                story->site.services[single].program = 0;
}

static void add_release(Story *story, bool is_complete, char *line, size_t n_bytes) {
        ModelRelease *release = &story->releases[++story->n_releases];

        memcpy(release->folder, story->site.services, sizeof(release->folder));
        release->is_complete = is_complete;
        story->present = is_complete ? story->n_releases : 0;
        site_write_folder(&story->site);
        (void)snprintf(line, n_bytes, "apply --prune=all %s", story->site.folder);
}

static void apply(Story *story, int exit_code) {
        char line[sizeof(story->site.folder) + 32];

        add_release(story, exit_code == 0, line, sizeof(line));
        expect(story, run(story, line, exit_code) == exit_code, "apply does not exit with %d",
               exit_code);
}

/* --- the steps --- */

static void step_apply(Story *story) {
        change_members(story, change_folder(story));
        apply(story, 0);
        expect_folder(story, story->site.services);
        expect(story, story->n_runs[story->site.services[JOB].program] == 1, "the job has not run");
}

static void step_failing_job(Story *story) {
        const Running before = look(story);

        change_members(story, change_folder(story));
        give_program(story, JOB, FAKE_EXITS_1);
        apply(story, 1);
        expect_untouched(story, &before);
}

/* Its former version must get its port back. */
static void step_failing_service(Story *story) {
        const Running before = look(story);
        const size_t bad = change_folder(story);

        give_program(story, bad, FAKE_EXITS_1);
        if (draw(story, 2) == 0)
                hand_port_over(story, bad, false);
        apply(story, 1);
        expect(story, look(story).programs[bad][0] == before.programs[bad][0],
               "the former version of %c does not run", (char)('a' + bad));
}

/* Its predecessor must come back. */
static void step_failing_successor(Story *story) {
        const Running before = look(story);
        const size_t old = change_folder(story);
        const unsigned n_programs = story->n_programs;

        hand_port_over(story, old, true);
        if (story->n_programs == n_programs)
                return;
        story->site.programs[story->n_programs].course = FAKE_EXITS_1;
        apply(story, 1);
        expect(story, look(story).programs[old][0] == before.programs[old][0],
               "%c has not come back", (char)('a' + old));
}

static unsigned draw_complete(Story *story) {
        unsigned number = 1 + draw(story, story->n_releases);

        while (!story->releases[number].is_complete)
                number--;
        return number;
}

static void step_exact_rollback(Story *story) {
        const unsigned number = draw_complete(story);
        Service folder[N_SERVICES];
        char line[64];

        (void)snprintf(line, sizeof(line), "rollback --set=site --release=%u --exact", number);
        expect(story, run(story, line, 0) == 0, "%s fails", line);
        story->present = number;
        memcpy(folder, story->releases[number].folder, sizeof(folder));
        expect_folder(story, folder);
        if (draw(story, 3) > 0)
                return;

        /* Whatever a later job has done. */
        (void)snprintf(line, sizeof(line), "scale b@.service=%u", ++folder[INSTANCES].n_instances);
        expect(story, run(story, line, 0) == 0, "%s fails", line);
        expect_folder(story, folder);
        site_run(&story->site, "scale b@.service=%u", folder[INSTANCES].n_instances - 1);
}

/* It changes only contents, or is refused. Either way it takes nothing down. */
static void step_rollback(Story *story) {
        const unsigned number = draw_complete(story);
        const Service *folder = story->releases[number].folder;
        const Running before = look(story);
        Ctl ctl = { 0 };
        Running after;
        char line[64];

        (void)snprintf(line, sizeof(line), "rollback --set=site --release=%u", number);
        site_start(&story->site, &ctl, "*", line);
        expect(story, ctl_wait(&ctl, LIMIT_MS), "%s does not end", line);
        ctl_done(&ctl);
        if (ctl.exit_code != 0) {
                expect(story, number != story->present, "%s fails", line);
                expect_untouched(story, &before);
                return;
        }
        after = look(story);
        for (size_t s = INSTANCES; s < N_SERVICES; s++)
                for (size_t i = 0; i < SITE_REPLICAS_MAX; i++)
                        expect(story,
                               before.programs[s][i] == 0 ||
                                       after.programs[s][i] ==
                                               (folder[s].program ?: before.programs[s][i]),
                               "after %s, %c runs program %u", line, (char)('a' + s),
                               after.programs[s][i]);
        story->present = 0;
}

/* The later command wins, wherever the earlier one is. */
static void step_two_clients(Story *story) {
        char line[sizeof(story->site.folder) + 32];
        Ctl rival = { 0 };

        change_members(story, change_folder(story));
        add_release(story, false, line, sizeof(line));
        begin(story, &rival, "+", line);
        if (draw(story, 4) == 0)
                ctl_kill(&rival);
        (draw(story, 2) ? step_apply : step_exact_rollback)(story);
        expect(story, ctl_wait(&rival, LIMIT_MS), "the earlier apply does not end");
        ctl_done(&rival);
        expect_folder(story, story->releases[story->present].folder);
}

/* --- a story --- */

static void set_up(Story *story) {
        Service *services = story->site.services;

        story->site.on_event = on_event;
        services[JOB].kind = SERVICE_JOB;
        for (size_t s = INSTANCES; s < N_SERVICES; s++)
                services[s] = (Service){ SERVICE_SINGLE, .is_after_a = true };
        services[INSTANCES].kind = SERVICE_INSTANCES;
        services[INSTANCES].n_instances = 2;
        give_program(story, JOB, FAKE_EXITS_0);
        give_program(story, INSTANCES, FAKE_RUNS);
        for (size_t s = FIRST_SINGLE; s < FIRST_SINGLE + 2; s++) {
                give_program(story, s, FAKE_RUNS);
                services[s].port = 8000 + ++story->n_ports;
        }
        apply(story, 0);
        expect_folder(story, services);
}

/* Unless a release runs whole, only the first three steps promise anything. */
const char *release_members_play(uint64_t seed, bool is_traced) {
        static void (*const steps[])(Story * story) = {
                step_apply,       step_exact_rollback,  step_rollback,
                step_apply,       step_two_clients,     step_two_clients,
                step_failing_job, step_failing_service, step_failing_successor,
        };
        static Story story; /* large */

        story = (Story){ 0 };
        virtual_env_init(&story.dice, ~seed);
        site_init(&story.site, seed, is_traced);
        set_up(&story);
        for (unsigned n = 3 + draw(&story, 4);
             n > 0 && !*story.broken && story.n_releases + 2 <= N_RELEASES_MAX; n--)
                steps[draw(&story, story.present > 0 ? ELEMENTSOF(steps) : 3)](&story);
        site_done(&story.site);
        return *story.broken ? story.broken : NULL;
}
