/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: requests that arrive together reach systemd together. systemd orders only the jobs
 * that it has, and knows only the files that are loaded. So a start, a restart and the stop for an
 * update wait a moment for the units whose content is still being fetched or loaded. Then the host
 * gets all these requests in one turn, and hands them to systemd as one batch.
 *
 * A step that is deferred after its release misses the batch, and the units that start later rely on a
 * start that is gathered (after.c). That is why each is checked for conflicts before it is gathered. */

#include "agent/copies/wait.h"
#include "agent/core/step.h"
#include "agent/order/order.h"

constexpr uint64_t TOGETHER_US = 2 * US_PER_S; /* longest wait after the latest load has begun */

typedef enum Gathering {
        GATHERING_NONE,
        GATHERING_LOADS, /* or systemd is asked about its conflicts */
        GATHERING_LATE,  /* it still loads, but nothing waits for it any more */
        GATHERING_WAITS,
        GATHERING_STARTS, /* its step is released in this turn */
        _GATHERING_MAX,
} Gathering;

typedef struct Together {
        size_t n_units[_GATHERING_MAX]; /* units in each state; GATHERING_NONE is not counted */
        uint64_t loaded_by_us;          /* when the wait for the latest load times out */
        uint64_t until_us; /* loaded_by_us when the first unit began to wait; 0 = not set yet */
        LoopTimer timer;
} Together;

DEFINE_AGENT_STATE(together_of, Together, together_feature)
DEFINE_UNIT_STATE(gathering_of, uint8_t, together_feature)

static void set_gathering(AgentUnit *unit, Gathering gathering) {
        Together *together = together_of(unit->agent);

        together->n_units[*gathering_of(unit)] -= *gathering_of(unit) != GATHERING_NONE;
        together->n_units[gathering] += gathering != GATHERING_NONE;
        *gathering_of(unit) = gathering;
        unit->is_gathered = gathering >= GATHERING_WAITS;
        if (together->n_units[GATHERING_WAITS] == 0)
                timer_clear(&together->timer);
}

/* Later features replace the steps of jobs, sockets and timers, so their starts are not certain yet. */
static bool is_plain(const AgentUnit *unit) {
        return unit->job_kind == AGENT_JOB_NONE && !agent_unit_has_type(unit, ".socket") &&
               !agent_unit_has_type(unit, ".timer");
}

/* A unit that is not released in this turn goes into the next batch. */
bool agent_starts_with(const AgentUnit *unit, const AgentUnit *other) {
        if (!unit->is_gathered || !is_plain(unit) ||
            agent_conflict_of_start(unit) != AGENT_CONFLICT_NONE)
                return false;
        return !other || (*gathering_of(unit) == GATHERING_STARTS) ==
                                 (*gathering_of(other) == GATHERING_STARTS);
}

static void change_all(Agent *agent, Gathering from, Gathering to) {
        if (together_of(agent)->n_units[from] == 0)
                return;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (*gathering_of(unit) != from)
                        continue;
                set_gathering(unit, to);
                if (to == GATHERING_STARTS)
                        agent_mark_work(unit);
        }
}

/* Releases the waiting units when the time is up, or when no unit is loading and none is marked for a
 * decision, which might lead to a load or a start. */
static void together_turn(Agent *agent) {
        Together *together = together_of(agent);
        const bool has_work = !list_is_empty(&agent->to_work) && agent_can_decide(agent);

        change_all(agent, GATHERING_STARTS, GATHERING_NONE);
        if (together->n_units[GATHERING_WAITS] == 0)
                return;
        if (together->until_us == 0)
                together->until_us = together->loaded_by_us;
        if (loop_now_us(agent->loop) >= together->until_us ||
            (!has_work && together->n_units[GATHERING_LOADS] == 0))
                change_all(agent, GATHERING_WAITS, GATHERING_STARTS);
        else
                timer_set_at(agent->loop, &together->timer, has_work ? 0 : together->until_us);
}

/* Does the step join the batch? Not after the stop for an update, which has already queued the unit's
 * restart; nor the start of a running unit, which only waits for the result. */
static bool goes_with_others(const AgentUnit *unit, AgentStep step) {
        if (unit->was_stopped)
                return false;
        if (step == AGENT_STEP_START)
                return !agent_unit_is_running(unit);
        return (step == AGENT_STEP_RESTART || step == AGENT_STEP_STOP) &&
               agent_unit_is_to_run(unit) && unit->bar == AGENT_BAR_NONE;
}

static void await_load(AgentUnit *unit) {
        Together *together = together_of(unit->agent);
        const uint64_t now_us = loop_now_us(unit->agent->loop);

        if (now_us >= together->loaded_by_us)
                change_all(unit->agent, GATHERING_LOADS, GATHERING_LATE);
        set_gathering(unit, GATHERING_LOADS);
        together->loaded_by_us = now_us + TOGETHER_US;
}

/* A unit that waits for its previous machine to unload it is loaded next, so wait for it too. */
static void together_planned(AgentUnit *unit, AgentStep step) {
        if (step == AGENT_STEP_WAIT && agent_must_wait(unit) && unit->assignment.exclusive_s == 0) {
                if (*gathering_of(unit) == GATHERING_NONE)
                        await_load(unit);
        } else if (!goes_with_others(unit, step))
                set_gathering(unit, GATHERING_NONE);
}

/* The batch waits for systemd's answer, but not for the end of a run. */
static bool awaits_conflicts(AgentUnit *unit, AgentStep step) {
        const AgentConflict conflict = agent_check_step(unit, step);

        if (conflict == AGENT_CONFLICT_UNKNOWN)
                await_load(unit);
        else if (conflict == AGENT_CONFLICT_FOUND)
                set_gathering(unit, GATHERING_NONE);
        return conflict != AGENT_CONFLICT_NONE;
}

static AgentStep together_filter(AgentUnit *unit, AgentStep step) {
        Together *together = together_of(unit->agent);

        if (!goes_with_others(unit, step))
                return step;
        if (is_plain(unit) && awaits_conflicts(unit, step))
                return AGENT_STEP_DEFER;
        if (*gathering_of(unit) == GATHERING_STARTS)
                return step;

        if (together->n_units[GATHERING_WAITS] == 0)
                together->until_us = 0;
        set_gathering(unit, GATHERING_WAITS);
        together->timer.fn = agent_wake;
        timer_set_at(unit->agent->loop, &together->timer, 0);
        return AGENT_STEP_DEFER;
}

static int together_begin(AgentOp *op) {
        if (op->step == AGENT_STEP_LOAD || op->step == AGENT_STEP_PREPARE ||
            op->step == AGENT_STEP_REPLACE)
                await_load(op->unit);
        return 0;
}

static void together_clear(AgentUnit *unit) {
        set_gathering(unit, GATHERING_NONE);
}

static bool together_ended(AgentUnit *unit, AgentStep, AgentOutcome) {
        together_clear(unit);
        return false;
}

static unsigned together_uses(const AgentUnit *unit) {
        return *gathering_of(unit) == GATHERING_WAITS ? AGENT_USES_TIME : 0;
}

const AgentFeature together_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(uint8_t),
        .agent_bytes = sizeof(Together),
        .turn = together_turn,
        .planned = together_planned,
        .filter = together_filter,
        .begin = together_begin,
        .ended = together_ended,
        .uses = together_uses,
        .close = together_clear,
        .free = together_clear,
};
