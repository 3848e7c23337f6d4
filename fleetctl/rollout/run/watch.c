/* SPDX-License-Identifier: Apache-2.0 */

/* Finds out whether a copy that is up stays up, by polling its state. The API's waits cannot do that
 * for a copy that has crashed since its last request. */

#include "fleetctl/rollout/run/private.h"

static bool is_stopping(const UnitState *state) {
        return state && user_health(state) == HEALTH_STOPPING;
}

static RunEnd compare(const UnitState *before, const UnitState *now) {
        const Health health = now ? unit_state_health(now, EXPECT_START).health : HEALTH_IDLE;

        if (!now)
                return RUN_END_OTHER;
        if (health_is_failing(health) || now->facts.n_restarts > before->facts.n_restarts)
                return RUN_END_CRASH;
        return health_is_up(health) && now->facts.since_s == before->facts.since_s ? RUN_END_NONE
                                                                                   : RUN_END_OTHER;
}

int run_watch_copy(Client *client, const UnitState *state, Deadline until, Diag *diag) {
        for (;;) {
                _cleanup_(page_done) Page now = { 0 };
                const Deadline retries = deadline_begin(RUN_READ_RETRY_MS);
                const bool is_last = deadline_has_passed(&until);
                const UnitState *seen;
                int r = client_waits(client, diag);

                if (r < 0)
                        return r;
                do {
                        page_done(&now);
                        r = client_get_state_on(client, state->name, state->machine_id, &now, diag);
                } while (deadline_retries(&retries, r));
                if (r < 0)
                        return r;
                seen = states_find(&now, state->name, state->machine_id);
                r = (int)compare(state, seen);
                /* Whether it has crashed shows only after its stop, as after ExecStopPost=. */
                if (is_last || r == RUN_END_CRASH || (r == RUN_END_OTHER && !is_stopping(seen)))
                        return r;
                sleep_ms(RUN_POLL_MS);
        }
}
