/* SPDX-License-Identifier: Apache-2.0 */

/* Decides where the failure of a step leads. Pure.
 *
 * A service returns within its rollout: its copy would otherwise stay down until the slowest other
 * service has finished, and a silent machine's unit must get its former content before the leader moves
 * it. What a rollout does not know of is left to fleetctl/update/way-back.c. */

#include "fleetctl/rollout/data.h"
#include "fleetctl/rollout/step.h"

Fallback step_fallback(const Step *step, const RolloutPolicy *policy) {
        const Change *change = step->change;

        /* The revert of a job would run its old version. */
        if ((change->workload == WORKLOAD_JOB || change->former_workload == WORKLOAD_JOB) &&
            change->predecessors.n_items == 0)
                return FALLBACK_NONE;
        if (policy_reverts(policy))
                return FALLBACK_SERVICE;
        /* The new content may be what has silenced the machine. */
        if (step->failure == WAIT_END_SILENT ||
            (policy->on_failure == FAILURE_STOPS_ALL && step->global.phase != GLOBAL_NONE))
                return FALLBACK_COPY;
        return FALLBACK_NONE;
}

/* Does the unit gain anything by its former content? */
static bool had_better_content(const Step *step) {
        const Change *change = step->change;

        /* The former content had no machine either, and may keep a restore from choosing one. */
        if (step->failure == WAIT_END_UNPLACED && !change_has_state(change) &&
            change_has_local_data(change))
                return false;
        if (unit_desired(change->current) < change->desired && !change->runs &&
            !step->service->is_replaced)
                return false;
        /* WaitFor= has only held the former content up, as after a failover. */
        if (change->health == HEALTH_WAITING &&
            unit_desired(change->current) == JOB_STATE_LAUNCHED && !change->is_marked &&
            !change->is_unconfirmed)
                return true;
        /* The former content might have worked again. A copy that has passed is better than that. */
        if (change->trouble == TROUBLE_MAY_END && step->failure != WAIT_END_NONE)
                return true;
        return step->service->is_replaced || step->n_leaders > 0 || change->runs ||
               change->is_stopped || change->desired == JOB_STATE_LOADED;
}

bool step_can_revert(const Step *step, const RolloutPolicy *policy) {
        const Fallback fallback = step_fallback(step, policy);
        const Change *change = step->change;

        if (change->predecessors.n_items > 0)
                return fallback == FALLBACK_SERVICE;
        if (fallback == FALLBACK_NONE || !change->current || change->kind == CHANGE_RESTART ||
            change->kind == CHANGE_SET || step->global.phase != GLOBAL_NONE)
                return false;
        /* The content is unchanged here, but an interrupted earlier command may have brought it. */
        if (change->kind != CHANGE_CONTENT)
                return !change->is_global &&
                       (change->is_unconfirmed ||
                        (step->failure != WAIT_END_NONE && step->service->is_replaced));
        return change->current->options &&
               (step->failure == WAIT_END_SILENT || had_better_content(step));
}
