/* SPDX-License-Identifier: Apache-2.0 */

/* Awaits the services that an apply has started, until they are ready by their ports or their check.
 *
 * This comes after all starts, and is no healthy period: a new service may listen only once another
 * unit of the folder runs, as a pod does, and may crash until then. */

#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/unit/active-state.h"
#include "lib/unit/quadlet.h"

enum {
        RECOVERY_MS = 10 * 1000, /* for a service that fails, once no other is still starting */
        POLL_MIN_MS = 50,
        POLL_MAX_MS = 1000,
};

/* From the best to the worst. */
typedef enum Serving {
        SERVING_YES,
        SERVING_SOON,    /* it is up, but not ready */
        SERVING_FAILING, /* it has failed, but systemd runs or retries it */
        SERVING_NEVER,
} Serving;

/* How the worst copy of a unit does. Borrows everything. */
typedef struct Standing {
        Serving serving;
        const char *machine, *why;
} Standing;

/* A copy that has replaced a running one has shown that it serves in its healthy period. */
static bool is_awaited(const Step *step) {
        const Change *change = step->change;

        return step->state == STEP_DONE && change_is_due(change) && change_must_serve(change) &&
               !(change->kind == CHANGE_CONTENT && change->runs);
}

static bool may_stay_down(const UnitFile *file) {
        return file_has_other_condition(file, NULL) ||
               unit_file_is_true(file, "Unit", "StopWhenUnneeded");
}

static Standing judge_copy(const Change *change, const UnitState *state) {
        const HealthVerdict verdict = unit_state_health(state, EXPECT_START);
        Standing standing = { SERVING_SOON, state->machine_id, verdict.why ?: state->why };

        if (health_is_up(verdict.health) && !state->is_unready && !state->has_closed_port)
                standing.serving = SERVING_YES;
        else if (verdict.health == HEALTH_ENDED && may_stay_down(change->file))
                standing.serving = SERVING_YES;
        else if (active_state_is_down(state->active) && verdict.health != HEALTH_WAITING)
                standing.serving = state->is_stopped ? SERVING_FAILING : SERVING_NEVER;
        else if (health_is_failing(verdict.health) || state->fell ||
                 (change->kind == CHANGE_AWAIT && change->is_marked))
                standing.serving = SERVING_FAILING;
        return standing;
}

static Standing judge(const Change *change, const Page *states) {
        const UnitState *best = states_find(states, change->name, change->machine);
        Standing worst = { SERVING_YES };
        size_t n_states;
        const UnitState *own = states_of_unit(states, change->name, &n_states);

        if (!change->is_global && !best)
                return (Standing){ SERVING_FAILING, .why = "no machine reports it" };
        if (!change->is_global)
                return judge_copy(change, best);
        FOREACH_IN_ARRAY (const UnitState, state, own, n_states) {
                const Standing standing = judge_copy(change, state);

                if (standing.serving > worst.serving)
                        worst = standing;
        }
        return worst;
}

/* As in a healthy period, ports have TimeoutStartSec=, and a container's check fails by itself. */
static bool is_late(const Step *step, const RolloutPolicy *policy, uint64_t passed_ms) {
        const UnitFile *file = step->change->file;
        const uint64_t start_ms = unit_start_timeout_ms(file);

        if (step->timeout_ms > 0 && passed_ms >= step->timeout_ms)
                return true;
        return !policy->block_attempts.is_given && !quadlet_checks_health(file) && start_ms > 0 &&
               passed_ms >= start_ms;
}

static void fail(Run *run, Step *step, const Standing *standing) {
        (void)fflush(stdout);
        (void)cli_fail("Unit %s does not serve: %s", step->change->name,
                       standing->why ?: "its ports do not listen, or its check has not passed");
        run_note_failure(run, step->change->name, standing->machine);
        step->state = STEP_FAILED;
        step->failure = WAIT_END_FAILED;
        step->service->has_failed = true;
}

/* Fails the steps whose time is up. Returns whether any is still awaited. */
static bool advance(Run *run, const Page *states, uint64_t passed_ms, Deadline *recovery) {
        bool is_open = false;

        FOREACH_STEP (step, &run->rollout)
                if (is_awaited(step) && judge(step->change, states).serving == SERVING_SOON)
                        *recovery = deadline_begin(RECOVERY_MS);
        FOREACH_STEP (step, &run->rollout) {
                const Standing standing = is_awaited(step) ? judge(step->change, states)
                                                           : (Standing){ SERVING_YES };

                if (standing.serving == SERVING_YES)
                        continue;
                if (standing.serving == SERVING_NEVER || deadline_has_passed(recovery) ||
                    is_late(step, run->rollout.policy, passed_ms))
                        fail(run, step, &standing);
                else
                        is_open = true;
        }
        return is_open;
}

static void print_awaited(const Run *run, const Page *states) {
        (void)fflush(stdout);
        FOREACH_STEP (step, &run->rollout)
                if (is_awaited(step) && judge(step->change, states).serving != SERVING_YES)
                        (void)fprintf(stderr, "Waiting for %s to serve\n", step->change->name);
}

/* A socket follows its service to another machine, and may fail there. */
static int await_activator(Run *run, Step *step, Diag *diag) {
        const Change *change = step->change;
        const Unit *activator = change->activator;
        int r;

        if (step->state != STEP_DONE || !change->may_move || change->is_global ||
            change->workload != WORKLOAD_ON_DEMAND || !activator ||
            unit_desired(activator) != JOB_STATE_LAUNCHED ||
            rollout_find_step(&run->rollout, activator->name))
                return 0;
        r = wait_for_units(run->cli->client,
                           &(WaitSpec){ "launched", "launched", change->options.timeout_ms },
                           &(Unit){ activator->name }, 1, diag);
        if (r != WAIT_E_UNITS)
                return r;
        fail(run, step, &(Standing){ .why = "the unit that starts it has failed" });
        return 0;
}

int run_await_serving(Run *run, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        const uint64_t began_us = env_system_us();
        Deadline recovery = deadline_begin(RECOVERY_MS);

        if (!run->rollout.policy->source || run->rollout.is_stopped)
                return 0;
        FOREACH_STEP (step, &run->rollout) {
                const int r = await_activator(run, step, diag);

                if (r < 0)
                        return r;
                if (is_awaited(step))
                        name_add_family(step->change->name, &prefixes);
        }

        for (unsigned pause_ms = POLL_MIN_MS; prefixes.n_items > 0;
             pause_ms = MIN(2 * pause_ms, POLL_MAX_MS)) {
                _cleanup_(page_done) Page states = { 0 };
                const Deadline retry = deadline_begin(RUN_READ_RETRY_MS);
                int r = client_waits(run->cli->client, diag);

                if (r < 0)
                        return r;
                do {
                        page_done(&states);
                        *diag = (Diag){ 0 };
                        r = run_read_states(run, (Selection){ .prefixes = &prefixes }, &states,
                                            diag);
                } while (deadline_retries(&retry, r));
                if (r < 0 ||
                    !advance(run, &states, (env_system_us() - began_us) / US_PER_MS, &recovery))
                        return r;
                /* Once, after about a second. */
                if (pause_ms < POLL_MAX_MS && 2 * pause_ms >= POLL_MAX_MS)
                        print_awaited(run, &states);
                sleep_ms(pause_ms);
        }
        return 0;
}
