/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/order/assigned.h"

static void on_record(RegistryFollow *follow, const Record *record) {
        AssignedFile *assigned = container_of(follow, AssignedFile, follow);

        if (record->is_bad || assigned->file)
                return;
        assigned->error = 0;
        if (unit_file_parse(record->text, record->n_text_bytes, &assigned->file, NULL) == -ENOMEM)
                assigned->error = -ENOMEM;
}

static void on_synced(RegistryFollow *follow) {
        AssignedFile *assigned = container_of(follow, AssignedFile, follow);

        registry_follow_stop(follow);
        assigned->is_read = true;
        agent_mark_work(assigned->unit);
}

int assigned_file_read(AssignedFile *assigned, AgentUnit *unit) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        const RegistryFollowKey key = { .key = { RECORD_FILE, .unit = unit->assignment.file },
                                        .is_list_only = true };

        assigned->unit = unit;
        assigned->is_read = agent_unit_has_content(unit);
        if (!assigned->is_read)
                return registry_follow_start(unit->agent->registry, &assigned->follow, &key, 1,
                                             &fns);
        return agent_unit_read(unit, &assigned->file) == -ENOMEM ? -ENOMEM : 0;
}

void assigned_file_done(AssignedFile *assigned) {
        registry_follow_stop(&assigned->follow);
        assigned->file = unit_file_free(assigned->file);
}
