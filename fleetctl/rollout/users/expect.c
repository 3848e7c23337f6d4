/* SPDX-License-Identifier: Apache-2.0 */

/* Decides which copies must run again after an update has restarted them: all but those that were seen
 * down before. A copy's age depends on its machine's clock, so age alone excuses no copy that is up. */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/users/users.h"
#include "lib/model/entity/service.h"

enum {
        STEADY_S = 60, /* a copy that has crashed, and has been up for this long, is in no loop */
        REPORT_S = 5,  /* by then a crash has been reported */
        QUICK_RUN_MS = 3 * 1000,        /* a run this short was a failed start */
        SLOW_START_MS = 10 * 60 * 1000, /* a longer one was none */
        HUNG_S = 60 * 60,               /* a start that has taken this long will not end */
};

typedef struct DownCopy {
        HashNode node; /* first; by "MACHINE/UNIT" */
        Health health;
        uint32_t ended_s;
        bool was_failing;
} DownCopy;

bool user_has_settled(const UnitState *state, uint64_t now_s) {
        return (uint64_t)state->facts.since_s + STEADY_S <= now_s;
}

uint32_t user_doubt_s(const UnitState *state, uint64_t now_s) {
        const uint32_t run_s = state->facts.run_ms / 1000, span_s = run_s + REPORT_S;
        const uint64_t age_s = now_s - MIN(now_s, state->facts.since_s ?: now_s);

        /* As when the last update has ended that run. */
        if (state->facts.result == UNIT_RESULT_SUCCESS && state->facts.run_ms >= QUICK_RUN_MS)
                return 0;
        if (user_health(state) != HEALTH_RECOVERED || run_s >= STEADY_S || age_s >= span_s)
                return 0;
        return span_s - (uint32_t)age_s;
}

uint32_t user_crash_ms(const UnitState *state) {
        const Health health = user_health(state);

        if (health == HEALTH_ENDED ? state->is_stopped : !health_is_failing(health))
                return 0;
        return state->facts.run_ms / 1000 < STEADY_S ? state->facts.run_ms : 0;
}

static const DownCopy *find_down(const Users *users, const UnitState *state) {
        _cleanup_(freep) char *key = xformat("%s/%s", state->machine_id, state->name);
        HashNode *node = hash_map_get(&users->down, key);

        return container_of_optional(node, DownCopy, node);
}

static bool was_failing(const DownCopy *down) {
        return down && down->was_failing;
}

/* One crash after a good run is no failed start. */
static bool has_run_briefly(const UnitFacts *facts) {
        return facts->run_ms < (facts->n_restarts > 1 ? SLOW_START_MS : QUICK_RUN_MS);
}

/* A daemon before 2.4 may report "inactive" between two runs of a crash loop. */
static bool is_failing(Health health, const UnitState *state) {
        if (health == HEALTH_ENDED)
                return !state->is_stopped && state->facts.n_restarts > 0 &&
                       has_run_briefly(&state->facts);
        return health != HEALTH_WAITING && health != HEALTH_IDLE;
}

void users_note_down(Users *users, const UnitState *state, Health health) {
        _cleanup_(freep) char *key = xformat("%s/%s", state->machine_id, state->name);
        HashNode *node = hash_map_get(&users->down, key)
                                 ?: must_have(
                                            hash_map_put_new(&users->down, key, sizeof(DownCopy)));
        DownCopy *down = container_of(node, DownCopy, node);

        down->health = health;
        down->ended_s = state->facts.ended_s;
        down->was_failing = is_failing(health, state);
        if (down->was_failing)
                xstrlist_add_once(&users->failing, service_name(state->name).text);
}

bool users_was_failing(const Users *users, const char *name) {
        return strlist_has(&users->failing, service_name(name).text);
}

bool users_was_down(const Users *users, const UnitState *state) {
        const DownCopy *down = find_down(users, state);

        return was_failing(down) || (down && down->health == user_health(state) &&
                                     down->ended_s == state->facts.ended_s);
}

/* For a copy that is not up. */
static bool fails_to_start(const UnitState *state, uint64_t now_s) {
        const UnitFacts *facts = &state->facts;

        if (facts->since_s > 0 && (uint64_t)facts->since_s + HUNG_S <= now_s)
                return true;
        return (state->fell || user_health(state) == HEALTH_RESTARTING) && has_run_briefly(facts);
}

bool user_was_looping(const UnitState *state) {
        return state->fell && state->facts.n_restarts > 0 &&
               state->facts.run_ms / 1000 < STEADY_S && has_run_briefly(&state->facts);
}

bool users_expect(const Users *users, const UnitState *state, uint64_t now_s) {
        const Health health = user_health(state);

        if (health == HEALTH_STARTING || health == HEALTH_STOPPING || health == HEALTH_RESTARTING)
                return !fails_to_start(state, now_s) && !was_failing(find_down(users, state));
        return health_is_up(health) &&
               (user_doubt_s(state, now_s) == 0 || !was_failing(find_down(users, state)));
}
