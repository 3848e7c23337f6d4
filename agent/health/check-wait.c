/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: reports that a start, or the end of a healthy period, is waiting for the unit's health
 * check. It does so only if the check is slow to pass, so most checks cost no write. No start waits
 * for a container's own check, so that wait is reported for as long as it lasts. */

#include "agent/health/health.h"
#include "lib/base/text.h"
#include "lib/unit/active-state.h"

constexpr uint64_t CHECK_WAIT_FIRST_US = 3 * US_PER_S; /* less than HEALTH_OVERDUE_MS */
constexpr uint64_t CHECK_WAIT_AGAIN_US = 10 * US_PER_S;

/* A unit that runs, and whose health check has no result yet. */
typedef struct CheckWait {
        AgentUnit *unit; /* back pointer */
        LoopTimer timer;
        char *text;          /* owned; NULL until the timer has fired */
        uint64_t generation; /* of the request that the text is about */
        AgentObject object;
} CheckWait;

DEFINE_UNIT_OBJECT(wait, CheckWait, check_wait_feature)

static void on_timer(LoopTimer *timer) {
        CheckWait *wait = container_of(timer, CheckWait, timer);
        AgentUnit *unit = wait->unit;
        _cleanup_(freep) char *last = host_check_last_failure(unit->agent->host, unit->name);

        wait->generation = unit->assignment.generation;
        free(wait->text);
        wait->text = text_format("waits for its health check to pass%s%s", last ? ": " : "",
                                 last ?: "");
        timer_set_in(unit->agent->loop, timer, CHECK_WAIT_AGAIN_US);
        agent_mark_state(unit);
}

static void check_wait_free(AgentUnit *unit) {
        if (!wait_of(unit))
                return;
        timer_clear(&wait_of(unit)->timer);
        free(wait_of(unit)->text);
        free(wait_detach(unit));
}

/* If memory runs out, the report only lacks the reason for the wait. */
static void check_wait_begin(AgentUnit *unit) {
        CheckWait *wait = malloc(sizeof(*wait));

        if (!wait)
                return;
        *wait = (CheckWait){ .unit = unit, .timer.fn = on_timer };
        wait_attach(unit, wait);
        timer_set_in(unit->agent->loop, &wait->timer, CHECK_WAIT_FIRST_US);
}

static bool has_never_passed(const HostUnit *host_unit) {
        return host_unit &&
               (host_unit->check == HOST_CHECK_PENDING || host_unit->check == HOST_CHECK_SPARED);
}

static void check_wait_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        if ((host_unit->check != HOST_CHECK_UNKNOWN && !has_never_passed(host_unit)) ||
            (!active_state_is_up(host_unit->active) && !streq(host_unit->sub, "start-post")))
                check_wait_free(unit);
        else if (!wait_of(unit))
                check_wait_begin(unit);
}

static void check_wait_report(const AgentUnit *unit, StateRecord *state) {
        const HostUnit *host_unit = agent_host_unit(unit);
        const bool is_up = active_state_is_up(state->active);

        state->is_unready |= is_up && host_unit->check == HOST_CHECK_PENDING;
        if (wait_of(unit) && wait_of(unit)->generation == unit->assignment.generation &&
            !state->waits && (state->is_provisional || !is_up || has_never_passed(host_unit)))
                state->waits = wait_of(unit)->text;
}

const AgentFeature check_wait_feature = {
        .phase = AGENT_PHASE_FINISH,
        .on_host_unit = check_wait_on_host_unit,
        .report = check_wait_report,
        .close = check_wait_free,
        .free = check_wait_free,
};
