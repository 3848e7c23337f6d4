/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps the engine's view in step with the store.
 *
 * Only the leader writes schedule and placement records. So it lists them once and then watches
 * only the revisions at which they change. A revision that is not one of its own commits means that
 * somebody else wrote: it then reads them again. It reads everything again every ENGINE_RELIST_US, in
 * case a watch missed an event (etcd before 3.4.36), and whenever a watch has lost its position.
 *
 * The leader keeps its view during such a read. Planning waits only for the short lists (machines,
 * files, locks); units, placements and assignments are compared while planning continues
 * (engine/reread.h). The view is built from scratch only by a new leader, after memory ran out, and
 * by a leader that polls.
 */

#include "engine/state.h"
#include "engine/view/cluster-data.h"
#include "engine/view/cluster-refresh.h"
#include "lib/base/log.h"

constexpr uint64_t ENGINE_RELIST_US = 600 * US_PER_S; /* read everything again */
/* Delay before a list after others changed our records. */
constexpr uint64_t ENGINE_REPAIR_US = US_PER_S;
constexpr uint64_t ENGINE_RETRY_US = 2 * US_PER_S; /* longest delay after the first failed commit */

/* Stops planning until the next list is complete. */
static void engine_doubt_view(Engine *engine) {
        if (engine->view == VIEW_COMPLETE)
                engine->view = VIEW_INCOMPLETE;
}

void engine_read_again(Engine *engine) {
        engine_doubt_view(engine);
        if (engine->follow.registry)
                registry_follow_refresh(&engine->follow);
}

void engine_give_up_view(Engine *engine) {
        if (engine->view != VIEW_TAINTED)
                engine->view = VIEW_INCOMPLETE;
        catch_up_stop(&engine->catch_up);
        reread_stop(&engine->reread, false);
        registry_follow_keep(&engine->follow, false);
}

static void engine_rebuild(Engine *engine) {
        log_line(LOG_ERR, "Cannot update the view of the cluster: %s", strerror(ENOMEM));
        engine_give_up_view(engine);
        engine_read_again(engine);
}

static void on_reread_failed(Reread *reread) {
        engine_rebuild(container_of(reread, Engine, reread));
}

static void on_retry(LoopTimer *timer) {
        engine_read_again(container_of(timer, Engine, retry));
}

void engine_read_again_later(Engine *engine) {
        engine_doubt_view(engine);
        timer_set_in(engine->loop, &engine->retry,
                     registry_retry_us(engine->term.registry, ENGINE_RETRY_US));
}

void engine_rebuild_later(Engine *engine) {
        engine_give_up_view(engine);
        engine_read_again_later(engine);
}

void engine_repair_later(Engine *engine) {
        if (!engine_is_leading(engine) || timer_is_set(&engine->repair))
                return;

        log_line(
                LOG_NOTICE,
                "Somebody other than the leader changed assignments or placements: reading everything again to repair them");
        timer_set_in(engine->loop, &engine->repair, ENGINE_REPAIR_US);
}

void engine_end_mirror(Engine *engine) {
        engine->role = ENGINE_LEADER;
        registry_follow_mirror(&engine->follow, false);
        cluster_mirror_end(&engine->cluster);
}

/* Records */

static void on_reset(RegistryFollow *follow) {
        Engine *engine = container_of(follow, Engine, follow);
        const RegistryFollowScope scope = registry_follow_scope(follow);

        catch_up_stop(&engine->catch_up);
        if (scope != FOLLOW_LISTS_ALL)
                engine->view = VIEW_REFRESHING;
        else if (registry_write_is_pending(&engine->commit))
                engine->view = VIEW_TAINTED;
        else
                engine->view = VIEW_INCOMPLETE;
        operations_reset(&engine->operations);
        locks_reset(&engine->locks);
        takeovers_reset(&engine->takeovers);
        pause_on_reset(&engine->pause);
        if (engine->view != VIEW_REFRESHING) {
                engine_give_up_view(engine);
                cluster_done(&engine->cluster);
                if (engine->role == ENGINE_SUCCESSOR)
                        engine_end_mirror(engine);
                engine->cluster.is_mirror = engine->role == ENGINE_STANDBY;
                engine->n_rereads_needed = 0;
                return;
        }

        if (scope == FOLLOW_LISTS_SHORT_AFTER_GAP) {
                reread_stop(&engine->reread, true);
                engine->n_rereads_needed = engine->reread.n_done + 1;
        }
        engine->begun_revision = engine->units_revision;
        cluster_refresh_begin(&engine->cluster);
}

/* Logs that a machine leaves or is lost; called before the view changes. */
static void engine_note_machine(Engine *engine, const Record *record) {
        LogSubject subject = { .machine = record->key.machine };
        const ClusterMachine *machine = cluster_find_machine(&engine->cluster, record->key.machine);
        const bool was_leaving = machine && machine->is_leaving;
        const MachineName name = cluster_name_of(&engine->cluster, record->key.machine);

        if (record->is_deleted && was_leaving)
                log_about(LOG_NOTICE, &subject, "Machine %s has left", name.text);
        else if (record->is_deleted) {
                engine->stats.n_machines_lost++;
                log_about(LOG_NOTICE, &subject, "Machine %s is lost", name.text);
        } else if (!record->is_bad && record->machine.is_leaving && !was_leaving)
                log_about(LOG_NOTICE, &subject, "Machine %s is leaving; its units move", name.text);
}

static int engine_apply(Engine *engine, const Record *record) {
        if (engine->cluster.is_mirror &&
            (record->key.kind == RECORD_PLACEMENT || record->key.kind == RECORD_SCHEDULE))
                return cluster_mirror(&engine->cluster, record);
        if (record->key.kind != RECORD_UNIT)
                return engine->view == VIEW_REFRESHING ? cluster_refresh(&engine->cluster, record)
                                                       : cluster_apply(&engine->cluster, record);

        engine->units_revision = record->mod_revision;
        return cluster_is_ahead_of(&engine->cluster, record)
                       ? 0
                       : cluster_apply(&engine->cluster, record);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Engine *engine = container_of(follow, Engine, follow);
        int r;

        if (record->key.kind == RECORD_TRIES) {
                cluster_data_list_marker(&engine->cluster, record->key.unit);
                return;
        }
        catch_up_on_record(&engine->catch_up, record);
        if (record->key.kind == RECORD_UPDATE) {
                if (takeovers_apply(&engine->takeovers, record) < 0)
                        engine_rebuild(engine);
                return;
        }
        if (engine->role != ENGINE_LEADER) {
                if (engine_apply(engine, record) < 0)
                        engine_rebuild(engine);
                return;
        }
        if (engine->view == VIEW_COMPLETE && record->key.kind == RECORD_MACHINE)
                engine_note_machine(engine, record);

        r = engine_apply(engine, record);
        r = r ?: locks_apply(&engine->locks, record);
        r = r ?: operations_apply(&engine->operations, record);
        r = r ?: pause_on_record(&engine->pause, record);
        if (r == 0 && record->key.kind == RECORD_MACHINE && record->is_deleted) {
                scan_on_loss(&engine->scan);
                engine->failover.is_due = true;
        }
        if (r < 0)
                engine_rebuild(engine);
}

/* The view now matches the store: start planning. */
static void on_caught_up(CatchUp *catch_up) {
        Engine *engine = container_of(catch_up, Engine, catch_up);

        engine->view = VIEW_COMPLETE;
        if (engine->role != ENGINE_LEADER)
                return;
        engine->cluster.is_settled = registry_follow_scope(&engine->follow) == FOLLOW_LISTS_ALL;
        engine->failover.is_due = true;
        operations_synced(&engine->operations);
        if (engine->recorder)
                recorder_on_synced(engine->recorder);
        locks_synced(&engine->locks);
        if (pause_on_synced(&engine->pause, &engine->cluster) < 0)
                engine_rebuild_later(engine);
}

static void on_synced(RegistryFollow *follow) {
        Engine *engine = container_of(follow, Engine, follow);
        const int64_t revision = follow->revision;
        const uint64_t age_us = loop_now_us(engine->loop) - follow->read_us;
        const RegistryFollowScope scope = registry_follow_scope(follow);

        takeovers_synced(&engine->takeovers);
        /* The list may lack the commit that was in flight: read again. While it is still in flight,
         * on_committed() does that. */
        if (engine->view == VIEW_TAINTED) {
                if (!registry_write_is_pending(&engine->commit))
                        engine_read_again(engine);
                return;
        }

        /* Start from scratch if the view was given up meanwhile, or the store's revision went back. */
        if (scope != FOLLOW_LISTS_ALL &&
            (engine->view != VIEW_REFRESHING || revision < engine->begun_revision)) {
                engine_give_up_view(engine);
                engine_read_again(engine);
                return;
        }
        if (engine->view == VIEW_REFRESHING && cluster_refresh_end(&engine->cluster) < 0) {
                engine_rebuild(engine);
                return;
        }

        cluster_data_check_markers(&engine->cluster);
        if (scope != FOLLOW_LISTS_SHORT)
                engine->units_revision = revision;
        engine->view = VIEW_INCOMPLETE;
        registry_follow_keep(follow, true);
        log_line(LOG_DEBUG, "View of the cluster complete at revision %lld", (long long)revision);
        catch_up_begin(&engine->catch_up, revision, age_us);
}

static void on_noticed(RegistryFollow *follow, int64_t revision) {
        Engine *engine = container_of(follow, Engine, follow);

        if (own_writes_noticed(&engine->own, revision, registry_write_is_pending(&engine->commit)))
                engine_repair_later(engine);
}

/* Let a reread in progress finish first, so that it ends even if others keep changing our records. */
static void on_repair(LoopTimer *timer) {
        Engine *engine = container_of(timer, Engine, repair);

        if (!reread_is_pending(&engine->reread))
                engine_read_again(engine);
        engine->reread.is_due = true;
}

static void on_relist(LoopTimer *timer) {
        Engine *engine = container_of(timer, Engine, relist);

        engine->reread.is_due = true;
        engine_read_again(engine);
        timer_set_in(engine->loop, &engine->relist, ENGINE_RELIST_US);
}

/* Beginning and end */

/* What the leader follows. Units are listed before their assignments, so that each assignment needs to
 * be counted only once. */
static const RegistryFollowKey followed[] = {
        { .key = { .kind = RECORD_PAUSE }, .is_list_only = true },
        { .key = { .kind = RECORD_DATA } },
        { .key = { .kind = RECORD_EVICT } },
        { .key = { .kind = RECORD_FILE } },
        { .key = { .kind = RECORD_LOCK } },
        { .key = { .kind = RECORD_MACHINE } },
        { .key = { .kind = RECORD_METADATA } },
        { .key = { .kind = RECORD_OPERATION } },
        { .key = { .kind = RECORD_UPDATE } },
        { .key = { .kind = RECORD_TRIES }, .is_list_only = true }, /* the markers of data */
        { .key = { .kind = RECORD_UNIT }, .is_long = true },
        { .key = { .kind = RECORD_PLACEMENT }, .is_long = true, .is_noticed = true },
        { .key = { .kind = RECORD_SCHEDULE }, .is_long = true, .is_noticed = true },
};

int engine_follow_start(Engine *engine) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_noticed = on_noticed,
                                               .on_synced = on_synced };
        const int r = registry_follow_start(engine->term.registry, &engine->follow, followed,
                                            ELEMENTSOF(followed), &fns);

        if (r < 0)
                return r;
        timer_set_in(engine->loop, &engine->relist, ENGINE_RELIST_US);
        return 0;
}

void engine_follow_stop(Engine *engine) {
        engine_give_up_view(engine);
        registry_follow_stop(&engine->follow);
        timer_clear(&engine->relist);
        timer_clear(&engine->retry);
        timer_clear(&engine->repair);
}

void engine_follow_init(Engine *engine) {
        engine->relist.fn = on_relist;
        engine->retry.fn = on_retry;
        engine->repair.fn = on_repair;
        engine->reread = (Reread){ &engine->list, &engine->cluster, on_reread_failed };
        catch_up_init(&engine->catch_up, &engine->term, on_caught_up);
}
