/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: starts the due units (mark.c), until they have passed. due-plan.c says when.
 *
 *   TAKEN --> DOWN --systemd starts it--> BACK --healthy period--> no longer due
 *              ^ \--nothing is in the way--> TRIED --^ |
 *              '-------------- it fails ---------------'
 *
 * Such a start is no request: the unit's last one stays done. */

#include "agent/order/due.h"

#include "agent/core/state.h"
#include "agent/core/step.h"
#include "agent/order/order.h"
#include "agent/units/units.h"
#include "lib/model/health.h"
#include "lib/unit/options/update.h"

constexpr uint64_t READY_POLL_US = 500 * US_PER_MS;

enum { EXCLUDED_MAX_BYTES = 64 * 1024 }; /* of StateRecord.excluded */

DEFINE_UNIT_STATE(excluded_of, char *, due_feature)

void agent_wake_due(const Agent *agent) {
        FOREACH_IN_LIST (Due, due, agent_due_units(agent), node) {
                agent_mark_work(due->unit);
                loop_wake(agent->loop);
        }
}

/* The other units */

static bool has_job(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return (host_unit && host_unit->has_job) || streq(agent_unit_active(unit), "deactivating");
}

static bool is_pausing(const Due *due) {
        return due->stage == DUE_STAGE_DOWN && timer_is_set(&due->timer);
}

/* Due units may need each other, so one's open request does not hold up the next. */
static bool is_busy(const AgentUnit *unit) {
        if (unit->op || has_job(unit) || unit->bar != AGENT_BAR_NONE)
                return true;
        if (!agent_assignment(unit))
                return false;
        return (!agent_unit_is_done(unit) && (!agent_due(unit) || agent_due(unit)->yields)) ||
               (!unit->why && !agent_exclusive_is_ready(unit));
}

static bool was_stopped(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (!agent_unit_is_to_run(unit))
                return agent_course(unit) == COURSE_STOPPED;
        return agent_host_unit(unit) && agent_host_unit(unit)->was_stopped &&
               agent_keeps_running(unit) && agent_unit_read(unit, &file) == 0 &&
               !unit_file_is_true(file, "Unit", "StopWhenUnneeded");
}

/* A job has also failed if its run was stopped: the start that pulls it in would repeat that. */
static bool has_failed(const AgentUnit *unit) {
        return !unit->assignment.has_run &&
               (agent_has_crashed(unit) || (unit->job_kind != AGENT_JOB_NONE && unit->why));
}

static DueCopy copy_of_other(const AgentUnit *unit) {
        if (is_busy(unit))
                return DUE_COPY_BUSY;
        if (agent_unit_is_up(unit) && !agent_has_crashed(unit))
                return agent_is_provisional(unit) && !agent_current_state(unit).why
                               ? DUE_COPY_UP
                               : DUE_COPY_PASSED;
        if (!agent_assignment(unit))
                return DUE_COPY_GONE;
        if (agent_due(unit) && !agent_unit_is_up(unit))
                return is_pausing(agent_due(unit)) ? DUE_COPY_FAILED : DUE_COPY_IDLE;
        if (was_stopped(unit))
                return DUE_COPY_STOPPED;
        return has_failed(unit) ? DUE_COPY_FAILED : DUE_COPY_IDLE;
}

static DueState first_of(DueState a, DueState b) {
        return a == DUE_NONE || (b != DUE_NONE && b < a) ? b : a;
}

/* A trigger starts before its service, so it waits only until that has its file. */
static bool is_next_after(const AgentUnit *service, const AgentUnit *unit) {
        return agent_unit_is_trigger(unit) && agent_socket_service(unit) == service &&
               !service->op && agent_unit_has_content(service) && !agent_unit_is_done(service) &&
               agent_exclusive_is_ready(service);
}

/* Is fleet about to start a socket for one of these units? Without its file, it may be for any. */
static bool is_socket_coming(const Agent *agent, const StrList *units) {
        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node) {
                const AgentUnit *service;

                if (agent_unit_is_done(unit) || !agent_unit_has_type(unit, ".socket") ||
                    !agent_unit_is_to_run(unit) || agent_due(unit) || agent_wait_for_reason(unit))
                        continue;
                service = agent_socket_service(unit);
                if (service ? strlist_has(units, service->name) : unit->op != NULL)
                        return true;
        }
        return false;
}

/* Is fleet about to start a unit that pulls the job in again? systemd cannot name that conflict yet,
 * and a later start of the excluded unit in the same batch would cancel the other. */
static bool is_job_coming(const AgentUnit *job) {
        FOREACH_IN_MAP (const AgentUnit, unit, &job->agent->units, node)
                if (unit->is_gathered && !agent_due(unit) && agent_needs(unit, job))
                        return true;
        return false;
}

/* A start pulls in the other due units that it needs, so it waits for their causes, too. */
static bool is_cause_of_any(const AgentUnit *other, const StrList *units) {
        FOREACH_IN_LIST (const Due, due, agent_due_units(other->agent), node)
                if (streq(due->record.cause, other->name) && strlist_has(units, due->unit->name))
                        return true;
        return false;
}

static DueState find_obstacle(const Due *due) {
        const AgentUnit *unit = due->unit;
        const bool is_excluded = agent_course(unit) == COURSE_EXCLUDED;
        AgentUnit *cause = agent_find(unit->agent, due->record.cause);
        _cleanup_(strlist_done) StrList units = { 0 };
        DueState obstacle = DUE_NONE;

        agent_list_needed(unit, &units);
        if (is_socket_coming(unit->agent, &units) || (is_excluded && cause && is_job_coming(cause)))
                return DUE_REQUEST;
        if (!cause && agent_course(unit) == COURSE_UNASSIGNED)
                obstacle = DUE_NEED;
        else if (cause && !strlist_has(&units, cause->name) && !agent_wait_for_reason(cause))
                obstacle = due_obstacle(DUE_TIE_CONFLICT, copy_of_other(cause), false);
        FOREACH_IN_ARRAY (char *, name, units.items, units.n_items) {
                const AgentUnit *other = agent_find(unit->agent, *name);
                const DueTie tie = agent_unit_is_to_run(other) || is_cause_of_any(other, &units)
                                           ? DUE_TIE_NEEDED
                                           : DUE_TIE_PULLED;

                if (is_excluded && cause && !agent_unit_is_up(other))
                        obstacle = first_of(obstacle, agent_update_holds(cause, other));
                if (other != unit && !is_next_after(other, unit))
                        obstacle = first_of(obstacle, due_obstacle(tie, copy_of_other(other),
                                                                   due->n_failures > 0));
        }
        return obstacle;
}

/* The unit itself */

static uint32_t healthy_ms(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        UpdateOptions options = { .healthy_ms = UPDATE_HEALTHY_DEFAULT_MS };

        if (agent_unit_read(unit, &file) == 0)
                (void)update_options_read(file, &options, NULL);
        return options.healthy_ms;
}

/* Times the healthy period of a unit that is up. One that has yet to go down may still do so, until its
 * cause has settled. */
static bool has_passed(Due *due) {
        Agent *agent = due->unit->agent;
        const AgentUnit *cause = agent_find(agent, due->record.cause);
        const uint64_t now_us = loop_now_us(agent->loop);
        StateRecord state;
        uint64_t left_ms;

        if (due->stage == DUE_STAGE_TAKEN && cause && is_busy(cause))
                return false;
        state = agent_current_state(due->unit);
        due->up_since_us = due->up_since_us ?: now_us;
        left_ms = health_left_ms(&state, healthy_ms(due->unit),
                                 (now_us - due->up_since_us) / US_PER_MS);
        if (left_ms == HEALTH_NOT_UP)
                due->up_since_us = 0;
        /* A failing check is as bad as a second crash. */
        if (state.is_observed && due->n_failures < 2)
                due->n_failures = 2;
        timer_set_in(agent->loop, &due->timer,
                     left_ms == HEALTH_NOT_UP ? READY_POLL_US : left_ms * US_PER_MS);
        return left_ms == 0;
}

/* The unit was started, and is down again. Returns false if that ends the mark: a service of a socket
 * may end, and a stop that can be told from fleet's own stands. */
static bool note_end(Due *due) {
        AgentUnit *unit = due->unit;
        const HostUnit *host_unit = agent_host_unit(unit);

        if (due->stage == DUE_STAGE_BACK && host_unit &&
            (host_unit->was_stopped || (!agent_unit_is_to_run(unit) && !agent_has_crashed(unit))))
                return false;
        due->stage = DUE_STAGE_DOWN;
        timer_clear(&due->timer);
        if (due_pause_us(++due->n_failures) > 0)
                timer_set_in(unit->agent->loop, &due->timer, due_pause_us(due->n_failures));
        return true;
}

static DuePlan plan_of(const Due *due, DueCopy copy) {
        return due_plan(&(DueSituation){
                .copy = copy,
                .obstacle = copy == DUE_COPY_IDLE ? find_obstacle(due) : DUE_NONE,
                .conflict = agent_conflict_state(due->unit),
                .n_failures = due->n_failures,
                .is_pausing = is_pausing(due),
        });
}

static void set_plan(Due *due, DuePlan plan) {
        /* The other unit may have been the reason for the failures. */
        if (!plan.starts && plan.state != DUE_FAILED && due->n_failures > 1) {
                due->n_failures = 1;
                timer_clear(&due->timer);
        }
        if (plan.state == DUE_REQUEST && !due_is_pending(due->record.state))
                agent_hurry_state(due->unit);
        plan.starts &= !due->yields;
        if (plan.state != due->record.state || plan.starts != due->unit->is_due) {
                agent_mark_state(due->unit);
                agent_wake_due(due->unit->agent);
        }
        due->record.state = plan.state;
        due->unit->is_due = plan.starts;
}

static void decide(Due *due) {
        AgentUnit *unit = due->unit;
        const HostUnit *host_unit = agent_host_unit(unit);
        /* systemd shows "failed" for a moment before Restart= acts. That crash must not count twice. */
        DueCopy copy = has_job(unit) || (host_unit && host_unit->may_restart) ? DUE_COPY_BUSY
                                                                              : DUE_COPY_IDLE;

        /* By the end of a slow stop, the unit that has crashed may have been reverted. */
        if (due->stage == DUE_STAGE_BACK && !agent_unit_is_up(unit) && agent_falls_with_need(unit))
                due->stage = DUE_STAGE_TRIED;
        if (agent_unit_is_up(unit))
                copy = has_passed(due) ? DUE_COPY_PASSED : DUE_COPY_UP;
        else if (copy == DUE_COPY_IDLE &&
                 ((due->stage >= DUE_STAGE_TRIED && !note_end(due)) ||
                  (!agent_unit_is_to_run(unit) && !agent_keeps_running(unit))))
                copy = DUE_COPY_PASSED;
        set_plan(due, plan_of(due, copy));
        if (due->record.state == DUE_NONE)
                agent_end_due(unit, COURSE_UP);
}

/* Hooks */

static void due_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        Due *due = agent_due(unit);
        const bool is_up = agent_unit_is_up(unit);

        agent_wake_due(unit->agent);
        if (!due)
                return;
        if (due->n_auto_restarts != host_unit->n_auto_restarts)
                due->n_failures++;
        if (due->n_auto_restarts != host_unit->n_auto_restarts ||
            agent_progress(host_unit->active) < 2)
                due->up_since_us = 0;
        due->n_auto_restarts = host_unit->n_auto_restarts;
        if (is_up == (due->stage != DUE_STAGE_TAKEN) && due->stage != DUE_STAGE_BACK) {
                due->stage = is_up ? DUE_STAGE_BACK : DUE_STAGE_DOWN;
                timer_clear(&due->timer);
        }
}

/* The member "excluded" of a state: the units that are due because this one has stopped them. */
static void list_excluded(const AgentUnit *unit) {
        _cleanup_(buf_done) Buf names = buf_make(EXCLUDED_MAX_BYTES);

        FOREACH_IN_LIST (const Due, due, agent_due_units(unit->agent), node)
                if (agent_course(due->unit) == COURSE_EXCLUDED &&
                    streq(due->record.cause, unit->name))
                        (void)buf_printf(&names, "%s%s", names.n_bytes > 0 ? " " : "",
                                         due->unit->name);
        if (!streq_optional(*excluded_of(unit) ?: "", names.data ?: "")) {
                free(*excluded_of(unit));
                *excluded_of(unit) = names.n_bytes > 0 ? buf_take_string(&names) : NULL;
        }
}

static bool due_update(AgentUnit *unit) {
        if (agent_due(unit))
                decide(agent_due(unit));
        else
                agent_wake_due(unit->agent);
        return true;
}

/* A service cannot work without its socket, and need not pull it in. So the socket returns first. */
static bool awaits_socket(const AgentUnit *unit) {
        FOREACH_IN_LIST (const Due, due, agent_due_units(unit->agent), node) {
                const AgentUnit *service = agent_unit_has_type(due->unit, ".socket") &&
                                                           !agent_unit_is_up(due->unit)
                                                   ? agent_socket_service(due->unit)
                                                   : NULL;

                if (service && !agent_unit_is_trigger(unit) &&
                    (service == unit || agent_needs(unit, service)) &&
                    plan_of(due, DUE_COPY_IDLE).state == DUE_STARTING)
                        return true;
        }
        return false;
}

/* The request of a due unit is open if its state has expired in the store. It waits all the same. */
static AgentStep due_filter(AgentUnit *unit, AgentStep step) {
        const Due *due = agent_due(unit);

        if (!agent_step_starts(step))
                return step;
        if (due && !due->yields && !unit->is_due && !agent_unit_is_running(unit) && !has_job(unit))
                return AGENT_STEP_DEFER;
        if (!awaits_socket(unit))
                return step;
        agent_retry_later(unit);
        return AGENT_STEP_DEFER;
}

static int due_begin(AgentOp *op) {
        Due *due = agent_due(op->unit);

        if (due && (agent_step_starts(op->step) || op->step == AGENT_STEP_PREPARE)) {
                op->unit->skips_jobs = true;
                due->n_failures = due->n_failures ?: 1;
        }
        if (due && agent_step_starts(op->step) && due->stage == DUE_STAGE_DOWN)
                due->stage = DUE_STAGE_TRIED;
        return 0;
}

static bool due_ended(AgentUnit *unit, AgentStep step, AgentOutcome outcome) {
        Due *due = agent_due(unit);

        if (unit->is_due && outcome != AGENT_SUCCEEDED && !agent_step_starts(step))
                due->stage = DUE_STAGE_TRIED;
        agent_wake_due(unit->agent);
        return false;
}

static void due_on_assignment(AgentUnit *unit, const ScheduleRecord *) {
        agent_wake_due(unit->agent);
}

static void due_report(const AgentUnit *unit, StateRecord *state) {
        const Due *due = agent_due(unit);

        list_excluded(unit);
        state->excluded = *excluded_of(unit);
        if (state->is_stopped && !due)
                state->stop_cause = has_job(unit) ? STOP_CAUSE_PENDING : STOP_CAUSE_OUTSIDE;
        if (!due)
                return;
        state->due = due->record;
        if (due->record.state == DUE_CONFLICT)
                state->stop_cause = STOP_CAUSE_BLOCKED;
        else if (agent_course(unit) == COURSE_EXCLUDED && due->stage != DUE_STAGE_BACK)
                state->stop_cause = STOP_CAUSE_CONFLICT;
        else if (state->is_stopped)
                state->stop_cause = STOP_CAUSE_NEED;
}

static void due_free(AgentUnit *unit) {
        free(TAKE(*excluded_of(unit)));
}

const AgentFeature due_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(char *),
        .on_assignment = due_on_assignment,
        .on_host_unit = due_on_host_unit,
        .update = due_update,
        .filter = due_filter,
        .begin = due_begin,
        .ended = due_ended,
        .report = due_report,
        .free = due_free,
};
