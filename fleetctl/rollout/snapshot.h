/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The units of the cluster and their states, as they were read at one time. */

#include "fleetctl/client/client.h"
#include "lib/model/entity/state-health.h"

/* Units and their states. A zeroed snapshot is empty. */
typedef struct Snapshot {
        Page units;       /* sorted (sort_units()) */
        Page states;      /* sorted (sort_states()) */
        bool is_part;     /* has only the units that a folder depends on (scope_read()) */
        bool is_whole;    /* has all units of the cluster */
        uint64_t dated_s; /* when intent_choose_canaries() added facts to the states; or 0 */
} Snapshot;

/* Read at least the units whose names begin with one of `prefixes`, or all if it is NULL. Returns 0, or
 * a negative errno with a message. The caller calls snapshot_done(), even after an error. */
[[nodiscard]] int snapshot_read(Client *client, const StrList *prefixes, Snapshot *ret_snapshot,
                                Diag *diag);

/* Free both lists. */
void snapshot_done(Snapshot *snapshot);

/* The unit of this name, or NULL. */
const Unit *snapshot_unit(const Snapshot *snapshot, const char *name);

/* Like snapshot_unit(), but "db.service" also finds db.container. */
const Unit *snapshot_unit_meant(const Snapshot *snapshot, const char *name);

/* May its last request be waiting to start first? `unit` may be NULL. */
static inline bool unit_may_be_held(const Unit *unit) {
        return unit && unit->machine_id && unit->why;
}

/* Is the unit, which may be NULL, on a machine that is away, and has the leader found it no other? */
bool snapshot_is_stranded(const Snapshot *snapshot, const Unit *unit);

/* The desired state of a unit; inactive for NULL, or if it is not known. */
JobState unit_desired(const Unit *unit);
