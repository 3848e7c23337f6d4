/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: writes data/<unit> for local data that a restored store does not know. The record keeps
 * the unit from beginning empty elsewhere, even if this machine is drained or away when it is applied
 * again. found.c decides when to write. The leader adds the data's names when it places the unit. */

#include "agent/restore/restore.h"

/* Exists while the write is pending. */
typedef struct DataWrite {
        AgentUnit *unit; /* back pointer */
        RegistryWrite write;
        AgentObject object;
} DataWrite;

DEFINE_UNIT_OBJECT(pending, DataWrite, record_data_feature)

static void pending_free(AgentUnit *unit) {
        if (!pending_of(unit))
                return;
        registry_write_clear(&pending_of(unit)->write);
        free(pending_detach(unit));
}

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        AgentUnit *unit = container_of(write, DataWrite, write)->unit;

        (void)revision;
        if (unit->agent->is_closing)
                return;
        pending_free(unit);
        agent_mark_state(unit);
        if (status != 0)
                agent_retry_later(unit);
}

void agent_record_data(AgentUnit *unit, const LocalCopy *copy, int64_t revision) {
        const Record record = { { RECORD_DATA, .unit = unit->name },
                                .data = { .machine = unit->agent->machine,
                                          .id = copy->id,
                                          .use = DATA_USED,
                                          .claimed = copy->written,
                                          .is_switched = true } };
        DataWrite *pending;

        if (pending_of(unit))
                return;
        pending = calloc(1, sizeof(*pending));
        if (pending) {
                pending->unit = unit;
                pending_attach(unit, pending);
                agent_begin_swap(unit, &pending->write, RECORD_DATA, revision, false);
                registry_write_put(&pending->write, &record);
                if (registry_write_commit(&pending->write, on_written) >= 0)
                        return;
        }
        pending_free(unit);
        agent_retry_later(unit);
}

const AgentFeature record_data_feature = {
        .object_uses = AGENT_USES_OBJECT,
        .free = pending_free,
};
