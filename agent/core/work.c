/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: what to do next with each unit.
 *
 *   marked --agent_plan()--> WAIT, KEEP: nothing yet; a feature waits for another machine
 *                            LOAD, REPLACE, INSTALL, REPAIR: fetch the unit file, pass it to the host
 *                            PREPARE: the same, with the Quadlet files that it names
 *                            START, RESTART, STOP, UNLOAD: call the host
 *                            DONE: the request is fulfilled
 *                            FORGET: nothing is left to do for the unit
 *
 * The features add to the input of the plan, and may defer or replace its step (feature.h).
 *
 * A unit has at most one step in progress (step.c). The end of a step marks the unit, and the next
 * step is chosen for the new situation. A step that changes nothing is repeated with back-off.
 *
 * A restart that is requested during another one follows it. If the outcome of a restart is
 * unknown, because systemd or the daemon went away, it is repeated: two restarts are better than
 * none. The next daemon knows it if the unit was seen going down (agent/units/request-note.c).
 */

#include "agent/core/feature.h"
#include "agent/core/step.h"
#include "lib/host/host.h"
#include "lib/unit/quadlet.h"

/* A unit that stays up this long has recovered. */
constexpr uint64_t WORK_RECOVERED_US = 2 * US_PER_S;

/* After a successful step, the host may still show the unit's old state: back off, and give it time
 * to catch up. */
static bool unit_repeats_itself(const AgentUnit *unit, AgentStep step) {
        return unit->last_step == step && (agent_step_loads(step) || step == AGENT_STEP_REPAIR ||
                                           step == AGENT_STEP_STOP || step == AGENT_STEP_UNLOAD);
}

static void unit_forget(AgentUnit *unit) {
        host_drop_secrets(unit->agent->host, unit->name);
        unit->reached = JOB_STATE_INACTIVE;
        unit->done_generation = 0;
        free(TAKE(unit->why));
        agent_mark_state(unit);
        (void)agent_features_ended(unit, AGENT_STEP_FORGET, AGENT_SUCCEEDED);
}

/* Is the unit up, although its start has failed? */
static bool is_up_after_all(const AgentUnit *unit) {
        return unit->why && unit->assignment_state == AGENT_ASSIGNMENT_KNOWN &&
               agent_unit_is_done(unit) && unit->assignment.desired == JOB_STATE_LAUNCHED &&
               agent_unit_has_content(unit) && streq(agent_unit_active(unit), "active");
}

/* A unit whose start failed may come up later, by itself (Restart=) or because an operator starts it.
 * Then the reason no longer applies; but only once the unit keeps running, since systemd may start a
 * program again and again that fails each time. */
static void unit_recover(AgentUnit *unit, const HostUnit *host_unit) {
        const bool was_up = unit->seems_healthy;

        unit->seems_healthy = is_up_after_all(unit);
        if (!unit->seems_healthy)
                return;
        if (was_up && unit->falls_before == host_unit->n_auto_restarts) {
                free(TAKE(unit->why));
                agent_mark_state(unit);
                return;
        }
        unit->falls_before = host_unit->n_auto_restarts;
        timer_set_in(unit->agent->loop, &unit->retry, WORK_RECOVERED_US);
}

/* Requests that an earlier run completed are not repeated, except for units that the guard has
 * stopped since. */
static void unit_adopt(AgentUnit *unit) {
        FOREACH_FEATURE (feature, unit->agent, adopt)
                (*feature)->adopt(unit);
        /* The earlier run may have refused the unit without the leader noticing. Repeat the request, so
         * that this run refuses it too and puts that into the machine's record. */
        if (unit->why && !agent_host_unit(unit))
                unit->done_generation = 0;
        unit->origin = AGENT_ORIGIN_NONE;
}

/* Updates `is_kept`, except while a resource is lacking: done_generation is misleading then. */
static void unit_check_kept(AgentUnit *unit) {
        if (unit->failure != AGENT_FAILURE_LACK)
                unit->is_kept = unit->assignment.keeps > 0 &&
                                unit->done_generation >= agent_request(&unit->assignment);
}

/* Remembers that the desired file is in place, so that a later change is known to be someone else's. */
static void unit_note_file(AgentUnit *unit, const HostUnit *host_unit) {
        if (!agent_unit_has_content(unit) || host_unit->is_reload_open)
                return;
        unit->installed = agent_hash_mark(host_unit->hash);
        /* The repair has worked, so the next one gets the shortest delay. Without its file, an
         * Exclusive unit may be without its guard, too. */
        if (unit->last_step == AGENT_STEP_REPAIR)
                unit->n_retries = 0;
}

static AgentResult unit_result(const AgentUnit *unit) {
        if (unit->failure == AGENT_FAILURE_LACK)
                return AGENT_RESULT_LACKING;
        return unit->why ? AGENT_RESULT_FAILED : AGENT_RESULT_GOOD;
}

static AgentStep unit_plan(const AgentUnit *unit, const HostUnit *host_unit) {
        /* A repair needs the preparation, which is not repeated once it has failed. */
        const bool was_installed = unit->installed == agent_hash_mark(unit->assignment.file) &&
                                   !unit->is_unprepared;
        bool empties = unit->agent->stay == AGENT_EMPTIES;
        AgentSituation situation = {
                .assignment = agent_assignment(unit),
                .is_assignment_bad = unit->assignment_state == AGENT_ASSIGNMENT_BAD && !empties,
                .hash = host_unit ? host_unit->hash : NULL,
                .active = host_unit ? host_unit->active : "",
                .done_generation = unit->done_generation,
                .result = unit_result(unit),
                .keeping = unit->is_kept ? AGENT_KEEPS_RESULT : AGENT_KEEPS_NOTHING,
                .file = was_installed ? AGENT_FILE_INSTALLED : AGENT_FILE_NEW,
                .must_prepare = !unit->is_prepared && (unit->assignment.has_secrets ||
                                                       quadlet_kind(unit->name) != QUADLET_NONE),
                .is_outdated = host_unit && host_unit->is_outdated,
                .is_reload_open = host_unit && host_unit->is_reload_open,
                .must_restart = unit->must_restart,
                .is_restart_due = unit->assignment.restart > unit->restarted,
                .is_due = unit->is_due,
                .kept = unit->move == AGENT_MOVE_OVER || empties ? AGENT_KEPT_NO_LONGER
                                                                 : AGENT_KEPT_RUNNING,
                .is_barred = unit->bar != AGENT_BAR_NONE,
                .must_stop = unit->bar == AGENT_BAR_STOP || unit->may_start,
                .was_stopped = unit->was_stopped,
                .may_run_old = unit->may_run_old && unit->assignment.starts_once,
        };
        bool may_start = unit->agent->stay == AGENT_STAYS &&
                         (agent_view_is_current(unit->agent) || unit->agent->recall);
        AgentStep step;

        FOREACH_FEATURE (feature, unit->agent, describe)
                (*feature)->describe(unit, &situation);
        step = agent_plan(&situation);

        /* Start nothing while this machine is leaving, or while its assignments may be out of date. */
        return may_start || !agent_step_brings_up(step) ? step : AGENT_STEP_NONE;
}

/* Completes the request. If it only changed content, an earlier failed start stays reported. */
static void unit_finish(AgentUnit *unit) {
        const bool stays_failed = unit->is_kept && unit->why &&
                                  unit->failure != AGENT_FAILURE_CONTENT &&
                                  unit->assignment.desired == JOB_STATE_LAUNCHED;

        unit->reached = unit->assignment.desired;
        unit->last_step = AGENT_STEP_NONE;
        agent_set_done(unit, unit->assignment.generation, stays_failed ? unit->why : NULL);
        (void)agent_features_ended(unit, AGENT_STEP_DONE, AGENT_SUCCEEDED);
}

static void unit_take_step(AgentUnit *unit, const HostUnit *host_unit, AgentStep step) {
        const uint32_t n_restarts = host_unit ? host_unit->n_auto_restarts : 0;

        /* A repair of the file is not a request, so it does not reset the count of restarts. */
        if (step != AGENT_STEP_REPAIR && unit->n_auto_restarts != n_restarts) {
                unit->n_auto_restarts = n_restarts;
                /* The unit now looks healthy, so the report of its next crash must not wait. */
                unit->pace.due_us = 0;
        }
        if (step == AGENT_STEP_FORGET)
                unit_forget(unit);
        else if (step == AGENT_STEP_DONE)
                unit_finish(unit);
        else if (unit_repeats_itself(unit, step)) {
                unit->last_step = AGENT_STEP_NONE;
                agent_retry_later(unit);
        } else
                agent_begin(unit, step);
}

static void unit_decide(AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        AgentStep step;

        if (unit->origin == AGENT_ORIGIN_EARLIER_RUN)
                unit_adopt(unit);
        unit_note_file(unit, host_unit);
        unit_recover(unit, host_unit);
        FOREACH_FEATURE (feature, unit->agent, update)
                if (!(*feature)->update(unit))
                        return;

        unit_check_kept(unit);
        step = unit_plan(unit, host_unit);
        FOREACH_FEATURE (feature, unit->agent, planned)
                (*feature)->planned(unit, step);
        FOREACH_FEATURE (feature, unit->agent, filter) {
                step = (*feature)->filter(unit, step);
                if (step == AGENT_STEP_DEFER)
                        return;
        }
        if (step != AGENT_STEP_NONE)
                unit_take_step(unit, host_unit, step);
}

void agent_work(Agent *agent) {
        List marked = { 0 };
        ListNode *node;

        FOREACH_FEATURE (feature, agent, turn)
                (*feature)->turn(agent);
        if (!agent_can_decide(agent))
                return;

        list_splice(&marked, &agent->to_work);
        while ((node = list_pop(&marked))) {
                AgentUnit *unit = container_of(node, AgentUnit, work_node);

                if (!unit->op && !timer_is_set(&unit->retry))
                        unit_decide(unit);
        }
}
