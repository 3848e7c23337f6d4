/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/snapshot.h"

#include "lib/unit/quadlet.h"

int snapshot_read(Client *client, const StrList *prefixes, Snapshot *ret_snapshot, Diag *diag) {
        const ListScope scope = { .units = prefixes };
        Page *units = &ret_snapshot->units;
        int r = client_list(client, LIST_UNITS_TO_CHANGE, scope, units, diag);

        if (r == 0)
                r = client_list(client, LIST_STATES, scope, &ret_snapshot->states, diag);
        if (r < 0)
                return r;

        ret_snapshot->is_whole = !prefixes;
        return units->n_units > 0 && !units->units[0].name
                       ? diag_set(diag, -EBADMSG, "fleet listed a unit without a name")
                       : 0;
}

void snapshot_done(Snapshot *snapshot) {
        page_done(&snapshot->units);
        page_done(&snapshot->states);
}

const Unit *snapshot_unit(const Snapshot *snapshot, const char *name) {
        return page_find_unit(&snapshot->units, name);
}

const Unit *snapshot_unit_meant(const Snapshot *snapshot, const char *name) {
        const Unit *unit = snapshot_unit(snapshot, name);
        const char *other_name;
        QuadletName room;

        for (size_t i = 0; !unit && (other_name = quadlet_other_name(name, i, &room)); i++)
                unit = snapshot_unit(snapshot, other_name);
        return unit;
}

/* With a verdict pending, it has lost its machine during an update, and moves once that has ended. */
bool snapshot_is_stranded(const Snapshot *snapshot, const Unit *unit) {
        return unit && unit->machine_id && unit->why && unit->healthy_ms == 0 &&
               !states_find(&snapshot->states, unit->name, NULL);
}

JobState unit_desired(const Unit *unit) {
        JobState state = unit && unit->desired_state ? job_state_from_string(unit->desired_state)
                                                     : JOB_STATE_INACTIVE;

        return state < 0 ? JOB_STATE_INACTIVE : state;
}
