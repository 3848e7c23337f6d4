/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: after a restore of etcd, writes ClusterRecord.restored_s, as `fleetd store restore` does
 * for the built-in store. Commands then expect machines that are away to have data that the store
 * lacks. */

#include "agent/restore/restore.h"

enum { SAME_RESTORE_S = 24 * 3600 };

typedef struct RestoreTime {
        Agent *agent; /* back pointer */
        RegistryRead read;
        RegistryWrite write;
        LoopTimer timer; /* begins the read */
} RestoreTime;

DEFINE_AGENT_STATE(time_of, RestoreTime *, restore_time_feature)

static void on_written(RegistryWrite *write, int status, int64_t revision) {
        RestoreTime *self = container_of(write, RestoreTime, write);

        (void)revision;
        if (status != 0 && !self->agent->is_closing)
                agent_retry_request(self->agent, &self->timer);
}

/* Another machine may have noted this restore. But a snapshot can also hold an earlier one's time. */
static bool is_noted(const ClusterRecord *cluster, uint64_t now_s) {
        return cluster->restored_s >= cluster->epoch &&
               cluster->restored_s + SAME_RESTORE_S >= now_s;
}

static int write_time(RestoreTime *self, const Record *stored) {
        const uint64_t now_s = env_wall_us(loop_env(self->agent->loop)) / US_PER_S;
        Record next = { { RECORD_CLUSTER }, .cluster = stored->cluster };

        if (stored->is_bad || is_noted(&stored->cluster, now_s))
                return 0;
        next.cluster.restored_s = now_s;
        store_scope_bind(&self->agent->scope, &self->write.request);
        registry_write_begin(&self->write, self->agent->registry);
        registry_write_if_open(&self->write);
        registry_write_if_modified_at(&self->write, next.key, stored->mod_revision);
        registry_write_put(&self->write, &next);
        return registry_write_commit(&self->write, on_written);
}

static void on_read(RegistryRead *read, int status, const RegistryPage *page) {
        RestoreTime *self = container_of(read, RestoreTime, read);

        if (self->agent->is_closing)
                return;
        if (status != 0 ||
            write_time(self, page->n_records > 0 ? page->records : &(Record){ 0 }) < 0)
                agent_retry_request(self->agent, &self->timer);
}

static void on_timer(LoopTimer *timer) {
        RestoreTime *self = container_of(timer, RestoreTime, timer);
        const RegistryRange range = { .key.kind = RECORD_CLUSTER };

        store_scope_bind(&self->agent->scope, &self->read.request);
        if (registry_read(self->agent->registry, &self->read, &range, on_read) < 0)
                agent_retry_request(self->agent, timer);
}

int agent_note_restore(Agent *agent) {
        RestoreTime *self;

        if (*time_of(agent) || agent->is_closing)
                return 0;
        self = *time_of(agent) = malloc(sizeof(*self));
        if (!self)
                return -ENOMEM;
        *self = (RestoreTime){ agent, .timer.fn = on_timer };
        timer_set_in(agent->loop, &self->timer, 0);
        return 0;
}

void agent_restore_time_close(Agent *agent) {
        if (*time_of(agent))
                timer_clear(&(*time_of(agent))->timer);
}

void agent_restore_time_free(Agent *agent) {
        RestoreTime *self = TAKE(*time_of(agent));

        if (self)
                registry_write_clear(&self->write);
        free(self);
}

const AgentFeature restore_time_feature = { .phase = AGENT_PHASE_FINISH,
                                            .agent_bytes = sizeof(RestoreTime *) };
