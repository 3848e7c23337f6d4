/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a start waits while a unit that is to stop or change still has one of its ports. */

#include "lib/unit/options/ports.h"

#include "agent/units/units.h"
#include "lib/unit/activation.h"

constexpr uint64_t PORTS_POLL_US = US_PER_S;

DEFINE_UNIT_STATE(awaits_port, bool, ports_feature)

typedef struct PortUser {
        Ports ports;
        char *activated; /* owned: the unit that this one activates, or NULL */
} PortUser;

static void port_user_done(PortUser *user) {
        ports_done(&user->ports);
        free(user->activated);
}

static bool has_ports(const AgentUnit *unit, PortUser *ret_user) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return agent_unit_read(unit, &file) == 0 &&
               ports_read(&ret_user->ports, file, unit->name) == 0 &&
               ret_user->ports.n_ranges > 0 &&
               unit_activates(file, unit->name, &ret_user->activated) == 0;
}

/* Does a running unit that is due to stop or change still hold a port of `unit`? The leader reassigns a
 * port without waiting for the stop. Running units never wait, so there is no deadlock. */
static bool port_is_held(const AgentUnit *unit) {
        _cleanup_(port_user_done) PortUser wanted = { 0 };

        if (agent_unit_is_running(unit) || !has_ports(unit, &wanted))
                return false;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node) {
                _cleanup_(port_user_done) PortUser held = { 0 };

                if ((!agent_assignment(other) ||
                     other->done_generation < other->assignment.generation) &&
                    agent_unit_is_running(other) && has_ports(other, &held) &&
                    ports_clash(&wanted.ports, &held.ports, NULL) &&
                    !ports_come_from_socket(&wanted.ports, unit->name, held.activated) &&
                    !ports_come_from_socket(&held.ports, other->name, wanted.activated))
                        return true;
        }
        return false;
}

static AgentStep ports_filter(AgentUnit *unit, AgentStep step) {
        if (step != AGENT_STEP_START)
                return step;
        *awaits_port(unit) = port_is_held(unit);
        if (!*awaits_port(unit))
                return step;
        agent_mark_state(unit);
        timer_set_in(unit->agent->loop, &unit->retry, PORTS_POLL_US);
        return AGENT_STEP_DEFER;
}

static void ports_report(const AgentUnit *unit, StateRecord *state) {
        if (!state->waits && *awaits_port(unit) &&
            unit->done_generation < unit->assignment.generation)
                state->waits = "waits for another unit to give up its port or container name";
}

const AgentFeature ports_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(bool),
        .filter = ports_filter,
        .report = ports_report,
};
