/* SPDX-License-Identifier: Apache-2.0 */

/* restart: restarts units, or copies of global units, a few at a time.
 *
 * It makes a change for each unit in the order of the command line, and one for each machine of a
 * global unit. A global unit that is only loaded is started on all machines at once, because no
 * running copy needs to be spared. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/units/filter.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/wait.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/job-state.h"
#include "lib/unit/unit-name.h"

static const Flag restart_rows[] = {
        NO_BLOCK_FLAG("Return at once, without waiting; the units restart in no particular order"),
        DEADLINE_FLAG,
        MACHINE_FLAG("LIST",
                     "Only units on these machines; for a global unit, only the copies there"),
        PARALLEL_FLAG(NULL, "Restart N units at a time; a global unit, on N machines at a time"),
        HEALTHY_FOR_FLAG("2",
                         "A unit that fails within SECONDS after its start has failed to restart"),
        TRACE_FLAG,
};

typedef struct Work {
        const Cli *cli; /* borrowed */
        Found found;
        Snapshot snapshot; /* shows which machines have copies of the global units */
        Page neighbours;   /* all unit states on machines that have several of the units */
        StrList machines;  /* IDs of the machines that --machine selects */
        Changes changes;
        size_t n_refused;
} Work;

static void work_done(Work *work) {
        changes_done(&work->changes);
        found_done(&work->found);
        snapshot_done(&work->snapshot);
        page_done(&work->neighbours);
        strlist_done(&work->machines);
}

/* Adds a unit or, with `machine`, one copy of a global unit. */
static void add_change(Work *work, const Unit *unit, const char *machine) {
        changes_add(&work->changes, &(Change){ .name = unit->name,
                                               .machine = machine,
                                               .kind = CHANGE_RESTART,
                                               .current = unit,
                                               .file = unit->options,
                                               .desired = JOB_STATE_LAUNCHED,
                                               .is_triggered = work->cli->options.no_block });
}

/* Reports a unit that cannot be restarted, unless only a pattern selected it. */
static void refuse(Work *work, size_t i, const char *why) {
        if (work->found.is_match[i])
                return;
        work->n_refused++;
        if (unit_name_is_template(work->found.units[i].name))
                service_name_note_miss(work->cli->client, work->found.units[i].name);
        (void)cli_fail("Unable to restart unit %s %s", work->found.units[i].name, why);
}

static void add_copies(Work *work, size_t i) {
        const Unit *unit = &work->found.units[i];
        const bool is_launched = unit_desired(unit) == JOB_STATE_LAUNCHED;
        size_t n_before = work->changes.n_items, n_states;
        const UnitState *states = states_of_unit(&work->snapshot.states, unit->name, &n_states);

        if (!is_launched && work->cli->options.machine) {
                refuse(work, i, "on one machine: it is not launched, and can only be as a whole");
                return;
        }

        for (size_t k = 0; is_launched && k < n_states; k++)
                if (machines_include(&work->machines, states[k].machine_id))
                        add_change(work, unit, states[k].machine_id);
        if (work->changes.n_items > n_before)
                return;

        if (work->cli->options.machine)
                refuse(work, i, "on that machine: it is not there");
        else
                add_change(work, unit, NULL);
}

static void add_unit(Work *work, size_t i) {
        const Options *options = &work->cli->options;
        const Unit *unit = &work->found.units[i];
        const bool is_global = found_is_global(unit);

        if (!unit->desired_state ||
            streq(unit->desired_state, job_state_to_string(JOB_STATE_INACTIVE)))
                refuse(work, i, "in state inactive");
        else if (is_global && (options->machine || !options->no_block))
                add_copies(work, i);
        else if (!is_global && !machines_include(&work->machines, unit->machine_id))
                refuse(work, i, "on that machine: it is not there");
        else
                add_change(work, unit, NULL);
}

static int read_snapshot(Work *work, Diag *diag) {
        int r;

        for (size_t i = 0; i < work->found.n_units; i++)
                add_change(work, &work->found.units[i], NULL);
        r = changes_read_snapshot(work->cli->client, &work->changes, &work->snapshot, diag);
        changes_done(&work->changes);
        return r;
}

/* Reads the states of all units on the machines where several units are to be restarted: two of them
 * may depend on each other through a third unit that is not restarted. */
static int read_neighbours(Work *work, Diag *diag) {
        _cleanup_(strlist_done) StrList seen = { 0 }, shared = { 0 };
        bool has_relations = false;

        FOREACH_IN_ARRAY (const Change, change, work->changes.items, work->changes.n_items) {
                const char *machine = change->current->machine_id;
                const UnitState *state = states_find(&work->snapshot.states, change->name, machine);

                if (!machine || !state)
                        continue;
                has_relations |= unit_relations_any(&state->relations);
                xstrlist_add_once(strlist_has(&seen, machine) ? &shared : &seen, machine);
        }
        if (!has_relations || shared.n_items == 0)
                return 0;
        work->changes.states = &work->neighbours;
        return client_list(work->cli->client, LIST_STATES, (ListScope){ .machines = &shared },
                           &work->neighbours, diag);
}

static int gather_changes(Work *work, Diag *diag) {
        int r = read_snapshot(work, diag);

        if (r < 0)
                return r;
        work->changes.are_named = true;
        for (size_t i = 0; i < work->found.n_units; i++)
                add_unit(work, i);
        changes_examine(&work->changes, &work->snapshot);
        return read_neighbours(work, diag)
                       ?: newer_check(work->cli->client, &work->changes, &work->snapshot, diag);
}

static int restart_all(const Work *work) {
        static const RolloutWords words = {
                .verb = "restart",
                .done = "restarted",
                .undone = "restarted",
                .ask_error = "Error restarting units",
                .wait_error = "Error restarting units",
        };
        RolloutPolicy policy = rollout_policy(&work->cli->options);
        int code;

        policy.order = ROLLOUT_BY_COMMAND_LINE;
        policy.on_failure = FAILURE_STOPS_ALL;
        policy.runs = RUNS_MAY_END;
        policy.watches_always = true;
        policy.names_machines = work->cli->options.machine;
        policy.words = &words;
        code = rollout_run(work->cli, &work->changes, &work->snapshot, &policy, NULL);
        return code == EXIT_OK && work->n_refused > 0 ? EXIT_FAILED : code;
}

static int run(Cli *cli) {
        _cleanup_(work_done) Work work = { .cli = cli };
        Diag diag = { 0 };
        int r = filter_read_list("machine", cli->options.machine, &work.machines, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = machines_look_up(cli->client, &work.machines, &diag);
        if (r < 0)
                return r == -ENXIO ? cli_fail_usage(cli, r, &diag)
                                   : cli_fail_because("Error restarting units", r, &diag);

        /* Units that the cluster does not have yet are created, as section 2.6 of
         * tests/compatibility.md says, and are then inactive. */
        r = cmd_submit.run(cli);
        if (r != EXIT_OK)
                return r;
        if (found_look_up(cli, &work.found) < 0)
                return EXIT_FAILED;

        r = gather_changes(&work, &diag);
        if (r < 0)
                return cli_fail_because("Error restarting units", r, &diag);
        return restart_all(&work);
}

const Command cmd_restart = {
        .name = "restart",
        .usage =
                "[--parallel=N] [--machine=LIST] [--healthy-for=SECONDS] [--no-block] [--block-attempts=N] UNIT...",
        .summary = "Restart units, one after the other",
        .description = "Each unit is stopped completely and started again on its machine;\n"
                       "one that is only loaded, or has died, is started. The next unit\n"
                       "follows once this one has been active again for 2 seconds, or has\n"
                       "finished successfully. If one does not get there, the command\n"
                       "ends and leaves the remaining units alone.\n"
                       "\n"
                       "A global unit is restarted machine by machine. Of the instances of a\n"
                       "template, those that are down go first, then one that runs, and then\n"
                       "a quarter of them at a time, unless UpdateParallel= says otherwise.\n",
        .examples = { { "Restart all instances of web, in turns", "'web@*'" } },
        .flags = FLAG_TABLE(restart_rows),
        TAKES_UNITS(COMMAND_ARGS_UNITS),
        .check = rollout_check_flags,
        .run = run,
};
