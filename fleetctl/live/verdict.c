/* SPDX-License-Identifier: Apache-2.0 */

/* Judges units and machines. */

#include "fleetctl/live/verdict.h"

const char *health_to_string(Health health) {
        static const char *const words[_HEALTH_MAX] = { "failing", "unsettled", "active",
                                                        "inactive" };

        return words[health];
}

static Verdict verdict_of_inactive(const Picture *picture, const Event *state) {
        const Event *request = picture_find(picture, PICTURE_UNITS, state->unit, NULL);
        const Event *job = picture_find(picture, PICTURE_JOBS, state->unit, NULL);

        if (!request || !streq(request->desired, "launched"))
                return (Verdict){ HEALTH_INACTIVE, "stopped" };
        if (state->generation < request->generation)
                return (Verdict){ HEALTH_UNSETTLED, "pending" };
        if (job && job->generation == state->generation)
                return (Verdict){ HEALTH_INACTIVE, "finished" };
        /* Global units have no placement, and the store does not know whether they are jobs. */
        if (!picture_find(picture, PICTURE_PLACEMENTS, state->unit, NULL))
                return (Verdict){ HEALTH_INACTIVE, "ended" };
        return (Verdict){ HEALTH_UNSETTLED, "ended",
                          "it ended by itself, or somebody stopped it there" };
}

Verdict verdict_of_state(const Picture *picture, const Event *state) {
        if (state->why || streq(state->active, "failed"))
                return (Verdict){ HEALTH_FAILING, "failed",
                                  state->why ? state->why
                                             : "it did not keep running; its journal says why" };
        if (begins_with(state->sub, "auto-restart"))
                return (Verdict){ HEALTH_FAILING, "restarting",
                                  "it has ended, and systemd will start it again" };
        if (state->waits)
                return (Verdict){ HEALTH_UNSETTLED, "waiting", state->waits };
        if (streq(state->active, "active"))
                return (Verdict){ state->fell ? HEALTH_UNSETTLED : HEALTH_ACTIVE,
                                  streq(state->sub, "running") ? "running" : "active",
                                  state->fell };
        if (streq(state->active, "inactive"))
                return verdict_of_inactive(picture, state);
        return (Verdict){ HEALTH_UNSETTLED, state->active };
}

Verdict verdict_of_request(const Picture *picture, const Event *request) {
        const Event *placement = picture_find(picture, PICTURE_PLACEMENTS, request->unit, NULL);

        if (streq(request->desired, "inactive"))
                return (Verdict){ HEALTH_INACTIVE, "inactive" };
        if (placement && !placement->machine)
                return (Verdict){ HEALTH_FAILING, "unplaced", placement->why };
        if (placement && !picture_has_machine(picture, placement->machine))
                return (Verdict){ HEALTH_FAILING, "stranded",
                                  placement->why ? placement->why : "its machine is missing" };
        return (Verdict){ HEALTH_UNSETTLED, "pending" };
}

Verdict verdict_of_machine(const Picture *picture, const Event *machine) {
        const Event *leader = picture_next(picture, PICTURE_LEADER, NULL);

        if (machine->kind == EVENT_GONE)
                return (Verdict){ HEALTH_FAILING, "lost" };
        if (machine->kind == EVENT_LEAVING)
                return (Verdict){ HEALTH_UNSETTLED, "leaving" };
        if (picture_find(picture, PICTURE_DRAINS, NULL, machine->machine))
                return (Verdict){ HEALTH_UNSETTLED, "drained" };
        return (Verdict){ HEALTH_ACTIVE, leader && streq(leader->machine, machine->machine)
                                                 ? "leader"
                                                 : "member" };
}
