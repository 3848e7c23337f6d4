/* SPDX-License-Identifier: Apache-2.0 */

/* The way back of an update that has failed. Its rollout has reverted the failed service, but knows
 * only the copies that it has replaced. The rest is found by comparing with the cluster. A service may
 * lack another one that has yet to return, so this repeats until a round gains nothing. */

#include <limits.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/release/deployment.h"
#include "fleetctl/rollout/left-down.h"
#include "fleetctl/update/goal.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

enum { ROUNDS_MAX = 5 };

void way_back_spare_jobs(const Changes *changes) {
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items)
                change->repeated_job = NULL;
}

int way_back_compare(const Update *update, Intent *intent, Diag *diag) {
        const int r = intent_find_changes(intent, (ChangesOptions){ .leaves_jobs = true }, diag);

        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items) {
                if (change->workload != WORKLOAD_JOB)
                        continue;
                /* A late run would hold up the other units of an update that returns as a whole. */
                change->run = update->record.progress.is_reverting ? JOB_RUN_LIMITED
                                                                   : JOB_RUN_WAIVED;
                if (change->health == HEALTH_WAITING ||
                    strlist_has(&update->record.progress.failed, service_name(change->name).text))
                        change->run = JOB_RUN_ENDED;
        }
        return r;
}

/* Has a service its former content, but does not run with it? It may have lacked another unit that has
 * returned since. A global unit may have been failing on a machine all along. */
static bool is_left_down(const Update *update, const Change *change) {
        const bool was_left = strlist_has(&update->result.down, service_name(change->name).text);

        if (change_has_left_down(change))
                return true;
        /* Each connection starts it again, so it may look up or idle for a moment. */
        if (change->workload == WORKLOAD_ON_DEMAND)
                return was_left || (change->is_marked && change->health != HEALTH_IDLE);
        if (change->workload != WORKLOAD_SERVICE || change->desired != JOB_STATE_LAUNCHED ||
            change_is_skipped_oneshot(change))
                return false;
        if (health_is_failing(change->health) || change->is_stopped)
                return true;
        return (was_left || change->is_marked) &&
               (change_has_failed(change) ||
                (change->health != HEALTH_UP && change->health != HEALTH_WAITING));
}

bool way_back_concerns(const Update *update, const Change *change) {
        const UpdateRecord *record = &update->record;
        const ServiceName service = service_name(change->name);

        if (strlist_has(&record->progress.pending, service.text))
                return true;
        if (!record->progress.is_reverting || update_is_retried(record))
                return false;
        return record->number > 0 ? change->current->update == record->number
                                  : strlist_has(&update->result.down, service.text);
}

/* An update that returns as a whole also finishes what its former owner has begun to take back. For
 * others, a global unit with two contents has canaries, and must stay so. */
static bool is_due(const Update *update, const Change *change) {
        if (strlist_has(&update->record.taken, service_name(change->name).text))
                return false;
        if (!streq(change->replaces, change->becomes) && !update_is_retried(&update->record))
                return true;
        return way_back_concerns(update, change) &&
               (change->kind == CHANGE_CONTENT || change->is_unconfirmed ||
                is_left_down(update, change));
}

/* A retry is nobody's request, so it undoes no stop. */
static bool stays_stopped(const Update *update, const Change *change) {
        return update_is_retried(&update->record) && change->is_kept_down &&
               !change_has_failed(change) && !change_has_left_down(change);
}

/* Leaves out the services that are back already, and starts those that were left down. */
static void narrow(const Update *update, Changes *changes) {
        _cleanup_(strlist_done) StrList services = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (is_due(update, change))
                        xstrlist_add_once(&services, service_name(change->name).text);
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                const bool is_down = way_back_concerns(update, change) &&
                                     is_left_down(update, change);

                if (!strlist_has(&services, service_name(change->name).text) ||
                    stays_stopped(update, change))
                        change->kind = CHANGE_NONE;
                else if (!change_needs_request(change) && is_down)
                        change->kind = CHANGE_STATE;
                change->is_by_machine |= change->kind == CHANGE_STATE &&
                                         change_has_left_down(change);
                if (update->record.number > 0)
                        change->seen_generation = change->current->generation;
                change->is_tried |= is_down;
        }
        way_back_spare_jobs(changes);
}

/* So that rollbacks skip the contents that the changes replace. That spares a former version which is
 * replaced by the newer one again. */
static void mark_failed(const Update *update, const Changes *changes) {
        _cleanup_(freep) VersionVerdict *verdicts = xcalloc(changes->n_items, sizeof(*verdicts));
        _cleanup_(strlist_done) StrList names = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items) {
                if (change->kind != CHANGE_CONTENT || streq(change->replaces, change->becomes) ||
                    deployment_leads_to_newer(&update->record, change->name))
                        continue;
                memcpy(verdicts[names.n_items].hash, change->replaces, UNIT_HASH_BYTES);
                verdicts[names.n_items].has_failed = true;
                xstrlist_add(&names, change->name);
        }
        (void)client_put_verdicts(update->cli->client, &names, verdicts, &(Diag){ 0 });
}

/* The update keeps the result of its failure, unless another owner must try again. */
static int note_error(Update *update, int error, const Diag *diag) {
        if (is_transient(error)) {
                update->result.error = error;
                update->result.why = *diag;
        }
        return error;
}

/* One round. Returns the number of units that had other contents, or a negative errno. */
static int go_back(Goal *goal, bool is_repeated) {
        _cleanup_(rollout_result_done) RolloutResult result = { 0 };
        _cleanup_(intent_done) Intent intent = { 0 };
        Update *update = goal->update;
        RolloutPolicy policy = update_policy(update);
        Diag diag = { 0 };
        const int r = goal_read(goal, goal->find_way_back, &intent, &diag);

        if (r < 0) {
                (void)cli_fail_because("Cannot take the update back", r, &diag);
                return note_error(update, r, &diag);
        }
        narrow(update, &intent.changes);
        strlist_done(&update->result.down);
        if (changes_are_none(&intent.changes)) {
                /* The rollout has reverted all by itself, but has not awaited the dependents. */
                if (!is_repeated && goal->policy.on_failure == FAILURE_REVERTS_ALL &&
                    !update_is_retried(&update->record))
                        (void)rollout_check(update->cli, &intent.changes, &intent.cluster, &policy,
                                            &result);
                return 0;
        }

        if (is_repeated)
                (void)puts("Trying again with the units that have not returned, or do not run.");
        else {
                (void)puts("Returning to the versions that have passed:");
                intent_print(update->cli, &intent);
        }
        policy.is_take_back = policy.is_rollback = policy.is_proven = true;
        policy.runs = RUNS_ARE_LEFT;
        policy.n_canaries = 0;
        /* Undoing this rollout would bring back what has failed. */
        policy.on_failure = FAILURE_STOPS_SERVICE;
        (void)rollout_run(update->cli, &intent.changes, &intent.cluster, &policy, &result);
        must(strlist_copy(&result.down, &update->result.down));
        if (!update->cli->client->owner.is_lost)
                mark_failed(update, &intent.changes);
        return note_error(update, result.error, &result.why)
                       ?: (int)changes_count(&intent.changes, CHANGE_CONTENT);
}

/* Likewise, for all rounds towards one goal. */
static int go_all_back(Goal *goal) {
        int n_left = INT_MAX;

        for (size_t i = 0; i < ROUNDS_MAX; i++) {
                const int r = go_back(goal, i > 0);

                if (r == 0 || r == n_left || update_is_handed_over(goal->update))
                        return r;
                n_left = r;
        }
        return n_left;
}

void way_back(Goal *goal) {
        const Update *update = goal->update;
        int r;

        do
                r = go_all_back(goal);
        while (r >= 0 && !update_is_handed_over(update) && update->result.down.n_items > 0 &&
               goal->redirect && goal->redirect(goal));
        if (update_is_handed_over(update))
                goal->stage = GOAL_STOPPED;
        else
                goal->stage = r == 0 ? GOAL_TAKEN_BACK : GOAL_FAILED;
}
