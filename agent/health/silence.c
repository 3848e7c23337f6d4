/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: a systemd that hangs. It does not report units that end, so the host's states may be
 * wrong.
 *
 * A request that seems to need no step is answered only after a sign of life: systemd sends what has
 * changed before it answers a ping. All units that wait share one ping, and none is needed right
 * after a step that systemd has carried out.
 *
 * While the machine is unhealthy for that reason, its states are reported as stale, for the clients
 * that make no request.
 */

#include "agent/core/step.h"
#include "agent/health/health.h"
#include "lib/host/host.h"

/* host_health() is as of the last check. If the pending ping is younger than this, systemd has answered
 * an earlier one since then, and does not count as silent. */
constexpr uint64_t SILENCE_MIN_US = 500 * US_PER_MS;

/* Has systemd shown a sign of life for the unit's request? */
typedef enum __attribute__((packed))
Proof { PROOF_NONE,
        PROOF_AWAITED, /* the request seems fulfilled, and systemd was pinged */
        PROOF_GIVEN,   /* systemd has answered since both the request and the last decision */
} Proof;

typedef struct Silence {
        bool awaits_answer; /* some unit is in PROOF_AWAITED */
        bool is_stale;      /* systemd is silent, and the states say so */
} Silence;

DEFINE_UNIT_STATE(proof_of, Proof, silence_feature)
DEFINE_AGENT_STATE(silence_of, Silence, silence_feature)

static void confirm_units(Agent *agent) {
        silence_of(agent)->awaits_answer = false;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                if (*proof_of(unit) != PROOF_AWAITED)
                        continue;
                *proof_of(unit) = PROOF_GIVEN;
                agent_mark_work(unit);
        }
}

static void silence_on_assignment(AgentUnit *unit, const ScheduleRecord *) {
        *proof_of(unit) = PROOF_NONE;
        /* Its step will not end, so a new unit would never be reported. */
        if (silence_of(unit->agent)->is_stale)
                agent_mark_state(unit);
}

static void silence_turn(Agent *agent) {
        Silence *silence = silence_of(agent);
        const bool is_stale = host_health(agent->host) == HOST_SILENT &&
                              host_silence_us(agent->host) >= SILENCE_MIN_US;

        if (!agent_can_decide(agent))
                return;
        if (silence->awaits_answer && !host_ping_is_pending(agent->host))
                confirm_units(agent);
        if (silence->is_stale != is_stale) {
                silence->is_stale = is_stale;
                agent_mark_all(agent);
        }
}

static void silence_planned(AgentUnit *unit, AgentStep step) {
        Agent *agent = unit->agent;
        const bool needs_answer = step == AGENT_STEP_DONE && *proof_of(unit) != PROOF_GIVEN;

        if (needs_answer)
                host_ping(agent->host);
        *proof_of(unit) = needs_answer && host_ping_is_pending(agent->host) ? PROOF_AWAITED
                                                                            : PROOF_NONE;
        silence_of(agent)->awaits_answer |= *proof_of(unit) == PROOF_AWAITED;
}

static AgentStep silence_filter(AgentUnit *unit, AgentStep step) {
        return *proof_of(unit) == PROOF_AWAITED ? AGENT_STEP_DEFER : step;
}

static bool silence_ended(AgentUnit *unit, AgentStep, AgentOutcome outcome) {
        if (unit->op && outcome == AGENT_SUCCEEDED &&
            unit->op->generation == unit->assignment.generation)
                *proof_of(unit) = PROOF_GIVEN;
        return false;
}

static void silence_report(const AgentUnit *unit, StateRecord *state) {
        state->is_stale = silence_of(unit->agent)->is_stale;
}

const AgentFeature silence_feature = {
        .phase = AGENT_PHASE_DEFER,
        .unit_bytes = sizeof(Proof),
        .agent_bytes = sizeof(Silence),
        .on_assignment = silence_on_assignment,
        .turn = silence_turn,
        .planned = silence_planned,
        .filter = silence_filter,
        .ended = silence_ended,
        .report = silence_report,
};
