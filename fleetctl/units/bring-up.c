/* SPDX-License-Identifier: Apache-2.0 */

/* Plans, and makes a task of each unit that has to change (rollout.h). All changes of one command,
 * contents and desired states, go into one request, so either all of them are made or none; unless
 * running instances of a template are replaced, which takes turns (turns.h). Running global units are
 * replaced after everything else, each machine by machine (replace-global.h). The desired state is
 * sent even if the unit already has it, because that starts a unit that has died. */

#include "fleetctl/units/bring-up.h"

#include <errno.h>
#include <stdio.h>

#include "fleetctl/units/found.h"
#include "fleetctl/units/offer.h"
#include "fleetctl/units/replace-global.h"
#include "fleetctl/units/rollout.h"
#include "fleetctl/units/wait.h"
#include "lib/base/log.h"
#include "lib/model/job-state.h"

enum { REPLACED_HEALTHY_S = 2 }; /* the default of --healthy-for if running units are replaced */

#define REPLACE_FLAG(help_text)                                                               \
        {                                                                                     \
                .name = "replace", .help = (help_text), .offset = offsetof(Options, replace), \
                .kind = FLAG_BOOL                                                             \
        }
#define SIGN_FLAG \
        { .name = "sign", .offset = offsetof(Options, sign), .kind = FLAG_BOOL }

static const char block_help[] = "Wait at most N times 2 seconds; 0 waits forever, even if no "
                                 "machine fits yet";
static const char replace_help[] = "Replace units whose local file differs; running ones are "
                                   "stopped first, and stay on their machines";

static const Flag submit_rows[] = {
        REPLACE_FLAG("Replace units whose local file differs, if they are inactive"),
        SIGN_FLAG,
};

static const Flag load_rows[] = {
        NO_BLOCK_FLAG(NO_BLOCK_HELP),
        BLOCK_ATTEMPTS_FLAG(block_help),
        REPLACE_FLAG(replace_help),
        SIGN_FLAG,
};

static const Flag start_rows[] = {
        NO_BLOCK_FLAG(NO_BLOCK_HELP),
        BLOCK_ATTEMPTS_FLAG(block_help),
        REPLACE_FLAG(replace_help),
        { .name = "parallel",
          .metavar = "N",
          .fallback = "1",
          .help = "With --replace, replace N running instances of a template at a time, "
                  "and global units on N machines at a time",
          .offset = offsetof(Options, parallel),
          .kind = FLAG_COUNT },
        HEALTHY_FOR_FLAG(NULL, "A unit that fails within SECONDS after its start has failed to "
                               "start; 2 if running units are replaced, otherwise 0"),
        SIGN_FLAG,
};

const FlagTable submit_flags = { submit_rows, ELEMENTSOF(submit_rows) };
const FlagTable load_flags = { load_rows, ELEMENTSOF(load_rows) };
const FlagTable start_flags = { start_rows, ELEMENTSOF(start_rows) };

static void print_findings(const Plan *plan) {
        for (size_t i = 0; i < plan->spelling.n_items; i++)
                log_line(LOG_WARNING, "%s", plan->spelling.items[i]);
        for (size_t i = 0; i < plan->warnings.n_items; i++)
                (void)fprintf(stderr, "%s\n", plan->warnings.items[i]);
        for (size_t i = 0; i < plan->notes.n_items; i++)
                (void)puts(plan->notes.items[i]);
}

/* One invocation of a command. */
typedef struct Work {
        const Cli *cli;     /* borrowed */
        const BringUp *how; /* borrowed */
        const Plan *plan;   /* borrowed */
        RolloutTask *tasks; /* owned array */
        size_t n_tasks;
        ReplaceGlobal *globals; /* owned array: running global units to replace */
        size_t n_globals;
} Work;

/* Does the command set this entry's desired state? Not for a template that it replaces. */
static bool is_brought_up(const Work *work, const PlanEntry *entry) {
        bool is_swapped = entry->is_template && entry->current.name && work->cli->options.replace;

        return work->how->target && !is_swapped;
}

static bool is_launched(const char *desired_state) {
        return streq_optional(desired_state, job_state_to_string(JOB_STATE_LAUNCHED));
}

/* Returns the desired state to send for an entry, or NULL if there is nothing to send. A unit that
 * is replaced without being brought up, by submit or as a template, was inactive before. */
static const char *desired_for(const Work *work, const PlanEntry *entry) {
        if (is_brought_up(work, entry))
                return work->how->target;
        return entry->action == PLAN_KEEP ? NULL : job_state_to_string(JOB_STATE_INACTIVE);
}

/* Is the unit to be loaded already, and nothing wrong with it? Then a request would only stop it if
 * its timer or socket has started it. */
static bool is_loaded_already(const PlanEntry *entry, const char *desired) {
        return entry->action == PLAN_KEEP && !entry->current.why &&
               streq(desired, job_state_to_string(JOB_STATE_LOADED)) &&
               streq_optional(entry->current.desired_state, desired);
}

/* Adds a task. `current` is the unit as the cluster has it. */
static void add_task(Work *work, const RolloutTask *task, const Unit *current) {
        bool was_global = false;

        if (task->is_global && task->is_replaced && !work->cli->options.no_block)
                (void)found_is_global(current, &was_global);
        if (was_global)
                work->globals[work->n_globals++] = (ReplaceGlobal){ .current = current,
                                                                    .request = task->request };
        else
                work->tasks[work->n_tasks++] = *task;
}

static void add_entry(Work *work, const PlanEntry *entry) {
        const char *desired = desired_for(work, entry);
        bool is_up = is_brought_up(work, entry), is_replaced = entry->action == PLAN_REPLACE;
        RolloutTask task;

        if (!desired)
                return;
        task = (RolloutTask){
                .request = { .name = entry->name,
                             .options = entry->content,
                             .desired_state = desired },
                .name = entry->name,
                .state = is_up ? desired : NULL,
                .news = entry->action == PLAN_CREATE || (is_replaced && !is_up) ? "inactive" : NULL,
                .is_global = entry->is_global,
                .is_replaced = is_replaced && is_launched(desired) &&
                               is_launched(entry->current.desired_state),
                .is_triggered = is_up && (entry->is_global || work->cli->options.no_block),
        };
        if (is_loaded_already(entry, desired))
                task.request = (Unit){ 0 };
        add_task(work, &task, &entry->current);
}

/* Instances keep the desired states that they have. */
static void add_instance(Work *work, const PlanInstance *instance) {
        const char *desired = instance->unit->desired_state;
        JobState state = desired ? job_state_from_string(desired) : JOB_STATE_INACTIVE;
        const RolloutTask task = {
                .request = { .name = instance->unit->name,
                             .options = instance->template->content,
                             .desired_state = desired },
                .name = instance->unit->name,
                .state = state > JOB_STATE_INACTIVE ? desired : NULL,
                .news = "replaced",
                .is_global = instance->template->is_global,
                .is_replaced = is_launched(desired),
        };

        add_task(work, &task, instance->unit);
}

static size_t n_parallel(const Options *options) {
        return options->parallel.is_given ? options->parallel.value : 1;
}

static int gather_tasks(Work *work, bool takes_instances) {
        const Options *options = &work->cli->options;
        const Plan *plan = work->plan;

        work->tasks = calloc(plan->n_entries + plan->n_instances + 1, sizeof(*work->tasks));
        work->globals = calloc(plan->n_entries + plan->n_instances + 1, sizeof(*work->globals));
        if (!work->tasks || !work->globals)
                return -ENOMEM;

        for (size_t i = 0; i < plan->n_entries; i++)
                add_entry(work, &plan->entries[i]);
        for (size_t i = 0; takes_instances && i < plan->n_instances; i++)
                add_instance(work, &plan->instances[i]);
        /* Nobody waits for one turn before the next: they would be all the same. */
        if (options->no_block)
                return 0;
        return rollout_arrange(work->tasks, work->n_tasks, n_parallel(options));
}

/* What ran is at stake, so its successor has to show more than that it starts. */
static uint64_t healthy_s(const Work *work) {
        const Count *wanted = &work->cli->options.healthy_for;
        bool is_any_replaced = work->n_globals > 0;

        for (size_t i = 0; i < work->n_tasks; i++)
                is_any_replaced = is_any_replaced || work->tasks[i].is_replaced;
        if (wanted->is_given)
                return wanted->value;
        return is_any_replaced ? REPLACED_HEALTHY_S : 0;
}

/* Names the global units from `first` on, which were not replaced. Returns the exit code. */
static int tell_unreplaced(const Work *work, size_t first) {
        for (size_t i = first; i < work->n_globals; i++)
                (void)cli_fail("Not replaced, because of that: %s", work->globals[i].request.name);
        return EXIT_FAILED;
}

/* Replaces the running global units, and stops at the first that fails. */
static int replace_globals(const Work *work, uint64_t healthy_for_s) {
        for (size_t i = 0; i < work->n_globals; i++) {
                ReplaceGlobal *global = &work->globals[i];
                const char *name = global->request.name;
                Diag diag = { 0 };
                int r;

                (void)printf("Triggered global unit %s %s\n", name, work->how->verb);
                (void)fflush(stdout);
                global->n_parallel = n_parallel(&work->cli->options);
                global->healthy_s = healthy_for_s;
                r = replace_global(work->cli, global, &diag);
                if (r == 0)
                        continue;
                (void)cli_fail("Error replacing unit %s: %s", name,
                               diag.message[0] ? diag.message : "out of memory");
                return tell_unreplaced(work, i + 1);
        }
        return EXIT_OK;
}

static int bring_up_planned(Work *work) {
        RolloutHow how = {
                .verb = work->how->verb,
                .undone = "replaced",
                .ask_error = work->how->error,
                .wait_error = "Error waiting for unit states, exit status",
        };
        bool takes_instances;
        size_t n_asked;
        int code;

        print_findings(work->plan);
        takes_instances = offer_instances(work->plan);
        if (gather_tasks(work, takes_instances) < 0)
                return cli_fail("%s: out of memory", work->how->error);

        how.healthy_s = healthy_s(work);
        code = rollout(work->cli, &how, work->tasks, work->n_tasks, &n_asked);
        code = code == EXIT_OK ? replace_globals(work, how.healthy_s) : tell_unreplaced(work, 0);
        if (!takes_instances && n_asked > 0)
                offer_tell_kept(work->plan);
        return code;
}

int bring_up(Cli *cli, const BringUp *how) {
        _cleanup_(plan_done) Plan plan = { 0 };
        Work work = { .cli = cli, .how = how, .plan = &plan };
        const PlanOptions options = { .replace = cli->options.replace,
                                      .only_inactive = !how->target,
                                      .skip_templates = how->target != NULL };
        Diag diag = { 0 };
        Client *client;
        int r;

        r = cli_client(cli, &client);
        if (r < 0)
                return EXIT_FAILED;

        r = plan_make(client, &cli->args, &options, &plan, &diag);
        if (r < 0)
                return cli_fail_because("Error creating units", r, &diag);

        r = bring_up_planned(&work);
        free(work.tasks);
        free(work.globals);
        return r;
}
