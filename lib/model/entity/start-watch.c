/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/start-watch.h"

#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/model/entity/state-health.h"
#include "lib/unit/options/update.h"

enum { LOOK_MAX_MS = 1000 }; /* a longer gap, as without the store, shows nothing about the unit */

int start_check(const Unit *unit, const UnitState *state, Diag *diag) {
        const bool is_job = unit && unit->options && unit_runs_once(unit->options);
        HealthVerdict verdict;
        bool is_down;

        if (!unit || !streq_optional(unit->desired_state, "launched"))
                return 0;
        if (!state)
                return diag_set(diag, -EAGAIN, "%s", unit->why ?: "its machine has not loaded it");
        verdict = unit_state_health(state, EXPECT_START);
        if (health_is_up(verdict.health) || is_job)
                return 0;
        /* Its start is queued behind another unit's, as a container's behind that of its pod. */
        if (verdict.health == HEALTH_ENDED && streq_optional(unit->current_state, "loaded"))
                return diag_set(diag, -EAGAIN, "it has yet to start");
        /* The list gives the reason of a wait, as for an image, like that of a failure. */
        is_down = streq_optional(state->active, "failed") ||
                  streq_optional(state->sub, "auto-restart") || verdict.health == HEALTH_ENDED ||
                  state->facts.is_unprepared;
        return diag_set(diag, is_down ? -EIO : -EAGAIN, "%s", verdict.why ?: "it is not active");
}

bool start_has_ended(const UnitState *state) {
        return state && unit_state_health(state, EXPECT_START).health == HEALTH_ENDED;
}

static bool is_overdue(const StartWatch *watch, const Unit *unit) {
        UpdateOptions options = { .timeout_ms = UPDATE_TIMEOUT_DEFAULT_MS };

        if (watch->waiting_ms <= START_FAILING_MS)
                return false;
        if (unit && unit->options)
                (void)update_options_read(unit->options, &options, NULL);
        return watch->has_failed ||
               (options.timeout_ms > 0 && watch->waiting_ms > options.timeout_ms);
}

int start_watch(StartWatch *watch, const Unit *unit, const UnitState *state, uint64_t now_ms,
                Diag *diag) {
        const uint64_t passed_ms = watch->seen_ms ? MIN(now_ms - watch->seen_ms, LOOK_MAX_MS) : 0;
        const bool restarts = state && state->facts.n_restarts > watch->n_restarts;
        int r = watch->may_end && start_has_ended(state) ? 0 : start_check(unit, state, diag);

        watch->seen_ms = now_ms;
        watch->n_restarts = state ? state->facts.n_restarts : 0;
        watch->has_restarted |= restarts;
        watch->steady_ms = r < 0 || restarts ? 0 : watch->steady_ms + passed_ms;
        if (watch->steady_ms >= START_STEADY_MS)
                return 0;
        watch->waiting_ms += r < 0 ? passed_ms : 0;
        if (r == -EAGAIN && is_overdue(watch, unit))
                return diag_wrap(diag, -EIO, "it has not started within its UpdateTimeout=");
        if (restarts && r != -EIO)
                r = diag_set(diag, -EIO, "%s", state->fell ?: "it keeps restarting");
        else if (r == 0)
                r = diag_set(diag, -EAGAIN, "it has only just started");
        if (r == -EIO || watch->has_restarted)
                watch->failing_ms += passed_ms;
        return r == -EIO && watch->failing_ms > START_FAILING_MS ? r : -EAGAIN;
}

Diag start_way_out(const char *unit, const char *former) {
        Diag advice = { 0 };

        diag_set(
                &advice, 0,
                "remove that cause, then wait for the next retry, or run: fleetctl data move %s --to=%.8s; or choose a third machine: fleetctl data move %s --to=MACHINE",
                unit, former, unit);
        return advice;
}

void start_way_back_id(const char *id, unsigned attempt, char ret_id[static TRANSFER_ID_BYTES]) {
        const uint64_t mask = UINT64_MAX >> 16;
        const uint64_t factor =
                0x9e3779b97f4b; /* any large odd number: attempts have attempts, too */

        (void)snprintf(ret_id, TRANSFER_ID_BYTES, "%012" PRIx64,
                       ((uint64_t)strtoull(id, NULL, 16) + attempt + 1) * factor & mask);
}
