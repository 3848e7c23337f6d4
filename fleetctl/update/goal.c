/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/update/goal.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/deadline.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

/* Somebody may stop a unit meanwhile, or add an instance from a template that is not updated yet. */
enum { ROUNDS_MAX = 5 };

int goal_read(Goal *goal, GoalFinder find, Intent *ret_intent, Diag *diag) {
        Client *client = goal->update->cli->client;
        bool is_current;
        int r;

        update_beat_while_reading(goal->update, true);
        is_current = client_await_reports(client);
        r = find(goal, ret_intent, diag);
        /* The store may have come back during the read. */
        if (!is_current && !is_transient(r) && client_await_reports(client)) {
                intent_done(ret_intent);
                *diag = (Diag){ 0 };
                r = find(goal, ret_intent, diag);
        }
        update_beat_while_reading(goal->update, false);
        return r;
}

int goal_roll_out(const Goal *goal, const Intent *intent) {
        Update *update = goal->update;

        rollout_result_done(&update->result);
        if (changes_are_none(&intent->changes))
                return rollout_check(update->cli, &intent->changes, &intent->cluster, &goal->policy,
                                     &update->result);
        return rollout_run(update->cli, &intent->changes, &intent->cluster, &goal->policy,
                           &update->result);
}

/* Copies that were down before and still are do not count, or one instance without a machine would
 * block all deployments. But each job must have run. */
static GoalStage judge_unattended(const RolloutResult *result, const Changes *changes) {
        if (!result->has_failed && (result->error == -EREMOTEIO || result->error == -ESTALE))
                return GOAL_OPEN;
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->workload == WORKLOAD_JOB && !change_has_run(change) &&
                    strlist_has(&result->unfinished, service_name(change->name).text))
                        return GOAL_FAILED;
        return result->has_passed && !result->has_failed ? GOAL_PASSED : GOAL_FAILED;
}

static GoalStage judge(const Goal *goal, const Changes *changes, int code) {
        const RolloutResult *result = &goal->update->result;

        if (update_is_handed_over(goal->update) || result->error == -ECANCELED)
                return GOAL_STOPPED;
        if (goal->is_unattended)
                return judge_unattended(result, changes);
        if (code == EXIT_OK)
                return goal->planned ? GOAL_REACHED : GOAL_PASSED;
        return result->has_failed && goal->find_way_back && policy_reverts(&goal->policy)
                       ? GOAL_FAILED
                       : GOAL_STOPPED;
}

static int refuse(Goal *goal, int error, const Diag *diag) {
        Update *update = goal->update;
        const bool has_begun = !goal->is_unattended || update->record.progress.release > 0;

        update->result.has_passed = false;
        (void)update_fail(update, has_begun ? "Stopped" : "Nothing was changed", error, diag);
        goal->stage = goal->is_unattended && has_begun && !update_is_handed_over(update)
                              ? GOAL_FAILED
                              : GOAL_STOPPED;
        return EXIT_FAILED;
}

/* One round. Returns the exit code. */
static int go_forth(Goal *goal) {
        _cleanup_(intent_done) Intent found = { 0 };
        Intent *intent = goal->planned ?: &found;
        int code;

        if (!goal->planned) {
                Diag diag = { 0 };
                const int r = goal_read(goal, goal->find, &found, &diag);

                if (r < 0)
                        return refuse(goal, r, &diag);
                update_adapt_changes(goal->update, &found.changes);
        }
        if (goal->stage == GOAL_PASSED && changes_count(&intent->changes, CHANGE_CONTENT) == 0) {
                goal->stage = GOAL_REACHED;
                return EXIT_OK;
        }
        code = goal->roll_out(goal, intent);
        goal->stage = judge(goal, &intent->changes, code);
        return code;
}

int goal_pursue(Goal *goal) {
        Update *update = goal->update;
        Diag diag = { 0 };
        int code = EXIT_FAILED, r;

        if (update->record.progress.is_reverting)
                goal->stage = GOAL_FAILED;
        for (size_t i = 0; i < ROUNDS_MAX && goal->stage < GOAL_REACHED; i++)
                code = go_forth(goal);
        if (goal->stage < GOAL_REACHED) {
                goal->stage = goal->is_unattended ? GOAL_FAILED : GOAL_STOPPED;
                code = cli_fail("Stopped: other requests keep changing the units");
        }
        if (goal->stage != GOAL_FAILED)
                return code;

        r = goal->is_unattended || goal->policy.on_failure == FAILURE_REVERTS_ALL
                    ? update_tell(update, UPDATE_EVENT_REVERT, &diag)
                    : 0;
        if (r < 0) {
                goal->stage = GOAL_STOPPED;
                return update_fail(update, "Stopped", r, &diag);
        }
        way_back(goal);
        update->result.has_failed = true;
        return EXIT_FAILED;
}
