/* SPDX-License-Identifier: Apache-2.0 */

/* Gives the units that a rollout stops, unloads or prunes the checks of the commands stop, unload and
 * destroy (units/lost.h). A doubt changes only the exit code: the requests stand. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/run/private.h"
#include "lib/base/collections/foreach.h"

static const WaitSpec goals[_DOWN_GOAL_MAX] = {
        [DOWN_LOADED] = { "loaded", "stopped", .unplaced_is_done = true },
        [DOWN_INACTIVE] = { "inactive", "unloaded" },
        [DOWN_GONE] = { "gone", "destroyed" },
};

static bool has_goal(const Change *change, DownGoal goal) {
        if (change->kind == CHANGE_PRUNE)
                return goal == DOWN_GONE;
        return change_needs_request(change) && change->desired < unit_desired(change->current) &&
               goal == (change->desired == JOB_STATE_LOADED ? DOWN_LOADED : DOWN_INACTIVE);
}

static bool confirms(const RolloutPolicy *policy) {
        return !policy->no_block && !policy->is_take_back;
}

/* The units are shallow copies, so the caller frees only the array. */
static Found find_units(const Run *run, DownGoal goal) {
        const Changes *changes = run->rollout.changes;
        Found found = { 0 };

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (confirms(run->rollout.policy) && has_goal(change, goal))
                        *XARRAY_APPEND(found.units, found.n_units) = *change->current;
        return found;
}

void run_watch_taken_down(Run *run) {
        for (DownGoal goal = 0; goal < _DOWN_GOAL_MAX; goal++) {
                const Found found = find_units(run, goal);

                run->watches[goal].awaits_locks = goal == DOWN_LOADED;
                lost_list_machines(run->cli->client, &found, &run->watches[goal]);
                free(found.units);
        }
}

/* A step that unloads a unit ends with its request. */
static int await_unloaded(Client *client, const Found *found, const WaitSpec *spec, Diag *diag) {
        _cleanup_(freep) Unit *units = xcalloc(found->n_units, sizeof(*units));

        for (size_t i = 0; i < found->n_units; i++)
                units[i].name = found->units[i].name;
        return wait_for_units(client, spec, units, found->n_units, diag);
}

static int confirm(Run *run, const Found *found, DownGoal goal, Diag *diag) {
        const Count attempts = run->rollout.policy->block_attempts;
        Client *client = run->cli->client;
        WaitSpec spec = goals[goal];
        int r = 0;

        spec.voice = WAIT_SAYS_FAILURES;
        spec.timeout_ms = attempts.is_given ? 0 : UPDATE_TIMEOUT_DEFAULT_MS;
        spec.block_attempts = (Count){ attempts.value, true };
        (void)fflush(stdout);
        if (goal == DOWN_INACTIVE)
                r = await_unloaded(client, found, &spec, diag);
        return r
                       ?: lost_await_old_copies(client, found, &spec, &run->watches[goal], diag)
                       ?: lost_confirm_stop(client, found, &run->watches[goal], diag);
}

int run_confirm_taken_down(Run *run) {
        int code = EXIT_OK;

        for (DownGoal goal = 0; goal < _DOWN_GOAL_MAX; goal++) {
                const Found found = find_units(run, goal);
                Diag diag = { 0 };
                const int r = found.n_units > 0 ? confirm(run, &found, goal, &diag) : 0;

                if (r != 0)
                        code = cli_fail("Error stopping units: %s", diag_cause(&diag, r));
                free(found.units);
        }
        return code;
}
