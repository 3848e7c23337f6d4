/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: After= a unit of this machine whose start fleet has yet to send, because it pulls an image, or
 * waits for a lock, another machine or WaitFor=. systemd orders only the starts that it knows of, so the
 * later one is deferred until the earlier one is under way, or its request has ended. */

#include <stdio.h>

#include "agent/feature-table.h"
#include "agent/moves/wait.h"
#include "lib/unit/needs.h"

/* A unit whose start is deferred. */
typedef struct After {
        ListNode node; /* in waiting_of() */
        AgentUnit *unit;
        const AgentUnit *earlier; /* NULL once that no longer holds it up */
        char text[AGENT_WAIT_TEXT_BYTES];
} After;

DEFINE_AGENT_STATE(waiting_of, List, after_feature)
DEFINE_UNIT_OBJECT(after, After, after_feature)

static bool is_yet_to_start(const AgentUnit *unit) {
        return agent_unit_is_to_run(unit) && unit->done_generation != unit->assignment.generation &&
               agent_progress(agent_unit_active(unit)) == 0;
}

/* A cycle is left to systemd. */
static bool waits_for(const AgentUnit *unit, const AgentUnit *other) {
        while (unit && unit != other)
                unit = after_of(unit) ? after_of(unit)->earlier : NULL;
        return unit;
}

/* Returns NULL if there is none, and if the file cannot be read. */
static const AgentUnit *find_earlier(const AgentUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };

        if (agent_unit_read(unit, &file) < 0 || unit_needs_after(file, unit->name, &names) < 0)
                return NULL;
        for (size_t i = 0; i < names.n_items; i++) {
                _cleanup_(freep) char *owner = host_resolve_alias(unit->agent->host,
                                                                  names.items[i]);
                const AgentUnit *other = agent_find_meant(unit->agent, owner ?: names.items[i]);

                if (other && is_yet_to_start(other) && !waits_for(other, unit))
                        return other;
        }
        return NULL;
}

static void after_clear(AgentUnit *unit) {
        list_remove(&after_of(unit)->node);
        free(TAKE(*after_slot(unit)));
}

static void after_planned(AgentUnit *unit, AgentStep step) {
        (void)step;
        if (!after_of(unit))
                return;
        after_clear(unit);
        agent_mark_state(unit);
}

/* Without memory, the unit starts. */
static AgentStep after_filter(AgentUnit *unit, AgentStep step) {
        const AgentUnit *earlier = step == AGENT_STEP_START ? find_earlier(unit) : NULL;
        After *after = earlier ? malloc(sizeof(*after)) : NULL;

        if (!after)
                return step;
        *after = (After){ .unit = unit, .earlier = earlier };
        (void)snprintf(after->text, sizeof(after->text), "waits for %s, which starts before it",
                       earlier->name);
        list_append(waiting_of(unit->agent), &after->node);
        *after_slot(unit) = after;
        agent_mark_state(unit);
        return AGENT_STEP_DEFER;
}

static void release_later(const AgentUnit *unit) {
        FOREACH_IN_LIST (After, after, waiting_of(unit->agent), node)
                if (after->earlier == unit) {
                        after->earlier = NULL;
                        agent_mark_work(after->unit);
                }
}

static void after_on_change(AgentUnit *unit) {
        if (!is_yet_to_start(unit))
                release_later(unit);
}

static void after_on_assignment(AgentUnit *unit, const ScheduleRecord *former) {
        (void)former;
        after_on_change(unit);
}

static void after_on_host_unit(AgentUnit *unit, const HostUnit *host_unit) {
        (void)host_unit;
        after_on_change(unit);
}

/* Also for what no other hook reports, such as a machine that begins to leave. */
static bool after_update(AgentUnit *unit) {
        after_on_change(unit);
        return true;
}

static void after_report(const AgentUnit *unit, StateRecord *state) {
        if (after_of(unit) && !state->waits)
                state->waits = after_of(unit)->text;
}

static void after_free(AgentUnit *unit) {
        if (after_of(unit))
                after_clear(unit);
        release_later(unit);
}

const AgentFeature after_feature = {
        .unit_bytes = sizeof(After *),
        .agent_bytes = sizeof(List),
        .on_assignment = after_on_assignment,
        .on_host_unit = after_on_host_unit,
        .update = after_update,
        .planned = after_planned,
        .filter = after_filter,
        .request_done = after_on_change,
        .report = after_report,
        .free = after_free,
};
