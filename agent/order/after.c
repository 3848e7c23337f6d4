/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: After= a unit that is active early (HostUnit.is_active_early). systemd would not wait for its
 * check, so the start is deferred here, in the cases in which systemd defers it for any other unit: while
 * that one is starting, or is needed and about to be started. */

#include "agent/core/step.h"
#include "agent/feature-table.h"
#include "lib/base/text.h"
#include "lib/unit/needs.h"

enum { AFTER_POLL_US = 100 * US_PER_MS };

/* Has a unit of this machine ever been active early? Until then, no file is read. */
DEFINE_AGENT_STATE(is_needed, bool, after_feature)
/* What the unit waits for, or NULL. */
DEFINE_UNIT_OBJECT(text, char, after_feature)

static bool is_starting(const AgentUnit *other, bool is_required) {
        const HostUnit *host_unit = agent_host_unit(other);

        if (!host_unit || !host_unit->is_active_early)
                return false;
        if (other->op && agent_step_starts(other->op->step))
                return true;
        if (other->done_generation != other->assignment.generation)
                return is_required && agent_unit_is_to_run(other) &&
                       !streq(host_unit->active, "active");
        return !other->why && streq(host_unit->sub, "start-post");
}

/* Returns NULL if there is none, and without memory. */
static const AgentUnit *find_earlier(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList after = { 0 };
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };

        if (agent_unit_read(unit, &file) < 0 || unit_needs_after(file, unit->name, &after) < 0 ||
            unit_needs(file, unit->name, &needs) < 0)
                return NULL;
        for (size_t i = 0; i < after.n_items; i++) {
                const AgentUnit *other = agent_find_meant(unit->agent, after.items[i]);

                if (other && other != unit &&
                    is_starting(other, unit_is_among(&needs.to_start, other->name)))
                        return other;
        }
        return NULL;
}

static void after_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        *is_needed(unit->agent) |= host_unit->is_active_early;
}

static void after_free(AgentUnit *unit) {
        free(TAKE(*text_slot(unit)));
}

static void after_planned(AgentUnit *unit, AgentStep step) {
        if (!text_of(unit) || agent_step_starts(step))
                return;
        after_free(unit);
        agent_mark_state(unit);
}

static AgentStep after_filter(AgentUnit *unit, AgentStep step) {
        const AgentUnit *earlier = agent_step_starts(step) && *is_needed(unit->agent)
                                           ? find_earlier(unit)
                                           : NULL;

        if (!earlier != !text_of(unit))
                agent_mark_state(unit);
        after_free(unit);
        if (!earlier)
                return step;
        *text_slot(unit) = text_format("waits for %s, which starts before it", earlier->name);
        timer_set_in(unit->agent->loop, &unit->retry, AFTER_POLL_US);
        return AGENT_STEP_DEFER;
}

static void after_report(const AgentUnit *unit, StateRecord *state) {
        state->waits = state->waits ?: text_of(unit);
}

const AgentFeature after_feature = {
        .unit_bytes = sizeof(char *),
        .agent_bytes = sizeof(bool),
        .on_host_unit = after_on_host_unit,
        .planned = after_planned,
        .filter = after_filter,
        .report = after_report,
        .free = after_free,
};
