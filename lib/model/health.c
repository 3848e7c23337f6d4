/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/health.h"

#include <sys/param.h>

#include "lib/unit/active-state.h"

/* A crash after a run of this length is no sign of a loop. */
static constexpr uint64_t STEADY_MS = 60 * 1000;

/* The runs of a loop differ in length. */
static constexpr uint64_t OUTLAST_MS = 2 * 1000;

const char health_why_silent[] = "it was started, but its machine has not answered since";
const char health_why_differs[] = "its running content differs from that of the restored store";

const char health_why_data_in_doubt[] =
        "is not started: the backup has it on this machine, which no longer had it, so newer data may be on another machine";

bool health_reason_is_differs(const char *reason) {
        return streq_optional(reason, health_why_differs);
}

static bool is_watched(Expectation expectation) {
        return expectation == EXPECT_STABLE || expectation == EXPECT_RUNNING ||
               expectation == EXPECT_ACTIVATION;
}

static HealthVerdict judge_inactive(const StateRecord *state, Expectation expectation) {
        if (expectation == EXPECT_ACTIVATION && state->facts.run_ms == 0)
                return (HealthVerdict){ HEALTH_FAILED,
                                        "it has not run, since a condition does not hold there" };

        switch (expectation) {
        case EXPECT_NOTHING:
                return (HealthVerdict){ HEALTH_IDLE };
        case EXPECT_FINISH:
                return (HealthVerdict){ HEALTH_FINISHED };
        case EXPECT_RUNNING:
                return (HealthVerdict){
                        HEALTH_FAILED,
                        state->is_stopped
                                ? "it must keep running, but systemd has stopped it: at someone's request, or with a unit that it needs"
                                : "it must keep running, but it has ended, or a Condition...= does not hold there"
                };
        default:
                return (HealthVerdict){ HEALTH_ENDED,
                                        "it ended by itself, or somebody stopped it there" };
        }
}

bool health_is_starting_after_failure(const StateRecord *state) {
        return state->why && streq_optional(state->active, "activating") &&
               !(state->sub && begins_with(state->sub, "auto-restart"));
}

HealthVerdict health_judge(const StateRecord *state, Expectation expectation) {
        const char *active = state->active ? state->active : "";

        if (state->why)
                return (HealthVerdict){ HEALTH_FAILED, state->why };
        if (state->fell && is_watched(expectation))
                return (HealthVerdict){ HEALTH_FAILED, state->fell };
        if (streq(active, "failed"))
                return (HealthVerdict){
                        HEALTH_FAILED,
                        state->fell ?: "it was started and has failed; see: fleetctl journal"
                };
        /* systemd 254 adds "auto-restart-queued". */
        if (state->sub && begins_with(state->sub, "auto-restart"))
                return (HealthVerdict){
                        is_watched(expectation) ? HEALTH_FAILED : HEALTH_RESTARTING,
                        state->fell ?: "it has ended, and systemd will start it again"
                };

        if (active_state_is_up(active) && state->is_unready)
                return (HealthVerdict){ HEALTH_STARTING, state->waits };
        /* Checked before `waits`: an old copy that waits for its replacement is still up. */
        if (active_state_is_up(active) && state->fell)
                return (HealthVerdict){ HEALTH_RECOVERED, state->fell };
        if (active_state_is_up(active))
                return (HealthVerdict){ state->is_provisional ? HEALTH_PROVISIONAL : HEALTH_UP };
        if (state->waits)
                return (HealthVerdict){ HEALTH_WAITING, state->waits };
        if (streq(active, "inactive"))
                return judge_inactive(state, expectation);
        return (HealthVerdict){ streq(active, "deactivating") ? HEALTH_STOPPING : HEALTH_STARTING };
}

uint64_t health_left_ms(const StateRecord *state, uint32_t healthy_ms, uint64_t up_ms) {
        const Health health = health_judge(state, EXPECT_START).health;
        uint64_t needed_ms = healthy_ms;

        if (!health_is_up(health))
                return HEALTH_NOT_UP;
        if (health == HEALTH_RECOVERED && state->facts.run_ms < STEADY_MS)
                needed_ms = MAX(needed_ms, state->facts.run_ms + OUTLAST_MS);
        return needed_ms - MIN(needed_ms, up_ms);
}
