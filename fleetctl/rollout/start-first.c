/* SPDX-License-Identifier: Apache-2.0 */

/* A unit that starts first takes room on two machines for a while. If another one finds no machine
 * meanwhile, the leader replaces that in place. So services that compete for room take turns. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/rollout.h"
#include "lib/unit/options/requirements.h"

/* The end of a move frees only the machine that it has left. */
static bool may_make_room(const Step *other, const Step *step) {
        return other->change->starts_first && step_is_under_way(other) &&
               other->service != step->service && other->change->current->options &&
               !streq_optional(other->change->current->machine_id,
                               step->change->current->machine_id);
}

static bool competes(const char *name, const Requirements *own, const Unit *old) {
        _cleanup_(requirements_freep) Requirements *other = NULL;

        must(requirements_new(&other, old->options, old->name));
        return requirements_exclude(name, own, old->name, other) ||
               (own->memory_mib > 0 && other->memory_mib > 0);
}

bool rollout_awaits_old_copy(const Rollout *rollout, const Step *step) {
        _cleanup_(requirements_freep) Requirements *own = NULL;
        const Change *change = step->change;

        if (!change->starts_first || change->is_begun || rollout->policy->no_block)
                return false;
        must(requirements_new(&own, change->file, change->name));
        FOREACH_STEP (other, rollout)
                if (may_make_room(other, step) &&
                    competes(change->name, own, other->change->current))
                        return true;
        return false;
}
