/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: before it stops or restarts a unit, it withdraws that unit and those that systemd stops
 * with it, and gives their clients time to notice:
 *
 *                  others exist,
 *                  or Domain=            written                StopDelay=
 *   NONE --> COUNTING ------> WRITING ---------> NOTICE -------------------------------> OVER
 *               |                |                  |  the others were withdrawn, too      ^
 *               |                +------------------+--------------------------------------+
 *               |                   the store does not answer
 *               +--> LAST: clients have nowhere else to go, so it stays announced until it stops
 *
 * If the stop is taken back, or has ended, the unit returns to NONE.
 */

#include "agent/core/state.h"
#include "agent/units/announcement.h"
#include "agent/units/units.h"

/* The longest wait for the store before the notice. */
constexpr uint64_t WITHDRAW_STORE_US = 5 * US_PER_S;
constexpr uint64_t WITHDRAW_POLL_US = 100 * US_PER_MS;

static void withdrawal_set(Announcement *announcement, Withdrawal withdrawal) {
        announcement->withdrawal = withdrawal;
        agent_mark_state(announcement->unit);
        if (withdrawal_is_waiting(withdrawal))
                return;
        timer_clear(&announcement->timer);
        if (withdrawal != WITHDRAWAL_NONE) {
                agent_mark_work(announcement->stopper);
                return;
        }
        announcement->stopper = NULL;
        list_remove(&announcement->node);
}

static void on_timer(LoopTimer *timer) {
        withdrawal_set(container_of(timer, Announcement, timer), WITHDRAWAL_OVER);
}

static bool has_others(const AgentUnit *unit, const RegistryPage *page) {
        for (size_t i = 0; i < page->n_records; i++)
                if (!streq(page->records[i].key.unit, unit->name) ||
                    !streq(page->records[i].key.machine, unit->agent->machine))
                        return true;
        return false;
}

/* Is it withdrawn even if it is the last endpoint of its name? With Domain=, the entry then holds back
 * requests that the stopping process would drop. */
static bool is_always_withdrawn(const Announcement *announcement) {
        return announcement->routes.n_items > 0 || announcement->delay.is_set;
}

/* No other copy serves, so new requests wait for as long as this one takes to be replaced. */
static void shorten_notice(Announcement *announcement) {
        const ScheduleRecord *assignment = agent_assignment(announcement->stopper);

        if (!is_always_withdrawn(announcement))
                withdrawal_set(announcement, WITHDRAWAL_OVER);
        else if (!assignment || assignment->desired == JOB_STATE_LAUNCHED)
                timer_set_in(announcement->unit->agent->loop, &announcement->timer,
                             (uint64_t)announcement->delay.last_ms * US_PER_MS);
}

static void on_counted(RegistryRead *read, int status, const RegistryPage *page) {
        Announcement *announcement = container_of(read, Announcement, read);
        const bool is_last = status == 0 && !has_others(announcement->unit, page);

        if (announcement->unit->agent->is_closing)
                return;
        if (announcement->withdrawal == WITHDRAWAL_COUNTING)
                withdrawal_set(announcement, is_last ? WITHDRAWAL_LAST : WITHDRAWAL_WRITING);
        else if (announcement->withdrawal == WITHDRAWAL_NOTICE && is_last)
                shorten_notice(announcement);
        agent_mark_state(announcement->unit);
}

/* Starts counting the endpoints; returns whether on_counted() will run. */
static bool count_endpoints(Announcement *announcement) {
        EndpointLabels labels;
        const RegistryRange range = { .key = { RECORD_ENDPOINT, .dns_name = labels.name },
                                      .limit = 2,
                                      .keys_only = true };

        (void)endpoint_labels(announcement->unit->name, &labels);
        return registry_read_is_pending(&announcement->read) ||
               registry_read(announcement->unit->agent->registry, &announcement->read, &range,
                             on_counted) == 0;
}

/* Starts the notice period once the endpoint is deleted, and counts again: two units may each have
 * counted the other. The later one then finds no endpoint left, and stops at once. */
void withdraw_turn(Agent *agent) {
        FOREACH_IN_LIST (Announcement, announcement, &announcer_get(agent)->withdrawing, node) {
                if (announcement->withdrawal != WITHDRAWAL_WRITING ||
                    agent_may_be_announced(announcement->unit))
                        continue;
                announcement->withdrawal = WITHDRAWAL_NOTICE;
                timer_set_in(agent->loop, &announcement->timer,
                             (uint64_t)announcement->delay.ms * US_PER_MS);
                /* Other instances do not stand in for one that is restarted with its own domain. */
                if (announcement->has_own_domain && agent_assignment(announcement->unit))
                        shorten_notice(announcement);
                else if (announcement->unit->successor_group == 0)
                        (void)count_endpoints(announcement);
        }
}

/* Withdraws `unit`, which stops when `stopper` does. Returns whether that stop must wait. */
static bool withdraw(AgentUnit *unit, AgentUnit *stopper) {
        Announcement *announcement = announcement_get(unit);
        Agent *agent = unit->agent;

        if (!announcement_is_possible(announcement))
                return false;
        if (announcement->withdrawal == WITHDRAWAL_NONE) {
                /* A copy that has not passed its trial has no clients. */
                if (announcement->was_on_trial && !agent_may_be_announced(unit))
                        return false;
                announcement->stopper = stopper;
                list_append(&announcer_get(agent)->withdrawing, &announcement->node);
                announcement->timer.fn = on_timer;
                timer_set_in(agent->loop, &announcement->timer, WITHDRAW_STORE_US);
                withdrawal_set(announcement,
                               !is_always_withdrawn(announcement) && count_endpoints(announcement)
                                       ? WITHDRAWAL_COUNTING
                                       : WITHDRAWAL_WRITING);
        }
        if (!withdrawal_is_waiting(announcement->withdrawal))
                return false;
        /* Only announcement->stopper is marked when the wait ends, so any other stopper polls. */
        if (announcement->stopper != stopper)
                timer_set_in(agent->loop, &stopper->retry, WITHDRAW_POLL_US);
        return true;
}

/* Units that an update replaces together serve their requests together. So none of them stops before
 * all are withdrawn. Returns whether `stopper` must wait. */
static bool withdraw_group(AgentUnit *stopper) {
        bool waits = false;

        if (stopper->successor_group == 0)
                return false;
        FOREACH_IN_MAP (AgentUnit, unit, &stopper->agent->units, node)
                if (unit->successor_group == stopper->successor_group)
                        waits |= withdraw(unit, stopper);
        return waits;
}

/* A unit that withdraw_group() has withdrawn stays so, unless it gets its assignment back. */
void withdraw_take_back(const AgentUnit *stopper) {
        FOREACH_IN_LIST_SAFE (Announcement, announcement,
                              &announcer_get(stopper->agent)->withdrawing, node) {
                if (announcement->stopper != stopper)
                        continue;
                if (announcement->unit->successor_group != 0)
                        announcement->stopper = announcement->unit;
                else
                        withdrawal_set(announcement, WITHDRAWAL_NONE);
        }
}

void withdraw_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        Announcement *announcement = announcement_get(unit);

        unit->successor_group = 0;
        /* During a withdrawal, the copy from before the trial still runs, and has clients. */
        if (announcement)
                announcement->was_on_trial = former->is_on_trial && !agent_assignment(unit) &&
                                             announcement->withdrawal == WITHDRAWAL_NONE;
}

static bool step_stops(AgentStep step) {
        return step == AGENT_STEP_STOP || step == AGENT_STEP_RESTART ||
               step == AGENT_STEP_STOP_SERVICE;
}

/* Cancels withdrawals if no stop is planned. A socket's start may turn into a stop of its service. */
void withdraw_planned(AgentUnit *unit, AgentStep step) {
        if (!step_stops(step) &&
            (step != AGENT_STEP_START || !agent_unit_has_type(unit, ".socket")))
                withdraw_take_back(unit);
}

/* Defers a stop for the withdrawal, unless the unit is barred (no time) or there is no lease. */
AgentStep withdraw_filter(AgentUnit *unit, AgentStep step) {
        AgentUnit *stopped;
        bool waits;

        if (!step_stops(step)) {
                withdraw_take_back(unit);
                return step;
        }
        if (announcer_get(unit->agent)->n_units == 0 || unit->bar != AGENT_BAR_NONE ||
            unit->agent->lease == 0)
                return step;

        stopped = step == AGENT_STEP_STOP_SERVICE ? agent_socket_service(unit) : unit;
        if (!stopped || !agent_unit_is_running(stopped))
                return step;
        waits = withdraw(stopped, unit);
        waits |= agent_needs_visit(stopped, withdraw, unit);
        waits |= withdraw_group(unit);
        return waits ? AGENT_STEP_DEFER : step;
}
