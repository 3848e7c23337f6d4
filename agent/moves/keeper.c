/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/moves/keeper.h"

#include "agent/units/units.h"

/* A unit that is to be decided on again when `awaited` may no longer keep it. */
typedef struct Waiter {
        ListNode node; /* Keepers.waiters */
        AgentUnit *unit;
        const AgentUnit *awaited;
        AgentObject object;
} Waiter;

typedef struct Keepers {
        List waiters;
        uint32_t search; /* the number of the present search, for AgentWait.visited_in */
} Keepers;

DEFINE_AGENT_STATE(keepers_of, Keepers, keeper_feature)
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
                list_append(&keepers_of(unit->agent)->waiters, &waiter->node);
                waiter_attach(unit, waiter);
        } else if (awaited)
                agent_retry_later(unit);
        return awaited;
}

void keeper_release(const AgentUnit *unit) {
        /* A unit with needs may have been the link between a waiter and its keeper. */
        const bool is_link = agent_needs_names(unit);

        FOREACH_IN_LIST (Waiter, waiter, &keepers_of(unit->agent)->waiters, node)
                if (waiter->awaited == unit || is_link)
                        agent_mark_work(waiter->unit);
}

static void end_waits(AgentUnit *unit) {
        waiter_free(unit);
        FOREACH_IN_LIST_SAFE (Waiter, waiter, &keepers_of(unit->agent)->waiters, node)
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
               agent_progress(agent_unit_active(unit)) == 2;
}

/* Marks a unit that is handed over. Returns false for others, or if this search has been there. */
static bool visit(const AgentUnit *unit, WaitSearch direction) {
        const uint32_t search = keepers_of(unit->agent)->search;

        if (!is_handed_over(unit) || agent_wait(unit)->visited_in[direction] == search)
                return false;
        agent_wait(unit)->visited_in[direction] = search;
        return true;
}

static const AgentUnit *find_needed(const AgentUnit *unit);

static const AgentUnit *find_among(const Agent *agent, const StrList *names) {
        const AgentUnit *keeper = NULL;

        for (size_t i = 0; !keeper && i < names->n_items; i++) {
                const AgentUnit *other = agent_find_meant(agent, names->items[i]);

                if (other)
                        keeper = serves_until_replaced(other) ? other : find_needed(other);
        }
        return keeper;
}

/* Finds a unit without a working successor among those that this one needs, wants or follows,
 * directly or not. A timer does not stay for its service, since it would fire on both machines. */
static const AgentUnit *find_needed(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList wanted = { 0 };
        const UnitNeeds *needs = agent_needs_names(unit);
        const AgentUnit *keeper;

        if (agent_unit_has_type(unit, ".timer") || !visit(unit, SEARCH_NEEDED))
                return NULL;
        keeper = needs ? find_among(unit->agent, &needs->to_start) : NULL;
        if (!keeper && agent_unit_read(unit, &file) == 0) {
                (void)unit_read_named(file, DIRECTIVE_PULLS, unit->name, &wanted);
                (void)unit_needs_after(file, unit->name, &wanted);
                (void)unit_read_words(file, "X-Fleet", "MachineOf", unit->name, &wanted);
        }
        return keeper ?: find_among(unit->agent, &wanted);
}

/* Finds the keeper of a unit that systemd would stop with this one, directly or not. */
static const AgentUnit *find_dependent(const AgentUnit *unit) {
        const AgentUnit *keeper = NULL;

        for (const AgentUnit *other = agent_needs_next(unit->agent, NULL); other && !keeper;
             other = agent_needs_next(unit->agent, other)) {
                if (!unit_needs_stop_with(agent_needs_names(other), unit->name) ||
                    !visit(other, SEARCH_DEPENDENTS))
                        continue;
                if (!is_relieved(other))
                        return other;
                keeper = find_dependent(other) ?: find_needed(other);
        }
        return keeper;
}

const AgentUnit *keeper_await_dependency(AgentUnit *unit) {
        keepers_of(unit->agent)->search++;
        return keeper_await(unit, find_dependent(unit) ?: find_needed(unit));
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
        .agent_bytes = sizeof(Keepers),
        .planned = keeper_planned,
        .free = end_waits,
};
