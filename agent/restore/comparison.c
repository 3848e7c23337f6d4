/* SPDX-License-Identifier: Apache-2.0 */

#include "agent/restore/comparison.h"

#include "lib/base/log.h"

uint64_t comparison_connection(const Agent *agent) {
        return store_stats(registry_store(agent->registry)).n_connections;
}

void records_mark_due(Records *records, SavedData *saved) {
        list_append_once(&records->due, &saved->due_node);
        timer_set_in(records->table.agent->loop, &records->wake, 0);
}

void comparison_set_state(Comparison *comparison, ComparisonState state) {
        Records *records = comparison->records;

        records->n_busy -= list_node_is_linked(&comparison->node);
        list_remove(&comparison->node);
        if (state != COMPARISON_WATCHING) {
                list_append(&records->busy, &comparison->node);
                records->n_busy++;
        }
        comparison->state = state;
}

/* ---- reading one unit's records */

void comparison_read_again(Comparison *comparison) {
        comparison->is_listed = false;
        registry_follow_refresh(&comparison->follow);
}

static void on_reset(RegistryFollow *follow) {
        Comparison *comparison = container_of(follow, Comparison, follow);

        comparison->is_listed = false;
        data_record_done(&comparison->stored);
        comparison->revision = 0;
        comparison->home = (StoredHome){ 0 };
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Comparison *comparison = container_of(follow, Comparison, follow);
        const Agent *agent = comparison->records->table.agent;
        SavedData *saved = comparison->saved;

        /* The unit's other records are only listed, so they are read again along with a change. */
        if (registry_follow_is_synced(follow)) {
                if (saved->connection != 0)
                        saved->connection = comparison_connection(agent);
                comparison_read_again(comparison);
                return;
        }
        stored_home_take(&comparison->home, record, &saved->copy, saved_details(saved),
                         agent->machine, registry_base(agent->registry));
        if (record->key.kind != RECORD_DATA)
                return;
        comparison->revision = record->mod_revision;
        if (!record->is_bad && data_record_copy(&record->data, &comparison->stored) < 0)
                registry_follow_restart(follow);
}

static void on_synced(RegistryFollow *follow) {
        Comparison *comparison = container_of(follow, Comparison, follow);

        comparison->is_listed = true;
        records_mark_due(comparison->records, comparison->saved);
}

static void on_retry(LoopTimer *timer) {
        Comparison *comparison = container_of(timer, Comparison, retry);

        comparison_set_state(comparison, COMPARISON_READING);
        comparison_read_again(comparison);
}

void comparison_stop(Comparison *comparison) {
        registry_follow_stop(&comparison->follow);
        timer_clear(&comparison->retry);
}

void comparison_free(SavedData *saved) {
        Comparison *comparison = TAKE(saved->comparison);

        if (!comparison)
                return;
        comparison_stop(comparison);
        comparison_set_state(comparison, COMPARISON_WATCHING);
        comparison->records->n_comparisons--;
        registry_write_clear(&comparison->write);
        data_record_done(&comparison->stored);
        free(comparison);
}

int comparison_begin(Records *records, SavedData *saved, bool is_assigned) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_synced = on_synced };
        const char *unit = saved->node.key;
        const RegistryFollowKey keys[] = {
                { .key = { .kind = RECORD_DATA, .unit = unit }, .is_list_only = is_assigned },
                { .key = { .kind = RECORD_UNIT, .unit = unit }, .is_list_only = true },
                { .key = { .kind = RECORD_PLACEMENT, .unit = unit }, .is_list_only = true },
        };
        Comparison *comparison = malloc(sizeof(*comparison));

        if (!comparison)
                return -ENOMEM;
        *comparison = (Comparison){ records, saved, .is_assigned = is_assigned,
                                    .retry.fn = on_retry };
        saved->comparison = comparison;
        records->n_comparisons++;
        comparison_set_state(comparison, COMPARISON_READING);
        if (registry_follow_start(records->table.agent->registry, &comparison->follow, keys,
                                  ELEMENTSOF(keys) - is_assigned, &fns) >= 0)
                return 0;
        comparison_free(saved);
        return -ENOMEM;
}

/* ---- writing */

void comparison_fail(Comparison *comparison) {
        comparison_set_state(comparison, COMPARISON_FAILED);
        agent_retry_request(comparison->records->table.agent, &comparison->retry);
}

static void write_ended(Comparison *comparison, int status) {
        const Agent *agent = comparison->records->table.agent;
        const char *unit = comparison->saved->node.key;

        if (status != 0) {
                comparison_fail(comparison);
                return;
        }
        if (comparison->remedy == COPY_LIST_AS_DIVERGED)
                log_unit(
                        LOG_WARNING, unit,
                        "%s uses the data of another machine, but has had data here that the store did not know; to use that, give the unit MachineID=%s",
                        unit, agent->machine);
        else
                log_unit(LOG_NOTICE, unit, "Told the store that the local data of %s is here",
                         unit);
        on_retry(&comparison->retry);
}

static void on_written(RegistryWrite *write, int status, int64_t) {
        Comparison *comparison = container_of(write, Comparison, write);

        if (!comparison->records->table.agent->is_closing)
                write_ended(comparison, status);
}

void comparison_write(Comparison *comparison, CopyRemedy remedy) {
        Agent *agent = comparison->records->table.agent;
        const SavedData *saved = comparison->saved;
        const RecordKey key = { RECORD_DATA, .unit = saved->node.key };
        _cleanup_(data_record_done) DataRecord next = { 0 };
        int r = copy_make_record(remedy, &saved->copy, &saved->record, agent->machine,
                                 &comparison->stored, &next);

        comparison->remedy = remedy;
        comparison_set_state(comparison, COMPARISON_WRITING);
        if (r == 0) {
                store_scope_bind(&agent->scope, &comparison->write.request);
                registry_write_begin(&comparison->write, agent->registry);
                registry_write_if_open(&comparison->write);
                registry_write_if_modified_at(&comparison->write, key, comparison->revision);
                registry_write_put(&comparison->write, &(Record){ key, .data = next });
                r = registry_write_commit(&comparison->write, on_written);
        }
        if (r < 0)
                write_ended(comparison, r);
}

/* ---- the search for data that has another name in the store */

static void on_searched_record(RegistryFollow *follow, const Record *record) {
        Records *records = container_of(follow, Records, search);

        FOREACH_IN_LIST_SAFE (Comparison, comparison, &records->busy, node)
                if (comparison->state == COMPARISON_SEARCHING && !record->is_bad)
                        records->take_searched(comparison, record);
}

static void on_searched(RegistryFollow *follow) {
        Records *records = container_of(follow, Records, search);

        registry_follow_stop(follow);
        FOREACH_IN_LIST (Comparison, comparison, &records->busy, node)
                if (comparison->state == COMPARISON_SEARCHING) {
                        comparison->state = COMPARISON_READING;
                        comparison->history.was_missing = true;
                        records_mark_due(records, comparison->saved);
                }
}

void records_search(Records *records) {
        static const RegistryFollowFns fns = { .on_record = on_searched_record,
                                               .on_synced = on_searched };
        static const RegistryFollowKey all = { .key.kind = RECORD_DATA, .is_list_only = true };
        const Agent *agent = records->table.agent;

        if (records->search.registry)
                return;
        FOREACH_IN_LIST (Comparison, comparison, &records->busy, node) {
                if (comparison->state != COMPARISON_AWAITS_SEARCH)
                        continue;
                if (!records->search.registry &&
                    registry_follow_start(agent->registry, &records->search, &all, 1, &fns) < 0) {
                        agent_retry_request(agent, &records->wake);
                        return;
                }
                comparison->state = COMPARISON_SEARCHING;
        }
}
