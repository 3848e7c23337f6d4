/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: why a launched unit is down, and whether it starts again.
 *
 * A unit is interrupted if it is stopped although no request says so: it is Exclusive and the lease is
 * uncertain, or its assignment is missing. systemd stops the units that need it, too. They start again
 * once that unit, their cause, is back. Jobs have their own rules (job.c).
 *
 * The store is often unreachable at that time, so the reason is also kept in a link (request-note.c).
 * A unit that was reported as up, is down and has no link went down while no daemon ran. If the guard
 * has stopped a unit that it needs, that counts as the cause.
 *
 * Another link names the request whose stop is in progress. If no daemon has seen that stop end, it is
 * repeated, so that the host can tell an exit status such as 143 from a failure. */

#include <inttypes.h>
#include <stdio.h>

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/text.h"
#include "lib/unit/oneshot.h"

static const char link_prefix[] = ".down=";
static const char stopping_prefix[] = ".stopping=";

/* The letters are written to the link. */
typedef enum Course {
        COURSE_UNKNOWN,
        COURSE_UP,
        COURSE_ENDED = 'e',      /* by itself */
        COURSE_STOPPED = 's',    /* by a job of systemd, which `apply` undoes */
        COURSE_BARRED = 'b',     /* with a cause that may not run here for now */
        COURSE_UNASSIGNED = 'u', /* with a cause that has lost its assignment */
} Course;

/* Requests are only compared for equality, so their low bits are enough. */
typedef struct StopNote {
        Course course;
        uint32_t request; /* of the unit's last assignment, even if that is deleted */
        char *needs; /* owned; as an earlier run has reported them, until it is up again; or NULL */
} StopNote;

/* A unit that waits for its cause, whose AgentUnit may be freed meanwhile. */
typedef struct Waiter {
        ListNode node; /* Stops.waiters */
        AgentUnit *unit;
        uint64_t cause; /* name_digest() */
        uint32_t cause_request;
        AgentObject object;
} Waiter;

typedef struct Stops {
        List waiters;
        bool has_recalled;
} Stops;

DEFINE_AGENT_STATE(stops_of, Stops, stop_note_feature)
DEFINE_UNIT_STATE(note_of, StopNote, stop_note_feature)
DEFINE_UNIT_OBJECT(waiter, Waiter, stop_note_feature)

static uint64_t name_digest(const AgentUnit *unit) {
        return text_digest(0, unit->name, strlen(unit->name));
}

static bool is_up(const AgentUnit *unit) {
        return agent_progress(agent_unit_active(unit)) > 0;
}

static void waiter_free(AgentUnit *unit) {
        Waiter *waiter = waiter_detach(unit);

        if (waiter)
                list_remove(&waiter->node);
        free(waiter);
}

/* Without memory, the unit stays down. */
static void waiter_add(AgentUnit *unit, uint64_t cause, uint32_t cause_request) {
        Waiter *waiter = malloc(sizeof(*waiter));

        if (!waiter)
                return;
        *waiter = (Waiter){ .unit = unit, .cause = cause, .cause_request = cause_request };
        list_append(&stops_of(unit->agent)->waiters, &waiter->node);
        waiter_attach(unit, waiter);
}

static void set_course(AgentUnit *unit, Course course, const AgentUnit *cause) {
        const uint32_t cause_request = cause ? note_of(cause)->request : 0;
        const uint64_t digest = cause ? name_digest(cause) : 0;
        StopNote *note = note_of(unit);
        char target[NOTE_LINK_BYTES];

        waiter_free(unit);
        if (cause)
                waiter_add(unit, digest, cause_request);
        if (course > COURSE_UP) {
                (void)snprintf(target, sizeof(target), "%c %" PRIu32 " %" PRIu64 " %" PRIu32,
                               (char)course, note->request, digest, cause_request);
                agent_link_write(unit, link_prefix, target);
        } else if (note->course > COURSE_UP)
                agent_link_write(unit, link_prefix, NULL);
        if (course == COURSE_UP)
                free(TAKE(note->needs));
        note->course = course;
}

/* Finding the cause */

static void add_units(const Agent *agent, const StrList *names, StrList *found) {
        for (size_t i = 0; i < names->n_items; i++) {
                _cleanup_(freep) char *resolved = host_resolve_alias(agent->host, names->items[i]);
                const AgentUnit *other = agent_find_meant(agent, resolved ?: names->items[i]);

                if (other && !unit_is_among(found, other->name))
                        (void)strlist_add(found, other->name);
        }
}

/* Only systemd knows the needs that lead through units which are not fleet's. */
static void add_related(const AgentUnit *unit, StrList *found) {
        const char *names = host_unit_related(agent_host_unit(unit), HOST_NEEDS)
                                    ?: note_of(unit)->needs;

        if (!names)
                return;
        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node)
                if (text_has_word(names, other->name))
                        (void)strlist_add_once(found, other->name);
}

/* Returns a unit that `counts` accepts, and whose PropagatesStopTo= has one of `names`; or NULL. */
static AgentUnit *find_stopper(const Agent *agent, const StrList *names,
                               bool (*counts)(const AgentUnit *other)) {
        if (agent->stats.n_locks == 0)
                return NULL;
        FOREACH_IN_MAP (AgentUnit, other, &agent->units, node) {
                _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
                _cleanup_(unit_file_freep) UnitFile *file = NULL;

                if (!agent_has_lock(other) || !counts(other) || agent_unit_read(other, &file) < 0 ||
                    unit_needs(file, other->name, &needs) < 0)
                        continue;
                for (size_t i = 0; i < names->n_items; i++)
                        if (unit_is_among(&needs.stops, names->items[i]))
                                return other;
        }
        return NULL;
}

/* Reads the files, because dependencies.c does not know the needs of all units that are down. */
AgentUnit *agent_find_needed(const AgentUnit *unit, bool (*counts)(const AgentUnit *other)) {
        _cleanup_(strlist_done) StrList found = { 0 };

        (void)strlist_add(&found, unit->name);
        for (size_t i = 0; i < found.n_items; i++) {
                _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                AgentUnit *other = agent_find(unit->agent, found.items[i]);

                if (other != unit && counts(other))
                        return other;
                if (agent_unit_read(other, &file) < 0 || unit_needs(file, other->name, &needs) < 0)
                        continue;
                add_units(unit->agent, &needs.to_start, &found);
                add_units(unit->agent, &needs.part_of, &found);
                add_related(other, &found);
        }
        return find_stopper(unit->agent, &found, counts);
}

static bool is_barred(const AgentUnit *unit) {
        return unit->bar != AGENT_BAR_NONE;
}

/* Not if a user has asked for its stop since. */
static bool has_lapsed(const AgentUnit *unit) {
        return agent_assignment(unit) && (agent_unit_is_to_run(unit) || agent_unit_is_done(unit)) &&
               agent_exclusive_has_lapsed(unit);
}

/* Is it Exclusive, and yet to come back? Until then, a start that pulls it in would fail. */
static bool is_pending(const AgentUnit *unit) {
        return agent_assignment(unit) && unit->assignment.exclusive_s > 0 && !unit->why &&
               (!agent_unit_is_done(unit) || !agent_exclusive_is_ready(unit));
}

bool agent_needs_barred(const AgentUnit *unit, bool is_adopted) {
        return (unit->agent->stats.n_locks > 0 && agent_find_needed(unit, is_barred)) ||
               (is_adopted && agent_find_needed(unit, has_lapsed));
}

bool agent_needs_pending(const AgentUnit *unit) {
        return agent_needs_barred(unit, false) || agent_find_needed(unit, is_pending);
}

/* Returns whether the unit now waits. One that is barred itself starts again in any case. */
static bool await_cause(AgentUnit *unit, AgentUnit *cause) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (!cause || cause == unit || !agent_unit_is_to_run(unit) || is_barred(unit) ||
            agent_unit_read(unit, &file) < 0 || unit_runs_once(file))
                return false;
        set_course(unit, agent_assignment(cause) ? COURSE_BARRED : COURSE_UNASSIGNED, cause);
        return true;
}

/* Starting again */

/* Is the interruption over? After `stop`, `unload` or `destroy`, the cause has another request. */
static bool may_return(const Waiter *waiter, const AgentUnit *cause) {
        return waiter->cause_request == note_of(cause)->request ||
               (note_of(waiter->unit)->course == COURSE_BARRED && agent_unit_is_to_run(cause));
}

/* May its start wait for is_pending() units? Not if it is Exclusive: two may need each other. */
static bool may_be_deferred(const AgentUnit *unit) {
        return waiter_of(unit) && unit->assignment.exclusive_s == 0;
}

static void waiter_decide(const Waiter *waiter, const AgentUnit *cause) {
        AgentUnit *unit = waiter->unit;

        if (!agent_unit_is_done(unit)) {
                if (may_be_deferred(unit))
                        agent_mark_work(unit);
                return;
        }
        if (!agent_assignment(cause) || !agent_unit_is_done(cause) || cause->why)
                return;
        if (is_up(unit))
                set_course(unit, COURSE_UP, NULL);
        else if (!may_return(waiter, cause))
                set_course(unit, COURSE_STOPPED, NULL);
        else {
                unit->done_generation = 0;
                unit->skips_jobs = true;
                agent_mark(unit);
        }
}

static void wake_waiters(const AgentUnit *cause) {
        const List *waiters = &stops_of(cause->agent)->waiters;

        if (is_pending(cause))
                return;
        for (ListNode *node = list_first(waiters), *next; node; node = next) {
                const Waiter *waiter = container_of(node, Waiter, node);

                next = list_next(waiters, node);
                if (waiter->cause == name_digest(cause))
                        waiter_decide(waiter, cause);
        }
}

/* What an earlier run has left */

void agent_stop_note_adopt(AgentUnit *unit, const StateRecord *state) {
        /* The host reads no relations of a unit that is down. */
        if (state->relations.needs && !note_of(unit)->needs)
                note_of(unit)->needs = strdup(state->relations.needs);
        /* A stopped unit has a link, unless it was started again before that could be reported. */
        if ((agent_progress(state->active) > 0 || state->is_stopped) &&
            note_of(unit)->course == COURSE_UNKNOWN)
                note_of(unit)->course = COURSE_UP;
}

static void recall_link(AgentUnit *unit) {
        StopNote *note = note_of(unit);
        char target[NOTE_LINK_BYTES], *rest;
        uint64_t cause;

        if (!agent_link_read(unit, link_prefix, target))
                return;
        if (!agent_unit_is_to_run(unit) || strtoull(target + 1, &rest, 10) != note->request) {
                agent_link_write(unit, link_prefix, NULL);
                return;
        }
        note->course = (Course)target[0];
        cause = strtoull(rest, &rest, 10);
        if (cause != 0)
                waiter_add(unit, cause, (uint32_t)strtoull(rest, NULL, 10));
        if (note->course != COURSE_ENDED && unit->origin == AGENT_ORIGIN_EARLIER_RUN)
                host_adopt_stop(unit->agent->host, unit->name);
        agent_mark_state(unit);
}

/* Runs before the first decision, which would hide what the guard has done. */
static void stop_note_turn(Agent *agent) {
        if (stops_of(agent)->has_recalled || !agent_can_decide(agent))
                return;
        stops_of(agent)->has_recalled = true;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                recall_link(unit);
                if (agent_unit_is_to_run(unit) && !is_up(unit) && !waiter_of(unit) &&
                    (note_of(unit)->course == COURSE_UP || !agent_unit_is_done(unit)))
                        (void)await_cause(unit, agent_find_needed(unit, has_lapsed));
        }
}

/* Hooks */

static void stop_note_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const uint64_t request = agent_request(&unit->assignment);

        if (former->generation > 0 && agent_request(former) != request)
                set_course(unit, COURSE_UNKNOWN, NULL);
        if (request > 0)
                note_of(unit)->request = (uint32_t)request;
}

static void note_down(AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        /* If this daemon has hung, the guard was first. */
        if (unit->agent->stats.n_locks > 0 && await_cause(unit, agent_find_needed(unit, is_barred)))
                return;
        set_course(unit, host_unit && host_unit->was_stopped ? COURSE_STOPPED : COURSE_ENDED, NULL);
}

static bool stop_note_update(AgentUnit *unit) {
        wake_waiters(unit);
        if (waiter_of(unit) || !agent_unit_is_to_run(unit) || !agent_unit_is_done(unit))
                return true;
        if (is_up(unit))
                set_course(unit, COURSE_UP, NULL);
        else if (note_of(unit)->course == COURSE_UP)
                note_down(unit);
        return true;
}

static bool is_to_stay_down(const AgentUnit *unit) {
        return agent_assignment(unit) && !agent_assignment_starts(&unit->assignment);
}

static bool has_failed_in_unseen_stop(const AgentUnit *unit) {
        return is_to_stay_down(unit) && streq(agent_unit_active(unit), "failed") &&
               agent_link_has_generation(unit, stopping_prefix, agent_request(&unit->assignment));
}

static AgentStep stop_note_filter(AgentUnit *unit, AgentStep step) {
        if (step == AGENT_STEP_DONE && has_failed_in_unseen_stop(unit)) {
                host_adopt_stop(unit->agent->host, unit->name);
                return AGENT_STEP_STOP;
        }
        if (step == AGENT_STEP_START && may_be_deferred(unit) &&
            await_cause(unit, agent_find_needed(unit, is_pending)))
                return AGENT_STEP_DEFER;
        return step;
}

static int stop_note_begin(AgentOp *op) {
        if (op->step == AGENT_STEP_STOP && is_to_stay_down(op->unit) &&
            agent_unit_is_running(op->unit))
                agent_link_write_generation(op->unit, stopping_prefix,
                                            agent_request(&op->unit->assignment));
        if (agent_step_starts(op->step))
                set_course(op->unit, COURSE_UNKNOWN, NULL);
        else if (op->step == AGENT_STEP_STOP &&
                 (is_barred(op->unit) || !agent_assignment(op->unit)))
                (void)agent_needs_visit(op->unit, await_cause, op->unit);
        return 0;
}

static bool stop_note_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        if (outcome != AGENT_UNSETTLED &&
            (step == AGENT_STEP_STOP || step == AGENT_STEP_DONE || step == AGENT_STEP_FORGET))
                agent_link_write(unit, stopping_prefix, NULL);
        if (step != AGENT_STEP_DONE)
                return false;
        /* The request is done without a step, so no further decision on the unit follows. */
        if (is_up(unit) && agent_unit_is_to_run(unit))
                set_course(unit, COURSE_UP, NULL);
        wake_waiters(unit);
        return false;
}

static void stop_note_report(const AgentUnit *unit, StateRecord *state) {
        state->relations.needs = state->relations.needs ?: note_of(unit)->needs;
        if (!state->waits && waiter_of(unit) && !agent_unit_is_done(unit))
                state->waits = "waits for a unit that it needs to start again";
}

static void stop_note_free(AgentUnit *unit) {
        waiter_free(unit);
        free(TAKE(note_of(unit)->needs));
}

const AgentFeature stop_note_feature = {
        .unit_bytes = sizeof(StopNote),
        .agent_bytes = sizeof(Stops),
        .on_assignment = stop_note_on_assignment,
        .turn = stop_note_turn,
        .update = stop_note_update,
        .filter = stop_note_filter,
        .begin = stop_note_begin,
        .ended = stop_note_ended,
        .report = stop_note_report,
        .free = stop_note_free,
};
