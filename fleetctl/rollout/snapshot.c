/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/rollout/snapshot.h"

#include "lib/base/collections/array.h"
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

static bool is_before(const void *state, const void *key) {
        return sort_states(state, key) < 0;
}

/* The index of the first state that does not sort before this name and machine. */
static size_t lower_bound(const Page *states, const char *name, const char *machine) {
        const UnitState key = { .name = name, .machine_id = machine };

        return sorted_position(&key, states->states, states->n_states, sizeof(key), is_before);
}

static bool is_of_unit(const Page *states, size_t i, const char *name) {
        return i < states->n_states && streq_optional(states->states[i].name, name);
}

const UnitState *states_of_unit(const Page *states, const char *name, size_t *ret_n_states) {
        size_t first = lower_bound(states, name, NULL), n = 0;

        while (is_of_unit(states, first + n, name))
                n++;
        *ret_n_states = n;
        return n > 0 ? &states->states[first] : NULL;
}

const UnitState *states_find(const Page *states, const char *name, const char *machine) {
        size_t i = lower_bound(states, name, machine);

        if (!is_of_unit(states, i, name))
                return NULL;
        if (machine)
                return streq_optional(states->states[i].machine_id, machine) ? &states->states[i]
                                                                             : NULL;
        for (size_t k = i; is_of_unit(states, k, name); k++)
                if (health_is_up(unit_state_health(&states->states[k], EXPECT_START).health))
                        return &states->states[k];
        return &states->states[i];
}

JobState unit_desired(const Unit *unit) {
        JobState state = unit && unit->desired_state ? job_state_from_string(unit->desired_state)
                                                     : JOB_STATE_INACTIVE;

        return state < 0 ? JOB_STATE_INACTIVE : state;
}
