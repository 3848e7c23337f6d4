/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: when a unit may start. Not requesting a start is not enough, since any Wants= or Upholds=
 * starts the unit regardless. So a launched unit is held (host_hold()) until the agent starts it:
 *
 *   - from the stop for an update. That stop is then the first half of a restart, so systemd restarts
 *     the units that need it, and nothing starts the old file in between;
 *   - while the file of a unit that is down is replaced;
 *   - while it waits for the units of WaitFor=.
 *
 * The start ends the hold. If the request ends in another way, the hold ends here. */

#include "agent/core/step.h"
#include "agent/order/order.h"

/* Not a job that only counts as run: the second half of the restart would run it. */
static bool may_be_held(const AgentUnit *unit) {
        return agent_unit_is_to_run(unit) && unit->bar == AGENT_BAR_NONE &&
               !unit->assignment.has_run;
}

static void release_if_over(AgentUnit *unit) {
        const bool has_ended = agent_unit_is_done(unit) && unit->failure != AGENT_FAILURE_LACK;

        if (!may_be_held(unit) || (has_ended && unit->why))
                host_release(unit->agent->host, unit->name, HOST_RELEASE_CANCEL);
        else if (has_ended)
                host_release(unit->agent->host, unit->name, HOST_RELEASE_START);
}

static bool hold_update(AgentUnit *unit) {
        release_if_over(unit);
        return true;
}

/* A held unit that runs was started before the hold took effect, so it may run the old file. */
static void hold_describe(const AgentUnit *unit, AgentSituation *situation) {
        situation->may_run_old |= host_is_held(unit->agent->host, unit->name);
}

/* Hold a unit with WaitFor= here already: hold_begin() does not run while its start is deferred. */
static void hold_planned(AgentUnit *unit, AgentStep step) {
        if (step == AGENT_STEP_START && unit->assignment.has_wait_for && may_be_held(unit) &&
            !agent_unit_is_running(unit))
                host_hold(unit->agent->host, unit->name);
}

/* Can an update be one restart? Sockets and timers need steps between stop and start (agent/units). */
static bool is_restarted(const AgentUnit *unit) {
        return !agent_unit_has_type(unit, ".socket") && !agent_unit_has_type(unit, ".timer");
}

static int hold_begin(AgentOp *op) {
        const AgentUnit *unit = op->unit;
        const bool is_updated = agent_unit_is_present(unit) && is_restarted(unit) &&
                                !unit->was_stopped;

        /* The unit runs again after our stop, so the hold has failed: use a plain stop this time. */
        if (op->step == AGENT_STEP_STOP && unit->was_stopped)
                host_release(unit->agent->host, unit->name, HOST_RELEASE_CANCEL);
        else if (may_be_held(unit) &&
                 ((op->step == AGENT_STEP_STOP && is_updated) ||
                  (op->step == AGENT_STEP_LOAD && (is_updated || unit->assignment.has_wait_for))))
                host_hold(unit->agent->host, unit->name);
        return 0;
}

const AgentFeature hold_feature = {
        .phase = AGENT_PHASE_FINISH,
        .update = hold_update,
        .describe = hold_describe,
        .planned = hold_planned,
        .begin = hold_begin,
        .request_done = release_if_over,
};
