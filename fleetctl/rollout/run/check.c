/* SPDX-License-Identifier: Apache-2.0 */

/* The last read, from which a command has its exit code (rule 9 of docs/reference/updates.md). It goes
 * by the machines' marks, so it does not matter which command or owner has taken a unit down. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/graph.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"

/* The states of all units on the machines of the command's units. */
static int read_beside(const Run *run, Page *ret_states, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 }, machines = { 0 };
        _cleanup_(page_done) Page own = { 0 };
        const Changes *changes = run->rollout.changes;
        const Deadline deadline = deadline_begin(RUN_READ_RETRY_MS);
        Selection selection = { &prefixes };
        int r;

        if (changes->n_items == 0)
                return 0;
        if (run->snapshot->is_whole)
                return run_read_machines(run, NULL, ret_states, diag);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                name_add_family(change->name, &prefixes);
                selection.wants_globals |= change->is_global;
        }
        do {
                page_done(&own);
                r = run_read_states(run, selection, &own, diag);
        } while (deadline_retries(&deadline, r));
        FOREACH_IN_ARRAY (const UnitState, state, own.states, own.n_states)
                if (state->name && state->machine_id && changes_search(changes, state->name))
                        xstrlist_add_once(&machines, state->machine_id);
        return r < 0 || machines.n_items == 0 ? r
                                              : run_read_machines(run, &machines, ret_states, diag);
}

/* Does the copy need a unit of the command whose change satisfies `is`? */
static bool needs(const Run *run, Graph *graph, const UnitState *copy,
                  bool (*is)(const Change *change)) {
        _cleanup_(strlist_done) StrList needed = { 0 };

        graph_list_earlier(graph, copy->machine_id, copy->name, GRAPH_NEEDS, &needed);
        FOREACH_IN_ARRAY (char *, name, needed.items, needed.n_items) {
                const Change *change = changes_search(run->rollout.changes, *name);

                if (change && is(change))
                        return true;
        }
        return false;
}

static bool is_due_for_goal(const Changes *changes, const UnitState *copy) {
        return copy->due.state != DUE_NONE &&
               (changes_search(changes, copy->name) ||
                (copy->due.cause && changes_search(changes, copy->due.cause)));
}

/* The stop stands, but apply has promised that the service runs. A deployment has not. */
static bool is_stopped_meanwhile(const Run *run, const UnitState *copy) {
        const RolloutPolicy *policy = run->rollout.policy;
        const Change *change = copy->is_stopped && copy->due.state == DUE_NONE
                                       ? changes_search(run->rollout.changes, copy->name)
                                       : NULL;

        return change && change->kind == CHANGE_NONE && policy->source && !policy->is_deployment &&
               change->workload == WORKLOAD_SERVICE && change->desired == JOB_STATE_LAUNCHED &&
               !unit_file_is_true(change->file, "Unit", "StopWhenUnneeded");
}

int run_find_due(Run *run, Diag *diag) {
        _cleanup_(graph_done) Graph graph = { 0 };
        _cleanup_(page_done) Page fresh = { 0 };
        const bool is_current = run->snapshot->is_whole && run->rollout.n_steps == 0 &&
                                changes_count(run->rollout.changes, CHANGE_PRUNE) == 0;
        const Page *states = is_current ? &run->snapshot->states : &fresh;
        const int r = is_current ? 0 : read_beside(run, &fresh, diag);

        if (r < 0)
                return r;
        graph_make(states, &graph);
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                const bool is_unmarked = state->due.state == DUE_NONE &&
                                         dependent_is_excluded(state);
                Dependent *copy;

                if (!state->name || !state->machine_id ||
                    !(is_due_for_goal(run->rollout.changes, state) || is_unmarked ||
                      is_stopped_meanwhile(run, state) ||
                      (state->is_stopped && needs(run, &graph, state, change_is_requested))))
                        continue;
                copy = rollout_add_dependent(&run->rollout, state->name, state->machine_id);
                copy->is_reached = true;
                copy->was_up |= is_unmarked || (copy->own && copy->own->state == STEP_DONE);
        }
        /* What has failed between two steps may work after the last. */
        FOREACH_DEPENDENT (copy, &run->rollout.dependents.copies)
                copy->is_given_up &= copy->by != NULL;
        return 0;
}

/* Its own step has reported it, or has excused it. */
static bool is_judged_by_step(const Dependent *copy) {
        return copy->own && (copy->own->state == STEP_FAILED || copy->own->state == STEP_EXCUSED);
}

static bool is_owed(const Run *run, const Dependent *copy) {
        if (copy->is_excused || is_judged_by_step(copy))
                return false;
        if (copy->is_due && is_due_for_goal(run->rollout.changes, copy->seen))
                return true;
        return copy->is_reached && (copy->was_up || !copy->is_due);
}

/* Of two services that conflict, the one that the command has started gives way. */
static bool fail_conflicting(Run *run, const Dependent *copy) {
        Step *step = copy->is_due && copy->seen->due.state == DUE_CONFLICT && copy->seen->due.cause
                             ? rollout_find_step(&run->rollout, copy->seen->due.cause)
                             : NULL;

        if (!step || step->state != STEP_DONE)
                return false;
        if (change_places(step->change) || step->change->is_placed) {
                step->gave_way_to = step;
                step->service->has_failed = true;
        } else if (step->change->kind != CHANGE_CONTENT || !step_fail_copy(step, copy->machine))
                return false;
        (void)cli_fail(
                "Unit %s cannot run beside %s, because of Conflicts= in [Unit]; remove that line, or stop one of the two",
                step->change->name, copy->name);
        return true;
}

bool run_fail_conflicting(Run *run) {
        bool any = false;

        FOREACH_DEPENDENT (copy, &run->rollout.dependents.copies)
                if (is_owed(run, copy) && copy->state == DEPENDENT_DOWN)
                        any |= fail_conflicting(run, copy);
        return any;
}

/* The next read shows whether that has helped, so the outcome does not matter. */
void run_await_unloads(Run *run) {
        FOREACH_STEP (step, &run->rollout)
                if (step->gave_way_to == step && !run->rollout.is_stopped)
                        (void)wait_for_units(run->cli->client,
                                             &(WaitSpec){ "inactive", "unloaded",
                                                          step->change->options.timeout_ms },
                                             &(Unit){ step->change->name }, 1, &(Diag){ 0 });
}

bool run_awaits_dependents(const Run *run) {
        FOREACH_DEPENDENT (copy, &run->rollout.dependents.copies)
                if (is_owed(run, copy) && copy->state == DEPENDENT_RETURNING)
                        return true;
        return false;
}

static void print_down(Run *run, const Dependent *copy) {
        if (copy->state == DEPENDENT_APART)
                (void)cli_fail(
                        "Unit %s has been stopped meanwhile; to start it, repeat the command",
                        copy->name);
        else if (copy->is_due)
                (void)cli_fail(
                        "Unit %s is down since it was stopped for %s. Its machine starts it as soon as it can; see: fleetctl why %s",
                        copy->name, copy->seen->due.cause ?: "another unit", copy->name);
        else
                (void)cli_fail(
                        "Unit %s is down since an update has restarted it. Remove the cause and start it, or stop it; see: fleetctl why %s",
                        copy->name, copy->name);
        if (copy->seen && copy->state != DEPENDENT_APART && run->result.has_asked)
                run_note_failure(run, copy->name, copy->seen->machine_id);
}

static bool warn_of(const Dependent *copy) {
        const UnitState *state = copy->seen;

        if (!state || copy->desired != JOB_STATE_LAUNCHED || copy->state == DEPENDENT_UP ||
            (copy->change && change_needs_request(copy->change)))
                return false;
        if (state->due.had_passed)
                cli_warn(
                        "%s is down, and its machine starts it as soon as it can; see: fleetctl why %s",
                        copy->name, copy->name);
        else if (state->is_stopped && !copy->is_due)
                cli_warn(
                        "%s has been stopped, and stays down; unless that is intended, run: fleetctl start %s",
                        copy->name, copy->name);
        return copy->is_due ? state->due.had_passed : state->is_stopped;
}

Debt run_report_dependents(Run *run) {
        _cleanup_(strlist_done) StrList named = { 0 };
        Debt debt = DEBT_NONE;

        (void)fflush(stdout);
        FOREACH_DEPENDENT (copy, &run->rollout.dependents.copies) {
                const bool is_down = is_owed(run, copy) && copy->state >= DEPENDENT_RETURNING;

                if (!(is_down || (copy->seen && is_stopped_meanwhile(run, copy->seen))) ||
                    strlist_has(&named, copy->name))
                        continue;
                xstrlist_add(&named, copy->name);
                print_down(run, copy);
                (void)diag_set(&run->result.why, 0, "%s is down", copy->name);
                if (debt != DEBT_OWN)
                        debt = copy->change ? DEBT_OWN : DEBT_OTHER;
        }
        FOREACH_DEPENDENT (copy, &run->rollout.dependents.copies)
                if (copy->is_reached && !strlist_has(&named, copy->name) && warn_of(copy))
                        xstrlist_add(&named, copy->name);
        return debt;
}

/* --- after pruning --- */

static bool is_pruned(const Change *change) {
        return change->kind == CHANGE_PRUNE;
}

static int start_part(Client *client, const Change *change, const char *machine, Diag *diag) {
        const WaitSpec spec = { "launched", "launched", change->options.timeout_ms };
        const Unit awaited = { change->name, .machine_id = change->is_global ? machine : NULL };
        const Unit unit = { change->name, .desired_state = spec.state, .skips_jobs = true,
                            .awaits_runs = true };

        return client_set_units(client, &unit, 1, diag)
                       ?: wait_for_units(client, &spec, &awaited, 1, diag);
}

/* A destroy stands, with all that systemd stops along, as by PartOf=. So these need a request. */
int run_start_parts(Run *run, Diag *diag) {
        _cleanup_(graph_done) Graph graph = { 0 };
        const Page *before = &run->snapshot->states;
        int r = 0;

        graph_make(before, &graph);
        FOREACH_IN_ARRAY (const UnitState, state, before->states, before->n_states) {
                const Change *change = state->name && state->machine_id && state->relations.needs
                                               ? changes_search(run->rollout.changes, state->name)
                                               : NULL;

                if (r != 0 || !change || is_pruned(change) ||
                    change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED ||
                    !needs(run, &graph, state, is_pruned))
                        continue;
                r = start_part(run->cli->client, change, state->machine_id, diag);
        }
        return r;
}
