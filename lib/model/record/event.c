/* SPDX-License-Identifier: Apache-2.0 */

/* Turns records into events. An event depends on its record alone, so the daemon remembers nothing, and
 * every machine reports the same events. */

#include "lib/model/record/event.h"

static Event of_unit(const UnitRecord *unit) {
        return (Event){ .kind = EVENT_REQUESTED,
                        .desired = job_state_to_string(unit->desired),
                        .hash = unit->file,
                        .by = unit->is_claimed ? NULL : unit->by,
                        .change = unit_edit_to_string(unit->edit),
                        .generation = unit->generation,
                        .keeps = unit->keeps,
                        .is_restart = unit->restart == unit->generation ||
                                      unit_record_last_generation(unit) > unit->generation };
}

static Event of_state(const StateRecord *state) {
        return (Event){ .kind = EVENT_STATE,
                        .active = *state->active ? state->active : "unknown",
                        .sub = *state->sub ? state->sub : "unknown",
                        .generation = state->generation,
                        .content = *state->hash ? state->hash : NULL,
                        .why = state->why,
                        .waits = state->waits,
                        .wait_cause = state->wait_cause,
                        .fell = state->fell,
                        .facts = state->facts,
                        .is_differing = state->is_differing };
}

static Event of_value(const Record *record) {
        switch (record->key.kind) {
        case RECORD_UNIT:
                return of_unit(&record->unit);
        case RECORD_PLACEMENT:
                return (Event){ .kind = record->placement.machine ? EVENT_PLACED : EVENT_UNPLACED,
                                .machine = record->placement.machine,
                                .is_ordered = record->placement.from,
                                .reason = record->placement.reason,
                                .from = record->placement.previous,
                                .why = record->placement.why };
        case RECORD_STATE:
                return of_state(&record->state);
        case RECORD_JOB:
                return (Event){ .kind = record->job.has_ended ? EVENT_FINISHED : EVENT_UNKNOWN,
                                .machine = record->job.machine,
                                .generation = record->job.generation };
        case RECORD_MACHINE:
                return (Event){ .kind = record->machine.is_leaving ? EVENT_LEAVING : EVENT_MEMBER,
                                .hostname = record->machine.hostname,
                                .address = record->machine.address,
                                .why = record->machine.unhealthy };
        case RECORD_REBOOT:
                return (Event){ .kind = record->reboot.stage == REBOOT_DUE ? EVENT_REBOOTING
                                                                           : EVENT_UNKNOWN,
                                .by = record->reboot.by };
        case RECORD_EVICT:
                return (Event){ .kind = EVENT_EVICTED };
        case RECORD_LEADER:
                return (Event){ .kind = EVENT_LEADER, .machine = record->leader.machine };
        case RECORD_PAUSE:
                return (Event){ .kind = EVENT_RETAINED,
                                .n_machines = record->pause.n_machines + record->pause.n_more };
        default:
                return (Event){ .kind = EVENT_UNKNOWN };
        }
}

static Event of_drain(const Record *record) {
        return (Event){ .kind = record->is_deleted ? EVENT_UNDRAINED : EVENT_DRAINED,
                        .revision = (uint64_t)record->mod_revision,
                        .machine = record->key.machine,
                        .by = record->operation.by };
}

Event event_of_record(const Record *record) {
        static const EventKind deletions[_RECORD_KIND_MAX] = {
                [RECORD_UNIT] = EVENT_DESTROYED, [RECORD_PLACEMENT] = EVENT_UNPLACED,
                [RECORD_STATE] = EVENT_REMOVED,  [RECORD_MACHINE] = EVENT_GONE,
                [RECORD_LEADER] = EVENT_LEADER,  [RECORD_PAUSE] = EVENT_RETAINED,
        };
        Event event = { .kind = EVENT_UNKNOWN };

        if (operation_key_is_drain(&record->key))
                return of_drain(record);
        if (record->is_deleted)
                event.kind = deletions[record->key.kind];
        else if (!record->is_bad)
                event = of_value(record);

        event.revision = (uint64_t)record->mod_revision;
        event.unit = record->key.unit;
        if (record->key.machine)
                event.machine = record->key.machine;
        return event;
}

bool event_is_repeated(const Record *record) {
        if (record->is_deleted || record->is_bad)
                return false;
        if (record->key.kind == RECORD_LEADER)
                return record->mod_revision != record->create_revision;
        return record->key.kind == RECORD_UNIT && record->unit.is_judged;
}
