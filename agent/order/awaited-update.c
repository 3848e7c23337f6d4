/* SPDX-License-Identifier: Apache-2.0 */

/* The agent: keeps the former version of a service from starting on migrated data. While a job has made
 * units due, the record of its update is watched. The owner rewrites that every few seconds; if nothing
 * is heard for the job's UpdateTimeout=, the units start. */

#include <sys/param.h>

#include "agent/order/due.h"
#include "agent/order/order.h"
#include "lib/model/entity/service.h"
#include "lib/model/record/updates/update.h"
#include "lib/unit/options/update.h"

constexpr uint64_t SILENCE_MIN_US = 3 * UPDATE_SILENCE_S * US_PER_S;

typedef struct Watch {
        AgentUnit *job;
        uint32_t number;
        bool is_known;
        StrList services; /* those that it changes; empty unless it is running */
        RegistryFollow follow;
        LoopTimer silence;
        uint64_t silence_us;
        AgentObject object;
} Watch;

DEFINE_UNIT_OBJECT(watch, Watch, awaited_update_feature)

static void watch_free(AgentUnit *job) {
        Watch *watch = watch_detach(job);

        if (!watch)
                return;
        registry_follow_stop(&watch->follow);
        timer_clear(&watch->silence);
        strlist_done(&watch->services);
        free(watch);
}

static void on_silence(LoopTimer *timer) {
        Watch *watch = container_of(timer, Watch, silence);

        watch->is_known = true;
        strlist_done(&watch->services);
        agent_wake_due(watch->job->agent);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Watch *watch = container_of(follow, Watch, follow);

        on_silence(&watch->silence);
        if (record->is_deleted || record->is_bad || record->update.state != UPDATE_RUNNING)
                return;
        watch->is_known = strlist_copy(&record->update.services, &watch->services) == 0;
        timer_set_in(watch->job->agent->loop, &watch->silence, watch->silence_us);
}

static void on_synced(RegistryFollow *follow) {
        if (registry_follow_is_empty(follow))
                on_silence(&container_of(follow, Watch, follow)->silence);
}

static void watch_begin(AgentUnit *job) {
        static const RegistryFollowFns fns = { .on_record = on_record, .on_synced = on_synced };
        char room[SECRET_VERSION_BYTES];
        const RegistryFollowKey key = { .key = { RECORD_UPDATE,
                                                 .unit = secret_version_format(
                                                         job->assignment.update, room) } };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        UpdateOptions options = { 0 };
        Watch *watch = malloc(sizeof(*watch));

        if (!watch)
                return;
        if (agent_unit_read(job, &file) == 0)
                (void)update_options_read(file, &options, NULL);
        *watch = (Watch){ job, job->assignment.update, .silence.fn = on_silence,
                          .silence_us = MAX((options.timeout_ms ?: UPDATE_TIMEOUT_DEFAULT_MS) *
                                                    US_PER_MS,
                                            SILENCE_MIN_US) };
        watch_attach(job, watch);
        timer_set_in(job->agent->loop, &watch->silence, watch->silence_us);
        watch->is_known = registry_follow_start(job->agent->registry, &watch->follow, &key, 1,
                                                &fns) < 0;
}

/* After a failure or on the way back, the former version is the right one. */
DueState agent_update_holds(AgentUnit *job, const AgentUnit *unit) {
        const uint32_t number = job->assignment.update;

        if (number == 0 || unit->assignment.update == number || job->why ||
            job->assignment.skips_jobs || job->assignment.has_run || job->agent->recall)
                return DUE_NONE;
        if (watch_of(job) && watch_of(job)->number != number)
                watch_free(job);
        if (!watch_of(job))
                watch_begin(job);
        if (watch_of(job) && !watch_of(job)->is_known)
                return DUE_REQUEST;
        return watch_of(job) && strlist_has(&watch_of(job)->services, service_name(unit->name).text)
                       ? DUE_UPDATE
                       : DUE_NONE;
}

static bool watch_update(AgentUnit *job) {
        if (!watch_of(job))
                return true;
        FOREACH_IN_LIST (const Due, due, agent_due_units(job->agent), node)
                if (streq(due->record.cause, job->name))
                        return true;
        watch_free(job);
        return true;
}

const AgentFeature awaited_update_feature = { .phase = AGENT_PHASE_OBSERVE,
                                              .update = watch_update,
                                              .close = watch_free,
                                              .free = watch_free };
