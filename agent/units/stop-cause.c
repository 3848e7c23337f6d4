/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: why a unit went down (AgentUnit.stop_cause). That decides whether an update starts it
 * again, since somebody may want it down: an admin may have stopped its database for a backup, which
 * its start would pull in.
 *
 *   NEED       the next update of the needed unit starts it (dependencies.c)
 *   CONFLICT   the update that has stopped it starts it (order/excluded.c sets this cause)
 *   OUTSIDE    an update that has restarted it earlier leaves it alone (fleetctl/rollout/run/recover.c)
 *
 * OUTSIDE is reported as PENDING while the unit has a job, since that may be a restart.
 *
 * systemd does not say why it has stopped a unit, so this is judged at the moment when the unit goes
 * down. If that is missed, as while no daemon runs, the cause is unknown. */

#include "agent/core/step.h"
#include "agent/units/units.h"
#include "lib/base/collections/foreach.h"

/* A failure this soon after the start of a needed unit is blamed on that. */
enum { BLAME_S = 60 };

/* HostUnit.lacked_need as last reported. */
DEFINE_UNIT_STATE(lacked_need_of, bool, stop_cause_feature)

static bool is_up(const AgentUnit *unit) {
        return agent_progress(agent_unit_active(unit)) > 0;
}

/* The stop may end before the stops that it has caused are reported. */
static bool is_being_stopped(const AgentUnit *unit) {
        if (unit->op && (unit->op->step == AGENT_STEP_STOP || unit->op->step == AGENT_STEP_RESTART))
                return true;
        /* A unit that was down when its restart was requested may have been pulled in since. */
        if (unit->op && unit->op->step == AGENT_STEP_START && unit->is_restarted_here &&
            unit->op->restart > unit->restarted)
                return true;
        return unit->was_stopped && !agent_unit_is_done(unit);
}

static bool has_ended(const AgentUnit *unit) {
        return unit && agent_host_unit(unit) && !is_up(unit) && !agent_host_unit(unit)->was_stopped;
}

static bool is_bound_to_ended(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };

        if (agent_unit_read(unit, &file) < 0 ||
            unit_read_words(file, "Unit", "BindsTo", unit->name, &names) < 0)
                return false;
        FOREACH_IN_ARRAY (char *, name, names.items, names.n_items)
                if (has_ended(agent_find_meant(unit->agent, *name)))
                        return true;
        return false;
}

/* Does systemd stop the units that need this one, for a reason that lies with fleet's units? */
static bool stops_others(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return is_being_stopped(unit) || (host_unit && host_unit_is_restarting(host_unit)) ||
               is_bound_to_ended(unit);
}

/* A job is down whenever it has done its work. */
static bool is_missing(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return unit->job_kind == AGENT_JOB_NONE &&
               (!is_up(unit) || (host_unit && host_unit_is_restarting(host_unit)));
}

static bool may_fail_others(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);
        const uint64_t now_s = env_wall_us(loop_env(unit->agent->loop)) / US_PER_S;

        return host_unit && unit->job_kind == AGENT_JOB_NONE &&
               (!is_up(unit) || now_s <= (uint64_t)host_unit->since_s + BLAME_S);
}

/* The step is the socket's, so is_being_stopped() does not hold for its service. */
static bool is_any_service_being_stopped(const Agent *agent) {
        FOREACH_IN_MAP (const AgentUnit, unit, &agent->units, node)
                if (unit->op && unit->op->step == AGENT_STEP_STOP_SERVICE)
                        return true;
        return false;
}

/* BindsTo= of a unit that is not fleet's may have passed that on. */
static bool has_just_ended(const AgentUnit *unit) {
        const uint64_t now_s = env_wall_us(loop_env(unit->agent->loop)) / US_PER_S;

        return has_ended(unit) && unit->job_kind == AGENT_JOB_NONE &&
               now_s <= (uint64_t)agent_host_unit(unit)->since_s + BLAME_S;
}

static bool stops_when_unneeded(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return agent_unit_read(unit, &file) == 0 &&
               unit_file_is_true(file, "Unit", "StopWhenUnneeded");
}

static StopCause find_cause(const AgentUnit *unit, const HostUnit *host_unit) {
        if (!agent_unit_is_to_run(unit) || (unit->op && unit->op->step == AGENT_STEP_STOP))
                return STOP_CAUSE_UNKNOWN;
        if (!host_unit->was_stopped)
                return agent_find_needed(unit, may_fail_others) ? STOP_CAUSE_NEED
                                                                : STOP_CAUSE_UNKNOWN;
        if (is_bound_to_ended(unit) || agent_find_needed(unit, stops_others))
                return STOP_CAUSE_NEED;
        if (is_being_stopped(unit) || agent_needs_barred(unit, false) ||
            agent_find_needed(unit, has_just_ended) || is_any_service_being_stopped(unit->agent) ||
            stops_when_unneeded(unit))
                return STOP_CAUSE_UNKNOWN;
        return STOP_CAUSE_OUTSIDE;
}

static void stop_cause_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        const bool was_up = unit->was_up, is_up_now = agent_progress(host_unit->active) > 0;
        const bool lacked_need = *lacked_need_of(unit);

        unit->was_up = is_up_now;
        *lacked_need_of(unit) = host_unit->lacked_need;
        /* That cause is set before the stop, and lasts until the next start. */
        if (unit->stop_cause == STOP_CAUSE_CONFLICT && (was_up || !is_up_now))
                return;
        if (is_up_now)
                unit->stop_cause = STOP_CAUSE_UNKNOWN;
        /* Somebody wants it up again, as a backup that has finished. */
        else if (host_unit->lacked_need && !lacked_need && agent_find_needed(unit, is_missing))
                unit->stop_cause = STOP_CAUSE_NEED;
        else if (was_up)
                unit->stop_cause = find_cause(unit, host_unit);
}

static void stop_cause_report(const AgentUnit *unit, StateRecord *state) {
        if (state->is_stopped || unit->stop_cause == STOP_CAUSE_CONFLICT)
                state->stop_cause = unit->stop_cause;
        if (state->stop_cause == STOP_CAUSE_OUTSIDE && agent_host_unit(unit)->has_job)
                state->stop_cause = STOP_CAUSE_PENDING;
}

const AgentFeature stop_cause_feature = {
        .unit_bytes = sizeof(bool),
        .on_host_unit = stop_cause_on_host_unit,
        .report = stop_cause_report,
};
