/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: units that an unhealthy machine has not started, or cannot unload. */

#include "agent/core/step.h"
#include "agent/health/health.h"
#include "agent/queries.h"
#include "agent/units/units.h"
#include "lib/host/host.h"

constexpr uint64_t WITHHELD_US = US_PER_S; /* between checks whether a withheld start may begin */

/* Is the unit down, with no start pending? Never true for an Exclusive unit: its lock is kept until
 * systemd has unloaded it. */
static bool is_at_rest(const AgentUnit *unit) {
        return !agent_unit_is_running(unit) && !unit->may_start && !agent_has_lock(unit) &&
               unit->reached != JOB_STATE_LAUNCHED &&
               !(unit->op && agent_step_starts(unit->op->step));
}

static bool is_unstarted(const AgentUnit *unit) {
        if (!agent_assignment(unit) || unit->may_start)
                return false;
        /* A start is sent only for a unit whose file is there. */
        if (!agent_unit_is_present(unit))
                return true;
        return agent_assignment_starts(&unit->assignment) && !unit->is_kept && is_at_rest(unit) &&
               (unit->failure == AGENT_FAILURE_LACK ||
                unit->done_generation < unit->assignment.generation);
}

Refusals agent_list_unstarted(const Agent *agent) {
        const char *why = host_health_to_string(host_health(agent->host));
        Refusals units = { 0 };

        if (!why || !host_was_ready(agent->host))
                return units;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (is_unstarted(unit) &&
                    refusals_set(&units, unit->name, unit->assignment.generation, why) < 0)
                        break;
        }
        return units;
}

/* Is the unit unassigned and down, on an unhealthy machine that may be unable to unload it? Then no
 * state is reported, because the unit's next machine would wait for that state to disappear. */
static bool is_left_behind(const AgentUnit *unit) {
        return host_health(unit->agent->host) != HOST_HEALTHY &&
               unit->assignment_state == AGENT_ASSIGNMENT_NONE && agent_host_unit(unit) &&
               is_at_rest(unit);
}

static void unstarted_on_assignment(AgentUnit *unit, const ScheduleRecord *) {
        if (is_left_behind(unit))
                agent_mark_state(unit);
}

/* Send no start while systemd is silent: it could not be cancelled, so the unit could not move. */
static AgentStep unstarted_filter(AgentUnit *unit, AgentStep step) {
        const Host *host = unit->agent->host;

        if (step != AGENT_STEP_START || host_health(host) != HOST_SILENT ||
            host_silence_us(host) == 0)
                return step;
        timer_set_in(unit->agent->loop, &unit->retry, WITHHELD_US);
        return AGENT_STEP_DEFER;
}

static unsigned unstarted_uses(const AgentUnit *unit) {
        return is_left_behind(unit) ? AGENT_USES_NO_STATE : 0;
}

const AgentFeature unstarted_feature = {
        .phase = AGENT_PHASE_DEFER,
        .on_assignment = unstarted_on_assignment,
        .filter = unstarted_filter,
        .uses = unstarted_uses,
};
