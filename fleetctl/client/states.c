/* SPDX-License-Identifier: Apache-2.0 */

/* Searches a sorted list of states. */

#include "fleetctl/client/client.h"
#include "lib/base/collections/array.h"
#include "lib/model/entity/state-health.h"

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
