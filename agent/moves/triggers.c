/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: the order in which a socket or path (a trigger) and its service leave this machine.
 *
 *   both successors work --> the trigger stops --> the service stops
 *
 * A waiting connection would start a service again that has stopped before its socket. Neither stops
 * while the other still serves: if the move is taken back, systemd cannot start a socket again without
 * a stop of its service.
 *
 * Timers have no part in this: they stop before their successors start (agent/units/timer.c). */

#include "agent/moves/wait.h"
#include "agent/units/units.h"
#include "lib/unit/quadlet.h"

/* A unit that is to be decided on again after the next decision on `awaited`. */
typedef struct Waiter {
        ListNode node; /* in waiters_of() */
        AgentUnit *unit;
        const AgentUnit *awaited;
        AgentObject object;
} Waiter;

DEFINE_AGENT_STATE(waiters_of, List, triggers_feature)
DEFINE_UNIT_OBJECT(waiter, Waiter, triggers_feature)

static void waiter_free(AgentUnit *unit) {
        if (!waiter_of(unit))
                return;
        list_remove(&waiter_of(unit)->node);
        free(waiter_detach(unit));
}

static void await_unit(AgentUnit *unit, const AgentUnit *awaited) {
        Waiter *waiter = malloc(sizeof(*waiter));

        waiter_free(unit);
        if (!waiter) {
                agent_retry_later(unit);
                return;
        }
        *waiter = (Waiter){ .unit = unit, .awaited = awaited };
        list_append(waiters_of(unit->agent), &waiter->node);
        waiter_attach(unit, waiter);
}

static void end_waits(AgentUnit *unit) {
        waiter_free(unit);
        FOREACH_IN_LIST_SAFE (Waiter, waiter, waiters_of(unit->agent), node)
                if (waiter->awaited == unit) {
                        agent_mark_work(waiter->unit);
                        waiter_free(waiter->unit);
                }
}

bool agent_listens_for(const AgentUnit *trigger, const AgentUnit *service) {
        return !agent_unit_has_type(trigger, ".timer") && agent_needs_is_trigger(trigger, service);
}

static bool serves_until_replaced(const AgentUnit *unit) {
        return agent_progress(agent_unit_active(unit)) > 0 &&
               !agent_unit_has_type(unit, ".timer") &&
               unit->assignment_state == AGENT_ASSIGNMENT_NONE && !agent_unit_is_let_go(unit) &&
               !(agent_wait(unit) && agent_wait(unit)->is_relieved);
}

const AgentUnit *agent_old_trigger(const AgentUnit *service) {
        return agent_needs_find_trigger(service, serves_until_replaced);
}

const AgentUnit *agent_await_old_service(AgentUnit *unit) {
        const AgentUnit *service = agent_unit_has_type(unit, ".socket") ? agent_socket_service(unit)
                                                                        : NULL;

        /* A oneshot is never up. Its socket must close, or one run would follow another. */
        if (!service || agent_progress(agent_unit_active(service)) < 2 ||
            service->bar != AGENT_BAR_NONE || !serves_until_replaced(service))
                return NULL;
        await_unit(unit, service);
        return service;
}

/* Is it a socket or path that is about to stop? In a shutdown, those stop only after fleetd. */
static bool is_closing(const AgentUnit *trigger) {
        return agent_unit_is_let_go(trigger) && agent_unit_is_running(trigger) &&
               !trigger->is_stuck && !agent_unit_has_type(trigger, ".timer") &&
               !trigger->agent->is_shutdown;
}

static AgentStep triggers_filter(AgentUnit *unit, AgentStep step) {
        const AgentUnit *trigger;

        if ((step != AGENT_STEP_STOP && step != AGENT_STEP_UNLOAD) || agent_assignment(unit) ||
            unit->bar != AGENT_BAR_NONE)
                return step;
        if (!agent_unit_has_type(unit, ".service") && quadlet_kind(unit->name) != QUADLET_CONTAINER)
                return step;
        trigger = agent_needs_find_trigger(unit, is_closing);
        if (!trigger)
                return step;
        await_unit(unit, trigger);
        return AGENT_STEP_DEFER;
}

static void triggers_planned(AgentUnit *unit, AgentStep step) {
        (void)step;
        end_waits(unit);
}

const AgentFeature triggers_feature = {
        .agent_bytes = sizeof(List),
        .planned = triggers_planned,
        .filter = triggers_filter,
        .free = end_waits,
};
