/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the contents that a rollback returns to, and prints the destination. Each function fills in
 * `intent->cluster`, and `intent->folder` with existing units, which keep their desired states. The
 * caller pins their secrets. Each returns 0, or a negative errno with a message. */

#include "fleetctl/plan/intent.h"
#include "fleetctl/units/found.h"

/* Find the destination for the units in `found`, from their versions and --to. */
[[nodiscard]] int rollback_find_units(const Cli *cli, const Found *found, Intent *intent,
                                      Diag *diag);

/* Find the destination for --set, from the set's releases and --release. Sets `intent->release`, unless
 * the last apply has recorded none. With --exact, the folder is the whole release, and `intent->gone`
 * has the set's other units. */
[[nodiscard]] int rollback_find_set(const Cli *cli, Intent *intent, Diag *diag);

/* Warn that later releases and versions may be missing, if the store was restored after `made_s`,
 * the time when the rollback's destination was made. */
void rollback_warn_of_restore(Client *client, uint64_t made_s);

/* Add a unit of the cluster to `intent->folder`, with `file` as its new content. */
static inline void rollback_want(Intent *intent, const Unit *unit, const UnitFile *file) {
        folder_add(&intent->folder, unit->name, unit->name, file, unit_desired(unit));
}

/* A rollback never runs a job. The job of a complete release has succeeded before, so the failure of a
 * later version of it must not hold up the units that wait for it. */
static inline bool rollback_counts_as_run(const Change *change, bool is_complete) {
        if (change->workload != WORKLOAD_JOB || !change_needs_request(change))
                return false;
        return change->former_workload != WORKLOAD_JOB ||
               (is_complete && change_has_failed(change));
}
