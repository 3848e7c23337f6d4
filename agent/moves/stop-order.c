/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: units that leave this machine together stop in the reverse of their start order. A unit
 * may stop once it runs on its new machine, but the new copies come up in start order, and systemd
 * cannot order stops that are requested one after the other. So a unit keeps running until the units
 * that start after it are down. */

#include "agent/moves/moves.h"
#include "agent/moves/triggers.h"
#include "lib/base/text.h"

/* A unit that runs here, and is no longer scheduled here. */
typedef struct Leaving {
        ListNode node; /* in leaving_units_of() */
        AgentUnit *unit;
        const struct Leaving *later; /* the unit that must stop before this one, or NULL */
        bool is_taken_along;         /* must_precede(): systemd would stop it with `stopped` */
        AgentObject object;
} Leaving;

DEFINE_AGENT_STATE(leaving_units_of, List, stop_order_feature)
DEFINE_UNIT_OBJECT(leaving, Leaving, stop_order_feature)

static void leaving_free(AgentUnit *unit) {
        Leaving *leaving = leaving_detach(unit);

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

/* If memory runs out, the unit's stop is not ordered. */
static void leaving_new(AgentUnit *unit) {
        Leaving *leaving = calloc(1, sizeof(*leaving));

        if (!leaving)
                return;
        leaving->unit = unit;
        list_append(leaving_units_of(unit->agent), &leaving->node);
        leaving_attach(unit, leaving);
}

static bool is_related(const Leaving *leaving, HostRelation relation, const Leaving *other) {
        return text_has_word(host_unit_related(agent_host_unit(leaving->unit), relation),
                             other->unit->name);
}

static void mark_taken_along(Leaving *stopped) {
        stopped->is_taken_along = true;
        FOREACH_IN_LIST (Leaving, other, leaving_units_of(stopped->unit->agent), node)
                if (!other->is_taken_along && is_related(other, HOST_NEEDS, stopped))
                        mark_taken_along(other);
}

/* Must `first` be down before `stopped`, or a unit that systemd stops with it, may stop? False if
 * systemd stops `first` with it too, because systemd then orders these stops itself. */
static bool must_precede(const Leaving *first, Leaving *stopped) {
        const List *all = leaving_units_of(stopped->unit->agent);

        FOREACH_IN_LIST (Leaving, other, all, node)
                other->is_taken_along = false;
        mark_taken_along(stopped);
        if (first->is_taken_along)
                return false;
        FOREACH_IN_LIST (const Leaving, other, all, node)
                if (other->is_taken_along && (is_related(first, HOST_AFTER, other) ||
                                              is_related(other, HOST_BEFORE, first) ||
                                              is_related(first, HOST_UPHOLDS, other)))
                        return true;
        return false;
}

/* A unit that needs `other` also stops first if it can, so that its endpoint is withdrawn in time. */
static bool stops_first(Leaving *first, Leaving *other) {
        if (trigger_listens_for(other->unit, first->unit))
                return false;
        return trigger_listens_for(first->unit, other->unit) || must_precede(first, other) ||
               (is_related(first, HOST_NEEDS, other) && !must_precede(other, first));
}

/* Does `leaving` wait for `other`, directly or not? Used to avoid a cycle of waits. */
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
        FOREACH_IN_LIST (Leaving, other, leaving_units_of(unit->agent), node)
                if (stops_first(other, own) && !other->unit->is_stuck && !waits_for(other, own)) {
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
        .phase = AGENT_PHASE_DEFER,
        .agent_bytes = sizeof(List),
        .planned = stop_order_planned,
        .free = leaving_free,
};
