/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/moves/orphan.h"

#include <stdio.h>

#include "agent/units/units.h"

size_t orphan_choose_keys(Orphan *orphan, const AgentUnit *unit, bool needs_unit,
                          RegistryFollowKey ret_keys[static ORPHAN_KEYS_MAX]) {
        const bool is_in_doubt = orphan->placement != ORPHAN_ACCOUNTED_FOR;
        size_t n = 0;

        orphan->follows_unit = is_in_doubt || needs_unit;
        if (orphan->follows_unit)
                ret_keys[n++].key = (RecordKey){ .kind = RECORD_UNIT, .unit = unit->name };
        (void)snprintf(orphan->followed_file, sizeof(orphan->followed_file), "%s",
                       is_in_doubt ? orphan->records.file : "");
        if (*orphan->followed_file)
                ret_keys[n++].key = (RecordKey){ .kind = RECORD_FILE,
                                                 .unit = orphan->followed_file };
        return n;
}

void orphan_reset(Orphan *orphan) {
        orphan->placement = ORPHAN_NO_PLACEMENT;
        orphan->records = (UnitRecords){ 0 };
}

static OrphanPlacement placement_of(const AgentUnit *unit, const Record *record) {
        if (record->is_deleted)
                return ORPHAN_NO_PLACEMENT;
        if (record->placement.machine || strlist_has(&record->placement.left, unit->agent->machine))
                return ORPHAN_ACCOUNTED_FOR;
        return ORPHAN_UNPLACED;
}

static bool lets_it_run(const AgentUnit *unit, const UnitRecord *record) {
        const ScheduleRecord request = {
                .desired = record->desired,
                .generation = unit_record_generation_on(record, unit->agent->machine),
                .keeps = record->keeps,
        };

        return record->desired == JOB_STATE_LAUNCHED || agent_note_has_loaded(unit, &request);
}

void orphan_note(Orphan *orphan, const AgentUnit *unit, const Record *record) {
        const bool is_there = !record->is_deleted && !record->is_bad;
        UnitRecords *records = &orphan->records;

        if (record->key.kind == RECORD_PLACEMENT)
                orphan->placement = placement_of(unit, record);
        else if (record->key.kind == RECORD_FILE)
                records->has_file = is_there;
        else if (record->key.kind == RECORD_UNIT) {
                records->is_bad = record->is_bad;
                records->is_to_run = is_there && lets_it_run(unit, &record->unit);
                records->is_single = records->is_to_run && record->unit.scope == UNIT_SCOPE_SINGLE;
                (void)snprintf(records->file, sizeof(records->file), "%s",
                               records->is_to_run ? record->unit.file : "");
        }
}

/* A wanted unit that is not global always has a placement, if only to say why it has no machine. */
bool orphan_judge(Orphan *orphan, uint64_t now_us) {
        const bool is_in_doubt = orphan->placement != ORPHAN_ACCOUNTED_FOR;
        const UnitRecords *records = &orphan->records;

        if (is_in_doubt && (!orphan->follows_unit || !streq(records->file, orphan->followed_file)))
                return false;

        if (!is_in_doubt || !(records->is_bad || records->is_to_run))
                orphan->damage = DAMAGE_NONE;
        else if (records->is_bad || !records->has_file ||
                 (records->is_single && orphan->placement == ORPHAN_NO_PLACEMENT))
                orphan->damage = DAMAGE_PRESENT;
        else if (orphan->damage == DAMAGE_PRESENT) {
                orphan->damage = DAMAGE_REPAIRED;
                orphan->repaired_us = now_us;
        }
        return true;
}

/* After the repair, the leader gets time to write an assignment. It may find no machine, as when the
 * lost placement leaves the unit's data in doubt: then the only copy stays for as long as it has the
 * wanted content. */
bool orphan_stays(const Orphan *orphan, AgentWait *wait) {
        const uint64_t until_us = orphan->repaired_us + ASSIGNMENT_WAIT_US;
        const HostUnit *copy = agent_host_unit(wait->unit);
        Loop *loop = wait->unit->agent->loop;

        if (orphan->damage != DAMAGE_REPAIRED)
                return orphan->damage == DAMAGE_PRESENT;
        if (loop_now_us(loop) >= until_us)
                return orphan->records.is_single && copy && streq(copy->hash, orphan->records.file);
        timer_set_at(loop, &wait->timer, until_us);
        return true;
}
