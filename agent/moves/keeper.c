/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/moves/keeper.h"

#include "agent/units/units.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

/* A unit that is to be decided on again when `awaited` may no longer keep it. */
typedef struct Waiter {
        ListNode node; /* Keepers.waiters */
        AgentUnit *unit;
        const AgentUnit *awaited;
        AgentObject object;
} Waiter;

typedef struct Keepers {
        List waiters;
        uint32_t n_with_handlers; /* units for which keeper_has_handlers() is true */
        uint32_t search;          /* the number of the present search, for AgentWait.visited_in */
} Keepers;

DEFINE_AGENT_STATE(keepers_of, Keepers, keeper_feature)
DEFINE_UNIT_STATE(has_handlers_of, bool, keeper_feature)
DEFINE_UNIT_OBJECT(waiter, Waiter, keeper_feature)

static bool is_service(const AgentUnit *unit) {
        return agent_unit_has_type(unit, ".service") ||
               quadlet_kind(unit->name) == QUADLET_CONTAINER;
}

/* Waiting */

static void waiter_free(AgentUnit *unit) {
        if (!waiter_of(unit))
                return;
        list_remove(&waiter_of(unit)->node);
        free(waiter_detach(unit));
}

/* Returns `awaited`, which may be NULL. */
static const AgentUnit *await_unit(AgentUnit *unit, const AgentUnit *awaited) {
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
        return await_unit(unit, find_dependent(unit) ?: find_needed(unit));
}

/* Only systemd knows all the ways in which one unit starts another, so any unit counts. */
const AgentUnit *keeper_await_fellow(AgentUnit *unit) {
        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node) {
                const AgentWait *wait = agent_wait(other);

                if (serves_until_replaced(other) &&
                    (!registry_follow_is_synced(&wait->follow) ||
                     streq_optional(wait->machine, agent_wait(unit)->machine)))
                        return await_unit(unit, other);
        }
        return NULL;
}

/* OnSuccess= and OnFailure=. A run counts until its unit is unloaded, because systemd reports its end
 * before the start of a handler. */

bool keeper_has_handlers(const AgentUnit *unit) {
        return *has_handlers_of(unit);
}

static void set_handlers(const AgentUnit *unit, bool has_handlers) {
        keepers_of(unit->agent)->n_with_handlers += (uint32_t)has_handlers - *has_handlers_of(unit);
        *has_handlers_of(unit) = has_handlers;
}

static bool is_oneshot_with_handlers(const UnitFile *file) {
        FOREACH_DIRECTIVE (directive, DIRECTIVE_ON_END)
                if (unit_file_has_any(file, "Unit", directive->name, NULL))
                        return unit_runs_once(file);
        return false;
}

static void note_handlers(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (unit->assignment_state != AGENT_ASSIGNMENT_NONE || !agent_unit_is_present(unit))
                set_handlers(unit, false);
        else if (agent_progress(agent_unit_active(unit)) == 1 && agent_unit_read(unit, &file) == 0)
                set_handlers(unit, is_oneshot_with_handlers(file));
}

/* Any idle service may be a handler, or be needed by one. Two that have run do not keep each other. */
static const AgentUnit *find_with_handlers(const AgentUnit *idle) {
        if (keepers_of(idle->agent)->n_with_handlers == 0 || keeper_has_handlers(idle) ||
            unit_name_is_template(idle->name) || !is_service(idle))
                return NULL;
        FOREACH_IN_MAP (const AgentUnit, other, &idle->agent->units, node)
                if (keeper_has_handlers(other))
                        return other;
        return NULL;
}

/* Sockets and paths. Timers stop before their successors start (agent/units/timer.c). */

static bool listens(const AgentUnit *unit) {
        return STREQ_ANY(strrchr(unit->name, '.'), ".path", ".socket") &&
               agent_unit_is_running(unit);
}

bool keeper_listens_for(const AgentUnit *trigger, const AgentUnit *service) {
        return listens(trigger) && agent_needs_is_trigger(trigger, service);
}

static bool runs_on(const AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_NONE && agent_unit_is_running(unit) &&
               !agent_unit_is_let_go(unit);
}

static bool is_open(const AgentUnit *trigger) {
        return listens(trigger) && runs_on(trigger);
}

const AgentUnit *keeper_await_trigger(AgentUnit *service) {
        return await_unit(service, find_with_handlers(service)
                                           ?: agent_needs_find_trigger(service, is_open));
}

/* In a shutdown, sockets and paths stop only after fleetd. */
static bool is_closing(const AgentUnit *trigger) {
        return listens(trigger) && agent_unit_is_let_go(trigger) && !trigger->is_stuck &&
               !trigger->agent->is_shutdown;
}

/* Exclusive services, which stop before any successor works */

static void close_triggers(const AgentUnit *service, bool (*counts)(const AgentUnit *trigger)) {
        for (AgentUnit *trigger; (trigger = agent_needs_find_trigger(service, counts));)
                agent_wait_is_over(trigger);
}

static bool is_at_work(const AgentUnit *unit) {
        return runs_on(unit) && agent_progress(agent_unit_active(unit)) == 1 &&
               !host_unit_is_restarting(agent_host_unit(unit)) && !agent_has_lock(unit);
}

static bool await_run(AgentUnit *job, AgentUnit *service) {
        if (job->job_kind == AGENT_JOB_NONE || !is_at_work(job))
                return false;
        close_triggers(job, runs_on);
        return await_unit(service, job);
}

/* Returns whether the service must wait for the run of a oneshot that would stop with it. If not,
 * its sockets are let go, since each connection would cancel its stop. */
static bool exclusive_must_wait(AgentUnit *service) {
        FOREACH_IN_MAP (AgentUnit, other, &service->agent->units, node)
                if (is_at_work(other) && !agent_needs_names(other))
                        (void)agent_needs_read(other);
        if (agent_needs_visit(service, await_run, service))
                return true;
        close_triggers(service, is_open);
        return false;
}

/* A waiting connection would start a service again that has stopped before its socket. */
static AgentStep keeper_filter(AgentUnit *unit, AgentStep step) {
        if ((step != AGENT_STEP_STOP && step != AGENT_STEP_UNLOAD) || agent_assignment(unit) ||
            unit->bar != AGENT_BAR_NONE)
                return step;
        if (!is_service(unit))
                return step;
        if (agent_has_lock(unit) && exclusive_must_wait(unit))
                return AGENT_STEP_DEFER;
        return await_unit(unit, agent_needs_find_trigger(unit, is_closing)) ? AGENT_STEP_DEFER
                                                                            : step;
}

/* While a unit is kept, only keeper_release() wakes others. Two waiters would wake each other. */
static void keeper_planned(AgentUnit *unit, AgentStep step) {
        note_handlers(unit);
        if (step != AGENT_STEP_KEEP)
                end_waits(unit);
}

static void keeper_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        (void)former;
        note_handlers(unit);
}

static void keeper_free(AgentUnit *unit) {
        set_handlers(unit, false);
        end_waits(unit);
}

const AgentFeature keeper_feature = {
        .unit_bytes = sizeof(bool),
        .agent_bytes = sizeof(Keepers),
        .on_assignment = keeper_on_assignment,
        .planned = keeper_planned,
        .filter = keeper_filter,
        .free = keeper_free,
};
