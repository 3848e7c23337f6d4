/* SPDX-License-Identifier: Apache-2.0 */

/* A story begins with a folder that works. In each of a few rounds, the folder changes, a command runs,
 * and things happen meanwhile; an apply that fails is often repeated. At the end all trouble is over,
 * the folder works again, and `apply` must succeed. A quarter of the stories have no trouble. */

#include "tests/sim/update-story.h"

#include <check.h>

enum {
        TIMEOUT_S = 40,      /* UpdateTimeout= */
        LONG_RUN_MS = 60000, /* of a job that misses that */
        LIMIT_MS = 1800000,  /* for any command */
        CALM_MS = 45000,     /* for leases and failover */
};

static unsigned draw(UpdateStory *story, unsigned bound) {
        return (unsigned)env_random_below(&story->dice.env, bound);
}

static bool one_in(UpdateStory *story, unsigned n) {
        return draw(story, n) == 0;
}

static void pass_ms(UpdateStory *story, unsigned ms) {
        rig_run_ms(&story->site.sim.rig, ms);
}

/* The folder */

static FakeProgram draw_program(UpdateStory *story, ServiceKind kind, bool is_good) {
        static const FakeCourse flaws[] = { FAKE_IS_MISSING, FAKE_EXITS_0,     FAKE_EXITS_1,
                                            FAKE_EXITS_1,    FAKE_NEVER_READY, FAKE_CUTS_OFF };
        FakeProgram program = { is_good ? FAKE_RUNS : flaws[draw(story, ELEMENTSOF(flaws))] };

        program.ready_ms = 50 + draw(story, 1500);
        program.after_ms = one_in(story, 6) ? 0 : 100 + draw(story, 6000);
        if ((kind == SERVICE_JOB || kind == SERVICE_TIMER) && program.course == FAKE_NEVER_READY)
                return (FakeProgram){ FAKE_RUNS, 0, LONG_RUN_MS };
        return program;
}

static void give_version(UpdateStory *story, size_t i, bool is_good) {
        static const char *const courses[] = {
                [FAKE_RUNS] = "works",
                [FAKE_IS_MISSING] = "is missing",
                [FAKE_EXITS_0] = "exits with 0",
                [FAKE_EXITS_1] = "exits with 1",
                [FAKE_NEVER_READY] = "is never ready",
                [FAKE_CUTS_OFF] = "cuts its machine off",
        };
        static const char *const kinds[] = {
                [SERVICE_SINGLE] = "single", [SERVICE_INSTANCES] = "instances",
                [SERVICE_GLOBAL] = "global", [SERVICE_SOCKET] = "socket",
                [SERVICE_TIMER] = "timer",   [SERVICE_JOB] = "job",
        };
        Service *service = &story->site.services[i];
        FakeProgram *program = &story->site.programs[++story->n_programs];

        ck_assert_uint_lt(story->n_programs, SITE_PROGRAMS_MAX);
        *program = draw_program(story, service->kind, is_good);
        service->program = story->n_programs;
        site_trace(&story->site,
                   "%c (%s, UpdateParallel=%u%s) gets program %u, which %s (%u ms, %u ms)",
                   (char)('a' + i), kinds[service->kind], service->n_parallel,
                   service->is_after_a ? ", After=a" : "", service->program,
                   courses[program->course], program->ready_ms, program->after_ms);
}

static void draw_folder(UpdateStory *story) {
        static const ServiceKind kinds[] = { SERVICE_INSTANCES, SERVICE_INSTANCES,
                                             SERVICE_INSTANCES, SERVICE_GLOBAL,
                                             SERVICE_GLOBAL,    SERVICE_SINGLE,
                                             SERVICE_SOCKET,    SERVICE_TIMER };
        const bool has_job = one_in(story, 2);
        const size_t n_services = 2 + draw(story, 2);

        for (size_t i = 0; i < SITE_SERVICES_MAX; i++) {
                Service *service = &story->site.services[i];

                service->kind = i == 0 && has_job ? SERVICE_JOB
                                                  : kinds[draw(story, ELEMENTSOF(kinds))];
                service->n_instances = service->kind == SERVICE_TIMER ? 1 : 2 + draw(story, 3);
                service->n_parallel = one_in(story, 4) ? 2 : 0;
                service->timeout_s = TIMEOUT_S;
                service->is_after_a = i > 0 && has_job && service->kind <= SERVICE_GLOBAL &&
                                      one_in(story, 2);
                if (i < n_services)
                        give_version(story, i, true);
        }
        site_write_folder(&story->site);
}

/* The first two services stay. */
static void change_folder(UpdateStory *story) {
        for (size_t i = 0; i < SITE_SERVICES_MAX; i++) {
                Service *service = &story->site.services[i];

                if (i >= 2 && service->program > 0 && one_in(story, 8)) {
                        site_trace(&story->site, "%c leaves the folder", (char)('a' + i));
                        service->program = 0;
                } else if (one_in(story, service->program > 0 ? 2 : 16)) {
                        give_version(story, i, !one_in(story, 3));
                }
        }
        site_write_folder(&story->site);
}

/* Commands */

static UpdateCommand *command_new(UpdateStory *story, UpdateVerb verb) {
        UpdateCommand *command = &story->commands[story->n_commands++];

        ck_assert_uint_le(story->n_commands, UPDATE_COMMANDS_MAX);
        *command = (UpdateCommand){
                .ctl = { .latency_us = 200 + draw(story, 10000),
                         .on_request = update_check_request,
                         .on_exit = update_check_exit },
                .story = story,
                .verb = verb,
                .began_us = site_now_us(&story->site),
        };
        (void)snprintf(command->label, sizeof(command->label), "#%u",
                       (unsigned char)story->n_commands);
        memcpy(command->folder, story->site.services, sizeof(command->folder));
        return command;
}

static void command_start(UpdateCommand *command) {
        static const char *const words[] = {
                [VERB_APPLY] = "apply",           [VERB_ROLLBACK_SET] = "rollback --set=site",
                [VERB_ROLLBACK] = "rollback",     [VERB_RESTART] = "restart",
                [VERB_START] = "start --replace", [VERB_LOAD] = "load --replace",
                [VERB_SCALE] = "scale",
        };
        Site *site = &command->story->site;
        _cleanup_(buf_done) Buf line = buf_make(2048);
        char prefix[sizeof(site->folder) + 1] = "";

        (void)buf_append_string(&line, words[command->verb]);
        if (command->n_parallel > 0)
                (void)buf_printf(&line, " --parallel=%u", command->n_parallel);
        if (command->n_canaries > 0)
                (void)buf_printf(&line, " --canary=%u", command->n_canaries);
        if (command->verb <= VERB_ROLLBACK)
                (void)buf_printf(&line, " --by=%s", command->label);
        if (command->prunes)
                (void)buf_append_string(&line, " --prune=all");
        if (command->verb == VERB_START || command->verb == VERB_LOAD)
                (void)snprintf(prefix, sizeof(prefix), "%s/", site->folder);

        if (command->verb == VERB_APPLY)
                (void)buf_printf(&line, " %s", site->folder);
        else if (command->verb == VERB_SCALE)
                (void)buf_printf(&line, " %c@.service=%u", (char)('a' + command->service),
                                 command->folder[command->service].n_instances);
        else if (command->verb != VERB_ROLLBACK_SET)
                site_append_units(site, command->service, prefix, &line);
        site_start(site, &command->ctl, command->label, line.data);
}

static bool verb_suits(UpdateVerb verb, ServiceKind kind) {
        if (verb == VERB_LOAD)
                return kind == SERVICE_SOCKET || kind == SERVICE_TIMER;
        if (verb == VERB_SCALE)
                return kind == SERVICE_INSTANCES;
        return kind <= SERVICE_GLOBAL ||
               kind == (verb == VERB_ROLLBACK ? SERVICE_SOCKET : SERVICE_JOB);
}

static UpdateCommand *start_some_command(UpdateStory *story, bool is_apply) {
        const size_t service = draw(story, 2);
        UpdateVerb verb = is_apply ? VERB_APPLY : (UpdateVerb)draw(story, VERB_OTHER);
        UpdateCommand *command;

        if (verb > VERB_ROLLBACK_SET && !verb_suits(verb, story->site.services[service].kind))
                verb = VERB_APPLY;
        command = command_new(story, verb);
        command->service = service;
        if (verb != VERB_LOAD && one_in(story, 4))
                command->n_parallel = 1 + draw(story, 3);
        if (verb == VERB_APPLY && one_in(story, 8))
                command->n_canaries = 1 + draw(story, 2);
        else if (verb == VERB_APPLY)
                command->prunes = one_in(story, 2);
        command_start(command);
        return command;
}

static void set_drained(UpdateStory *story, size_t machine, bool is_drained) {
        UpdateCommand *command = command_new(story, VERB_OTHER);
        char line[64];

        story->is_drained[machine] = is_drained;
        (void)snprintf(line, sizeof(line), "%s %s", is_drained ? "drain" : "undrain",
                       story->site.sim.machines[machine].id);
        site_start(&story->site, &command->ctl, command->label, line);
}

static void await_commands(UpdateStory *story) {
        for (size_t i = 0; i < story->n_commands; i++) {
                UpdateCommand *command = &story->commands[i];

                if (!ctl_wait(&command->ctl, story->broken[0] ? 0 : LIMIT_MS))
                        update_story_fail(story, "%s does not end", command->label);
                ctl_kill(&command->ctl);
        }
}

/* What happens meanwhile */

static void trigger_some(UpdateStory *story) {
        story->is_triggering = true;
        for (size_t i = 0; i < SITE_SERVICES_MAX; i++) {
                const Service *service = &story->site.services[i];

                for (size_t k = 0; k < service->n_instances; k++)
                        if ((service->kind == SERVICE_SOCKET || service->kind == SERVICE_TIMER) &&
                            !one_in(story, 4))
                                site_trigger(&story->site, i, k);
        }
        story->is_triggering = false;
}

static void crash_one(UpdateStory *story) {
        Copy copy = { draw(story, 2), 0, 1 + draw(story, SITE_WORKERS) };

        for (; copy.replica < SITE_REPLICAS_MAX; copy.replica++)
                if (site_is_alive(&story->site, copy)) {
                        site_crash(&story->site, copy);
                        return;
                }
}

static void restart_daemon(UpdateStory *story, size_t machine) {
        Sim *sim = &story->site.sim;

        site_trace(&story->site, "the daemon of machine %zu is restarted", machine);
        update_check_trouble(story, machine);
        (one_in(story, 2) ? sim_crash : sim_stop)(sim, machine);
        pass_ms(story, draw(story, 2000));
        update_check_trouble(story, machine);
        sim_start(sim, machine);
        site_cut(&story->site, machine, story->site.is_cut[machine]);
}

static void lose_machine(UpdateStory *story, size_t machine) {
        const bool is_cut = one_in(story, 2);

        site_trace(&story->site, "machine %zu %s", machine, is_cut ? "is cut off" : "loses power");
        update_check_trouble(story, machine);
        if (is_cut)
                site_cut(&story->site, machine, true);
        else
                sim_power_off(&story->site.sim, machine);
}

static void bring_back(UpdateStory *story, size_t machine) {
        if (!update_check_is_away(story, machine))
                return;
        site_trace(&story->site, "machine %zu is back", machine);
        update_check_trouble(story, machine);
        site_cut(&story->site, machine, false);
        if (!story->site.sim.machines[machine].agent)
                sim_start(&story->site.sim, machine);
}

static void make_trouble(UpdateStory *story, UpdateCommand *command) {
        const size_t worker = 1 + draw(story, SITE_WORKERS), any = draw(story, SITE_MACHINES);

        switch (draw(story, 8)) {
        case 0:
                lose_machine(story, worker);
                break;
        case 1:
                /* One worker is never drained. */
                set_drained(story, worker, worker > 1 && !story->is_drained[worker]);
                break;
        case 2:
                if (!update_check_is_away(story, any))
                        restart_daemon(story, any);
                break;
        case 3:
                ctl_kill(&command->ctl);
                break;
        case 4:
                /* These two read their files only after their first requests. */
                if (one_in(story, 2) && command->verb != VERB_START && command->verb != VERB_LOAD)
                        change_folder(story);
                (void)start_some_command(story, true);
                break;
        case 5:
                crash_one(story);
                break;
        case 6:
                bring_back(story, worker);
                break;
        default:
                trigger_some(story);
        }
}

static void play_round(UpdateStory *story, bool has_trouble) {
        UpdateCommand *command;

        trigger_some(story);
        if (one_in(story, 4))
                crash_one(story);
        pass_ms(story, draw(story, 3000));
        change_folder(story);
        command = start_some_command(story, one_in(story, 2));
        for (unsigned n = has_trouble ? draw(story, 4) : 0; n > 0; n--) {
                pass_ms(story, draw(story, one_in(story, 4) ? 100 : 5000));
                make_trouble(story, command);
        }
        await_commands(story);
        if (!one_in(story, 3) && command->ctl.exit_code != 0) {
                (void)start_some_command(story, true);
                await_commands(story);
        }

        for (size_t i = 1; i < SITE_MACHINES; i++)
                if (!one_in(story, 4))
                        bring_back(story, i);
        pass_ms(story, one_in(story, 2) ? CALM_MS : draw(story, 5000));
}

/* The machines have programs that work, whichever content they hold. */
static void play_end(UpdateStory *story) {
        UpdateCommand *command;

        site_trace(&story->site, "all trouble ends");
        for (size_t i = 0; i < SITE_PROGRAMS_MAX; i++)
                if (story->site.programs[i].course == FAKE_CUTS_OFF)
                        story->site.programs[i].course = FAKE_RUNS;
        pass_ms(story, CALM_MS / 4);
        for (size_t i = 1; i < SITE_MACHINES; i++)
                bring_back(story, i);
        pass_ms(story, CALM_MS + LONG_RUN_MS);
        for (size_t i = 0; i < SITE_SERVICES_MAX; i++)
                if (story->site.services[i].program > 0)
                        give_version(story, i, true);
        site_write_folder(&story->site);

        command = command_new(story, VERB_APPLY);
        command->prunes = true;
        command_start(command);
        await_commands(story);
        if (command->ctl.exit_code != 0)
                update_story_fail(story, "after all trouble, %s cannot apply a folder that works",
                                  command->label);
}

bool update_story_play(UpdateStory *story, uint64_t seed, bool is_traced) {
        *story = (UpdateStory){ .seed = seed };
        virtual_env_init(&story->dice, ~seed);
        site_init(&story->site, seed, is_traced);
        story->site.on_event = update_check_event;
        story->site.on_child = update_check_child;

        draw_folder(story);
        command_start(command_new(story, VERB_APPLY));
        await_commands(story);
        if (story->commands[0].ctl.exit_code != 0)
                update_story_fail(story, "the first apply fails");
        for (unsigned n = 2 + draw(story, 3); n > 0 && !story->broken[0]; n--)
                play_round(story, seed % 4 != 0);
        if (!story->broken[0])
                play_end(story);

        for (size_t i = 0; i < story->n_commands; i++)
                ctl_done(&story->commands[i].ctl);
        site_done(&story->site);
        return !story->broken[0];
}
