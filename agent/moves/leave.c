/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: leaving the cluster.
 *
 *   HANDS_OVER   The machine's record says that it is leaving, and the leader places its units
 *                elsewhere. A unit that finds a place loses its assignment here, and stops once its
 *                successor runs (handover.c). A unit that finds none keeps its assignment, marked
 *                `leaving`; so does a global unit. No unit starts here.
 *       |        No running unit can be handed over any more, or the operator stops waiting.
 *   EMPTIES      Every unit is stopped and unloaded, whatever its assignment says.
 *       |        No unit is left on the host.
 *    `left`
 *
 * The assignments of units that have no other place stay in the store, like those of a lost machine.
 * The machine finds them if it returns.
 */

#include <assert.h>
#include <inttypes.h>

#include "agent/boot/boot.h"
#include "agent/core/step.h"
#include "agent/moves/moves.h"
#include "agent/moves/triggers.h"
#include "agent/units/units.h"
#include "lib/base/log.h"

/* Is the service starting, as a oneshot is during its run, while its timer, path or socket runs? Unlike
 * agent_timer_keeps(), this also knows global units. */
static bool is_triggered_run(const AgentUnit *unit) {
        return agent_progress(agent_unit_active(unit)) == 1 &&
               !host_unit_is_restarting(agent_host_unit(unit)) &&
               agent_needs_find_trigger(unit, agent_unit_is_running);
}

/* Is there nothing to wait for before this running unit is stopped? A job, or a run that has been
 * triggered, may still finish. */
static bool unit_has_no_successor(const AgentUnit *unit) {
        if ((agent_has_job(unit) && !agent_job_awaits_retry(unit)) || agent_timer_keeps(unit) ||
            is_triggered_run(unit))
                return false;
        /* It has been let go, and stays only because its stop has failed. */
        if (unit->is_stuck)
                return true;
        /* It stays only for other units, which count for themselves. */
        if (agent_wait(unit) && agent_wait(unit)->is_relieved)
                return true;
        return unit->assignment_state == AGENT_ASSIGNMENT_KNOWN ? unit->assignment.is_leaving
                                                                : unit->move == AGENT_MOVE_STUCK;
}

void agent_leave_now(Agent *agent) {
        if (agent->stay == AGENT_EMPTIES)
                return;

        if (agent->stats.n_leaving > 0)
                log_line(LOG_NOTICE, "The remaining units are stopped here: %" PRIu64,
                         agent->stats.n_leaving);
        agent->stay = AGENT_EMPTIES;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                timer_clear(&unit->retry);
                agent_reconsider_op(unit);
        }
        agent_mark_all(agent);
}

static void on_left(LoopDeferred *deferred) {
        Agent *agent = container_of(deferred, Agent, leaving);

        TAKE(agent->left)(agent, agent->left_userdata);
}

void agent_leave(Agent *agent, void (*left)(Agent *agent, void *userdata), void *userdata) {
        assert(agent->stay == AGENT_STAYS);

        agent->leaving.fn = on_left;
        agent->left = left;
        agent->left_userdata = userdata;
        agent->stay = AGENT_HANDS_OVER;
        agent_mark_all(agent);
}

void agent_expect_shutdown(Agent *agent) {
        agent->is_shutdown = true;
}

/* In a shutdown, systemd stops these types only after fleetd: they are ordered before basic.target. */
static bool unit_outlasts_us(const AgentUnit *unit) {
        return unit->agent->is_shutdown && STREQ_ANY(strrchr(unit->name, '.'), ".automount",
                                                     ".mount", ".path", ".socket", ".swap");
}

/* Counts the units still here in stats.n_leaving. Returns how many wait to run elsewhere first. */
static size_t agent_count_leaving(Agent *agent) {
        size_t n_open = 0;

        agent->stats.n_leaving = 0;
        FOREACH_IN_MAP (AgentUnit, unit, &agent->units, node) {
                /* Skip templates that units still need, and units that systemd stops after fleetd. */
                if (agent_is_needed_template(unit) ||
                    (agent_unit_is_let_go(unit) && unit_outlasts_us(unit)))
                        continue;
                agent->stats.n_leaving += unit->op || agent_unit_is_present(unit);
                n_open += agent_job_is_under_way(unit) || trigger_has_handlers(unit) ||
                          (agent_unit_is_running(unit) && !unit_has_no_successor(unit));
        }
        return n_open;
}

void agent_leave_turn(Agent *agent) {
        if (agent->stay == AGENT_STAYS || !agent->was_synced || !host_is_ready(agent->host))
                return;

        if (agent_count_leaving(agent) == 0 && agent->stay == AGENT_HANDS_OVER) {
                agent_leave_now(agent);
                agent_work(agent);
        }
        if (agent->stay == AGENT_EMPTIES && agent->stats.n_leaving == 0 &&
            agent->stats.n_locks == 0 && agent->left && !agent_boot_awaits_leader(agent))
                loop_defer(agent->loop, &agent->leaving);
}
