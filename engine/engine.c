/* SPDX-License-Identifier: Apache-2.0 */

/* The engine, while it leads: follow the records, plan, commit.
 *
 *   LEADING --follow--> view complete --> plan what is dirty --> commit the differences --> ...
 *
 * A record that arrives only marks units dirty. Once a turn, unless a commit is in flight, the
 * engine plans the dirty units and fills the next transaction. One transaction is in flight at a
 * time; changes that arrive meanwhile go into the next.
 *
 * After a commit that failed, the view may differ from the store:
 *
 *   refused (conflict)  we are deposed, even if the watch has not said so yet: stop leading, and
 *                       look up who leads
 *   unreachable, full   nothing was written: wait, then read everything again
 *   unknown             it may still be written: resign first, so that our fence falls and a late
 *                       copy is refused; then lead again
 *
 * Only the leader writes schedule and placement records. So it lists them once and then watches
 * only the revisions at which they change. A revision that is not one of its own commits means that
 * somebody else wrote: it then reads everything again. It also does so every ENGINE_RELIST_US, in
 * case a watch missed an event (etcd before 3.4.36).
 */

#include "engine/engine.h"

#include <assert.h>
#include <errno.h>
#include <syslog.h>

#include "engine/brake.h"
#include "engine/catch-up.h"
#include "engine/census.h"
#include "engine/cluster.h"
#include "engine/commit.h"
#include "engine/compact.h"
#include "engine/election.h"
#include "engine/failover.h"
#include "engine/gone.h"
#include "engine/holds.h"
#include "engine/kept.h"
#include "engine/left.h"
#include "engine/orders.h"
#include "engine/placement.h"
#include "engine/sweep.h"
#include "lib/base/log.h"
#include "lib/registry/own-writes.h"

enum {
        ENGINE_RELIST_US = 600 * US_PER_S, /* read everything again */
        ENGINE_SWEEP_US = 60 * US_PER_S,   /* look for unused files and lost machines */
        ENGINE_MEND_US = US_PER_S,         /* delay after others changed our records */
        ENGINE_RETRY_US = US_PER_S,        /* delay after a failed commit */
};

struct Engine {
        Registry *registry; /* borrowed */
        Loop *loop;         /* borrowed */
        char *machine;      /* owned */
        Election election;
        Cluster cluster;
        Holds holds; /* of Exclusive units (engine/holds.h) */
        Brake brake;
        CatchUp catch_up;
        Census census;
        Failover failover;
        Kept kept;
        Compactor compactor;
        Orders orders;
        RegistryFollow follow; /* the whole view, while leading */
        RegistryWrite commit;
        LeftCheck left;
        LoopHook hook; /* plans once a turn */
        LoopTimer relist;
        LoopTimer sweep;
        LoopTimer retry; /* when to read again after a failure */
        LoopTimer mend;  /* when to read again after others changed our records */
        OwnWrites own;   /* our commits, to notice changes by others */
        LoopDeferred closing;
        EngineStats stats;
        CommitCounts in_flight;  /* what the commit changes */
        bool is_synced;          /* the view is complete */
        bool is_tainted;         /* a commit was in flight when the list began: the list may or
                                   may not contain it */
        bool is_brake_in_flight; /* the commit writes engine/brake */
        bool is_election_closed;
        void (*closed)(Engine *engine, void *userdata);
        void *closed_userdata;
};

static const RecordKey leader_key = { .kind = RECORD_LEADER };

/* Drops the view and lists everything again. */
static void engine_read_again(Engine *engine) {
        engine->is_synced = false;
        if (engine->follow.registry)
                registry_follow_restart(&engine->follow);
}

static void on_retry(LoopTimer *timer) {
        engine_read_again(container_of(timer, Engine, retry));
}

static void engine_read_again_later(Engine *engine) {
        uint64_t jitter_us = env_random_below(loop_env(engine->loop), ENGINE_RETRY_US / 2);

        engine->is_synced = false;
        timer_set_in(engine->loop, &engine->retry, ENGINE_RETRY_US + jitter_us);
}

/* Waits a while before reading again, so that somebody who keeps writing causes one list a second
 * at most. */
static void engine_mend_later(Engine *engine) {
        if (engine->election.fence == 0 || timer_is_set(&engine->mend))
                return;

        log_line(LOG_NOTICE, "Somebody other than the leader changed rows or placements: reading "
                             "everything again to repair them");
        timer_set_in(engine->loop, &engine->mend, ENGINE_MEND_US);
}

static void engine_maybe_closed(Engine *engine) {
        if (engine->is_election_closed && !registry_write_is_pending(&engine->commit) &&
            !left_is_busy(&engine->left) && !holds_is_busy(&engine->holds) &&
            !brake_is_pending(&engine->brake) && !kept_is_busy(&engine->kept) &&
            !compactor_is_busy(&engine->compactor) && !catch_up_is_busy(&engine->catch_up) &&
            !census_is_busy(&engine->census))
                loop_defer(engine->loop, &engine->closing);
}

static void on_left_read_ended(LeftCheck *check) {
        engine_maybe_closed(container_of(check, Engine, left));
}

static void on_catch_up_read_ended(CatchUp *catch_up) {
        engine_maybe_closed(container_of(catch_up, Engine, catch_up));
}

static void on_census_look_ended(Census *census) {
        engine_maybe_closed(container_of(census, Engine, census));
}

static void on_compactor_ended(Compactor *compactor) {
        engine_maybe_closed(container_of(compactor, Engine, compactor));
}

static void on_kept_ended(Kept *kept) {
        engine_maybe_closed(container_of(kept, Engine, kept));
}

static void on_closing(LoopDeferred *deferred) {
        Engine *engine = container_of(deferred, Engine, closing);

        engine->closed(engine, engine->closed_userdata);
}

static void on_holds_idle(Holds *holds) {
        engine_maybe_closed(container_of(holds, Engine, holds));
}

static void on_pulse_ended(Brake *brake) {
        engine_maybe_closed(container_of(brake, Engine, brake));
}

/* Commits */

static void on_committed(RegistryWrite *write, int status, int64_t revision) {
        Engine *engine = container_of(write, Engine, commit);

        engine_maybe_closed(engine);
        if (own_writes_ended(&engine->own, revision))
                engine_mend_later(engine);
        if (status != 0 && engine->is_brake_in_flight)
                brake_unwritten(&engine->brake);
        engine->is_brake_in_flight = false;
        /* Whatever became of it: a list that was complete before waits for this. */
        if ((status == 0 || status == -ECANCELED) && engine->is_tainted &&
            engine->election.fence > 0)
                engine_read_again(engine);
        if (status == 0 || status == -ECANCELED)
                return;

        engine->stats.n_commits_failed++;
        engine->stats.n_scheduled_failed += engine->in_flight.n_rows_put;
        engine->stats.n_unscheduled_failed += engine->in_flight.n_rows_deleted;
        log_line(LOG_NOTICE, "Cannot commit the schedule: %s", registry_outcome_to_string(status));
        if (engine->election.fence == 0)
                return;
        switch (status) {
        case REGISTRY_E_UNKNOWN:
                election_resign(&engine->election);
                break;
        case REGISTRY_E_CONFLICT:
                election_doubt(&engine->election);
                break;
        default:
                engine_read_again_later(engine);
        }
}

/* Begins a transaction that the store refuses unless we still lead. */
static void engine_begin_commit(Engine *engine) {
        engine->in_flight = (CommitCounts){ 0 };
        registry_write_begin(&engine->commit, engine->registry);
        registry_write_if_created_at(&engine->commit, leader_key, engine->election.fence);
}

static void engine_commit(Engine *engine) {
        CommitCounts *counts = &engine->in_flight;
        int r;

        engine_begin_commit(engine);
        r = commit_fill(&engine->cluster, &engine->commit, counts);
        if (r == 0 && registry_write_is_empty(&engine->commit))
                return;
        if (r == 0)
                r = registry_write_commit(&engine->commit, on_committed);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot commit the schedule: %s", strerror(-r));
                engine_read_again_later(engine);
                return;
        }

        engine->stats.n_commits++;
        engine->stats.n_scheduled += counts->n_rows_put;
        engine->stats.n_unscheduled += counts->n_rows_deleted;
        engine->stats.n_explained += counts->n_explained;
}

/* Commits the brake's records. */
static void engine_commit_brake(Engine *engine) {
        engine_begin_commit(engine);
        brake_fill(&engine->brake, &engine->cluster, &engine->commit);
        engine->is_brake_in_flight = registry_write_commit(&engine->commit, on_committed) == 0;
        if (engine->is_brake_in_flight)
                engine->stats.n_commits++;
        else
                engine_read_again_later(engine);
}

static void on_files_removed(RegistryWrite *write, int status, int64_t revision) {
        /* On a conflict a file was written again: it stays, and the watch reports it. */
        on_committed(write, status == REGISTRY_E_CONFLICT ? -ECANCELED : status, revision);
}

static void engine_remove_files(Engine *engine) {
        engine_begin_commit(engine);
        sweep_fill(&engine->cluster, &engine->commit);
        if (registry_write_commit(&engine->commit, on_files_removed) == 0)
                engine->stats.n_commits++;
}

static void on_progress_written(RegistryWrite *write, int status, int64_t revision) {
        orders_committed(&container_of(write, Engine, commit)->orders, status == 0);
        /* On a conflict the order has changed, and the watch reports it. */
        on_committed(write, status == REGISTRY_E_CONFLICT ? -ECANCELED : status, revision);
}

static void engine_commit_progress(Engine *engine) {
        engine_begin_commit(engine);
        orders_fill(&engine->orders, &engine->commit);
        if (registry_write_commit(&engine->commit, on_progress_written) == 0)
                engine->stats.n_commits++;
        else {
                orders_committed(&engine->orders, false);
                engine_read_again_later(engine);
        }
}

/* Commits what can wait for the schedule. */
static void engine_commit_rest(Engine *engine) {
        if (brake_has_news(&engine->brake, &engine->cluster))
                engine_commit_brake(engine);
        else if (engine->is_synced && orders_have_progress(&engine->orders))
                engine_commit_progress(engine);
        else if (engine->is_synced && !list_is_empty(&engine->cluster.unused))
                engine_remove_files(engine);
}

/* Plans one round. Units that it leaves dirty are planned after the commit, or in the next turn if
 * there is none. */
static void engine_plan(Engine *engine) {
        int r;

        engine->stats.n_plans++;
        orders_on_planned(&engine->orders);
        r = placement_plan(&engine->cluster);
        if (r < 0) {
                engine->stats.n_plans_failed++;
                log_line(LOG_ERR, "Cannot plan: %s", strerror(-r));
        } else if (!list_is_empty(&engine->cluster.dirty))
                loop_wake(engine->loop);
}

/* Orders wait until all else is planned and committed. Returns whether the view is still valid. */
static bool engine_obey(Engine *engine) {
        int r = 0;

        if (list_is_empty(&engine->cluster.dirty) && list_is_empty(&engine->cluster.uncommitted))
                r = orders_turn(&engine->orders, engine->brake.roll.is_retaining);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot drain or rebalance: %s", strerror(-r));
                engine_read_again_later(engine);
        }
        return r == 0;
}

/* Runs before every wait. */
static void on_turn(LoopHook *hook) {
        Engine *engine = container_of(hook, Engine, hook);
        Env *env = loop_env(engine->loop);
        uint64_t begin_us;
        bool plans;

        if (!engine->is_synced || engine->election.fence == 0)
                return;
        holds_turn(&engine->holds);
        if (registry_write_is_pending(&engine->commit))
                return;

        engine->cluster.wall_s = env_wall_us(env) / US_PER_S;
        brake_turn(&engine->brake, &engine->cluster);
        failover_turn(&engine->failover, engine->loop, &engine->brake.roll, &engine->cluster);
        plans = !list_is_empty(&engine->cluster.dirty);
        begin_us = env_now_us(env);
        if (plans)
                engine_plan(engine);
        if (!engine_obey(engine))
                return;
        if (!list_is_empty(&engine->cluster.uncommitted))
                engine_commit(engine);
        else
                left_turn(&engine->left);
        if (plans)
                metrics_observe(&engine->stats.plans, env_now_us(env) - begin_us);
        if (!registry_write_is_pending(&engine->commit))
                engine_commit_rest(engine);
}

/* Looks for unused files, and for the rows of global units on machines that are gone for good. */
static void on_sweep(LoopTimer *timer) {
        Engine *engine = container_of(timer, Engine, sweep);
        uint64_t now_us = loop_now_us(engine->loop);

        if (engine->is_synced) {
                sweep_look(&engine->cluster, now_us);
                gone_look(&engine->brake.roll, &engine->cluster, now_us);
        }
        timer_set_in(engine->loop, &engine->sweep, ENGINE_SWEEP_US);
}

/* The view */

static void on_reset(RegistryFollow *follow) {
        Engine *engine = container_of(follow, Engine, follow);

        catch_up_stop(&engine->catch_up);
        engine->is_synced = false;
        engine->is_tainted = registry_write_is_pending(&engine->commit);
        orders_reset(&engine->orders);
        cluster_done(&engine->cluster);
        holds_reset(&engine->holds);
        brake_on_reset(&engine->brake);
}

/* Logs that a machine leaves or is lost; called before the view changes. */
static void engine_note_machine(Engine *engine, const Record *record) {
        LogSubject subject = { .machine = record->key.machine };
        bool was_leaving = cluster_is_leaving(&engine->cluster, record->key.machine);

        if (record->is_deleted && was_leaving)
                log_about(LOG_NOTICE, &subject, "Machine %.8s has left", record->key.machine);
        else if (record->is_deleted) {
                engine->stats.n_machines_lost++;
                log_about(LOG_NOTICE, &subject, "Machine %.8s is lost", record->key.machine);
        } else if (!record->is_bad && record->machine.is_leaving && !was_leaving)
                log_about(LOG_NOTICE, &subject, "Machine %.8s is leaving; its units move",
                          record->key.machine);
}

static void on_record(RegistryFollow *follow, const Record *record) {
        Engine *engine = container_of(follow, Engine, follow);
        int r;

        if (engine->is_synced && record->key.kind == RECORD_MACHINE)
                engine_note_machine(engine, record);

        catch_up_hear(&engine->catch_up, record);
        r = cluster_apply(&engine->cluster, record);
        if (r == 0)
                r = holds_apply(&engine->holds, record);
        if (r == 0)
                r = orders_apply(&engine->orders, record);
        if (r == 0)
                r = brake_on_record(&engine->brake, record);
        if (r == 0 && record->key.kind == RECORD_MACHINE && record->is_deleted) {
                census_on_loss(&engine->census);
                engine->failover.is_due = true;
        }
        if (r < 0) {
                log_line(LOG_ERR, "Cannot update the view of the cluster: %s", strerror(-r));
                engine_read_again(engine);
        }
}

/* The view now matches the store: start planning. The list has marked every unit. */
static void on_caught_up(CatchUp *catch_up) {
        Engine *engine = container_of(catch_up, Engine, catch_up);

        engine->is_synced = true;
        engine->cluster.is_settled = true;
        engine->failover.is_due = true;
        orders_synced(&engine->orders);
        holds_synced(&engine->holds);
        if (brake_on_synced(&engine->brake, &engine->cluster) < 0)
                engine_read_again_later(engine);
}

static void on_synced(RegistryFollow *follow, int64_t revision) {
        Engine *engine = container_of(follow, Engine, follow);
        const uint64_t age_us = loop_now_us(engine->loop) - follow->read_us;

        /* The list may lack the commit that was in flight: read again. While it is still in flight,
         * on_committed() does that. */
        if (engine->is_tainted) {
                if (!registry_write_is_pending(&engine->commit))
                        engine_read_again(engine);
                return;
        }

        log_line(LOG_DEBUG, "View of the cluster complete at revision %lld", (long long)revision);
        catch_up_begin(&engine->catch_up, revision, age_us);
}

static void on_noticed(RegistryFollow *follow, int64_t revision) {
        Engine *engine = container_of(follow, Engine, follow);

        if (own_writes_told(&engine->own, revision, registry_write_is_pending(&engine->commit)))
                engine_mend_later(engine);
}

static void on_mend(LoopTimer *timer) {
        Engine *engine = container_of(timer, Engine, mend);

        /* The list would lack a commit in flight. */
        if (registry_write_is_pending(&engine->commit))
                timer_set_in(engine->loop, &engine->mend, ENGINE_MEND_US);
        else
                engine_read_again(engine);
}

static void on_relist(LoopTimer *timer) {
        Engine *engine = container_of(timer, Engine, relist);

        /* The list would lack a commit in flight. */
        if (!registry_write_is_pending(&engine->commit))
                engine_read_again(engine);
        timer_set_in(engine->loop, &engine->relist, ENGINE_RELIST_US);
}

/* Leading */

/* What the leader has in view. Units come before their rows, which then need counting only once. */
static const RegistryFollowKey followed[] = {
        { .key = { .kind = RECORD_BRAKE }, .is_list_only = true },
        { .key = { .kind = RECORD_EVICT } },
        { .key = { .kind = RECORD_FILE } },
        { .key = { .kind = RECORD_HOLD } },
        { .key = { .kind = RECORD_MACHINE } },
        { .key = { .kind = RECORD_METADATA } },
        { .key = { .kind = RECORD_ORDER } },
        { .key = { .kind = RECORD_UNIT } },
        { .key = { .kind = RECORD_PLACEMENT }, .is_noticed = true },
        { .key = { .kind = RECORD_SCHEDULE }, .is_noticed = true },
};

static void engine_begin(Engine *engine) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_noticed = on_noticed,
                                               .on_synced = on_synced };
        int r;

        log_line(LOG_NOTICE, "This machine leads the cluster");
        holds_begin(&engine->holds, engine->election.fence);
        brake_begin(&engine->brake, engine->election.predecessor);
        kept_begin(&engine->kept, engine->election.fence);
        compactor_set_leading(&engine->compactor, true);
        engine->stats.n_elections++;
        engine->stats.leader_since_us = env_wall_us(loop_env(engine->loop));
        r = registry_follow_start(engine->registry, &engine->follow, followed, ELEMENTSOF(followed),
                                  &fns);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot lead: %s", strerror(-r));
                election_resign(&engine->election);
                return;
        }
        timer_set_in(engine->loop, &engine->relist, ENGINE_RELIST_US);
        timer_set_in(engine->loop, &engine->sweep, ENGINE_SWEEP_US);
}

static void engine_end(Engine *engine) {
        log_line(LOG_NOTICE, "This machine no longer leads the cluster");
        engine->stats.leader_since_us = 0;
        engine->is_synced = false;
        registry_follow_stop(&engine->follow);
        timer_clear(&engine->relist);
        timer_clear(&engine->sweep);
        timer_clear(&engine->retry);
        catch_up_stop(&engine->catch_up);
        timer_clear(&engine->mend);
        timer_clear(&engine->failover.timer);
        registry_write_cancel(&engine->commit);
        left_stop(&engine->left);
        holds_end(&engine->holds);
        brake_end(&engine->brake);
        kept_end(&engine->kept);
        compactor_set_leading(&engine->compactor, false);
        census_stop(&engine->census);
        orders_end(&engine->orders);
        cluster_done(&engine->cluster);
}

static void on_leading(Election *election, bool is_leading) {
        Engine *engine = container_of(election, Engine, election);

        if (is_leading)
                engine_begin(engine);
        else
                engine_end(engine);
}

/* Public */

static void engine_init(Engine *engine, Registry *registry, uint64_t seed) {
        *engine = (Engine){
                .registry = registry,
                .loop = registry_loop(registry),
                .hook.prepare = on_turn,
                .relist.fn = on_relist,
                .sweep.fn = on_sweep,
                .retry.fn = on_retry,
                .mend.fn = on_mend,
                .closing.fn = on_closing,
                .catch_up = { .registry = registry,
                              .done = on_caught_up,
                              .read_ended = on_catch_up_read_ended },
                .census = { .registry = registry,
                            .cluster = &engine->cluster,
                            .roll = &engine->brake.roll,
                            .look_ended = on_census_look_ended },
                .left = { .registry = registry,
                          .cluster = &engine->cluster,
                          .read_ended = on_left_read_ended },
        };
        cluster_init(&engine->cluster, seed);
        orders_init(&engine->orders, registry, &engine->cluster);
        holds_init(&engine->holds, registry, &engine->cluster, &engine->brake.roll, on_holds_idle);
}

int engine_new(Engine **ret_engine, Registry *registry, const EngineOptions *options) {
        Engine *engine = calloc(1, sizeof(*engine));
        uint64_t seed;
        int r;

        if (!engine)
                return -ENOMEM;

        env_random_bytes(loop_env(registry_loop(registry)), &seed, sizeof(seed));
        engine_init(engine, registry, seed);
        engine->machine = strdup(options->machine);
        r = engine->machine ? election_start(&engine->election, registry, engine->machine,
                                             options->is_disabled, on_leading)
                            : -ENOMEM;
        if (r < 0) {
                free(engine->machine);
                free(engine);
                return r;
        }

        brake_init(&engine->brake, registry, engine->machine, seed, on_pulse_ended);
        kept_init(&engine->kept, registry, on_kept_ended);
        compactor_init(&engine->compactor, registry, on_compactor_ended);
        brake_set(&engine->brake, options->eviction_limit, options->ttl_us);
        loop_hook_add(engine->loop, &engine->hook);
        *ret_engine = engine;
        return 0;
}

void engine_set_disabled(Engine *engine, bool is_disabled) {
        election_set_disabled(&engine->election, is_disabled);
}

void engine_set_evictions(Engine *engine, EvictRule limit, uint64_t ttl_us) {
        brake_set(&engine->brake, limit, ttl_us);
}

void engine_set_compaction(Engine *engine, uint64_t after_us) {
        compactor_set_period(&engine->compactor, after_us);
}

void engine_set_lease(Engine *engine, int64_t lease) {
        brake_set_lease(&engine->brake, lease);
        election_set_lease(&engine->election, lease);
}

void engine_await_machines(Engine *engine, uint64_t ttl_us) {
        brake_await_machines(&engine->brake, ttl_us);
}

bool engine_is_leading(const Engine *engine) {
        return engine->election.fence > 0;
}

EngineStats engine_stats(const Engine *engine) {
        EngineStats stats = engine->stats;

        stats.is_leader = engine_is_leading(engine);
        stats.n_machines = engine->cluster.n_present;
        holds_count(&engine->holds, &stats.n_holds, &stats.n_holds_lost);
        stats.n_holds_removed = engine->holds.n_removed;
        stats.n_missing = engine->brake.roll.n_missing;
        stats.n_retained = brake_n_retained(&engine->brake);
        stats.is_retaining = engine->brake.roll.is_retaining;
        for (HashNode *node = hash_map_first(&engine->cluster.units); node;
             node = hash_map_next(&engine->cluster.units, node)) {
                const ClusterUnit *unit = container_of(node, ClusterUnit, node);

                stats.n_units += unit->is_known;
                stats.n_unplaced += unit->has_wanted && unit->wanted.why;
        }
        return stats;
}

static void on_election_closed(Election *election) {
        Engine *engine = container_of(election, Engine, election);

        engine->is_election_closed = true;
        engine_maybe_closed(engine);
}

void engine_close(Engine *engine, void (*closed)(Engine *engine, void *userdata), void *userdata) {
        engine->closed = closed;
        engine->closed_userdata = userdata;
        loop_hook_remove(&engine->hook);
        election_close(&engine->election, on_election_closed);
}

Engine *engine_free(Engine *engine) {
        if (!engine)
                return NULL;

        brake_done(&engine->brake);
        kept_done(&engine->kept);
        registry_write_clear(&engine->commit);
        holds_done(&engine->holds);
        free(engine->machine);
        free(engine);
        return NULL;
}
