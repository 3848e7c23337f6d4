/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/copies/old-copy.h"

constexpr uint64_t ENDED_US = US_PER_S;
/* A copy that ends sooner may be in a crash loop, and no better than a successor with the same
 * content. It must not hold up a drain. */
constexpr uint64_t PROVEN_US = 10 * US_PER_S;

static OldCopyState next_state(const OldCopy *copy, const AgentUnit *unit) {
        const uint64_t lasted_us = loop_now_us(unit->agent->loop) - copy->since_us;
        const HostUnit *host_unit = agent_host_unit(unit);

        if (agent_progress(agent_unit_active(unit)) == 2)
                return OLD_COPY_UP;
        if (!host_unit || !copy->is_service || copy->state == OLD_COPY_DOWN ||
            (copy->state == OLD_COPY_UP && !copy->is_needed && lasted_us < PROVEN_US))
                return OLD_COPY_DOWN;
        if (agent_unit_is_running(unit) || host_unit->has_job)
                return OLD_COPY_RESTARTING;
        return copy->state == OLD_COPY_ENDING && lasted_us >= ENDED_US ? OLD_COPY_DOWN
                                                                       : OLD_COPY_ENDING;
}

void old_copy_update(OldCopy *copy, AgentUnit *unit) {
        const OldCopyState state = next_state(copy, unit);

        if (state != copy->state)
                copy->since_us = loop_now_us(unit->agent->loop);
        copy->state = state;
        if (state == OLD_COPY_ENDING)
                timer_set_at(unit->agent->loop, &unit->retry, copy->since_us + ENDED_US);
}

unsigned old_copy_progress(const OldCopy *copy, const AgentUnit *unit) {
        /* The unit may have changed since the last update. */
        return next_state(copy, unit) == OLD_COPY_DOWN ? agent_progress(agent_unit_active(unit))
                                                       : 2;
}
