/* SPDX-License-Identifier: Apache-2.0 */

/* restart: restarts units, or copies of global units, a few at a time.
 *
 * First it builds a list of tasks in the order of the command line: one for each unit, and one for
 * each machine of a global unit. rollout() carries them out, --parallel of them in each turn. A
 * global unit that is only loaded is started on all machines at once, because no running copy needs
 * to be spared. */

#include <errno.h>

#include "fleetctl/client/machines.h"
#include "fleetctl/units/bring-up.h"
#include "fleetctl/units/filter.h"
#include "fleetctl/units/found.h"
#include "fleetctl/units/rollout.h"
#include "fleetctl/units/wait.h"
#include "lib/model/job-state.h"

static const Flag restart_rows[] = {
        NO_BLOCK_FLAG("Return at once, without waiting; the units restart in no particular order"),
        BLOCK_ATTEMPTS_FLAG("Wait at most N times 2 seconds for each unit; 0 waits forever"),
        { .name = "machine",
          .metavar = "LIST",
          .help = "Only units on these machines; of a "
                  "global unit, only the copies there",
          .offset = offsetof(Options, machine),
          .kind = FLAG_STRING },
        { .name = "parallel",
          .metavar = "N",
          .fallback = "1",
          .help = "Restart N units at a time; a global unit, on N machines at a time",
          .offset = offsetof(Options, parallel),
          .kind = FLAG_COUNT },
        HEALTHY_FOR_FLAG("2",
                         "A unit that fails within SECONDS after its start has failed to restart"),
};
static const FlagTable restart_flags = { restart_rows, ELEMENTSOF(restart_rows) };

/* One invocation of the command. */
typedef struct Work {
        const Cli *cli; /* borrowed */
        Found found;
        Page states; /* read if a global unit is restarted copy by copy */
        Filter filter;
        RolloutTask *tasks; /* owned array */
        size_t n_tasks;
        size_t n_refused;
} Work;

static void work_done(Work *work) {
        found_done(&work->found);
        page_done(&work->states);
        filter_done(&work->filter);
        free(work->tasks);
}

/* Adds a unit or, with `machine`, one copy of a global unit. `request` is empty if an earlier task
 * asks for this restart, too. */
static int add_task(Work *work, const char *name, const char *machine, bool is_global,
                    Unit request) {
        const Options *options = &work->cli->options;
        size_t n_parallel = options->no_block ? PLAN_MAX_UNITS : options->parallel.value;
        RolloutTask *tasks = reallocarray(work->tasks, work->n_tasks + 1, sizeof(*tasks));

        if (!tasks)
                return -ENOMEM;
        work->tasks = tasks;
        tasks[work->n_tasks] = (RolloutTask){
                .request = request,
                .name = name,
                .machine = machine,
                .state = job_state_to_string(JOB_STATE_LAUNCHED),
                .turn = work->n_tasks / n_parallel,
                .is_global = is_global,
                .is_triggered = options->no_block,
        };
        work->n_tasks++;
        return 0;
}

/* Asks for a restart on one machine, or wherever the unit is (NULL). */
static Unit request_for(const Unit *unit, const char *machine) {
        return (Unit){ .name = unit->name, .machine_id = machine, .restart = true };
}

/* Reports a unit that cannot be restarted, unless only a pattern selected it. */
static void refuse(Work *work, size_t i, const char *why) {
        if (work->found.is_match[i])
                return;
        work->n_refused++;
        (void)cli_fail("Unable to restart unit %s %s", work->found.units[i].name, why);
}

static int add_copies(Work *work, size_t i) {
        const Unit *unit = &work->found.units[i];
        const char *launched = job_state_to_string(JOB_STATE_LAUNCHED);
        bool is_launched = streq(unit->desired_state, launched);
        size_t n_before = work->n_tasks;
        Unit request;
        int r = 0;

        if (!is_launched && work->cli->options.machine) {
                refuse(work, i, "on one machine: it is not launched, and can only be as a whole");
                return 0;
        }

        for (size_t k = 0; r == 0 && k < work->states.n_states; k++) {
                const UnitState *state = &work->states.states[k];

                if (!streq(state->name, unit->name) || !filter_keeps_state(&work->filter, state))
                        continue;
                /* One that is not launched can only be started as a whole, with its first copy. */
                request = is_launched || work->n_tasks == n_before
                                  ? request_for(unit, is_launched ? state->machine_id : NULL)
                                  : (Unit){ 0 };
                r = add_task(work, unit->name, state->machine_id, true, request);
        }
        if (r < 0 || work->n_tasks > n_before)
                return r;

        if (work->cli->options.machine) {
                refuse(work, i, "on that machine: it is not there");
                return 0;
        }
        return add_task(work, unit->name, NULL, true, request_for(unit, NULL));
}

static int add_unit(Work *work, size_t i) {
        const Options *options = &work->cli->options;
        const Unit *unit = &work->found.units[i];
        bool is_global;
        int r;

        r = found_is_global(unit, &is_global);
        if (r < 0)
                return r;

        if (!unit->desired_state ||
            streq(unit->desired_state, job_state_to_string(JOB_STATE_INACTIVE))) {
                refuse(work, i, "in state inactive");
                return 0;
        }
        if (is_global && (options->machine || !options->no_block))
                return add_copies(work, i);
        if (!is_global && !filter_keeps_unit(&work->filter, unit)) {
                refuse(work, i, "on that machine: it is not there");
                return 0;
        }
        return add_task(work, unit->name, NULL, is_global, request_for(unit, NULL));
}

/* Reads the states that machines report, which show where the copies of global units are. */
static int read_states(Work *work, Diag *diag) {
        _cleanup_(strlist_done) StrList globals = { 0 };
        const ListScope scope = { .units = &globals, .machines = &work->filter.machines };
        int r = 0;

        for (size_t i = 0; r == 0 && i < work->found.n_units; i++) {
                bool is_global;

                r = found_is_global(&work->found.units[i], &is_global);
                if (r == 0 && is_global)
                        r = strlist_add(&globals, work->found.units[i].name);
        }
        if (r < 0 || globals.n_items == 0)
                return r;
        return client_list(work->cli->client, LIST_STATES, scope, &work->states, diag);
}

static int gather_tasks(Work *work, Diag *diag) {
        int r;

        r = read_states(work, diag);
        for (size_t i = 0; r == 0 && i < work->found.n_units; i++)
                r = add_unit(work, i);
        return r;
}

static int restart_all(const Work *work) {
        const RolloutHow how = {
                .verb = "restart",
                .done = "restarted",
                .undone = "restarted",
                .ask_error = "Error restarting units",
                .wait_error = "Error restarting units",
                .healthy_s = work->cli->options.healthy_for.value,
        };
        size_t n_asked;
        int code = rollout(work->cli, &how, work->tasks, work->n_tasks, &n_asked);

        return code == EXIT_OK && work->n_refused > 0 ? EXIT_FAILED : code;
}

static int check_flags(Work *work, Diag *diag) {
        const Options machines = { .machine = work->cli->options.machine };
        int r;

        r = rollout_check(work->cli, diag);
        if (r < 0)
                return r;
        return filter_init_units(&work->filter, &machines, &(StrList){ 0 }, diag);
}

static int run(Cli *cli) {
        static const BringUp submit = { .verb = "submit", .error = "Error creating units" };
        _cleanup_(work_done) Work work = { .cli = cli };
        Diag diag = { 0 };
        Client *client;
        int r;

        r = check_flags(&work, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);

        if (cli_client(cli, &client) < 0)
                return EXIT_FAILED;
        r = machines_look_up(client, &work.filter.machines, &diag);
        if (r < 0)
                return r == -ENXIO ? cli_fail_usage(cli, r, &diag)
                                   : cli_fail_because("Error restarting units", r, &diag);

        /* Units that the cluster does not have yet are created, as section 2.6 of
         * docs/compatibility.md says, and are then inactive. */
        r = bring_up(cli, &submit);
        if (r != EXIT_OK)
                return r;
        if (found_look_up(cli, &work.found) < 0)
                return EXIT_FAILED;

        r = gather_tasks(&work, &diag);
        if (r < 0)
                return cli_fail_because("Error restarting units", r, &diag);
        return restart_all(&work);
}

const Command cmd_restart = {
        .name = "restart",
        .usage = "[--parallel=N] [--machine=LIST] [--healthy-for=SECONDS] [--no-block] "
                 "[--block-attempts=N] UNIT...",
        .summary = "Restart units, one after the other",
        .description = "Each unit is stopped completely and started again on its machine;\n"
                       "one that is only loaded, or has died, is started. The next unit\n"
                       "follows once this one has been active again for 2 seconds, or has\n"
                       "finished successfully. If one does not get there, the command\n"
                       "ends and leaves the remaining units alone.\n"
                       "\n"
                       "A global unit is restarted machine by machine.\n",
        .flags = &restart_flags,
        .args = COMMAND_ARGS_UNITS,
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "No units given",
        .args_exit = EXIT_OK,
        .run = run,
};
