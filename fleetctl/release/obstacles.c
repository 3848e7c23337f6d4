/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/release/obstacles.h"

#include "fleetctl/plan/changes.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

static bool has_placed_replica(const Changes *changes, const Change *change) {
        FOREACH_IN_ARRAY (const Change, other, changes->items, changes->n_items)
                if (change_has_state(other) &&
                    streq(service_name(other->name).text, service_name(change->name).text))
                        return true;
        return false;
}

/* Will the rollout excuse the unit if it finds no machine? */
static bool may_lack_machine(const Changes *changes, const Change *change) {
        if (change->is_global)
                return !change_has_state(change);
        return change->is_stranded ||
               (change->workload != WORKLOAD_JOB && !change_has_state(change) &&
                has_placed_replica(changes, change));
}

/* Only the first start of a version waits for WaitFor= without a limit. */
static bool starts_new_version(const Change *change) {
        return change->kind == CHANGE_CONTENT && change->desired == JOB_STATE_LAUNCHED &&
               change->difference == UNIT_CHANGE_RESTART && !change_has_run(change) &&
               !change->why_unplaced;
}

static int check_change(const Changes *changes, const Change *change, Diag *diag) {
        if (change->why_unplaced && !may_lack_machine(changes, change))
                return diag_set(diag, -EBUSY, "%s fits on no machine: %s", change->name,
                                change->why_unplaced);
        if (change->unfinished_job)
                return diag_set(
                        diag, -EBUSY,
                        "%s waits for the job %s, which has not succeeded; see: fleetctl why %s",
                        change->name, change->unfinished_job, change->unfinished_job);
        if (change->why_waits && starts_new_version(change))
                return diag_set(diag, -EBUSY, "the new version of %s could not start: it %s",
                                change->name, change->why_waits);
        return 0;
}

int obstacles_check(Client *client, Intent *intent, Diag *diag) {
        _cleanup_(strlist_done) StrList warnings = { 0 };
        const Changes *changes = &intent->changes;

        forecast_placement(client, intent);
        wait_for_find_hints(&intent->changes, &intent->cluster, &warnings);
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (check_change(changes, change, diag) < 0)
                        return -EBUSY;
        return 0;
}
