/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: provisional states. The answer to a request with ScheduleRecord.healthy_ms is provisional
 * until the unit has been up for that long without a pause. The report that follows says that this
 * machine is alive and the unit still up.
 *
 *   ready --healthy_ms--> ping systemd, and probe --it has answered, and a probe has passed--> report
 *
 * A unit is ready when it is up, its ports listen (units/announce.c), and its check has passed once.
 * Units with one ScheduleRecord.trial_group, a service and its sidecars, are confirmed together.
 *
 * A systemd that hangs does not report units that end, so without its answer nothing is reported. The
 * assignment is read when the period begins: one that is rewritten meanwhile changes nothing.
 */

#include "agent/health/health.h"
#include "agent/units/units.h"
#include "lib/unit/active-state.h"

/* Between polls for the answer; doubles each time. */
constexpr uint64_t PING_WAIT_MIN_US = 2 * US_PER_MS;
constexpr uint64_t PING_WAIT_MAX_US = 500 * US_PER_MS;

typedef struct AgentPeriod {
        AgentUnit *unit; /* back pointer */
        LoopTimer timer;
        uint64_t wait_us; /* delay between polls for the ping's answer; 0 = no ping sent yet */
        bool has_passed;  /* only the other units of its trial group are still awaited */
} AgentPeriod;

/* Owned: the healthy period, while it runs; or NULL. */
DEFINE_UNIT_STATE(period_of, AgentPeriod *, provisional_feature)

static bool is_up(const AgentUnit *unit) {
        return active_state_is_up(agent_unit_active(unit));
}

/* Stops timing the healthy period. `owes_period` stays set, so it can begin again. */
static void period_free(AgentUnit *unit) {
        if (!*period_of(unit))
                return;
        timer_clear(&(*period_of(unit))->timer);
        free(TAKE(*period_of(unit)));
}

/* Ends the healthy period. A client waits for this report, so it skips the unit's rate limit. */
static void unit_confirm(AgentUnit *unit) {
        period_free(unit);
        unit->owes_period = false;
        unit->pace.due_us = 0;
        agent_mark(unit);
}

static bool awaits_check(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return (host_unit && host_unit->check != HOST_CHECK_NONE &&
                host_unit->check != HOST_CHECK_PASSING) ||
               agent_awaits_ports(unit);
}

static bool are_tried_together(const AgentUnit *unit, const AgentUnit *other) {
        return other != unit && agent_assignment(other) &&
               other->assignment.trial_group == unit->assignment.trial_group;
}

static bool has_passed(const AgentUnit *unit) {
        const AgentPeriod *period = *period_of(unit);

        return unit->done_generation >= unit->assignment.generation && is_up(unit) &&
               !awaits_check(unit) && (!unit->owes_period || (period && period->has_passed));
}

static bool has_failed(const AgentUnit *unit) {
        return unit->done_generation >= unit->assignment.generation &&
               (!is_up(unit) || agent_host_unit(unit)->check == HOST_CHECK_FAILING);
}

/* Another unit of the trial group that has not passed, by preference one that has failed; or NULL. */
static const AgentUnit *find_awaited(const AgentUnit *unit) {
        const AgentUnit *awaited = NULL;

        if (unit->assignment.trial_group == 0)
                return NULL;
        FOREACH_IN_MAP (const AgentUnit, other, &unit->agent->units, node)
                if (are_tried_together(unit, other) && !has_passed(other) &&
                    (!awaited || has_failed(other)))
                        awaited = other;
        return awaited;
}

static void group_confirm(AgentUnit *unit) {
        unit_confirm(unit);
        if (unit->assignment.trial_group == 0)
                return;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node)
                if (are_tried_together(unit, other))
                        unit_confirm(other);
}

/* The period is over: ping systemd, then poll. (After a reconnect the host has reread all states.) */
static void on_timer(LoopTimer *timer) {
        AgentPeriod *period = container_of(timer, AgentPeriod, timer);
        Agent *agent = period->unit->agent;

        if (period->wait_us == 0) {
                host_ping(agent->host);
                host_renew_check(agent->host, period->unit->name);
                agent_renew_ports(period->unit);
                period->wait_us = PING_WAIT_MIN_US;
        } else if (host_is_ready(agent->host) && host_silence_us(agent->host) == 0 &&
                   !awaits_check(period->unit)) {
                if (!find_awaited(period->unit)) {
                        group_confirm(period->unit);
                        return;
                }
                period->has_passed = true;
                period->wait_us = PING_WAIT_MAX_US;
                agent_mark_state(period->unit);
        } else if (period->wait_us * 2 <= PING_WAIT_MAX_US)
                period->wait_us *= 2;
        timer_set_in(agent->loop, timer, period->wait_us);
}

/* Sets `is_unsteady` if the program keeps failing. It is up now and then, but needs a restart: if it
 * ended during a reload, the reload would be undone, restoring the files that make it fail. */
static void provisional_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        const HostUnit *host_unit = agent_host_unit(unit);

        /* A crash loop has used up its reports, but the client must see the next crash. */
        if (former->generation != unit->assignment.generation)
                unit->pace.due_us = 0;
        unit->is_unsteady = host_unit && host_unit->n_auto_restarts != unit->n_auto_restarts &&
                            (unit->why || unit->owes_period);
}

/* If the unit goes down, its healthy period starts over. */
static void provisional_on_host_unit(AgentUnit *unit, const HostUnit *) {
        if (*period_of(unit) && !is_up(unit))
                period_free(unit);
}

/* Starts the period if the unit is ready and owes one. Returns false if out of memory. */
static bool period_start(AgentUnit *unit) {
        AgentPeriod *period;

        if (*period_of(unit) || !agent_is_provisional(unit) ||
            agent_host_unit(unit)->check == HOST_CHECK_PENDING || agent_awaits_ports(unit))
                return true;

        period = *period_of(unit) = malloc(sizeof(*period));
        if (!period)
                return false;
        *period = (AgentPeriod){ .unit = unit, .timer.fn = on_timer };
        timer_set_in(unit->agent->loop, &period->timer,
                     (uint64_t)unit->assignment.healthy_ms * US_PER_MS);
        return true;
}

static bool provisional_update(AgentUnit *unit) {
        if (period_start(unit))
                return true;
        agent_retry_later(unit);
        return false;
}

static void provisional_request_done(AgentUnit *unit) {
        period_free(unit);
        /* A unit that is only loaded, and is down, owes no period: a later start is not part of this
         * request. */
        unit->owes_period = unit->assignment.healthy_ms > 0 &&
                            (unit->assignment.desired == JOB_STATE_LAUNCHED || is_up(unit));
        if (!unit->agent->is_closing && !period_start(unit))
                timer_set_in(unit->agent->loop, &unit->retry, PING_WAIT_MAX_US);
}

static bool provisional_ended(AgentUnit *unit, AgentStep step, AgentOutcome) {
        if (step == AGENT_STEP_FORGET)
                unit->owes_period = false;
        return false;
}

static void provisional_report(const AgentUnit *unit, StateRecord *state) {
        const AgentPeriod *period = *period_of(unit);
        const AgentUnit *awaited = period && period->has_passed ? find_awaited(unit) : NULL;

        state->is_provisional = agent_is_provisional(unit);
        if (awaited && has_failed(awaited))
                state->why =
                        state->why
                                ?: "a unit that moves with it has failed on this machine; see fleetctl events";
        else if (awaited)
                state->waits = state->waits ?: "waits for the units that move with it";
}

void agent_provisional_adopt(AgentUnit *unit, const StateRecord *state) {
        unit->owes_period = state->is_provisional;
}

const AgentFeature provisional_feature = {
        .phase = AGENT_PHASE_FINISH,
        .unit_bytes = sizeof(AgentPeriod *),
        .on_assignment = provisional_on_assignment,
        .on_host_unit = provisional_on_host_unit,
        .update = provisional_update,
        .ended = provisional_ended,
        .request_done = provisional_request_done,
        .report = provisional_report,
        .close = period_free,
        .free = period_free,
};
