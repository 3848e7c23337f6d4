/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: units that leave this machine together stop in the reverse of their start order. A
 * unit may stop once its successor runs, but successors come up in the start order, and systemd
 * cannot order stops that are requested one after the other. So a unit keeps running until the
 * units that start after it are down. */

#include "agent/feature-table.h"
#include "agent/moves/wait.h"
#include "lib/base/text.h"

/* A unit that runs here, and is no longer scheduled here. */
typedef struct Leaving {
        ListNode node; /* in leaving_units_of() */
        AgentUnit *unit;
        const struct Leaving *later; /* whose stop it waits for, or NULL */
} Leaving;

DEFINE_AGENT_STATE(leaving_units_of, List, stop_order_feature)
DEFINE_UNIT_OBJECT(leaving, Leaving, stop_order_feature)

static void leaving_free(AgentUnit *unit) {
        Leaving *leaving = TAKE(*leaving_slot(unit));

        if (!leaving)
                return;
        list_remove(&leaving->node);
        FOREACH_IN_LIST (Leaving, earlier, leaving_units_of(unit->agent), node)
                if (earlier->later == leaving) {
                        earlier->later = NULL;
                        agent_mark_work(earlier->unit);
                }
        free(leaving);
}

/* Without memory, the unit stops in any order. */
static void leaving_new(AgentUnit *unit) {
        Leaving *leaving = calloc(1, sizeof(*leaving));

        if (!leaving)
                return;
        leaving->unit = unit;
        list_append(leaving_units_of(unit->agent), &leaving->node);
        *leaving_slot(unit) = leaving;
}

static bool starts_after(const AgentUnit *later, const AgentUnit *earlier) {
        return text_has_word(host_unit_related(agent_host_unit(later), HOST_AFTER),
                             earlier->name) ||
               text_has_word(host_unit_related(agent_host_unit(earlier), HOST_BEFORE), later->name);
}

/* The stop of a unit takes along those that need it, before their own turn. */
static bool stops_first(const AgentUnit *unit, const AgentUnit *other) {
        return starts_after(unit, other) ||
               (text_has_word(host_unit_related(agent_host_unit(unit), HOST_NEEDS), other->name) &&
                !starts_after(other, unit));
}

/* In a cycle, one of them has to stop first. */
static bool waits_for(const Leaving *leaving, const Leaving *other) {
        while (leaving && leaving != other)
                leaving = leaving->later;
        return leaving;
}

const AgentUnit *agent_await_later_stop(const AgentUnit *unit) {
        Leaving *own = leaving_of(unit);

        if (!own)
                return NULL;
        own->later = NULL;
        FOREACH_IN_LIST (const Leaving, other, leaving_units_of(unit->agent), node)
                if (stops_first(other->unit, unit) && !other->unit->is_stuck &&
                    !waits_for(other, own)) {
                        own->later = other;
                        return other->unit;
                }
        return NULL;
}

static void stop_order_planned(AgentUnit *unit, AgentStep step) {
        if (step == AGENT_STEP_KEEP && !leaving_of(unit))
                leaving_new(unit);
        else if (agent_assignment(unit) || unit->is_stuck || !agent_unit_is_running(unit))
                leaving_free(unit);
}

const AgentFeature stop_order_feature = {
        .unit_bytes = sizeof(Leaving *),
        .agent_bytes = sizeof(List),
        .planned = stop_order_planned,
        .free = leaving_free,
};
