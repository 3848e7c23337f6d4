/* SPDX-License-Identifier: Apache-2.0 */

/* Puts the health of units, and the state of machines, into groups and words. */

#include "fleetctl/live/picture.h"

#include <assert.h>

#include "lib/model/record/record.h"

const char *health_group_to_string(HealthGroup health) {
        static const char *const words[_GROUP_MAX] = { "failing", "unsettled", "active",
                                                       "inactive" };

        assert(health < _GROUP_MAX);

        return words[health];
}

Verdict verdict_of_health(HealthVerdict health, const char *word) {
        switch (health.health) {
        case HEALTH_FAILED:
                return (Verdict){ GROUP_FAILING, "failed", health.why };
        case HEALTH_RESTARTING:
                return (Verdict){ GROUP_FAILING, "restarting", health.why };
        case HEALTH_WAITING:
                return (Verdict){ GROUP_UNSETTLED, "waiting", health.why };
        case HEALTH_IDLE:
                return (Verdict){ GROUP_INACTIVE, "stopped" };
        case HEALTH_FINISHED:
                return (Verdict){ GROUP_INACTIVE, "finished" };
        case HEALTH_ENDED:
                return (Verdict){ GROUP_UNSETTLED, "ended", health.why };
        case HEALTH_RECOVERED:
                return (Verdict){ GROUP_UNSETTLED, word, health.why };
        case HEALTH_PROVISIONAL:
        case HEALTH_UP:
                return (Verdict){ GROUP_ACTIVE, word };
        case HEALTH_STARTING:
        case HEALTH_STOPPING:
                break;
        }
        return (Verdict){ GROUP_UNSETTLED, word };
}

static Expectation expectation_of(const Picture *picture, const Event *state) {
        const Event *request = picture_find(picture, PICTURE_UNITS, state->unit, NULL);
        const Event *job = picture_find(picture, PICTURE_JOBS, state->unit, NULL);

        if (!request || !streq(request->desired, "launched"))
                return EXPECT_NOTHING;
        return job && job_run_is_of(job->generation, state->generation, request->keeps)
                       ? EXPECT_FINISH
                       : EXPECT_START;
}

static Verdict verdict_of_up(const Event *state, HealthVerdict health) {
        if (state->wait_cause == WAIT_CAUSE_EXPIRED)
                return (Verdict){ GROUP_ACTIVE, "running", state->waits };
        if (state->waits)
                return (Verdict){ GROUP_UNSETTLED, "waiting", state->waits };
        if (!streq(state->active, "active"))
                return (Verdict){ GROUP_UNSETTLED, state->active }; /* it is reloading */
        return (Verdict){ health.health == HEALTH_RECOVERED ? GROUP_UNSETTLED : GROUP_ACTIVE,
                          streq(state->sub, "running") ? "running" : "active", health.why };
}

HealthVerdict verdict_health(const Picture *picture, const Event *state) {
        const StateRecord record = { .active = state->active,
                                     .sub = state->sub,
                                     .waits = state->waits,
                                     .why = state->why,
                                     .fell = state->fell };

        return health_judge(&record, expectation_of(picture, state));
}

Verdict verdict_of_state(const Picture *picture, const Event *state) {
        const Event *request = picture_find(picture, PICTURE_UNITS, state->unit, NULL);
        const HealthVerdict health = verdict_health(picture, state);

        if (state->is_differing && !health_is_failing(health.health))
                return (Verdict){ GROUP_FAILING, "differs", health_why_differs };
        if (health.health == HEALTH_FAILED && state->why)
                return (Verdict){ GROUP_FAILING, "failed", state->why };
        if (health_is_up(health.health))
                return verdict_of_up(state, health);
        if ((health.health == HEALTH_FINISHED || health.health == HEALTH_ENDED) &&
            state->generation < request->generation)
                return (Verdict){ GROUP_UNSETTLED, "pending" };
        /* A unit without a placement is global. The store does not know whether a global unit is a job,
         * so its end may be normal. */
        if (health.health == HEALTH_ENDED &&
            !picture_find(picture, PICTURE_PLACEMENTS, state->unit, NULL))
                return (Verdict){ GROUP_INACTIVE, "ended" };
        return verdict_of_health(health, state->active);
}

Verdict verdict_of_request(const Picture *picture, const Event *request) {
        const Event *placement = picture_find(picture, PICTURE_PLACEMENTS, request->unit, NULL);

        if (streq(request->desired, "inactive"))
                return (Verdict){ GROUP_INACTIVE, "inactive" };
        if (placement && !placement->machine)
                return (Verdict){ GROUP_FAILING, "unplaced", placement->why };
        if (placement && !picture_has_machine(picture, placement->machine))
                return (Verdict){ GROUP_FAILING, "stranded",
                                  placement->why ? placement->why : "its machine is missing" };
        return (Verdict){ GROUP_UNSETTLED, "pending" };
}

Verdict verdict_of_machine(const Picture *picture, const Event *machine) {
        const Event *leader = picture_next(picture, PICTURE_LEADER, NULL);

        if (machine->kind == EVENT_GONE)
                return (Verdict){ GROUP_FAILING, "lost" };
        if (machine->why)
                return (Verdict){ GROUP_FAILING, "unhealthy", machine->why };
        if (machine->kind == EVENT_LEAVING)
                return (Verdict){ GROUP_UNSETTLED, "leaving" };
        if (picture_find(picture, PICTURE_DRAINS, NULL, machine->machine))
                return (Verdict){ GROUP_UNSETTLED, "drained" };
        return (Verdict){ GROUP_ACTIVE, leader && streq(leader->machine, machine->machine)
                                                ? "leader"
                                                : "member" };
}
