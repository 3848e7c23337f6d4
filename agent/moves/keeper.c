/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/moves/keeper.h"

#include "agent/moves/moves.h"
#include "agent/units/units.h"

/* A unit that is to be decided on again when `awaited` may no longer keep it. */
typedef struct Waiter {
        ListNode node; /* in waiters_of() */
        AgentUnit *unit;
        const AgentUnit *awaited;
        AgentObject object;
} Waiter;

DEFINE_AGENT_STATE(waiters_of, List, keeper_feature)
DEFINE_UNIT_OBJECT(waiter, Waiter, keeper_feature)

/* Waiting */

static void waiter_free(AgentUnit *unit) {
        if (!waiter_of(unit))
                return;
        list_remove(&waiter_of(unit)->node);
        free(waiter_detach(unit));
}

const AgentUnit *keeper_await(AgentUnit *unit, const AgentUnit *awaited) {
        Waiter *waiter = awaited ? malloc(sizeof(*waiter)) : NULL;

        waiter_free(unit);
        if (waiter) {
                *waiter = (Waiter){ .unit = unit, .awaited = awaited };
                list_append(waiters_of(unit->agent), &waiter->node);
                waiter_attach(unit, waiter);
        } else if (awaited)
                agent_retry_later(unit);
        return awaited;
}

void keeper_release(const AgentUnit *unit) {
        /* A unit with needs may have been the link between a waiter and its keeper. */
        const bool is_link = agent_needs_names(unit);

        FOREACH_IN_LIST (Waiter, waiter, waiters_of(unit->agent), node)
                if (waiter->awaited == unit || is_link)
                        agent_mark_work(waiter->unit);
}

static void end_waits(AgentUnit *unit) {
        waiter_free(unit);
        FOREACH_IN_LIST_SAFE (Waiter, waiter, waiters_of(unit->agent), node)
                if (waiter->awaited == unit) {
                        agent_mark_work(waiter->unit);
                        waiter_free(waiter->unit);
                }
}

/* Dependencies */

static bool is_handed_over(const AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_NONE && agent_wait(unit);
}

static bool is_relieved(const AgentUnit *unit) {
        return agent_wait(unit) && agent_wait(unit)->is_relieved;
}

/* A oneshot is never up, so nothing stays for its run: on an open socket, one would follow another. */
static bool serves_until_replaced(const AgentUnit *unit) {
        return is_handed_over(unit) && !is_relieved(unit) && unit->bar == AGENT_BAR_NONE &&
               old_copy_progress(&agent_wait(unit)->copy, unit) == 2;
}

/* A timer uses no unit here: if it stayed for its service, it would fire on both machines. */
static void read_used(const AgentUnit *unit, WaitGroup *group) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const UnitNeeds *needs = agent_needs_names(unit);
        const DirectiveEffect effects = DIRECTIVE_PULLS | DIRECTIVE_AFTER | DIRECTIVE_BEFORE |
                                        DIRECTIVE_FOLLOWS | DIRECTIVE_STOPS;

        group->is_read = true;
        if (agent_unit_has_type(unit, ".timer"))
                return;
        if (needs)
                (void)strlist_copy(&needs->to_start, &group->used);
        if (agent_unit_read(unit, &file) < 0)
                return;
        (void)unit_read_named(file, effects, unit->name, &group->used);
        (void)unit_read_installed(file, effects, unit->name, &group->used);
        (void)unit_read_words(file, "X-Fleet", "MachineOf", unit->name, &group->used);
}

static WaitGroup *group_of(const AgentUnit *unit) {
        WaitGroup *group = &agent_wait(unit)->group;

        while (group->parent != group) {
                group->parent = group->parent->parent;
                group = group->parent;
        }
        return group;
}

static void join_used(const AgentUnit *unit) {
        const StrList *used = &agent_wait(unit)->group.used;

        for (size_t i = 0; i < used->n_items; i++) {
                const AgentUnit *other = agent_find_meant(unit->agent, used->items[i]);
                WaitGroup *own, *joined;

                if (!other || !is_handed_over(other))
                        continue;
                own = group_of(unit);
                joined = group_of(other);
                own->parent = joined;
                joined->keeper = joined->keeper ?: own->keeper;
        }
}

/* Groups the units that are handed over by their relations, in either direction and directly or not.
 * Files do not say which of two related units can work without the other. */
static void make_groups(const Agent *agent) {
        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node) {
                WaitGroup *group = is_handed_over(unit) ? &agent_wait(unit)->group : NULL;

                if (!group)
                        continue;
                if (!group->is_read)
                        read_used(unit, group);
                group->parent = group;
                group->keeper = serves_until_replaced(unit) ? unit : NULL;
                group->is_visited = false;
        }
        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node)
                if (is_handed_over(unit))
                        join_used(unit);
}

/* Returns a unit of the same group that has no working successor, or NULL. */
static const AgentUnit *find_related(const AgentUnit *unit) {
        return is_handed_over(unit) && !agent_unit_has_type(unit, ".timer") ? group_of(unit)->keeper
                                                                            : NULL;
}

/* Finds the keeper of a unit that systemd would stop with this one, directly or not. */
static const AgentUnit *find_dependent(const AgentUnit *unit) {
        const AgentUnit *keeper = NULL;

        for (const AgentUnit *other = agent_needs_next(unit->agent, NULL); other && !keeper;
             other = agent_needs_next(unit->agent, other)) {
                if (!unit_needs_stop_with(agent_needs_names(other), unit->name) ||
                    !is_handed_over(other) || agent_wait(other)->group.is_visited)
                        continue;
                agent_wait(other)->group.is_visited = true;
                if (!is_relieved(other))
                        return other;
                keeper = find_dependent(other) ?: find_related(other);
        }
        return keeper;
}

const AgentUnit *keeper_await_dependency(AgentUnit *unit) {
        make_groups(unit->agent);
        return keeper_await(unit, find_dependent(unit) ?: find_related(unit));
}

static const AgentUnit *find_user(const AgentUnit *unit) {
        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node)
                if (serves_until_replaced(other) &&
                    unit_is_among(&agent_wait(other)->group.used, unit->name))
                        return other;
        return NULL;
}

const AgentUnit *keeper_await_user(AgentUnit *unit) {
        make_groups(unit->agent);
        return keeper_await(unit, find_dependent(unit) ?: find_user(unit));
}

/* Only systemd knows all the ways in which one unit starts another, so any unit counts. */
const AgentUnit *keeper_await_fellow(AgentUnit *unit) {
        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node) {
                const AgentWait *wait = agent_wait(other);

                if (serves_until_replaced(other) &&
                    (!registry_follow_is_synced(&wait->follow) ||
                     streq_optional(wait->machine, agent_wait(unit)->machine)))
                        return keeper_await(unit, other);
        }
        return NULL;
}

/* While a unit is kept, only keeper_release() wakes others. Two waiters would wake each other. */
static void keeper_planned(AgentUnit *unit, AgentStep step) {
        if (step != AGENT_STEP_KEEP)
                end_waits(unit);
}

const AgentFeature keeper_feature = {
        .phase = AGENT_PHASE_OBSERVE,
        .agent_bytes = sizeof(List),
        .planned = keeper_planned,
        .free = end_waits,
};
