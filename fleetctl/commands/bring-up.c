/* SPDX-License-Identifier: Apache-2.0 */

/* submit, load and start: create the units that the cluster lacks, and set their desired state.
 *
 * Makes a plan, then a Change per unit for the rollout. The desired state is sent even if the unit
 * already has it, because that starts a unit that has died. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/data/data.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/plan.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/unit/oneshot.h"

/* How the three commands differ. */
typedef struct BringUp {
        const char *verb;   /* in "Triggered unit X <verb>" */
        const char *error;  /* printed if a request fails, in front of the reason */
        const char *target; /* desired state to set; NULL = only create units, and let --replace
                               change only inactive ones */
} BringUp;

#define REPLACE_FLAG(help_text) \
        { .name = "replace", .help = (help_text), FLAG_SETS(replace) }
#define SIGN_FLAG \
        { .name = "sign", FLAG_SETS(sign) }

static const char block_help[] =
        "Wait at most N times 2 seconds; 0 waits forever, even if no machine fits yet";
static const char replace_help[] =
        "Replace units whose local file differs; running ones are stopped first, and stay on their machines";

static const Flag submit_rows[] = {
        REPLACE_FLAG("Replace units whose local file differs, if they are inactive"),
        LEAVE_DATA_FLAG,
        SIGN_FLAG,
};

static const Flag load_rows[] = {
        NO_BLOCK_FLAG(NO_BLOCK_HELP),
        BLOCK_ATTEMPTS_FLAG(block_help),
        REPLACE_FLAG(replace_help),
        LEAVE_DATA_FLAG,
        SIGN_FLAG,
};

static const Flag start_rows[] = {
        NO_BLOCK_FLAG(NO_BLOCK_HELP),
        BLOCK_ATTEMPTS_FLAG(block_help),
        REPLACE_FLAG(replace_help),
        PARALLEL_FLAG(
                NULL,
                "With --replace, replace N running instances of a template at a time, and global units on N machines at a time"),
        HEALTHY_FOR_FLAG(
                NULL,
                "A unit that fails within SECONDS after its start has failed to start; by default HealthyFor=, or 2 if running units are replaced, otherwise 0"),
        TRACE_FLAG,
        LEAVE_DATA_FLAG,
        SIGN_FLAG,
};

static void print_findings(const Plan *plan) {
        for (size_t i = 0; i < plan->spelling.n_items; i++)
                log_line(LOG_WARNING, "%s", plan->spelling.items[i]);
        for (size_t i = 0; i < plan->differing.n_items; i++)
                (void)fprintf(stderr, "%s\n", plan->differing.items[i]);
        for (size_t i = 0; i < plan->warnings.n_items; i++)
                (void)fprintf(stderr, "%s\n", plan->warnings.items[i]);
        for (size_t i = 0; i < plan->notes.n_items; i++)
                (void)puts(plan->notes.items[i]);
}

typedef struct Work {
        const Cli *cli;     /* borrowed */
        const BringUp *how; /* borrowed */
        Plan plan;
        Snapshot snapshot; /* only read if something is replaced */
        Changes changes;
        StrList skipped; /* units that a start would not run */
} Work;

static void work_done(Work *work) {
        changes_done(&work->changes);
        snapshot_done(&work->snapshot);
        plan_done(&work->plan);
        strlist_done(&work->skipped);
}

/* Does the command set this entry's desired state? Not for an existing template with --replace. */
static bool is_brought_up(const Work *work, const PlanEntry *entry) {
        bool is_swapped = entry->is_template && entry->current.name && work->cli->options.replace;

        return work->how->target && !is_swapped;
}

static ChangeKind kind_of(const PlanEntry *entry, JobState desired) {
        if (entry->action != PLAN_KEEP)
                return entry->action == PLAN_CREATE ? CHANGE_CREATE : CHANGE_CONTENT;
        /* Only wait for a unit that is already loaded and has no problem. Requesting "loaded" again
         * would stop it if its timer or socket has started it. */
        return desired == JOB_STATE_LOADED && unit_desired(&entry->current) == desired &&
                               !entry->current.why
                       ? CHANGE_AWAIT
                       : CHANGE_STATE;
}

/* A unit that is replaced but not brought up (by submit, or as a template) stays inactive. */
static void add_entry(Work *work, const PlanEntry *entry) {
        const bool is_up = is_brought_up(work, entry);
        const JobState desired = is_up ? job_state_from_string(work->how->target)
                                       : JOB_STATE_INACTIVE;

        if ((!is_up && entry->action == PLAN_KEEP) || strlist_has(&work->skipped, entry->name))
                return;
        changes_add(
                &work->changes,
                &(Change){
                        .name = entry->name,
                        .kind = kind_of(entry, desired),
                        .current = entry->current.name ? &entry->current : NULL,
                        .file = entry->content ? entry->content : entry->current.options,
                        .desired = desired,
                        .news = entry->action == PLAN_CREATE || !is_up ? "inactive" : NULL,
                        .is_triggered = is_up && (entry->is_global || work->cli->options.no_block),
                });
}

static void add_instance(Work *work, const PlanInstance *instance) {
        changes_add(&work->changes, &(Change){
                                            .name = instance->unit->name,
                                            .kind = CHANGE_CONTENT,
                                            .current = instance->unit,
                                            .file = instance->template->content,
                                            .desired = unit_desired(instance->unit),
                                            .news = "replaced",
                                    });
}

static void gather_changes(Work *work, bool takes_instances) {
        const Plan *plan = &work->plan;

        work->changes.are_named = true;
        for (size_t i = 0; i < plan->n_entries; i++)
                add_entry(work, &plan->entries[i]);
        for (size_t i = 0; takes_instances && i < plan->n_instances; i++)
                add_instance(work, &plan->instances[i]);
}

/* A skipped oneshot is active in systemd, so only a restart runs it, which stops its users. It gets no
 * request, whose failure would keep the other units from their turns. */
static int find_skipped(Work *work, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        int r;

        FOREACH_IN_ARRAY (const PlanEntry, entry, work->plan.entries, work->plan.n_entries)
                if (entry->action == PLAN_KEEP &&
                    unit_desired(&entry->current) == JOB_STATE_LAUNCHED && entry->current.options &&
                    unit_is_remaining_oneshot(entry->current.options))
                        xstrlist_add(&names, entry->name);
        if (names.n_items == 0 || !streq_optional(work->how->target, "launched"))
                return 0;

        r = client_list(work->cli->client, LIST_STATES, (ListScope){ .units = &names }, &states,
                        diag);
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (unit_state_is_skipped(state) && strlist_has(&names, state->name))
                        xstrlist_add_once(&work->skipped, state->name);
        return r;
}

/* Only the states tell whether a start-first unit has a running copy to keep. */
static bool needs_snapshot(const Changes *changes, const Options *options) {
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->options.starts_first &&
                    (options->replace || unit_may_be_held(change->current)))
                        return true;
        return options->replace && !options->no_block;
}

static int bring_up_planned(Work *work, Diag *diag) {
        const Options *options = &work->cli->options;
        const RolloutWords words = {
                .verb = work->how->verb,
                .undone = "replaced",
                .ask_error = work->how->error,
                .wait_error = "Error waiting for unit states, exit status",
        };
        RolloutPolicy policy = rollout_policy(options);
        _cleanup_(rollout_result_done) RolloutResult result = { 0 };
        bool takes_instances;
        int r = find_skipped(work, diag), code;

        print_findings(&work->plan);
        takes_instances = offer_instances(&work->plan);
        gather_changes(work, takes_instances);
        if (r == 0 && needs_snapshot(&work->changes, options))
                r = changes_read_snapshot(work->cli->client, &work->changes, &work->snapshot, diag);
        if (r == 0)
                r = newer_check(work->cli->client, &work->changes, &work->snapshot, diag);
        if (r < 0)
                return cli_fail_because(work->how->error, r, diag);
        changes_examine(&work->changes, &work->snapshot);
        if (data_refuse_files(work->cli, &work->changes) != EXIT_OK)
                return EXIT_FAILED;

        policy.order = ROLLOUT_BY_TEMPLATE;
        policy.on_failure = FAILURE_STOPS_ALL;
        policy.runs = RUNS_MAY_END;
        policy.is_update = options->replace;
        policy.words = &words;
        code = rollout_run(work->cli, &work->changes, &work->snapshot, &policy, &result);
        if (!takes_instances && result.has_asked)
                offer_print_kept(&work->plan);
        FOREACH_IN_ARRAY (char *, name, work->skipped.items, work->skipped.n_items)
                code = cli_fail(
                        "Unit %s was not run: it has failed, and is skipped so that the units that need it can run. To run it and restart those: fleetctl restart %s",
                        *name, *name);
        if (work->plan.differing.n_items > 0 && streq_optional(work->how->target, "launched"))
                code = cli_fail(
                        "The cluster's content was used, not that of your files. To run those, add --replace.");
        return code;
}

static int bring_up(Cli *cli, const BringUp *how) {
        _cleanup_(work_done) Work work = { .cli = cli, .how = how };
        const PlanOptions options = { .replace = cli->options.replace,
                                      .only_inactive = !how->target,
                                      .skip_templates = how->target != NULL };
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = plan_make(cli->client, &cli->args, &options, &work.plan, &diag);
        for (size_t i = 0; r == -ENOENT && i < cli->args.n_items; i++)
                service_name_note_miss(cli->client, cli->args.items[i]);
        return r < 0 ? cli_fail_because("Error creating units", r, &diag)
                     : bring_up_planned(&work, &diag);
}

static int run_submit(Cli *cli) {
        return bring_up(cli, &(BringUp){ .verb = "submit", .error = "Error creating units" });
}

const Command cmd_submit = {
        .name = "submit",
        .usage = "[--replace] [--leave-data=UNIT] UNIT...",
        .summary = "Add units to the cluster, without running them",
        .description = "UNIT is the path of a unit file; if it has no suffix, .service is\n"
                       "added. An instance such as web@1.service is created from its own\n"
                       "file, from the template web@.service in the cluster, or from the\n"
                       "template's file in the same directory. Drop-ins beside the file\n"
                       "(web.service.d/*.conf) become part of the unit.\n"
                       "\n"
                       "Either all units are submitted, or none.\n",
        .examples = { { "Store a template, so that instances can be started later",
                        "web@.service" } },
        .flags = FLAG_TABLE(submit_rows),
        TAKES_UNITS(COMMAND_ARGS_FILES),
        .run = run_submit,
};

static int run_load(Cli *cli) {
        return bring_up(cli, &(BringUp){ "load", "Error loading units", "loaded" });
}

const Command cmd_load = {
        .name = "load",
        .usage = "[--no-block] [--block-attempts=N] [--replace] [--leave-data=UNIT] UNIT...",
        .summary = "Place units on machines, without starting them",
        .description = "Units that are not in the cluster yet are submitted first\n"
                       "('fleetctl help submit'). Then fleet finds a machine for each, and\n"
                       "gives the unit file to systemd there. A unit that was launched is\n"
                       "stopped, and stays on its machine. One that is loaded already and\n"
                       "has not changed is left alone, even if its timer has started it.\n"
                       "\n"
                       "Waits until that is done, or reports why it cannot be.\n",
        .examples = { { "Place a service that its timer will start", "backup.service" } },
        .flags = FLAG_TABLE(load_rows),
        TAKES_UNITS(COMMAND_ARGS_FILES),
        .run = run_load,
};

static int run_start(Cli *cli) {
        return bring_up(cli, &(BringUp){ "start", "Error starting units", "launched" });
}

const Command cmd_start = {
        .name = "start",
        .usage =
                "[--no-block] [--block-attempts=N] [--replace] [--leave-data=UNIT] [--parallel=N] [--healthy-for=SECONDS] UNIT...",
        .summary = "Start units, and wait until they run",
        .description =
                "Units that are not in the cluster yet are submitted first\n"
                "('fleetctl help submit'). Then fleet finds a machine for each, and\n"
                "systemd starts it there. A unit that has died or failed is started\n"
                "again. If a file differs from the unit in the cluster, that unit is\n"
                "started as it is, and the exit code is 1; see --replace.\n"
                "\n"
                "Waits until each unit is active or has finished successfully, and\n"
                "reports why if one fails. A unit that fits no machine is reported\n"
                "with the reason, and given up after 2 seconds unless\n"
                "--block-attempts sets how long to wait. The cluster keeps looking\n"
                "for a machine. A global unit is waited for on each machine.\n"
                "\n"
                "With --replace, running instances of a template are replaced one after\n"
                "the other, and a global unit machine by machine. If one fails, the\n"
                "command ends, and the others keep running with their old content. The same\n"
                "command resumes from there. See docs/reference/updates.md.\n",
        .examples = { { "Start the unit in the file web.service", "web.service" },
                      { "Start three instances of the template web@.service",
                        "web@1 web@2 web@3" } },
        .flags = FLAG_TABLE(start_rows),
        TAKES_UNITS(COMMAND_ARGS_FILES),
        .check = rollout_check_flags,
        .run = run_start,
};
