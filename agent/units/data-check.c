/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a unit starts only on its local data, and only once the unit that had it is down.
 *
 * The host does the check (lib/host/data.h). This passes on what the assignment says of the data, and
 * reports what the host finds. */

#include "agent/units/units.h"
#include "lib/base/log.h"
#include "lib/host/data.h"
#include "lib/unit/active-state.h"
#include "lib/unit/data/data.h"

constexpr uint64_t HOLDER_POLL_US = US_PER_S;

typedef struct UnitData {
        bool is_told : 1;       /* the host has the expectation of the present assignment */
        bool awaits_holder : 1; /* its start was deferred for is_held() */
} UnitData;

DEFINE_UNIT_STATE(state_of, UnitData, data_check_feature)

/* Returns 0 or a negative errno. A unit that has lost its assignment is checked until it is gone. */
static int tell_host(AgentUnit *unit) {
        const ScheduleRecord *assignment = agent_assignment(unit);
        int r;

        if (!assignment || state_of(unit)->is_told)
                return 0;
        r = host_expect_data(unit->agent->host, unit->name,
                             (DataExpectation){ assignment->data_id, assignment->data_use });
        if (r < 0)
                log_unit(LOG_WARNING, unit->name, "Cannot set up the check of the data of %s: %s",
                         unit->name, strerror(-r));
        state_of(unit)->is_told = r == 0;
        return r;
}

/* A start that waits for data is a step in progress, so no decision would follow `data forget`. */
static void data_on_assignment(AgentUnit *unit, const ScheduleRecord *) {
        state_of(unit)->is_told = false;
        if (unit->op)
                (void)tell_host(unit);
}

static bool data_update(AgentUnit *unit) {
        state_of(unit)->awaits_holder = false;
        (void)tell_host(unit);
        return true;
}

/* A unit whose start waits looks inactive. Only a stop keeps it from starting when the data is back. */
static void data_describe(const AgentUnit *unit, AgentSituation *situation) {
        if (!situation->assignment || !agent_assignment_starts(situation->assignment))
                situation->must_stop |= host_missing_data(unit->agent->host, unit->name) != NULL;
}

static bool list_data(const AgentUnit *unit, StrList *ret_names) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        return agent_unit_read(unit, &file) == 0 && !unit_data_is_waived(file) &&
               unit_data_list(file, unit->name, ret_names) == 0;
}

/* Does a unit that is no longer assigned here still run on this one's data? The leader orders the two
 * units of a rename, but a machine that was cut off learns of both changes at once. */
static bool is_held(const AgentUnit *unit) {
        _cleanup_(strlist_done) StrList wanted = { 0 };

        if (agent_unit_is_running(unit) || !list_data(unit, &wanted))
                return false;
        FOREACH_IN_MAP (AgentUnit, other, &unit->agent->units, node) {
                _cleanup_(strlist_done) StrList held = { 0 };

                if (other->assignment_state == AGENT_ASSIGNMENT_NONE &&
                    (agent_unit_is_running(other) || other->may_start) && list_data(other, &held) &&
                    unit_data_overlaps(&wanted, &held))
                        return true;
        }
        return false;
}

static AgentStep data_filter(AgentUnit *unit, AgentStep step) {
        if (unit->assignment.data_id == 0 || !agent_step_starts(step))
                return step;
        if (!state_of(unit)->is_told) {
                agent_retry_later(unit);
                return AGENT_STEP_DEFER;
        }
        if (!is_held(unit))
                return step;
        state_of(unit)->awaits_holder = true;
        agent_mark_state(unit);
        timer_set_in(unit->agent->loop, &unit->retry, HOLDER_POLL_US);
        return AGENT_STEP_DEFER;
}

static bool data_ended(AgentUnit *unit, AgentStep step, AgentOutcome) {
        if (step == AGENT_STEP_FORGET) {
                (void)host_expect_data(unit->agent->host, unit->name, (DataExpectation){ 0 });
                state_of(unit)->is_told = false;
        }
        return false;
}

/* Missing data is also given as `why`, which every version of fleet shows as a fault. */
static void data_report(const AgentUnit *unit, StateRecord *state) {
        const char *missing = host_missing_data(unit->agent->host, unit->name);

        state->data_warning = host_data_warning(unit->agent->host, unit->name);
        if (missing && !active_state_is_up(state->active)) {
                state->is_data_missing = *missing != 0;
                if (state->is_data_missing)
                        state->why = missing;
                if (!state->waits)
                        state->waits = state->is_data_missing ? missing : data_why_held;
        } else if (!state->waits && state_of(unit)->awaits_holder)
                state->waits = "waits for another unit that has its data to stop";
}

const AgentFeature data_check_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(UnitData),
        .on_assignment = data_on_assignment,
        .update = data_update,
        .describe = data_describe,
        .filter = data_filter,
        .ended = data_ended,
        .report = data_report,
};
