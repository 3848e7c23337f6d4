/* SPDX-License-Identifier: Apache-2.0 */

/* The engine's roles (engine/state.h): what begins and ends with each. */

#include "engine/engine.h"

#include <assert.h>

#include "engine/standby.h"
#include "engine/state.h"
#include "engine/view/cluster-data.h"
#include "lib/base/log.h"
#include "lib/model/cluster-ttl.h"

enum { ENGINE_REPORTED_UNITS = 20 };

/* Returns 0 or -ENOMEM. */
static int engine_follow(Engine *engine) {
        const int r = engine_follow_start(engine);

        if (r == 0)
                engine_scan_later(engine);
        return r;
}

/* The standby pretends to have the units already, so that a reread fetches them while it follows the
 * leader's commits, as after a gap in a watch. */
static void engine_stand_by(Engine *engine) {
        if (engine_follow(engine) < 0)
                return;

        log_line(LOG_INFO, "This machine is the standby of the leader, and reads all units");
        engine->role = ENGINE_STANDBY;
        engine->cluster.is_mirror = true;
        registry_follow_mirror(&engine->follow, true);
        registry_follow_keep(&engine->follow, true);
}

static void engine_begin(Engine *engine) {
        int r;

        log_line(LOG_NOTICE, "This machine leads the cluster");
        engine->role = engine->role == ENGINE_STANDBY ? ENGINE_SUCCESSOR : ENGINE_LEADER;
        engine->marked_revision = 0;
        engine->choice_us = loop_now_us(engine->loop) + STANDBY_CHOICE_US;
        pause_begin(&engine->pause, engine->election.predecessor);
        engine->ttl = (TtlChoice){ .n_small = engine->ttl.n_small };
        unused_blobs_begin(&engine->blobs);
        compactor_restart(&engine->compactor);
        recorder_set_running(&engine->recorder, &engine->term, engine->keeps_history, true);
        engine->stats.n_elections++;
        engine->stats.leader_since_us = env_wall_us(loop_env(engine->loop));
        r = engine->role == ENGINE_LEADER ? engine_follow(engine) : 0;
        if (r < 0) {
                log_line(LOG_ERR, "Cannot lead: %s", strerror(-r));
                election_resign(&engine->election);
        }
}

static void engine_end(Engine *engine) {
        if (engine->role == ENGINE_STANDBY)
                log_line(LOG_INFO, "This machine is no longer the standby");
        else
                log_line(LOG_NOTICE, "This machine no longer leads the cluster");
        engine->role = ENGINE_NONE;
        engine->stats.leader_since_us = 0;
        engine_follow_stop(engine);
        timer_clear(&engine->gc);
        timer_clear(&engine->failover.timer);
        registry_write_cancel(&engine->commit);
        stopped_copies_stop(&engine->stopped);
        locks_end(&engine->locks);
        takeovers_end(&engine->takeovers);
        pause_end(&engine->pause);
        set_index_end(engine->sets);
        unused_blobs_end(&engine->blobs);
        unused_secrets_end(&engine->secrets);
        compactor_restart(&engine->compactor);
        recorder_set_running(&engine->recorder, &engine->term, false, false);
        scan_stop(&engine->scan);
        operations_end(&engine->operations);
        cluster_done(&engine->cluster);
}

static void on_leading(Election *election) {
        Engine *engine = container_of(election, Engine, election);

        engine->term.fence = election->fence;
        if (engine_is_leading(engine)) {
                engine_begin(engine);
                return;
        }
        if (engine->role != ENGINE_NONE)
                engine_end(engine);
        if (election->is_standby)
                engine_stand_by(engine);
}

/* Public */

int engine_new(Engine **ret_engine, Registry *registry, const EngineOptions *options) {
        Engine *engine = calloc(1, sizeof(*engine) + strlen(options->machine) + 1);
        uint64_t seed;
        int r;

        if (!engine)
                return -ENOMEM;

        env_random_bytes(loop_env(registry_loop(registry)), &seed, sizeof(seed));
        *engine = (Engine){
                .term = { registry, &engine->scope },
                .loop = registry_loop(registry),
                .list = { registry, &engine->cluster },
                .scan = { &engine->term, &engine->cluster, &engine->pause.missing_set },
        };
        memcpy(engine->machine, options->machine, strlen(options->machine) + 1);
        r = election_start(&engine->election, registry, engine->machine, options->is_disabled,
                           on_leading);
        if (r < 0) {
                free(engine);
                return r;
        }

        store_scope_bind(&engine->scope, &engine->commit.request);
        cluster_init(&engine->cluster, seed);
        engine_follow_init(engine);
        engine_turn_init(engine);
        stopped_copies_init(&engine->stopped, &engine->term, &engine->cluster);
        operations_init(&engine->operations, registry, &engine->cluster);
        locks_init(&engine->locks, &engine->term, &engine->cluster, &engine->pause.missing_set);
        pause_init(&engine->pause, &engine->term, engine->machine, seed);
        unused_blobs_init(&engine->blobs, &engine->term, &engine->list);
        unused_secrets_init(&engine->secrets, &engine->term);
        compactor_init(&engine->compactor, &engine->term);
        takeovers_init(&engine->takeovers, &engine->term, &engine->cluster, engine->machine,
                       options->on_takeover, options->userdata);
        engine->ttl.n_small = options->n_small ?: CLUSTER_TTL_SMALL_MACHINES;
        engine->n_standby_units = options->n_standby_units ?: STANDBY_UNITS;
        engine_set_evictions(engine, options->eviction_limit, options->ttl_us);
        loop_hook_add(engine->loop, &engine->hook);
        *ret_engine = engine;
        return 0;
}

void engine_set_disabled(Engine *engine, bool is_disabled) {
        election_set_disabled(&engine->election, is_disabled);
}

void engine_set_evictions(Engine *engine, EvictRule limit, uint64_t ttl_us) {
        pause_set(&engine->pause, limit, ttl_us ?: (uint64_t)CLUSTER_TTL_MIN_S * US_PER_S);
}

void engine_set_compaction(Engine *engine, uint64_t after_us) {
        compactor_set_period(&engine->compactor, after_us);
}

void engine_set_history(Engine *engine, bool keeps_history) {
        engine->keeps_history = keeps_history;
        recorder_set_running(&engine->recorder, &engine->term,
                             keeps_history && engine_is_leading(engine), false);
}

void engine_set_lease(Engine *engine, int64_t lease) {
        pause_set_lease(&engine->pause, lease);
        election_set_lease(&engine->election, lease);
}

void engine_await_machines(Engine *engine, uint64_t ttl_us) {
        pause_await_machines(&engine->pause, ttl_us);
        takeovers_note_restore(&engine->takeovers);
}

void engine_takeover_failed(Engine *engine, uint32_t number, uint64_t term, const char *why) {
        takeovers_note_failure(&engine->takeovers, number, term, why);
}

uint32_t engine_cluster_ttl_s(const Engine *engine) {
        return engine->election.ttl_s;
}

bool engine_is_leading(const Engine *engine) {
        return term_is_leading(&engine->term);
}

size_t engine_n_machines(const Engine *engine) {
        return engine_is_leading(engine) ? engine->cluster.n_present : 0;
}

void engine_report(const Engine *engine, ReportRecord *report) {
        report->has_view = engine->role == ENGINE_LEADER && engine->pause.is_synced;
        if (!report->has_view)
                return;

        report->n_known = engine->cluster.n_known;
        report->n_unplaced = engine->cluster.n_explained;
        FOREACH_IN_LIST (const ClusterUnitExtra, extra, &engine->cluster.waiting, waiting_node)
                if (extra->unit->wanted->why && report->unplaced.n_items < ENGINE_REPORTED_UNITS)
                        (void)strlist_addf(&report->unplaced, "%s %s", extra->unit->name,
                                           extra->unit->wanted->why);
}

static void count_backups(const Engine *engine, EngineStats *stats) {
        const uint64_t now_s = env_wall_us(loop_env(engine->loop)) / US_PER_S;
        DataCheck last = { 0 };

        FOREACH_IN_LIST (const ClusterData, data, &engine->cluster.data, node) {
                const BackupState state = data_backup_state(&data->record, now_s);

                stats->n_backups_failed += data->unit->is_known && state == BACKUP_FAILED;
                stats->n_backups_overdue += data->unit->is_known && state == BACKUP_OVERDUE;
                if (data->unit->is_known && data_check_is_later(&data->record, &last))
                        last = data->record.backup.check;
        }
        stats->has_check_failed = last.fault;
}

EngineStats engine_stats(const Engine *engine) {
        EngineStats stats = engine->stats;

        stats.is_leader = engine_is_leading(engine);
        stats.is_standby = engine->role == ENGINE_STANDBY && engine->view == VIEW_COMPLETE &&
                           engine_mirror_is_complete(engine);
        stats.n_machines = engine_n_machines(engine);
        locks_count(&engine->locks, &stats.n_locks, &stats.n_locks_lost);
        stats.n_locks_removed = engine->locks.n_removed;
        stats.n_missing = engine->pause.missing_set.n_missing;
        stats.n_retained = pause_n_retained(&engine->pause);
        stats.is_retaining = engine->pause.missing_set.is_retaining;
        stats.n_rereads = engine->reread.n_done;
        stats.n_units = stats.is_leader ? engine->cluster.n_known : 0;
        stats.n_unplaced = engine->cluster.n_explained;
        if (stats.is_leader)
                count_backups(engine, &stats);
        return stats;
}

static void on_scope_closed(StoreScope *scope) {
        Engine *engine = container_of(scope, Engine, scope);

        engine->closed(engine->closed_userdata);
}

static void on_election_closed(Election *election) {
        Engine *engine = container_of(election, Engine, election);

        store_scope_close(&engine->scope, engine->loop, on_scope_closed);
}

void engine_close(Engine *engine, void (*closed)(void *userdata), void *userdata) {
        assert(!engine->closed);

        engine->closed = closed;
        engine->closed_userdata = userdata;
        loop_hook_remove(&engine->hook);
        election_close(&engine->election, on_election_closed);
}

Engine *engine_free(Engine *engine) {
        if (!engine)
                return NULL;

        assert(engine->scope.n_pending == 0);

        recorder_free(engine->recorder);
        set_index_free(engine->sets);
        pause_done(&engine->pause);
        unused_blobs_done(&engine->blobs);
        unused_secrets_done(&engine->secrets);
        registry_write_clear(&engine->commit);
        locks_done(&engine->locks);
        takeovers_done(&engine->takeovers);
        free(engine);
        return NULL;
}
