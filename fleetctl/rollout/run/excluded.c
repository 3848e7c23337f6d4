/* SPDX-License-Identifier: Apache-2.0 */

/* Lists the copies that a job of the update stops by Conflicts=, before the job's request. recover.c
 * brings them back. Any other copy that stops meanwhile only gets a warning: the stop may have reached
 * it through units that are not fleet's, but it may also be for a backup. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/unit/needs.h"

/* A global job gets a request for each machine. Others only load the job, or take it back. */
static bool begins_run(const Request *request, const RolloutPolicy *policy) {
        const Step *step = request->step;

        return step_is_gate(step, policy) && !step->keeps_running && !step->change->has_run &&
               step->change->file &&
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

static bool stops_with_any(const Unit *unit, const StrList *names) {
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };

        if (unit->options)
                must(unit_needs(unit->options, unit->name, &needs));
        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items)
                if (unit_needs_stop_with(&needs, *name))
                        return true;
        return false;
}

/* States report only the needs among fleet's units. So if the job excludes another unit, this adds the
 * units whose files name that. Returns as run_send(). */
static int add_users_of_foreign(const Run *run, const Page *states, StrList *excluded, Diag *diag) {
        _cleanup_(strlist_done) StrList present = { 0 }, foreign = { 0 };
        _cleanup_(page_done) Page units = { 0 };
        int r;

        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name)
                        xstrlist_add(&present, state->name);
        FOREACH_IN_ARRAY (char *, name, excluded->items, excluded->n_items)
                if (!unit_is_among(&present, *name))
                        xstrlist_add(&foreign, *name);
        if (foreign.n_items == 0 || present.n_items == 0)
                return 0;
        r = run_list(run->cli->client, LIST_UNITS_TO_CHANGE, (ListScope){ .units = &present },
                     &units, diag);
        FOREACH_IN_ARRAY (const Unit, unit, units.units, units.n_units)
                if (stops_with_any(unit, &foreign))
                        xstrlist_add_once(excluded, unit->name);
        return r;
}

static void note_running(Run *run, const Page *states) {
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name && state->machine_id && streq_optional(state->active, "active"))
                        xstrlist_addf(&run->beside_jobs, "%s %s", state->name, state->machine_id);
}

static int note_of_job(Run *run, const Request *request, Diag *diag) {
        _cleanup_(strlist_done) StrList excluded = { 0 }, names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        const char *machine = machine_of(request);
        const StrList machines = { (char **)&machine, 1 };
        const ListScope scope = { .machines = machine ? &machines : NULL };
        int r;

        list_excluded(run, request->step->change, &excluded);
        if (excluded.n_items == 0)
                return 0;
        client_want_facts(run->cli->client);
        r = run_list(run->cli->client, LIST_STATES, scope, &states, diag)
                    ?: add_users_of_foreign(run, &states, &excluded, diag);
        if (r < 0)
                return r;
        note_running(run, &states);
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (state->name && state->machine_id && unit_is_among(&excluded, state->name) &&
                    users_expect(&run->rollout.users, state, env_system_wall_s())) {
                        xstrlist_add_once(&names, state->name);
                        run_await_copy(run, state);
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

void run_warn_of_excluded(Run *run) {
        _cleanup_(strlist_done) StrList machines = { 0 }, named = { 0 };
        _cleanup_(page_done) Page states = { 0 };

        FOREACH_IN_ARRAY (char *, entry, run->beside_jobs.items, run->beside_jobs.n_items)
                xstrlist_add_once(&machines, dependent_name(*entry).machine);
        if (machines.n_items == 0 ||
            client_list(run->cli->client, LIST_STATES, (ListScope){ .machines = &machines },
                        &states, &(Diag){ 0 }) < 0)
                return;
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states) {
                _cleanup_(freep) char *entry = NULL;

                if (!state->is_stopped || !state->name || !state->machine_id ||
                    strlist_has(&named, state->name) || run_is_awaited(run, state))
                        continue;
                entry = xformat("%s %s", state->name, state->machine_id);
                if (!strlist_has(&run->beside_jobs, entry))
                        continue;
                xstrlist_add(&named, state->name);
                cli_warn(
                        "%s has stopped since a job with Conflicts= began; unless that is intended, run: fleetctl start %s",
                        state->name, state->name);
        }
}
