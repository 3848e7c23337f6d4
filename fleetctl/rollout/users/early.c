/* SPDX-License-Identifier: Apache-2.0 */

/* The step of a user that begins before the step that it needs has ended. It then changes only the
 * copies that are down, in whichever direction the other step goes. */

#include "fleetctl/rollout/users/users.h"

/* Does the step bring its new content, and has it done so on this machine? */
static bool has_reached(const Step *step, const char *machine) {
        return step->state == STEP_UNDER_WAY && !step->service->has_failed &&
               (step->global.phase == GLOBAL_NONE || global_has_reached(step, machine));
}

static bool may_begin(const User *user) {
        const Step *own = user->own;
        const Change *change = own->change;

        if (change->kind != CHANGE_CONTENT || change->predecessors.n_items > 0 || own->awaits_job)
                return false;
        if (own->global.phase == GLOBAL_NONE)
                return !change->is_global && has_reached(user->by, user->machine);
        /* Instances are not replaced in the order of their machines. */
        if (user->by->global.phase == GLOBAL_NONE)
                return false;
        /* Both take the same unfinished update back. */
        return has_reached(user->by, user->machine) || change->is_begun ||
               (global_is_making_way(user->by) && change->current->former);
}

bool user_can_be_updated(const User *user, const RolloutPolicy *policy) {
        const Step *own = user->own;

        if (!own)
                return false;
        if (own->state == STEP_WAITING)
                return may_begin(user);
        if (own->global.phase == GLOBAL_NONE)
                return own->is_early && own->state == STEP_DONE && own->service->has_failed &&
                       own->revert == REVERT_NONE && step_can_revert(own, policy);
        return step_is_under_way(own) && own->order > user->by->order &&
               global_will_change(own, policy, user->machine, has_reached(user->by, user->machine));
}

bool user_is_being_updated(const User *user, const Step *waiter) {
        const Step *own = user->own;

        if (!own || !step_is_under_way(own))
                return false;
        /* Units may need each other, so the later step waits only for the other's own copies. */
        return own->order > waiter->order ? !own->global.is_held
                                          : copies_find(&own->copies, STAGE_AWAITED) != NULL;
}

bool users_ask_for(const Step *step, const RolloutPolicy *policy) {
        if (!step->as_user || step->change->machine)
                return false;
        FOREACH_USER (user, &step->as_user->copies)
                if (user->stage == USER_UPDATING && user_can_be_updated(user, policy))
                        return true;
        return false;
}

bool step_is_following(const Step *step) {
        for (size_t i = 0; step->is_early && i < step->as_user->n_needed; i++) {
                const Step *other = step->as_user->needed[i].step;

                if (step->state == STEP_WAITING
                            ? !step_has_ended(other)
                            : step_is_under_way(other) &&
                                      (other->order < step->order || step_has_ended(step)))
                        return true;
        }
        return false;
}

bool step_follows(const Step *step, bool (*is)(const Step *other)) {
        for (size_t i = 0; step->is_early && i < step->as_user->n_needed; i++)
                if (is(step->as_user->needed[i].step))
                        return true;
        return false;
}
