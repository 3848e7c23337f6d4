/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: moves. A unit that moves here from other machines is loaded and started once none of
 * them has a state of it (docs/internals/records.md, ScheduleRecord.after). An agent deletes that state
 * when the unit has stopped and its file is gone; if the machine dies, the state goes with its lease.
 *
 * Each waiting unit watches only those few keys (CopyWatch). While the store is unreachable, the
 * unit waits.
 */

#include <stdio.h>

#include "agent/copies/wait.h"
#include "agent/moves/moves.h"
#include "lib/base/log.h"

typedef struct After {
        AgentWait base;   /* `assignment.after` of the unit does not change while this exists */
        CopyWatch copies; /* machines are numbered by their index in `assignment.after` */
} After;

/* Names the machines that have the unit, or all of them while that is unknown. */
static void after_describe(After *after) {
        const StrList *machines = &after->base.unit->assignment.after;
        const StrList *known = &after->base.unit->assignment.after_names;
        size_t n = 0, end = 0;
        char names[AGENT_WAIT_TEXT_BYTES] = "";

        for (size_t i = 0; i < machines->n_items && end < sizeof(names); i++) {
                const MachineName name = machine_name_stored(
                        machines->items[i], i < known->n_items ? known->items[i] : NULL);

                if (after->copies.present == 0 || (after->copies.present & 1U << i))
                        end += (size_t)snprintf(names + end, sizeof(names) - end, "%s %s",
                                                n++ > 0 ? "," : "", name.text);
        }
        agent_wait_say(&after->base, "waits for machine%s%s to end it", n == 1 ? "" : "s", names);
}

static void after_check(After *after) {
        AgentUnit *unit = after->base.unit;

        after_describe(after);
        if (copy_watch_is_gone(&after->copies, unit->assignment.after.n_items, unit->agent->loop,
                               &after->base.timer))
                agent_wait_is_over(unit);
}

static After *after_of(RegistryFollow *follow) {
        return container_of(follow, After, base.follow);
}

static void on_absent(LoopTimer *timer) {
        After *after = container_of(timer, After, base.timer);

        /* If a list is in progress, on_synced() calls after_check() when it is complete. */
        if (registry_follow_is_synced(&after->base.follow))
                after_check(after);
}

static void on_reset(RegistryFollow *follow) {
        after_of(follow)->copies.present = 0;
}

static void on_record(RegistryFollow *follow, const Record *record) {
        After *after = after_of(follow);
        const StrList *machines = &after->base.unit->assignment.after;

        for (size_t i = 0; i < machines->n_items; i++)
                if (streq(machines->items[i], record->key.machine))
                        copy_watch_note(&after->copies, i, record);
        if (registry_follow_is_synced(follow))
                after_check(after);
}

static void on_synced(RegistryFollow *follow) {
        after_check(after_of(follow));
}

static int after_begin(AgentUnit *unit) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const StrList *machines = &unit->assignment.after;
        RegistryFollowKey keys[SCHEDULE_AFTER_MAX] = { 0 };
        After *after;
        int r;

        if (agent_wait(unit))
                return 0;

        after = calloc(1, sizeof(*after));
        if (!after)
                return -ENOMEM;

        after->base.unit = unit;
        after->base.timer.fn = on_absent;
        for (size_t i = 0; i < machines->n_items; i++)
                keys[i].key = (RecordKey){ RECORD_STATE, machines->items[i], unit->name };
        r = registry_follow_start(unit->agent->registry, &after->base.follow, keys,
                                  machines->n_items, &fns);
        if (r < 0) {
                free(after);
                return r;
        }

        agent_wait_begin(&after->base);
        after_describe(after);
        log_unit(LOG_DEBUG, unit->name, "%s %s", unit->name, after->base.text);
        return 0;
}

static void predecessor_describe(const AgentUnit *unit, AgentSituation *situation) {
        situation->must_wait |= agent_must_wait(unit);
}

static AgentStep predecessor_filter(AgentUnit *unit, AgentStep step) {
        if (step != AGENT_STEP_WAIT || !agent_must_wait(unit))
                return step;
        if (after_begin(unit) < 0)
                agent_retry_later(unit);
        return AGENT_STEP_DEFER;
}

/* A unit that was running here when it came has not had to wait. Its next content must not be taken for
 * its arrival, which would stop it. */
static void predecessor_request_done(AgentUnit *unit) {
        if (agent_must_wait(unit) && !unit->why && agent_unit_is_running(unit))
                unit->move = AGENT_MOVE_OVER;
}

const AgentFeature predecessor_feature = {
        .phase = AGENT_PHASE_DEFER,
        .request_done = predecessor_request_done,
        .describe = predecessor_describe,
        .filter = predecessor_filter,
};
