/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/moves/triggers.h"

#include "agent/moves/keeper.h"
#include "agent/moves/moves.h"
#include "agent/units/units.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

DEFINE_AGENT_STATE(n_with_handlers_of, uint32_t, triggers_feature)
DEFINE_UNIT_STATE(has_handlers_of, bool, triggers_feature)

static bool is_service(const AgentUnit *unit) {
        return agent_unit_has_type(unit, ".service") ||
               quadlet_kind(unit->name) == QUADLET_CONTAINER;
}

/* OnSuccess= and OnFailure=. A run counts until its unit is unloaded, because systemd reports its end
 * before the start of a handler. */

bool trigger_has_handlers(const AgentUnit *unit) {
        return *has_handlers_of(unit);
}

static void set_handlers(const AgentUnit *unit, bool has_handlers) {
        *n_with_handlers_of(unit->agent) += (uint32_t)has_handlers - *has_handlers_of(unit);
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
        if (*n_with_handlers_of(idle->agent) == 0 || trigger_has_handlers(idle) ||
            unit_name_is_template(idle->name) || !is_service(idle))
                return NULL;
        FOREACH_IN_MAP (const AgentUnit, other, &idle->agent->units, node)
                if (trigger_has_handlers(other))
                        return other;
        return NULL;
}

/* Sockets and paths. Timers stop before their successors start (agent/units/timer.c). */

static bool listens(const AgentUnit *unit) {
        return STREQ_ANY(strrchr(unit->name, '.'), ".path", ".socket") &&
               agent_unit_is_running(unit);
}

bool trigger_listens_for(const AgentUnit *trigger, const AgentUnit *service) {
        return listens(trigger) && agent_needs_is_trigger(trigger, service);
}

static bool runs_on(const AgentUnit *unit) {
        return unit->assignment_state == AGENT_ASSIGNMENT_NONE && agent_unit_is_running(unit) &&
               !agent_unit_is_let_go(unit);
}

static bool is_open(const AgentUnit *trigger) {
        return listens(trigger) && runs_on(trigger);
}

const AgentUnit *trigger_await(AgentUnit *service) {
        return keeper_await(service, find_with_handlers(service)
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
        return keeper_await(service, job);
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
static AgentStep triggers_filter(AgentUnit *unit, AgentStep step) {
        if ((step != AGENT_STEP_STOP && step != AGENT_STEP_UNLOAD) || agent_assignment(unit) ||
            unit->bar != AGENT_BAR_NONE)
                return step;
        if (!is_service(unit))
                return step;
        if (agent_has_lock(unit) && exclusive_must_wait(unit))
                return AGENT_STEP_DEFER;
        return keeper_await(unit, agent_needs_find_trigger(unit, is_closing)) ? AGENT_STEP_DEFER
                                                                              : step;
}

static void triggers_planned(AgentUnit *unit, AgentStep) {
        note_handlers(unit);
}

static void triggers_on_assignment(AgentUnit *unit, const ScheduleRecord *) {
        note_handlers(unit);
}

static void triggers_free(AgentUnit *unit) {
        set_handlers(unit, false);
}

const AgentFeature triggers_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(bool),
        .agent_bytes = sizeof(uint32_t),
        .on_assignment = triggers_on_assignment,
        .planned = triggers_planned,
        .filter = triggers_filter,
        .free = triggers_free,
};
