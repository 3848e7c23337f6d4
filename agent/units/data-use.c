/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: records in data/<unit> that the unit has been active on its data. From then on the data
 * must be there, even after this machine was reinstalled, and a revert does not leave it.
 *
 *   it is up, or its run has succeeded --> read data/<unit> --> write it with DATA_USED
 *
 * That is repeated until the record says so, even if the unit has gone down meanwhile. */

#include "agent/units/units.h"
#include "lib/host/facts.h"
#include "lib/unit/active-state.h"

/* Exists from the time that the unit is active until the assignment says DATA_USED. */
typedef struct AgentDataUse {
        AgentUnit *unit; /* back pointer */
        LoopTimer timer; /* the record is read on expiry */
        RegistryRead read;
        RegistryWrite write;
        uint32_t id;                 /* of the data that was used */
        int64_t assignment_revision; /* the unit's at that time */
        AgentObject object;
} AgentDataUse;

DEFINE_UNIT_OBJECT(use, AgentDataUse, data_use_feature)

static void use_close(AgentUnit *unit) {
        if (use_of(unit))
                timer_clear(&use_of(unit)->timer);
}

static void use_free(AgentUnit *unit) {
        if (!use_of(unit))
                return;
        use_close(unit);
        registry_write_clear(&use_of(unit)->write);
        free(use_detach(unit));
}

static bool is_busy(const AgentDataUse *use) {
        return timer_is_set(&use->timer) || registry_read_is_pending(&use->read) ||
               registry_write_is_pending(&use->write);
}

static void on_written(RegistryWrite *write, int status, int64_t) {
        AgentDataUse *use = container_of(write, AgentDataUse, write);

        if (use->unit->agent->is_closing)
                return;
        agent_mark_work(use->unit);
        if (status != 0)
                agent_retry_request(use->unit->agent, &use->timer);
}

/* Returns 0, also if the record is not to be changed, or a negative errno. */
static int mark_used(AgentDataUse *use, const Record *record) {
        Record used = { { RECORD_DATA, .unit = use->unit->name }, .data = record->data };

        if (record->is_bad || used.data.id != use->id || used.data.use == DATA_USED ||
            used.data.is_forgotten)
                return 0;
        used.data.use = DATA_USED;
        agent_begin_swap(use->unit, &use->write, RECORD_DATA, record->mod_revision, false);
        registry_write_put(&use->write, &used);
        return registry_write_commit(&use->write, on_written);
}

static void on_read(RegistryRead *read, int status, const RegistryPage *page) {
        AgentDataUse *use = container_of(read, AgentDataUse, read);

        if (use->unit->agent->is_closing)
                return;
        agent_mark_work(use->unit);
        if (status != 0 || (page->n_records > 0 && mark_used(use, page->records) < 0))
                agent_retry_request(use->unit->agent, &use->timer);
}

static void on_timer(LoopTimer *timer) {
        AgentDataUse *use = container_of(timer, AgentDataUse, timer);
        const RegistryRange range = { .key = { .kind = RECORD_DATA, .unit = use->unit->name } };
        Agent *agent = use->unit->agent;

        if (registry_read(agent->registry, &use->read, &range, on_read) < 0)
                agent_retry_request(agent, &use->timer);
}

/* A program that fails at once is "active" for a moment, too, so the start must have succeeded. */
static bool has_been_active(const AgentUnit *unit) {
        const HostUnit *host_unit = agent_host_unit(unit);

        return host_unit && agent_unit_is_done(unit) && !unit->why &&
               (active_state_is_up(host_unit->active) ||
                host_unit_facts(host_unit).result == UNIT_RESULT_SUCCESS);
}

static bool use_update(AgentUnit *unit) {
        const ScheduleRecord *assignment = agent_assignment(unit);
        AgentDataUse *use = use_of(unit);

        if (use && !is_busy(use) &&
            (!assignment || use->assignment_revision != unit->assignment_revision)) {
                use_free(unit);
                agent_mark_state(unit);
        }
        if (use_of(unit) || !assignment || assignment->data_id == 0 ||
            assignment->data_use == DATA_USED || !has_been_active(unit))
                return true;

        use = malloc(sizeof(*use));
        if (!use) {
                agent_retry_later(unit);
                return false;
        }
        *use = (AgentDataUse){ .unit = unit,
                               .timer.fn = on_timer,
                               .id = assignment->data_id,
                               .assignment_revision = unit->assignment_revision };
        use_attach(unit, use);
        store_scope_bind(&unit->agent->scope, &use->read.request);
        timer_set_in(unit->agent->loop, &use->timer, 0);
        return true;
}

const AgentFeature data_use_feature = {
        .phase = AGENT_PHASE_FINISH,
        .object_uses = AGENT_USES_OBJECT,
        .update = use_update,
        .close = use_close,
        .free = use_free,
};
