/* SPDX-License-Identifier: Apache-2.0 */

/* The promises of updates, judged by the processes on the machines. Neither the store nor fleetctl's
 * output counts; of its requests, only when they named a unit.
 *
 *   1. A rollout stops no healthy replica while `parallel` others that have a machine are down.
 *   2. Exit 0 means that every copy that the command had to start is healthy or finished.
 *   3. No run of a job is killed, repeated or begun in an old version unless a command may do that, and
 *      what is After= a job waits for its success.
 */

#include <stdarg.h>

#include "tests/sim/update-story.h"

enum {
        /* From a change on a healthy machine until fleetctl has acted on it: the agent's report, which may
         * wait 500 ms (agent/core/state.c), and the requests between a look at the cluster and a change. */
        REPORT_US = 700 * US_PER_MS,
        /* Until the cluster has caught up with a machine that is back: it may wait for its old lease. */
        RETURN_US = (SIM_TTL_S + 5) * US_PER_S,
        /* A start this soon after a stop on the same machine replaces that process. */
        IN_PLACE_US = 200 * US_PER_MS,
};

void update_story_fail(UpdateStory *story, const char *format, ...) {
        va_list args;

        if (story->broken[0] != '\0')
                return;
        va_start(args, format);
        (void)vsnprintf(story->broken, sizeof(story->broken), format, args);
        va_end(args);
        story->broken_us = site_now_us(&story->site);
        site_trace(&story->site, "BROKEN: %s", story->broken);
}

static uint64_t now_us(const UpdateStory *story) {
        return site_now_us(&story->site);
}

static ServiceKind kind_of(const UpdateStory *story, Copy copy) {
        return story->site.services[copy.service].kind;
}

static UnitName name_of(const UpdateStory *story, Copy copy) {
        return site_unit(&story->site, copy.service, copy.replica, NULL);
}

static CopyPast *past_of(UpdateStory *story, Copy copy) {
        return &story->copies[copy.service][copy.replica][copy.machine];
}

static const UpdateRequest *request_of(const UpdateStory *story, Copy copy) {
        return &story->requests[copy.service][copy.replica];
}

/* Program= of the copy's file on its machine; 0 = the machine does not have the unit. */
static unsigned file_of(const UpdateStory *story, Copy copy) {
        return fake_machine_unit_program(story->site.sim.machines[copy.machine].fake,
                                         name_of(story, copy).text);
}

/* What fleetctl can know */

bool update_check_is_away(const UpdateStory *story, size_t machine) {
        return !story->site.sim.machines[machine].agent || story->site.is_cut[machine];
}

void update_check_trouble(UpdateStory *story, size_t machine) {
        if (!update_check_is_away(story, machine))
                story->lost_us[machine] = now_us(story);
        story->troubled_us[machine] = now_us(story);
}

/* Has the machine been a reliable member from then until now? */
static bool is_steady(const UpdateStory *story, size_t machine, uint64_t since_us) {
        return !update_check_is_away(story, machine) &&
               story->troubled_us[machine] + RETURN_US <= since_us;
}

static bool are_all_steady(const UpdateStory *story, uint64_t since_us) {
        for (size_t i = 1; i < SITE_MACHINES; i++)
                if (!is_steady(story, i, since_us))
                        return false;
        return true;
}

static bool may_be_pending(const UpdateStory *story, const UpdateRequest *request) {
        return request->at_us + RETURN_US > now_us(story) && !are_all_steady(story, request->at_us);
}

static void request_renew(UpdateRequest *request, const UpdateCommand *by, size_t service) {
        const uint64_t at_us = now_us(by->story);
        const unsigned n_parallel = by->n_parallel ?: by->folder[service].n_parallel ?: 1;
        const bool is_pending = may_be_pending(by->story, request);

        /* While the leader is away, requests pile up, and neither command sees those of the other. */
        if (is_pending && request->by && request->by != by && request->by->ended_us == 0)
                request->n_parallel += n_parallel;
        else if ((request->at_us + REPORT_US < at_us && !is_pending) ||
                 request->n_parallel < n_parallel)
                request->n_parallel = n_parallel;

        request->by = by;
        request->at_us = at_us;
}

static void note_request(UpdateCommand *command, const char *method, const char *target,
                         const char *body) {
        static const char units[] = "/fleet/v1/units";
        UpdateStory *story = command->story;

        if (streq(method, "GET") || !begins_with(target, units))
                return;
        target += strlen(units);
        for (size_t i = 0; i < SITE_SERVICES_MAX; i++) {
                for (size_t k = 0;
                     k < (service_is_template(&command->folder[i]) ? SITE_REPLICAS_MAX : 1); k++) {
                        const UnitName name = site_unit(&story->site, i, k, NULL);
                        char path[64], member[64];

                        (void)snprintf(path, sizeof(path), "/%c%%40%s", name.text[0],
                                       name.text + 2);
                        (void)snprintf(member, sizeof(member), "\"name\":\"%s\"", name.text);
                        if (*target == '/' ? begins_with(target + 1, name.text) ||
                                                     begins_with(target, path)
                                           : !!strstr(body, member))
                                request_renew(&story->requests[i][k], command, i);
                }
        }
}

/* An apply reads its folder again after it has stopped another update. It lists the updates right
 * after each reading, and then stores its plan. */
static void note_reading(UpdateCommand *command, const char *method, const char *target) {
        if (streq(method, "GET") && streq(target, "/fleet/v1/updates"))
                memcpy(command->seen, command->story->site.services, sizeof(command->seen));
        else if (streq(method, "PUT") && begins_with(target, "/fleet/v1/files/"))
                memcpy(command->folder, command->seen, sizeof(command->folder));
}

void update_check_request(Ctl *ctl, const char *method, const char *target, const char *body) {
        UpdateCommand *command = container_of(ctl, UpdateCommand, ctl);

        if (command->verb == VERB_APPLY)
                note_reading(command, method, target);
        note_request(command, method, target, body);
}

static void on_child_request(Ctl *ctl, const char *method, const char *target, const char *body) {
        note_request(container_of(ctl, SiteChild, ctl)->userdata, method, target, body);
}

/* The leader's child is held to the promises of the command that it continues. */
void update_check_child(Site *site, SiteChild *child, bool has_ended) {
        UpdateStory *story = container_of(site, UpdateStory, site);
        UpdateCommand *command;

        for (size_t i = 0; !has_ended && i < story->n_commands; i++) {
                char author[32];

                (void)snprintf(author, sizeof(author), "\"by\":\"%s", story->commands[i].label);
                if (site_update_has(site, child->number, author))
                        child->userdata = &story->commands[i];
        }
        command = child->userdata;
        child->ctl.on_request = on_child_request;
        command->ended_us = has_ended && !ctl_is_running(&command->ctl) ? now_us(story) : 0;
}

/* Promise 1 */

/* A socket stops its service in order to start. */
static bool is_stopped_by_socket(const UpdateStory *story, Copy copy) {
        const Process *process = site_process(&story->site, copy);

        return kind_of(story, copy) == SERVICE_SOCKET && process->event == FAKE_STOPPED &&
               process->ready_us > 0 &&
               fake_machine_unit_is_active(
                       story->site.sim.machines[copy.machine].fake,
                       site_unit(&story->site, copy.service, copy.replica, "socket").text);
}

/* Is this copy down, and could the command know that when it made this request? What it has stopped
 * itself it knows at once. */
static bool is_known_down(UpdateStory *story, Copy copy, const UpdateRequest *request) {
        const Process *process = site_process(&story->site, copy);
        const CopyPast *past = past_of(story, copy);
        const bool is_own = request_of(story, copy)->by == request->by;
        const bool is_being_replaced = (process->event == FAKE_BEGAN && past->by == request->by) ||
                                       (process->event == FAKE_STOPPED && is_own &&
                                        now_us(story) - process->event_us < IN_PLACE_US &&
                                        kind_of(story, copy) != SERVICE_SOCKET);

        if (past->down_us == 0 || file_of(story, copy) == 0 ||
            !is_steady(story, copy.machine, request->at_us))
                return false;
        /* A copy of a global unit that had failed before its turn blocks nothing. */
        if (kind_of(story, copy) == SERVICE_GLOBAL &&
            (process->event != FAKE_STOPPED || process->ready_us == 0) &&
            (past->by != request->by || !past->replaces_healthy))
                return false;
        /* One that waits for a client is not down. */
        if (kind_of(story, copy) == SERVICE_SOCKET &&
            (past->by != request->by || process->event == FAKE_FINISHED ||
             is_stopped_by_socket(story, copy)))
                return false;
        return (is_being_replaced && past->down_us == past->stopped_us) ||
               past->down_us + REPORT_US <= request->at_us;
}

static unsigned find_others_down(UpdateStory *story, Copy stopped) {
        const UpdateRequest *request = request_of(story, stopped);
        const bool is_global = kind_of(story, stopped) == SERVICE_GLOBAL;
        unsigned down = 0;

        for (size_t replica = 0; replica < SITE_REPLICAS_MAX; replica++) {
                unsigned machines = 0;
                bool is_up = false;

                for (size_t machine = 1; machine < SITE_MACHINES; machine++) {
                        const Copy copy = { stopped.service, replica, machine };
                        const Process *process = site_process(&story->site, copy);

                        /* Another copy counts for as long as the cluster may believe in it. */
                        is_up |= process->program > 0 &&
                                 (process->event == FAKE_READY ||
                                  (process->ready_us > 0 &&
                                   request_of(story, copy)->by != request->by &&
                                   process->event_us + (process->event == FAKE_LOST ? RETURN_US
                                                                                    : REPORT_US) >
                                           request->at_us));
                        if (is_known_down(story, copy, request))
                                machines |= 1U << machine;
                }
                if (is_global)
                        down |= machines & ~(1U << stopped.machine);
                else if (replica != stopped.replica && machines != 0 && !is_up)
                        down |= 1U << replica;
        }
        return down;
}

/* Of the copies of a global unit that are down, the ones that hold up this start. The unit is taken back
 * in reverse order of machines, so then only those count that are being replaced at the same time. */
static unsigned count_global_down(UpdateStory *story, Copy copy, bool is_taken_back) {
        const unsigned down = past_of(story, copy)->others_down;
        const unsigned program = site_process(&story->site, copy)->program;
        unsigned n_down = 0;

        for (copy.machine = 1; copy.machine < SITE_MACHINES; copy.machine++) {
                const Process *process = site_process(&story->site, copy);
                const bool is_replaced = past_of(story, copy)->down_us ==
                                         past_of(story, copy)->stopped_us;

                if (down & (1U << copy.machine))
                        n_down += process->event == FAKE_STOPPED ||
                                  (process->program == program &&
                                   (!is_taken_back ||
                                    (is_replaced && process->event == FAKE_BEGAN)));
        }
        return n_down;
}

/* May a copy of the service be stopping only now because it was destroyed? */
static bool is_being_pruned(const UpdateStory *story, size_t service) {
        for (size_t i = 0; i < story->n_commands; i++) {
                const UpdateCommand *command = &story->commands[i];

                if (command->prunes && command->folder[service].program == 0 &&
                    (command->ended_us == 0 || command->ended_us + IN_PLACE_US > now_us(story)))
                        return true;
        }
        return false;
}

/* Drains, pruning and surplus copies also stop replicas. Only a rollout starts them again in place,
 * so a stop is judged at that start. */
static void check_replacement(UpdateStory *story, Copy copy, bool is_taken_back) {
        const CopyPast *past = past_of(story, copy);
        const unsigned n_parallel = request_of(story, copy)->n_parallel;
        const unsigned n_down = kind_of(story, copy) == SERVICE_GLOBAL
                                        ? count_global_down(story, copy, is_taken_back)
                                        : (unsigned)__builtin_popcount(past->others_down);

        /* A machine that was away acts late. */
        if (n_down >= n_parallel && !is_being_pruned(story, copy.service) &&
            is_steady(story, copy.machine, request_of(story, copy)->at_us))
                update_story_fail(story,
                                  "%s stops the healthy %s on machine %zu while %u replicas are "
                                  "down; parallel is %u",
                                  past->by->label, name_of(story, copy).text, copy.machine, n_down,
                                  n_parallel);
}

static void follow_begin(UpdateStory *story, Copy copy, const Process *before) {
        const UpdateCommand *by = request_of(story, copy)->by;
        CopyPast *past = past_of(story, copy);
        const bool follows_stop = before->event == FAKE_STOPPED &&
                                  now_us(story) - before->event_us < IN_PLACE_US;
        const unsigned program = site_process(&story->site, copy)->program;
        bool is_taken_back;

        if (past->down_us == 0 || before->event == FAKE_LOST ||
            (before->event == FAKE_STOPPED && !follows_stop))
                past->down_us = now_us(story);
        if (story->is_triggering || before->program == 0 || before->event == FAKE_LOST ||
            (before->event == FAKE_STOPPED && !follows_stop)) {
                past->by = NULL;
                return;
        }
        is_taken_back = program != before->program &&
                        ((past->by == by && program == past->former) ||
                         ((by->verb == VERB_APPLY || by->verb == VERB_START) &&
                          program != by->folder[copy.service].program));
        past->by = by;
        past->former = before->program;
        past->replaces_ready = follows_stop && before->ready_us > 0;
        /* One that was still starting when fleetctl looked counts as down, and goes first. */
        past->replaces_healthy = past->replaces_ready &&
                                 before->ready_us + REPORT_US <= request_of(story, copy)->at_us;
        if (past->replaces_healthy)
                check_replacement(story, copy, is_taken_back);
}

/* Promise 3 */

/* Has a command with this verb run for the service since then? */
static bool has_run(const UpdateStory *story, UpdateVerb verb, size_t service, uint64_t since_us) {
        for (size_t i = 0; i < story->n_commands; i++) {
                const UpdateCommand *command = &story->commands[i];

                if (command->verb == verb &&
                    (verb <= VERB_ROLLBACK_SET || command->service == service) &&
                    (command->ended_us == 0 || command->ended_us >= since_us))
                        return true;
        }
        return false;
}

static bool may_end_runs(const UpdateCommand *command, size_t service) {
        return command->verb == VERB_RESTART || command->verb == VERB_START ||
               command->verb == VERB_LOAD ||
               (command->prunes && command->folder[service].program == 0);
}

static void check_run_stopped(UpdateStory *story, Copy copy) {
        const uint64_t began_us = site_process(&story->site, copy)->began_us;

        /* A machine that was away may find that its units have moved. */
        if (!is_steady(story, copy.machine, began_us))
                return;
        /* A failover has begun it at the moment of the request. */
        if (began_us + REPORT_US > request_of(story, copy)->at_us &&
            !are_all_steady(story, began_us))
                return;
        for (size_t i = 0; i < story->n_commands; i++) {
                const UpdateCommand *command = &story->commands[i];

                if (may_end_runs(command, copy.service) &&
                    (command->prunes || command->service == copy.service) &&
                    (command->ended_us == 0 || command->ended_us + RETURN_US >= began_us))
                        return;
        }
        update_story_fail(story, "a run of %s is killed on machine %zu", name_of(story, copy).text,
                          copy.machine);
}

static void check_job_began(UpdateStory *story, Copy copy) {
        const unsigned program = site_process(&story->site, copy)->program;
        const UpdateRequest *request = request_of(story, copy);
        const UpdateVerb verb = request->by->verb;
        const JobPast *last = &story->runs[program];
        const bool is_asked_again = request->at_us + REPORT_US > last->began_us;
        const char *fault = NULL;
        uint64_t newer_us = 0;

        for (unsigned i = program + 1; i < SITE_PROGRAMS_MAX; i++)
                newer_us = story->runs[i].began_us ?: newer_us;

        if (verb == VERB_RESTART || verb == VERB_START)
                fault = request->at_us > last->began_us ? NULL : "runs twice for one request";
        else if (newer_us > 0 && (verb != VERB_APPLY || request->by->folder[0].program != program))
                fault = "runs in an old version";
        else if (last->finished_us > 0 && newer_us < last->began_us &&
                 !has_run(story, VERB_ROLLBACK_SET, 0, last->began_us) &&
                 !has_run(story, VERB_RESTART, 0, last->began_us) &&
                 !has_run(story, VERB_START, 0, last->began_us))
                fault = "runs again after it has succeeded";
        else if (last->began_us > 0 && (verb != VERB_APPLY || !is_asked_again))
                fault = "runs again, and no command has asked for that";

        /* A run begins again if its end could not be recorded, or if it has failed and moves. */
        if (last->began_us > 0 && newer_us == 0 &&
            (!is_steady(story, last->machine, last->began_us) ||
             (last->finished_us < last->began_us && last->machine != copy.machine)))
                fault = NULL;
        if (fault)
                update_story_fail(story, "the job %s: program %u on machine %zu", fault, program,
                                  copy.machine);
        story->runs[program].began_us = now_us(story);
        story->runs[program].machine = copy.machine;
}

static void check_timer_began(UpdateStory *story, Copy copy) {
        if (!story->is_triggering)
                update_story_fail(story, "a run of %s begins without its timer",
                                  name_of(story, copy).text);
}

/* Programs are numbered in the order in which they come into the folder. */
static bool has_job_succeeded(const UpdateStory *story, unsigned from) {
        for (unsigned i = from; i < SITE_PROGRAMS_MAX; i++)
                if (story->runs[i].finished_us > 0)
                        return true;
        return false;
}

static void check_gate(UpdateStory *story, Copy copy) {
        const unsigned program = site_process(&story->site, copy)->program;
        const UpdateCommand *by = request_of(story, copy)->by;

        if (!by || by->verb != VERB_APPLY || !by->folder[copy.service].is_after_a ||
            by->folder[copy.service].program != program ||
            has_job_succeeded(story, by->folder[0].program))
                return;
        update_story_fail(
                story, "%s starts %s with program %u before the job has succeeded with program %u",
                by->label, name_of(story, copy).text, program, by->folder[0].program);
}

/* Has this replica had the program before, on any machine? */
static bool has_had(const UpdateStory *story, Copy copy, const Process *before) {
        const unsigned program = site_process(&story->site, copy)->program;

        for (size_t i = 1; i < SITE_MACHINES; i++)
                if ((i == copy.machine
                             ? before
                             : site_process(&story->site, (Copy){ copy.service, copy.replica, i }))
                            ->program == program)
                        return true;
        return false;
}

void update_check_event(Site *site, Copy copy, FakeEvent event, const Process *before) {
        UpdateStory *story = container_of(site, UpdateStory, site);
        const ServiceKind kind = kind_of(story, copy);
        CopyPast *past = past_of(story, copy);

        if (event == FAKE_CUT) {
                /* Unless it was away already. */
                if (story->lost_us[copy.machine] < before->began_us ||
                    story->lost_us[copy.machine] < story->troubled_us[copy.machine])
                        story->lost_us[copy.machine] = now_us(story);
        } else if (kind == SERVICE_JOB || kind == SERVICE_TIMER) {
                if (event == FAKE_BEGAN)
                        (kind == SERVICE_JOB ? check_job_began : check_timer_began)(story, copy);
                else if (event == FAKE_STOPPED)
                        check_run_stopped(story, copy);
                else if (event == FAKE_FINISHED && kind == SERVICE_JOB)
                        story->runs[before->program].finished_us = now_us(story);
        } else if (event == FAKE_BEGAN) {
                follow_begin(story, copy, before);
                if (!has_had(story, copy, before))
                        check_gate(story, copy);
        } else if (event == FAKE_READY) {
                past->down_us = 0;
        } else if (before->event == FAKE_READY) {
                past->down_us = now_us(story);
                past->stopped_us = event == FAKE_STOPPED ? now_us(story) : 0;
                past->others_down = event == FAKE_STOPPED ? find_others_down(story, copy) : 0;
        }
}

/* Promise 2 */

/* Is the copy as a command that wanted this program (0 = any) may believe it to be? */
static bool seems_well(UpdateStory *story, Copy copy, const UpdateCommand *command,
                       unsigned program) {
        const Process *process = site_process(&story->site, copy);
        const CopyPast *past = past_of(story, copy);
        const bool is_replacement = past->by == command && past->replaces_ready;
        const bool is_socket = kind_of(story, copy) == SERVICE_SOCKET;

        if (is_socket && file_of(story, copy) > 0 &&
            (program == 0 || file_of(story, copy) == program) && past->by != command &&
            (process->event != FAKE_READY || process->began_us > command->began_us))
                return true;
        if (process->program == 0 || (program > 0 && process->program != program))
                return false;
        if (is_stopped_by_socket(story, copy))
                return true;
        /* Its machine has reported the clean end, which takes the place of the healthy period. */
        if (is_socket && process->event == FAKE_FINISHED &&
            process->event_us < story->lost_us[copy.machine])
                return true;
        /* Silence is not health: a replacement must have had its healthy period on a machine that is heard. */
        if (is_replacement && update_check_is_away(story, copy.machine) &&
            story->lost_us[copy.machine] >= process->began_us)
                return process->ready_us > 0 && story->lost_us[copy.machine] + REPORT_US >=
                                                        process->ready_us + UPDATE_HEALTHY_US;
        if (process->event == FAKE_READY ||
            (process->event == FAKE_FINISHED && (is_socket || !is_replacement)))
                return true;
        return process->ready_us > 0 && (process->event_us + REPORT_US > now_us(story) ||
                                         !is_steady(story, copy.machine, process->event_us));
}

/* Has the command begun a process of the copy? */
static bool has_begun(UpdateStory *story, Copy copy, const UpdateCommand *command) {
        return request_of(story, copy)->by == command &&
               site_process(&story->site, copy)->began_us > command->began_us;
}

/* `is_due`: the command had to bring it up, whether it has done anything about it or not. */
static void check_replica(UpdateStory *story, const UpdateCommand *command, Copy copy,
                          unsigned program, bool is_due) {
        const bool is_global = kind_of(story, copy) == SERVICE_GLOBAL;
        const UpdateRequest *request = request_of(story, copy);
        size_t blamed = 0;
        bool is_well = false;

        if (request->by && request->by != command && request->at_us >= command->began_us)
                return; /* another command has taken it over */

        for (copy.machine = 1; copy.machine < SITE_MACHINES; copy.machine++) {
                const Process *process = site_process(&story->site, copy);
                const bool is_steady_here = is_steady(story, copy.machine, command->began_us);
                /* A machine that was away when the command began catches up by itself. */
                const bool has_returned = story->lost_us[copy.machine] < command->began_us &&
                                          story->troubled_us[copy.machine] + REPORT_US >
                                                  request->at_us;
                const bool is_judged = has_begun(story, copy, command) && !has_returned
                                               ? is_steady_here ||
                                                         past_of(story, copy)->by == command
                                               : is_due && is_steady_here &&
                                                         file_of(story, copy) > 0;
                /* What it has not started, it need not watch. */
                const bool was_well = !has_begun(story, copy, command) && process->ready_us > 0 &&
                                      (program == 0 || process->program == program) &&
                                      process->event_us + REPORT_US > command->began_us;
                const UpdateCommand *last = past_of(story, copy)->by;
                const bool is_taken_over = last && last != command &&
                                           process->began_us > command->began_us &&
                                           command->verb == VERB_RESTART;

                if (was_well || is_taken_over || seems_well(story, copy, command, program))
                        is_well = true;
                else if (is_judged && (has_begun(story, copy, command) || is_global ||
                                       are_all_steady(story, command->began_us)))
                        blamed = copy.machine;
        }
        if (blamed > 0 && (is_global || !is_well))
                update_story_fail(
                        story,
                        "%s exits with 0, but %s on machine %zu is not healthy with program %u",
                        command->label, name_of(story, copy).text, blamed, program);
}

static void check_service(UpdateStory *story, const UpdateCommand *command, size_t i) {
        const Service *service = &command->folder[i];
        const bool is_whole = command->verb == VERB_APPLY && command->n_canaries == 0;
        const bool is_due = is_whole || command->verb == VERB_START ||
                            command->verb == VERB_RESTART;
        const unsigned program = is_due && command->verb != VERB_RESTART ? service->program : 0;
        const UpdateRequest *request = &story->requests[i][0];

        if (service->kind == SERVICE_JOB && program > 0 && story->runs[program].finished_us == 0 &&
            (!request->by || request->by == command || request->at_us < command->began_us))
                update_story_fail(story,
                                  "%s exits with 0, but the job has not succeeded with program %u",
                                  command->label, program);
        if (service->kind == SERVICE_JOB || service->kind == SERVICE_TIMER)
                return;
        for (size_t k = 0; k < (service_is_template(service) ? service->n_instances : 1); k++)
                check_replica(story, command, (Copy){ i, k }, program, is_due);
}

void update_check_exit(Ctl *ctl) {
        UpdateCommand *command = container_of(ctl, UpdateCommand, ctl);
        UpdateStory *story = command->story;

        command->ended_us = now_us(story);
        if (ctl->exit_code != 0 && ctl->exit_code != 1 && ctl->exit_code != CTL_KILLED)
                update_story_fail(story, "%s exits with %d: %.200s", command->label, ctl->exit_code,
                                  ctl->output.data ?: "");
        if (ctl->exit_code != 0 || command->verb == VERB_OTHER)
                return;
        for (size_t i = 0; i < SITE_SERVICES_MAX; i++)
                if (command->folder[i].program > 0 &&
                    (command->verb <= VERB_ROLLBACK_SET || i == command->service))
                        check_service(story, command, i);
}
