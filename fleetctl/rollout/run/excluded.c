/* SPDX-License-Identifier: Apache-2.0 */

/* Lists the copies that a job of the update stops by Conflicts=, so that recover.c brings them back.
 *
 * Those that the files and the reported dependencies show are listed before the job's request, and so
 * outlast this process. A stop may also lead through units that are not fleet's. Such copies are found
 * at the end: they ran beside the job before, and systemd has stopped them since. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/unit/needs.h"

static bool runs_job(const Step *step, const RolloutPolicy *policy) {
        return step_is_gate(step, policy) && !step->keeps_running && !step->change->has_run &&
               step->change->file;
}

/* A global job gets a request for each machine. Others only load the job, or take it back. */
static bool begins_run(const Request *request, const RolloutPolicy *policy) {
        return runs_job(request->step, policy) &&
               (request->kind == REQUEST_CHANGE ||
                (request->kind == REQUEST_OTHER && (request->unit.upto || request->unit.restart)));
}

/* Either unit may name the other. */
static void list_excluded(const Run *run, const Change *job, StrList *ret_names) {
        const Page *units = &run->snapshot->units;

        must(unit_read_named(job->file, DIRECTIVE_EXCLUDES, job->name, ret_names));
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                _cleanup_(strlist_done) StrList names = { 0 };

                if (unit->options)
                        must(unit_read_named(unit->options, DIRECTIVE_EXCLUDES, unit->name,
                                             &names));
                if (unit_is_among(&names, job->name))
                        xstrlist_add_once(ret_names, unit->name);
        }
}

/* The machine of the run; NULL if it may be any. */
static const char *machine_of(const Request *request) {
        const Change *job = request->step->change;

        if (request->unit.upto || request->unit.machine_id)
                return request->unit.upto ?: request->unit.machine_id;
        return job->current && !job->may_move ? job->current->machine_id : NULL;
}

static int read_states(const Run *run, const StrList *machines, Page *ret_states, Diag *diag) {
        client_want_facts(run->cli->client);
        return run_list(run->cli->client, LIST_STATES, (ListScope){ .machines = machines },
                        ret_states, diag);
}

static int note_of_job(Run *run, const Request *request, Diag *diag) {
        _cleanup_(strlist_done) StrList excluded = { 0 }, names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        const char *machine = machine_of(request);
        int r;

        list_excluded(run, request->step->change, &excluded);
        if (excluded.n_items == 0)
                return 0;
        r = read_states(run, machine ? &(StrList){ (char **)&machine, 1 } : NULL, &states, diag);
        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states) {
                if (!state->name || !state->machine_id ||
                    !users_expect(&run->rollout.users, state, env_system_wall_s()))
                        continue;
                xstrlist_addf(&run->beside_jobs, "%s %s", state->name, state->machine_id);
                if (unit_is_among(&excluded, state->name)) {
                        xstrlist_add_once(&names, state->name);
                        run_await_copy(run, state);
                }
        }
        run_await_dependents_of(run, &states, &names);
        return 0;
}

int run_note_excluded(Run *run, const Requests *requests, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (const Request, request, requests->items, requests->n_items)
                if (r == 0 && begins_run(request, run->rollout.policy))
                        r = note_of_job(run, request, diag);
        return r;
}

static void list_machines_of_jobs(const Run *run, const Page *states, StrList *ret_machines) {
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states) {
                const Step *step = state->name ? rollout_find_step(&run->rollout, state->name)
                                               : NULL;

                if (step && state->machine_id && runs_job(step, run->rollout.policy))
                        xstrlist_add_once(ret_machines, state->machine_id);
        }
}

int run_find_late_excluded(Run *run, Diag *diag) {
        _cleanup_(strlist_done) StrList jobs = { 0 }, machines = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        int r;

        if (run->beside_jobs.n_items == 0)
                return 0;
        FOREACH_STEP (step, &run->rollout)
                if (runs_job(step, run->rollout.policy))
                        xstrlist_add_once(&jobs, step->change->name);
        r = run_read_services(run, LIST_STATES, &jobs, &states, diag);
        if (r == 0)
                list_machines_of_jobs(run, &states, &machines);
        if (machines.n_items == 0)
                return r;
        r = read_states(run, &machines, &states, diag);
        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states) {
                _cleanup_(freep) char *copy =
                        state->is_stopped ? xformat("%s %s", state->name, state->machine_id) : NULL;

                if (copy && strlist_has(&run->beside_jobs, copy))
                        run_await_copy(run, state);
        }
        return 0;
}
