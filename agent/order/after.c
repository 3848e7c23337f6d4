/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: honours After= and Before= if fleet has not yet sent the start of the earlier unit to
 * systemd, because that unit is loaded, pulls an image, or waits for something. systemd
 * orders only the starts that it knows of. So the agent defers the later unit until the earlier
 * unit's start is under way, or its request has ended. As in systemd, a service comes after its socket.
 *
 * An order is no requirement, so the wait must not cause an outage. It has the time limit of WaitFor=.
 * A unit that is updated, reverted or restarted does not wait at all: its process has been stopped by
 * then. */

#include <stdio.h>

#include "agent/core/step.h"
#include "agent/order/order.h"
#include "agent/units/units.h"
#include "lib/model/readiness.h"
#include "lib/unit/needs.h"

/* A unit whose start is pending, and that has Before=, waits for an earlier unit, or must not wait. */
typedef struct After {
        ListNode node; /* in waiting_of(), while `earlier` is set */
        AgentUnit *unit;
        const AgentUnit *earlier; /* the unit that it waits for, or NULL */
        LoopTimer limit;          /* time limit of the wait, from its beginning */
        bool is_exempt;           /* it does not wait, or no longer */
        StrList later;            /* the names in its Before= */
        char text[AGENT_WAIT_TEXT_BYTES];
        AgentObject object;
} After;

DEFINE_AGENT_STATE(waiting_of, List, after_feature)
DEFINE_UNIT_STATE(knows_later_of, bool, after_feature)
DEFINE_UNIT_OBJECT(after, After, after_feature)

/* Is the unit's start still to come, and not in one batch with that of `later`, which may be NULL?
 * Without the store, only units of the schedule on disk start. */
static bool is_yet_to_start(const AgentUnit *unit, const AgentUnit *later) {
        return agent_unit_is_to_run(unit) && !agent_unit_is_done(unit) &&
               agent_progress(agent_unit_active(unit)) == 0 && !agent_starts_with(unit, later) &&
               (!unit->agent->recall || unit->origin == AGENT_ORIGIN_DISK);
}

static void on_limit(LoopTimer *timer);

/* Returns the unit's After, which is created if need be; NULL if memory runs out. */
static After *after_get(AgentUnit *unit) {
        After *after = after_of(unit);

        if (after)
                return after;
        after = malloc(sizeof(*after));
        if (!after)
                return NULL;
        *after = (After){ .unit = unit, .limit.fn = on_limit };
        after_attach(unit, after);
        return after;
}

/* Reads Before= once the unit's content has been fetched. After an error, the unit has none. */
static void read_later(AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList later = { 0 };
        const AgentOp *op = unit->op;

        if (agent_unit_has_content(unit))
                (void)agent_unit_read(unit, &file);
        else if (op && op->text && op->generation == unit->assignment.generation)
                (void)unit_file_parse(op->text, op->n_bytes, &file, NULL);
        else
                return;
        *knows_later_of(unit) = true;
        if (file && unit_needs_before(file, unit->name, &later) == 0 && later.n_items > 0 &&
            after_get(unit))
                (void)strlist_copy(&later, &after_of(unit)->later);
}

static void forget_later(AgentUnit *unit) {
        *knows_later_of(unit) = false;
        if (after_of(unit))
                strlist_done(&after_of(unit)->later);
}

static bool names_later(AgentUnit *unit, const AgentUnit *later) {
        if (!*knows_later_of(unit) && agent_unit_is_to_run(unit) && !agent_unit_is_done(unit))
                read_later(unit);
        return after_of(unit) && unit_is_among(&after_of(unit)->later, later->name);
}

/* Does `unit` wait for `other`, directly or not? Used to avoid cycles, which are left to systemd. */
static bool waits_for(const AgentUnit *unit, const AgentUnit *other) {
        while (unit && unit != other)
                unit = after_of(unit) ? after_of(unit)->earlier : NULL;
        return unit;
}

/* A socket in the batch is not deferred again while its service is down (agent/units/socket.c). */
static bool is_late_socket(const AgentUnit *unit) {
        return agent_unit_has_type(unit, ".socket") && is_yet_to_start(unit, NULL) &&
               !unit->is_gathered;
}

/* Finds a unit that must start before this one and has not yet. NULL if none, or on a read error. */
static const AgentUnit *find_earlier(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        const AgentUnit *listener = agent_needs_find_trigger(unit, is_late_socket);

        if (listener && agent_socket_service(listener) == unit && !waits_for(listener, unit))
                return listener;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node)
                if (names_later(other, unit) && is_yet_to_start(other, unit) &&
                    !waits_for(other, unit))
                        return other;
        /* Requisite= counts too: it fails unless systemd already has the other unit's start job. */
        if (agent_unit_read(unit, &file) < 0 || unit_needs_after(file, unit->name, &names) < 0 ||
            unit_read_words(file, "Unit", "Requisite", unit->name, &names) < 0)
                return NULL;
        for (size_t i = 0; i < names.n_items; i++) {
                _cleanup_(freep) char *owner = host_resolve_alias(unit->agent->host,
                                                                  names.items[i]);
                const AgentUnit *other = agent_find_meant(unit->agent, owner ?: names.items[i]);

                if (other && is_yet_to_start(other, unit) && !waits_for(other, unit))
                        return other;
        }
        return NULL;
}

static void end_wait(After *after) {
        if (!TAKE(after->earlier))
                return;
        list_remove(&after->node);
        agent_mark_state(after->unit);
}

static void release(After *after) {
        end_wait(after);
        agent_mark_work(after->unit);
}

static void on_limit(LoopTimer *timer) {
        After *after = container_of(timer, After, limit);

        after->is_exempt = true;
        release(after);
}

static void after_clear(AgentUnit *unit) {
        forget_later(unit);
        if (!after_of(unit))
                return;
        list_remove(&after_of(unit)->node);
        timer_clear(&after_of(unit)->limit);
        free(after_detach(unit));
}

static void after_planned(AgentUnit *unit, AgentStep) {
        if (after_of(unit))
                end_wait(after_of(unit));
}

/* If memory runs out, the unit starts without waiting. */
static AgentStep after_filter(AgentUnit *unit, AgentStep step) {
        const AgentUnit *earlier;
        After *after;

        if (step != AGENT_STEP_START || (after_of(unit) && after_of(unit)->is_exempt))
                return step;
        earlier = find_earlier(unit);
        after = earlier ? after_get(unit) : NULL;
        if (!after)
                return step;

        if (!timer_is_set(&after->limit))
                timer_set_in(unit->agent->loop, &after->limit,
                             WAIT_FOR_LIMIT_S * (uint64_t)US_PER_S);
        after->earlier = earlier;
        (void)snprintf(after->text, sizeof(after->text), "waits for %s, which starts before it",
                       earlier->name);
        list_append(waiting_of(unit->agent), &after->node);
        agent_mark_state(unit);
        return AGENT_STEP_DEFER;
}

static void release_later(const AgentUnit *unit) {
        FOREACH_IN_LIST_SAFE (After, after, waiting_of(unit->agent), node)
                if (after->earlier == unit)
                        release(after);
}

static void after_check(const AgentUnit *unit) {
        if (!is_yet_to_start(unit, NULL))
                release_later(unit);
}

/* The earlier unit's start may have been gathered in the last turn (together.c). */
static void after_turn(Agent *agent) {
        FOREACH_IN_LIST_SAFE (After, after, waiting_of(agent), node)
                if (agent_starts_with(after->earlier, NULL))
                        release(after);
}

static void after_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const bool is_waiting = after_of(unit) && timer_is_set(&after_of(unit)->limit);

        forget_later(unit);
        if (!agent_unit_is_to_run(unit))
                after_clear(unit);
        else if (!is_waiting && former->desired == JOB_STATE_LAUNCHED &&
                 former->generation != unit->assignment.generation && after_get(unit))
                after_of(unit)->is_exempt = true;
        after_check(unit);
}

static void after_on_host_unit(AgentUnit *unit, const HostUnit *) {
        after_check(unit);
}

static void after_request_done(AgentUnit *unit) {
        if (agent_unit_is_done(unit))
                after_clear(unit);
        after_check(unit);
}

static void after_report(const AgentUnit *unit, StateRecord *state) {
        if (after_of(unit) && after_of(unit)->earlier && !state->waits)
                state->waits = after_of(unit)->text;
}

static void after_free(AgentUnit *unit) {
        after_clear(unit);
        release_later(unit);
}

const AgentFeature after_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(bool),
        .agent_bytes = sizeof(List),
        .on_assignment = after_on_assignment,
        .on_host_unit = after_on_host_unit,
        .turn = after_turn,
        .planned = after_planned,
        .filter = after_filter,
        .request_done = after_request_done,
        .report = after_report,
        .close = after_clear,
        .free = after_free,
};
