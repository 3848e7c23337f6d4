/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: which units are due. A unit that keeps running becomes due:
 *
 *   - when fleet takes it down for another unit. The mark is made when fleet acts, because systemd
 *     does not say afterwards why it has stopped a unit;
 *   - when it goes down or cannot start because a unit that it needs has crashed, or lost its lock;
 *   - if it is failed when such a unit gets new content, unless its own request has failed.
 *
 * Any other stop stands. The store may be unreachable, so a link keeps the course of a unit that is
 * down: "COURSE REQUEST 0 CAUSE_REQUEST", and for a mark " HAD_PASSED SINCE CAUSE". A unit that was
 * reported as up, is down and has no link went down while no daemon ran. */

#include <inttypes.h>
#include <stdio.h>

#include "agent/core/state.h"
#include "agent/core/step.h"
#include "agent/order/due.h"
#include "agent/order/order.h"
#include "agent/units/units.h"
#include "lib/base/text.h"
#include "lib/model/health.h"
#include "lib/unit/oneshot.h"

constexpr uint64_t JUST_NOW_S = 2;

static const char link_prefix[] = ".down=";

typedef struct Seen {
        uint32_t request; /* the low bits of the last one, even if the assignment is deleted */
        Course course;
        bool lacked_need; /* as in HostUnit */
} Seen;

typedef struct Marks {
        List due; /* Due.node */
        bool has_recalled;
        bool awaits_ends; /* a unit is down, and one that it needs is still ending */
} Marks;

DEFINE_AGENT_STATE(marks_of, Marks, mark_feature)
DEFINE_UNIT_STATE(seen_of, Seen, mark_feature)
DEFINE_UNIT_OBJECT(due, Due, mark_feature)

Due *agent_due(const AgentUnit *unit) {
        return due_of(unit);
}

List *agent_due_units(const Agent *agent) {
        return &marks_of(agent)->due;
}

Course agent_course(const AgentUnit *unit) {
        return seen_of(unit)->course;
}

static void set_course(AgentUnit *unit, Course course) {
        const Due *due = due_of(unit);
        char target[NOTE_LINK_BYTES];
        const int n = snprintf(target, sizeof(target), "%c %" PRIu32 " 0 %" PRIu32, course,
                               seen_of(unit)->request, due ? due->cause_request : 0);

        if (due)
                (void)snprintf(target + n, sizeof(target) - (size_t)n, " %d %" PRIu32 " %s",
                               due->record.had_passed, due->record.since_s, due->record.cause);
        if (course > COURSE_UP || agent_course(unit) > COURSE_UP)
                agent_link_write(unit, link_prefix, course > COURSE_UP ? target : NULL);
        seen_of(unit)->course = course;
}

/* The cause reports the units that it has excluded. */
static void mark_cause(const Due *due) {
        AgentUnit *cause = due ? agent_find(due->unit->agent, due->record.cause) : NULL;

        if (cause && agent_course(due->unit) == COURSE_EXCLUDED)
                agent_mark(cause);
}

static void due_free(AgentUnit *unit) {
        Due *due = due_detach(unit);

        if (!due)
                return;
        unit->is_due = false;
        list_remove(&due->node);
        timer_clear(&due->timer);
        free_text(due->record.cause);
        free(due);
}

void agent_end_due(AgentUnit *unit, Course course) {
        if (due_of(unit)) {
                mark_cause(due_of(unit));
                agent_hurry_state(unit);
                agent_wake_due(unit->agent);
        }
        due_free(unit);
        set_course(unit, course);
}

static void on_timer(LoopTimer *timer) {
        agent_mark_work(container_of(timer, Due, timer)->unit);
}

/* Replaces any earlier mark. Without memory, that stays, or the unit stays down. */
static void put_mark(AgentUnit *unit, Course course, DueRecord record, uint32_t cause_request) {
        const HostUnit *host_unit = agent_host_unit(unit);
        Due *due = malloc(sizeof(*due));

        record.cause = due ? strdup(record.cause) : NULL;
        if (!record.cause) {
                free(due);
                return;
        }
        mark_cause(due_of(unit));
        due_free(unit);
        record.state = DUE_STARTING;
        *due = (Due){ .unit = unit,
                      .record = record,
                      .stage = agent_unit_is_up(unit) ? DUE_STAGE_TAKEN : DUE_STAGE_DOWN,
                      .n_auto_restarts = host_unit ? host_unit->n_auto_restarts : 0,
                      .cause_request = cause_request,
                      .timer.fn = on_timer };
        due_attach(unit, due);
        list_append(agent_due_units(unit->agent), &due->node);
        set_course(unit, course);
        mark_cause(due);
        agent_wake_due(unit->agent);
        agent_hurry_state(unit);
}

static bool is_open_socket(const AgentUnit *unit) {
        return agent_unit_has_type(unit, ".socket") && agent_unit_is_to_run(unit) &&
               (agent_unit_is_up(unit) || due_of(unit));
}

bool agent_keeps_running(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        /* A oneshot may be a migration. */
        if (!agent_assignment(unit) || unit->bar != AGENT_BAR_NONE ||
            agent_unit_read(unit, &file) < 0 || unit_runs_once(file) ||
            unit_is_remaining_oneshot(file))
                return false;
        if (agent_unit_is_to_run(unit))
                return true;
        for (const AgentUnit *other = NULL; (other = agent_needs_next(unit->agent, other));)
                if (is_open_socket(other) && agent_socket_service(other) == unit)
                        return true;
        return false;
}

static void make_due(AgentUnit *unit, const AgentUnit *cause, Course course, bool had_passed) {
        const Due *former = due_of(unit);
        DueRecord record = former ? former->record : (DueRecord){ .had_passed = had_passed };

        if (unit == cause || !agent_keeps_running(unit))
                return;
        /* A unit that keeps failing is not the fault of the next one that restarts it. */
        if (record.state != DUE_FAILED || course != COURSE_TAKEN)
                record.cause = cause->name;
        record.since_s = record.since_s ?: env_wall_us(loop_env(unit->agent->loop)) / US_PER_S;
        put_mark(unit, course, record, seen_of(cause)->request);
}

/* Its age does not count: a unit that has only just started must return like any other. */
static bool is_working(const AgentUnit *unit) {
        const StateRecord state = agent_current_state(unit);
        const uint64_t now_s = env_wall_us(loop_env(unit->agent->loop)) / US_PER_S;
        const uint64_t up_s = now_s > state.facts.since_s ? now_s - state.facts.since_s : 0;

        if (health_judge(&state, EXPECT_START).health == HEALTH_STARTING)
                return !state.fell;
        return health_left_ms(&state, 0, up_s * 1000) == 0;
}

static void take_down(AgentUnit *unit, const AgentUnit *cause, Course course) {
        /* Its own request is about to start it. */
        if (unit->op &&
            (unit->op->step == AGENT_STEP_STOP || unit->op->step == AGENT_STEP_RESTART) &&
            course == COURSE_TAKEN && cause->bar == AGENT_BAR_NONE)
                return;
        make_due(unit, cause, course, is_working(unit));
        if (due_of(unit))
                due_of(unit)->yields = !agent_unit_is_done(unit) && !unit->op &&
                                       cause->bar == AGENT_BAR_NONE;
}

/* When fleet acts */

/* A trigger needs its service, but does not stop with it. */
static bool take_along(AgentUnit *unit, AgentUnit *cause) {
        if (!agent_unit_is_trigger(unit) || host_unit_related(agent_host_unit(unit), HOST_NEEDS))
                take_down(unit, cause, agent_assignment(cause) ? COURSE_TAKEN : COURSE_UNASSIGNED);
        return false;
}

/* systemd names them when it queues the start, whichever units or aliases lie between. */
static void on_conflict(HostRequest *request, const StrList *stopped) {
        const AgentUnit *unit = container_of(request, AgentOp, request)->unit;

        FOREACH_IN_ARRAY (char *, name, stopped->items, stopped->n_items) {
                AgentUnit *other = agent_find_meant(unit->agent, *name);

                if (other && (agent_unit_is_to_run(other) || agent_unit_is_up(other)))
                        take_down(other, unit, COURSE_EXCLUDED);
        }
}

/* An update stops a unit for good only to hand it to its new socket. */
static bool is_asked_to_stop(const AgentUnit *unit) {
        return agent_assignment(unit) && !agent_assignment_starts(&unit->assignment) &&
               unit->assignment.update == 0 && unit->bar == AGENT_BAR_NONE;
}

static void revive_failed(const AgentUnit *changed) {
        for (const AgentUnit *next = NULL; (next = agent_needs_next(changed->agent, next));) {
                AgentUnit *unit = agent_find(changed->agent, next->name);

                if (streq(agent_unit_active(unit), "failed") && agent_unit_is_to_run(unit) &&
                    agent_unit_is_done(unit) && !due_of(unit) && !unit->why && !unit->owes_period &&
                    agent_needs(unit, changed))
                        make_due(unit, changed, COURSE_TAKEN, false);
        }
}

static int mark_begin(AgentOp *op) {
        AgentUnit *unit = op->unit;
        const bool stops = op->step == AGENT_STEP_STOP, starts = agent_step_starts(op->step);
        const AgentUnit *service = op->step == AGENT_STEP_STOP_SERVICE ? agent_socket_service(unit)
                                                                       : NULL;

        if (agent_is_by_update(unit) || op->restart > unit->restarted)
                op->request.on_conflict = on_conflict;
        if ((starts || stops) && (!due_of(unit) || due_of(unit)->yields))
                agent_end_due(unit, starts ? COURSE_UP : COURSE_UNKNOWN);
        if (stops && is_asked_to_stop(unit))
                agent_end_due(unit, COURSE_STOPPED);
        else if (stops || service || agent_op_restarts(op))
                (void)agent_needs_visit(service ?: unit, take_along, unit);
        else if (agent_step_loads(op->step) && agent_unit_is_present(unit) &&
                 !agent_unit_has_content(unit))
                revive_failed(unit);
        return 0;
}

/* When a needed unit crashes */

/* A clean exit counts only for a version that has yet to pass. */
bool agent_has_crashed(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        if (!host_unit || host_unit->was_stopped || agent_unit_is_up(unit))
                return host_unit && host_unit_is_restarting(host_unit);
        return unit->why || streq(host_unit->active, "failed") ||
               (unit->owes_period && host_unit->was_active && agent_unit_is_to_run(unit) &&
                agent_keeps_running(unit));
}

static bool is_bound_to(const AgentUnit *unit, const AgentUnit *other) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };

        return agent_unit_read(unit, &file) == 0 &&
               unit_read_words(file, "Unit", "BindsTo", unit->name, &names) == 0 &&
               unit_is_among(&names, other->name);
}

/* Only BindsTo= turns a crash into a stop. That may be in a unit which is not fleet's, so a stop also
 * counts if a version has only just crashed, before it has passed. */
static bool may_have_stopped(const AgentUnit *crashed, const AgentUnit *unit) {
        const uint64_t now_s = env_wall_us(loop_env(crashed->agent->loop)) / US_PER_S;
        _cleanup_(strlist_done) StrList units = { 0 };

        agent_list_stopping(unit, &units);
        FOREACH_IN_ARRAY (char *, name, units.items, units.n_items)
                if (is_bound_to(agent_find(crashed->agent, *name), crashed))
                        return true;
        return crashed->owes_period && now_s <= agent_host_unit(crashed)->since_s + JUST_NOW_S;
}

/* Returns the needed unit whose crash or lost lock has taken this one down, or NULL. */
static const AgentUnit *find_culprit(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        const bool was_stopped = host_unit && host_unit->was_stopped && !host_unit->lacked_need;
        const bool has_failed = !was_stopped &&
                                (unit->why || (host_unit && host_unit->lacked_need) ||
                                 streq(agent_unit_active(unit), "failed"));
        _cleanup_(strlist_done) StrList units = { 0 };

        agent_list_needed(unit, &units);
        for (size_t i = 1; i < units.n_items; i++) {
                const AgentUnit *other = agent_find(unit->agent, units.items[i]);

                /* If this daemon has hung, the guard was first. */
                if (other->bar != AGENT_BAR_NONE ||
                    (agent_has_crashed(other) && other->job_kind == AGENT_JOB_NONE &&
                     (has_failed || may_have_stopped(other, unit))))
                        return other;
        }
        return NULL;
}

/* BindsTo= stops a unit as soon as the other one begins to end, but only after its ExecStopPost= does
 * systemd say whether that one has failed. */
static bool is_ending_by_itself(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit && streq(host_unit->active, "deactivating") && !host_unit->was_stopped;
}

bool agent_falls_with_need(const AgentUnit *unit) {
        return find_culprit(unit) || agent_find_needed(unit, is_ending_by_itself);
}

static void note_down(AgentUnit *unit, const HostUnit *host_unit) {
        const AgentUnit *culprit = find_culprit(unit);

        if (!culprit && agent_find_needed(unit, is_ending_by_itself)) {
                marks_of(unit->agent)->awaits_ends = true;
                return;
        }
        if (culprit)
                make_due(unit, culprit, COURSE_TAKEN,
                         agent_course(unit) == COURSE_UP && !unit->why && !unit->owes_period);
        if (!due_of(unit) && !agent_unit_is_running(unit) && !(host_unit && host_unit->has_job))
                set_course(unit,
                           host_unit && host_unit->was_stopped ? COURSE_STOPPED : COURSE_ENDED);
}

static void mark_on_host_unit(AgentUnit *changed, const HostUnit *) {
        if (!marks_of(changed->agent)->awaits_ends)
                return;
        marks_of(changed->agent)->awaits_ends = false;
        FOREACH_IN_MAP (AgentUnit, unit, &changed->agent->units, node)
                if (agent_course(unit) == COURSE_UP && !agent_unit_is_up(unit))
                        agent_mark_work(unit);
}

/* After `unload` or `destroy`, the cause comes back with another request, and the stop stands. One that
 * comes from another machine had only moved, whatever its request. (An unloaded unit names its former
 * machines for two more seconds, so such a short stop of one that has once moved counts as a move.) */
static void follow_unassigned(Due *due) {
        const AgentUnit *cause = agent_find(due->unit->agent, due->record.cause);

        if (!cause || !agent_assignment(cause))
                return;
        if (seen_of(cause)->request == due->cause_request || cause->assignment.skips_jobs ||
            cause->assignment.after.n_items > 0)
                set_course(due->unit, COURSE_TAKEN);
        else
                agent_end_due(due->unit, COURSE_STOPPED);
}

static bool mark_update(AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        const bool lacks_need = host_unit && host_unit->lacked_need;
        const bool was_tried = lacks_need && !seen_of(unit)->lacked_need;

        seen_of(unit)->lacked_need = lacks_need;
        if (due_of(unit) && (!agent_assignment(unit) || unit->bar != AGENT_BAR_NONE))
                agent_end_due(unit, COURSE_UNKNOWN);
        else if (agent_course(unit) == COURSE_UNASSIGNED)
                follow_unassigned(due_of(unit));
        if (due_of(unit) || !agent_assignment(unit) || !agent_unit_is_done(unit))
                return true;
        if (agent_unit_is_up(unit))
                set_course(unit, COURSE_UP);
        else if (agent_unit_is_to_run(unit) && (agent_course(unit) == COURSE_UP || was_tried))
                note_down(unit, host_unit);
        return true;
}

static void mark_request_done(AgentUnit *unit) {
        if (due_of(unit))
                due_of(unit)->yields = false;
        else if (agent_unit_is_up(unit))
                set_course(unit, COURSE_UP);
}

/* Has somebody stopped it, with this request or an earlier one? New content alone is no stop. */
static bool is_left_stopped(const AgentUnit *unit, const ScheduleRecord *former) {
        if (agent_course(unit) == COURSE_STOPPED && !agent_assignment_starts(former))
                return agent_assignment(unit) && !agent_assignment_starts(&unit->assignment);
        return is_asked_to_stop(unit) && (former->desired == JOB_STATE_LAUNCHED ||
                                          streq(former->file, unit->assignment.file));
}

static void mark_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const uint64_t request = agent_request(&unit->assignment);

        if (request > 0)
                seen_of(unit)->request = (uint32_t)request;
        if (former->generation > 0 && agent_request(former) != request)
                agent_end_due(unit,
                              is_left_stopped(unit, former) ? COURSE_STOPPED : COURSE_UNKNOWN);
}

/* What an earlier run has left */

/* A stopped unit has a link, unless it was started again before that could be reported. */
void agent_mark_adopt(AgentUnit *unit, const StateRecord *state) {
        if (agent_course(unit) == COURSE_UNKNOWN &&
            (agent_progress(state->active) > 0 || state->is_stopped))
                seen_of(unit)->course = COURSE_UP;
}

/* fleet 2.4.0 has stored only a digest of the cause's name, or its upper half. */
static const char *find_by_digest(const AgentUnit *unit, uint64_t digest) {
        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node) {
                const uint64_t own = text_digest(0, other->name, strlen(other->name));

                if (own == digest || own >> 32 == digest)
                        return other->name;
        }
        return NULL;
}

static void recall(AgentUnit *unit) {
        static const char excluded_prefix[] = ".excluded="; /* of 2.4.0: "DIGEST NEXT" */
        char target[NOTE_LINK_BYTES], *rest;
        DueRecord record = { .had_passed = true };
        uint64_t digest = 0, cause_request = 0;
        Course course = COURSE_UNKNOWN;

        if (agent_link_read(unit, link_prefix, target)) {
                if (agent_assignment(unit) &&
                    strtoull(target + 1, &rest, 10) == seen_of(unit)->request) {
                        course = target[0];
                        digest = strtoull(rest, &rest, 10);
                        cause_request = strtoull(rest, &rest, 10);
                } else
                        agent_link_write(unit, link_prefix, NULL);
        }
        if (course != COURSE_UNKNOWN && *rest) {
                record.had_passed = strtoul(rest, &rest, 10);
                record.since_s = strtoul(rest, &rest, 10);
                record.cause = rest + (*rest == ' ');
        } else if (agent_link_read(unit, excluded_prefix, target) && agent_keeps_running(unit)) {
                course = COURSE_EXCLUDED;
                digest = strtoull(target, NULL, 10);
        }
        if (course == COURSE_TAKEN || course == COURSE_UNASSIGNED || course == COURSE_EXCLUDED) {
                record.cause = record.cause ?: find_by_digest(unit, digest) ?: unit->name;
                put_mark(unit, course, record, cause_request);
        } else if (course != COURSE_UNKNOWN)
                seen_of(unit)->course = course;
        agent_link_write(unit, excluded_prefix, NULL);
        if (course != COURSE_UNKNOWN && course != COURSE_ENDED && record.had_passed &&
            unit->origin == AGENT_ORIGIN_EARLIER_RUN)
                host_adopt_stop(unit->agent->host, unit->name);
        agent_mark_state(unit);
}

/* Runs before the first decision, which would hide what the guard has done. */
static void mark_turn(Agent *agent) {
        if (marks_of(agent)->has_recalled || !agent_can_decide(agent))
                return;
        marks_of(agent)->has_recalled = true;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                const AgentUnit *lapsed = NULL;

                recall(unit);
                if (agent_unit_is_to_run(unit) && !agent_unit_is_up(unit) && !due_of(unit) &&
                    (agent_course(unit) == COURSE_UP || !agent_unit_is_done(unit)))
                        lapsed = agent_find_needed(unit, agent_has_lapsed);
                if (lapsed)
                        make_due(unit, lapsed, COURSE_TAKEN, agent_course(unit) == COURSE_UP);
        }
}

const AgentFeature mark_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(Seen),
        .agent_bytes = sizeof(Marks),
        .on_assignment = mark_on_assignment,
        .on_host_unit = mark_on_host_unit,
        .turn = mark_turn,
        .update = mark_update,
        .begin = mark_begin,
        .request_done = mark_request_done,
        .free = due_free,
};
