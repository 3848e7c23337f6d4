/* SPDX-License-Identifier: Apache-2.0 */

/* Lists the copies that the update has stopped by Conflicts=. recover.c brings them back.
 *
 * Their machine names them in the state of the unit whose start has stopped them, and keeps doing so
 * while they are down (agent/order/excluded.c). So any later owner of the update finds them, and so
 * does a later update of that unit. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

void rollout_list_excluding(const Changes *changes, const Page *states, StrList *services) {
        FOREACH_IN_ARRAY (const UnitState, state, states->states, states->n_states)
                if (state->name && state->excluded && *state->excluded &&
                    changes_search(changes, state->name))
                        xstrlist_add(services, service_name(state->name).text);
}

/* The services whose states may name such copies. */
static void list_started(Run *run, StrList *ret_names) {
        const UpdateRecord *update = run->rollout.policy->update;

        if (update)
                must(strlist_copy(&update->services, ret_names));
        FOREACH_STEP (step, &run->rollout)
                xstrlist_add(ret_names, step->service->name);
        if (run->snapshot)
                rollout_list_excluding(run->rollout.changes, &run->snapshot->states, ret_names);
}

static int read_started(const Run *run, StrList *names, Page *ret_states, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const Deadline deadline = deadline_begin(RUN_READ_RETRY_MS);
        const Changes *changes = run->rollout.changes ?: &(Changes){ 0 };
        Selection selection = { &prefixes };
        int r;

        strlist_sort(names);
        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items)
                name_add_family(*name, &prefixes);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                selection.wants_globals |= change->is_global &&
                                           strlist_has(names, service_name(change->name).text);
        do {
                page_done(ret_states);
                r = run_read_states(run, selection, ret_states, diag);
        } while (deadline_retries(&deadline, r));
        return r;
}

static bool has_list(const UnitState *state, const StrList *started) {
        return state->name && state->machine_id && state->excluded && *state->excluded &&
               strlist_has(started, service_name(state->name).text);
}

static void add_words(const char *words, StrList *to) {
        for (const char *at = words; *(at += strspn(at, " ")); at += strcspn(at, " ")) {
                _cleanup_(freep) char *word = must_have(strndup(at, strcspn(at, " ")));

                xstrlist_add_once(to, word);
        }
}

/* Does the command's success claim that the copy runs? A deployment has only the units that use its
 * variables, and respects a stop. But it must not itself take down another unit of its set. */
static bool must_run(const Run *run, const UnitState *state) {
        const RolloutPolicy *policy = run->rollout.policy;
        const Change *change;

        if (!run->snapshot || policy->is_take_back || !rollout_has_succeeded(&run->rollout, true))
                return false;
        if (policy->is_deployment)
                return state->stop_cause == STOP_CAUSE_BLOCKED &&
                       rollout_ran_in_set(&run->rollout, run->snapshot, state);
        change = changes_search(run->rollout.changes, state->name);
        return change && change->kind != CHANGE_PRUNE && change->desired == JOB_STATE_LAUNCHED;
}

void run_take_stop(Run *run, const UnitState *state) {
        if (must_run(run, state))
                xstrlist_add_once(&run->stopped, state->name);
        else
                cli_warn(
                        "%s has been stopped, and stays down; unless that is intended, run: fleetctl start %s",
                        state->name, state->name);
}

/* A copy that has run again since an earlier update has stopped it is no concern of this one. */
static void take_copy(Run *run, const UnitState *copy, bool is_own, StrList *warned) {
        /* A deployment's way back decides which version of these is started. */
        if (strlist_has(&run_progress(run)->pending, service_name(copy->name).text) &&
            !run->snapshot)
                return;
        if (copy->stop_cause == STOP_CAUSE_CONFLICT && user_was_looping(copy))
                run_add_dependent(run, copy);
        else if (copy->stop_cause == STOP_CAUSE_CONFLICT ||
                 (is_own && !stop_cause_lasts(copy->stop_cause)))
                run_await_copy(run, copy);
        else if (is_own && !run_is_awaited(run, copy) && !strlist_has(warned, copy->name)) {
                xstrlist_add(warned, copy->name);
                run_take_stop(run, copy);
        }
}

/* Has this update started the unit? A job that has ended under a former owner has no step. */
static bool has_started(const Run *run, const char *name) {
        const RolloutPolicy *policy = run->rollout.policy;
        const Change *change = run->snapshot ? changes_search(run->rollout.changes, name) : NULL;
        const Step *step = run->snapshot ? rollout_find_step(&run->rollout, name) : NULL;

        if (step)
                return step_is_accepted(step) || step->change->is_begun;
        return change && change->current && policy->update && !policy->is_take_back &&
               change->current->update == policy->update->number;
}

static void take_list(Run *run, const UnitState *state, const Page *copies, StrList *warned) {
        _cleanup_(strlist_done) StrList names = { 0 };

        add_words(state->excluded, &names);
        FOREACH_IN_ARRAY (char *, name, names.items, names.n_items) {
                const UnitState *copy = states_find(copies, *name, state->machine_id);

                if (copy)
                        take_copy(run, copy, has_started(run, state->name), warned);
        }
}

int run_find_excluded(Run *run, Diag *diag) {
        _cleanup_(strlist_done) StrList started = { 0 }, names = { 0 }, warned = { 0 };
        _cleanup_(page_done) Page states = { 0 }, copies = { 0 };
        int r;

        if (run->rollout.policy->runs != RUNS_MAY_END && !run->rollout.policy->no_block)
                list_started(run, &started);
        if (started.n_items == 0)
                return 0;
        r = read_started(run, &started, &states, diag);
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (has_list(state, &started))
                        add_words(state->excluded, &names);
        if (r < 0 || names.n_items == 0)
                return r;
        client_want_facts(run->cli->client);
        r = run_read_services(run, LIST_STATES, &names, &copies, diag);
        FOREACH_IN_ARRAY (const UnitState, state, states.states, states.n_states)
                if (r == 0 && has_list(state, &started))
                        take_list(run, state, &copies, &warned);
        return r;
}
