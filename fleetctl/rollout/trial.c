/* SPDX-License-Identifier: Apache-2.0 */

/* A deployment tries its version where a failure shows. A worker without a check passes with any build
 * that does not crash, and would work with a bad one for as long as another service takes to fail. So
 * the services with the best kind of check go first, and the others wait until one copy has passed. */

#include <sys/param.h>

#include "fleetctl/rollout/rollout.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/health-check.h"
#include "lib/unit/quadlet.h"

typedef enum Check {
        CHECK_NONE,
        CHECK_PORT,
        CHECK_HEALTH,
} Check;

/* What the step's start will have to pass. */
static Check check_of(const Step *step) {
        const Change *change = step->change;

        if (!change->file || change->workload != WORKLOAD_SERVICE ||
            change->desired != JOB_STATE_LAUNCHED || !(step_restarts(step) || change->is_begun))
                return CHECK_NONE;
        if (health_check_is_set(change->file) || quadlet_checks_health(change->file) ||
            quadlet_takes_image_check(change->file))
                return CHECK_HEALTH;
        return change->options.needs_period ? CHECK_PORT : CHECK_NONE;
}

/* Lets the step's service go first, too. Returns whether it was waiting. */
static bool release(const Step *step) {
        const bool was_waiting = step_awaits_trial(step);

        step->service->group->awaits_trial = false;
        return was_waiting;
}

/* A unit goes first if one that does waits for it, or if systemd restarts it with such a unit. */
static void release_dependencies(const Rollout *rollout) {
        for (bool any = true; any;) {
                any = false;
                FOREACH_STEP (step, rollout)
                        FOREACH_IN_ARRAY (const Dependency, other, step->dependencies,
                                          step->n_dependencies)
                                if (!step_awaits_trial(step))
                                        any |= release(other->step);
                                else if (other->is_tied && other->must_succeed &&
                                         !step_awaits_trial(other->step))
                                        any |= release(step);
        }
}

void rollout_plan_trial(Rollout *rollout) {
        const RolloutPolicy *policy = rollout->policy;
        Check best = CHECK_NONE;

        if (!policy->is_deployment || policy->on_failure != FAILURE_REVERTS_ALL)
                return;
        FOREACH_STEP (step, rollout)
                best = MAX(best, check_of(step));
        if (best == CHECK_NONE)
                return;

        FOREACH_STEP (step, rollout)
                step->service->group->awaits_trial = true;
        FOREACH_STEP (step, rollout) {
                step->is_trial = check_of(step) == best;
                /* A job shows its own failure, and the first copy may need its work. */
                if (step->is_trial || step->change->workload == WORKLOAD_JOB)
                        (void)release(step);
        }
        release_dependencies(rollout);
}

void rollout_review_trial(const Rollout *rollout) {
        bool is_open = false, has_passed = false;

        FOREACH_STEP (step, rollout) {
                if (!step->is_trial)
                        continue;
                is_open |= !step_has_ended(step);
                has_passed |= !global_is_making_way(step) &&
                              copies_find(&step->copies, STAGE_PASSED);
        }
        if (has_passed || !is_open)
                FOREACH_STEP (step, rollout)
                        (void)release(step);
}
