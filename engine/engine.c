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
 *   unreachable, full   nothing was written: take it back in the view, wait, and list the machines again
 *   unknown             it may still be written: resign first, so that our fence falls and a late
 *                       copy is refused; then lead again
 *
 * Only the leader writes schedule and placement records. So it lists them once and then watches
 * only the revisions at which they change. A revision that is not one of its own commits means that
 * somebody else wrote: it then reads them again. It reads everything again every ENGINE_RELIST_US, in
 * case a watch missed an event (etcd before 3.4.36), and whenever a watch has lost its position.
 *
 * The view stays meanwhile. Planning waits only for the list of the few records (machines, files, locks);
 * units, placements and assignments are compared beside it (engine/reread.h). Only a new leader builds
 * a view, one that was out of memory, and one that polls.
 *
 * A standby follows the same records, with all that the leader writes, and has none of its duties. Once
 * elected, it must have seen its predecessor's last commit before it plans:
 *
 *   NONE --named--> STANDBY --elected--> SUCCESSOR --its watches report the marks that it writes--> LEADER
 *     +------------------------------------elected-------------------------------------------------^
 */

#include "engine/engine.h"

#include <assert.h>
#include <errno.h>

#include "engine/catch-up.h"
#include "engine/drain/operations.h"
#include "engine/election.h"
#include "engine/failure/eviction-pause.h"
#include "engine/failure/failover.h"
#include "engine/failure/lease-probe.h"
#include "engine/failure/locks.h"
#include "engine/failure/missing-machines.h"
#include "engine/gc/gc.h"
#include "engine/history/recorder.h"
#include "engine/reread.h"
#include "engine/schedule/placement.h"
#include "engine/set-index.h"
#include "engine/standby.h"
#include "engine/term.h"
#include "engine/view/cluster-refresh.h"
#include "engine/view/cluster-wanted.h"
#include "lib/base/log.h"
#include "lib/model/cluster-ttl.h"
#include "lib/registry/own-writes.h"
#include "lib/store/load.h"

enum {
        ENGINE_RELIST_US = 600 * US_PER_S, /* read everything again */
        ENGINE_GC_US = 60 * US_PER_S,      /* scan for unused files and lost machines */
        ENGINE_REPAIR_US = US_PER_S,       /* delay after others changed our records */
        ENGINE_RETRY_US = 2 * US_PER_S,    /* longest delay after the first failed commit */
        ENGINE_REPORTED_UNITS = 20,
};

typedef enum EngineRole {
        ENGINE_NONE,
        ENGINE_STANDBY,
        ENGINE_SUCCESSOR,
        ENGINE_LEADER,
} EngineRole;

/* How far the view can be trusted. */
typedef enum ViewState {
        VIEW_INCOMPLETE, /* a list is due or builds a new view, or the watch has to catch up */
        VIEW_REFRESHING, /* the list that is under way updates the view in place */
        VIEW_TAINTED, /* the list of a new view began during a commit, and may or may not contain it */
        VIEW_COMPLETE, /* the leader may plan */
} ViewState;

/* What a transaction writes. */
typedef enum CommitKind {
        COMMIT_SCHEDULE,
        COMMIT_PAUSE,    /* the eviction pause's records */
        COMMIT_PROGRESS, /* of an operation */
        COMMIT_FILES,    /* the removal of unused ones */
        COMMIT_MARKS,    /* of a successor */
} CommitKind;

struct Engine {
        Term term;
        Loop *loop; /* borrowed */
        Election election;
        Cluster cluster;
        Locks locks; /* of Exclusive units (engine/failure/locks.h) */
        EvictionPause pause;
        TtlChoice ttl;
        CatchUp catch_up;
        LeaseScan scan;
        Failover failover;
        UnusedBlobs blobs;
        UnusedSecrets secrets;
        Compactor compactor;
        Operations operations;
        Recorder *recorder;    /* owned; NULL until it is first needed */
        SetIndex *sets;        /* likewise */
        RegistryFollow follow; /* the whole view, unless the role is ENGINE_NONE */
        LongList list;         /* for `reread`, `sets` and `blobs` */
        Reread reread;
        int64_t units_revision;    /* up to which the watch of units has reported */
        int64_t begun_revision;    /* units_revision when the last list began */
        int64_t marked_revision;   /* of a successor's marks; 0 until they are written */
        uint64_t n_rereads_needed; /* a mirror lacks changes until Reread.n_done is this */
        uint64_t choice_us;        /* when the leader next chooses its standby */
        size_t n_standby_units;
        RegistryWrite commit;
        StoppedCopies stopped;
        LoopHook hook; /* plans once a turn */
        LoopTimer relist;
        LoopTimer gc;
        LoopTimer retry;  /* when to read again after a failure */
        LoopTimer repair; /* when to read again after others changed our records */
        OwnWrites own;    /* our commits, to notice changes by others */
        StoreScope scope; /* all requests except the election's */
        EngineStats stats;
        CommitCounts in_flight; /* what the commit changes */
        CommitKind commit_kind;
        EngineRole role;
        ViewState view;
        bool keeps_history;
        void (*closed)(Engine *engine, void *userdata);
        void *closed_userdata;
        char machine[]; /* this one's ID */
};

/* Stops planning until the next list is complete. */
static void engine_doubt_view(Engine *engine) {
        if (engine->view == VIEW_COMPLETE)
                engine->view = VIEW_INCOMPLETE;
}

/* Lists the records again: without units, placements and assignments, unless the view was given up. */
static void engine_read_again(Engine *engine) {
        engine_doubt_view(engine);
        if (engine->follow.registry)
                registry_follow_refresh(&engine->follow);
}

/* The view is incomplete: the next list builds a new one. */
static void engine_give_up_view(Engine *engine) {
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

static void engine_read_again_later(Engine *engine) {
        engine_doubt_view(engine);
        timer_set_in(engine->loop, &engine->retry,
                     registry_retry_us(engine->term.registry, ENGINE_RETRY_US));
}

static void engine_rebuild_later(Engine *engine) {
        engine_give_up_view(engine);
        engine_read_again_later(engine);
}

/* Waits a while before reading again, so that somebody who keeps writing causes one list a second
 * at most. */
static void engine_repair_later(Engine *engine) {
        if (!engine_is_leading(engine) || timer_is_set(&engine->repair))
                return;

        log_line(
                LOG_NOTICE,
                "Somebody other than the leader changed assignments or placements: reading everything again to repair them");
        timer_set_in(engine->loop, &engine->repair, ENGINE_REPAIR_US);
}

/* Commits */

/* Undoes a failed commit in the view. A reread that is under way has assumed it, so it begins again. */
static void engine_take_back_commit(Engine *engine) {
        reread_stop(&engine->reread, reread_is_pending(&engine->reread));
        if (commit_end(&engine->cluster, true) < 0)
                engine_give_up_view(engine);
        engine_read_again_later(engine);
}

static void on_committed(RegistryWrite *write, int status, int64_t revision) {
        Engine *engine = container_of(write, Engine, commit);

        operations_committed(&engine->operations, status == 0);
        if (engine->commit_kind == COMMIT_MARKS)
                engine->marked_revision = revision;
        if (own_writes_ended(&engine->own, revision))
                engine_repair_later(engine);
        if (status != 0 && engine->commit_kind == COMMIT_PAUSE)
                pause_unwritten(&engine->pause);
        /* The operation has changed, or a file was written again and stays. The watch reports that. */
        if (status == REGISTRY_E_CONFLICT &&
            (engine->commit_kind == COMMIT_PROGRESS || engine->commit_kind == COMMIT_FILES))
                status = -ECANCELED;
        if (status == 0 || status == -ECANCELED) {
                /* A list that overlapped this commit may lack it: list again. */
                if (engine->view == VIEW_TAINTED && engine_is_leading(engine))
                        engine_read_again(engine);
                (void)commit_end(&engine->cluster, false);
                return;
        }

        engine->stats.n_commits_failed++;
        engine->stats.n_scheduled_failed += engine->in_flight.n_assignments_put;
        engine->stats.n_unscheduled_failed += engine->in_flight.n_assignments_deleted;
        log_line(LOG_NOTICE, "Cannot commit the schedule: %s", registry_outcome_to_string(status));
        if (!engine_is_leading(engine))
                return;
        switch (status) {
        case REGISTRY_E_UNKNOWN:
                election_resign(&engine->election);
                break;
        case REGISTRY_E_CONFLICT:
                election_doubt(&engine->election);
                break;
        default:
                engine_take_back_commit(engine);
        }
}

/* Begins a transaction that the store refuses unless we still lead. */
static void engine_begin_commit(Engine *engine, CommitKind kind) {
        engine->commit_kind = kind;
        engine->in_flight = (CommitCounts){ 0 };
        term_write_begin(&engine->term, &engine->commit);
}

static int engine_send_commit(Engine *engine) {
        int r = registry_write_commit(&engine->commit, on_committed);

        engine->stats.n_commits += r == 0;
        return r;
}

static void engine_commit(Engine *engine) {
        CommitCounts *counts = &engine->in_flight;
        int r;

        engine_begin_commit(engine, COMMIT_SCHEDULE);
        engine->cluster.explains_choices = engine->keeps_history;
        r = commit_fill(&engine->cluster, &engine->commit, counts);
        if (r == 0 && registry_write_is_empty(&engine->commit))
                return;
        if (r == 0)
                r = engine_send_commit(engine);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot commit the schedule: %s", strerror(-r));
                engine_rebuild_later(engine);
                return;
        }

        engine->stats.n_scheduled += counts->n_assignments_put;
        engine->stats.n_unscheduled += counts->n_assignments_deleted;
        engine->stats.n_explained += counts->n_explained;
}

/* Commits what is less urgent than the schedule. */
static void engine_commit_rest(Engine *engine) {
        if (pause_needs_write(&engine->pause, &engine->cluster)) {
                engine_begin_commit(engine, COMMIT_PAUSE);
                pause_fill(&engine->pause, &engine->cluster, &engine->commit);
        } else if (engine->view == VIEW_COMPLETE && operations_have_progress(&engine->operations)) {
                engine_begin_commit(engine, COMMIT_PROGRESS);
                operations_fill(&engine->operations, &engine->commit);
        } else if (engine->view == VIEW_COMPLETE && !list_is_empty(&engine->cluster.unused)) {
                engine_begin_commit(engine, COMMIT_FILES);
                unused_files_fill(&engine->cluster, &engine->commit);
        } else
                return;

        /* The next scan finds the files again. */
        if (engine_send_commit(engine) < 0 && engine->commit_kind != COMMIT_FILES) {
                operations_committed(&engine->operations, false);
                engine_rebuild_later(engine);
        }
}

/* Plans one round. Units that it leaves dirty are planned after the commit, or in the next turn if
 * there is none. */
static void engine_plan(Engine *engine) {
        int r;

        engine->stats.n_plans++;
        operations_on_planned(&engine->operations);
        r = placement_plan(&engine->cluster);
        if (r < 0) {
                engine->stats.n_plans_failed++;
                log_line(LOG_ERR, "Cannot plan: %s", strerror(-r));
        } else if (!list_is_empty(&engine->cluster.dirty))
                loop_wake(engine->loop);
}

/* Operations wait until all else is planned and committed. Returns whether the view is still valid. */
static bool engine_run_operations(Engine *engine) {
        int r = 0;

        if (list_is_empty(&engine->cluster.dirty) && list_is_empty(&engine->cluster.uncommitted))
                r = operations_turn(&engine->operations, engine->pause.missing_set.is_retaining);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot drain or rebalance: %s", strerror(-r));
                engine_rebuild_later(engine);
        }
        return r == 0;
}

/* The standby */

/* A new standby reads everything, which a slow store could not bear. */
static void engine_choose_standby(Engine *engine) {
        const char *named = engine->election.wanted_standby, *chosen;

        if (loop_now_us(engine->loop) < engine->choice_us ||
            store_slowness_us(registry_store(engine->term.registry)) > 0)
                return;

        engine->choice_us = loop_now_us(engine->loop) + STANDBY_CHOICE_US;
        chosen = standby_choose(&engine->cluster, engine->machine, named, engine->n_standby_units);
        if (chosen && !streq_optional(chosen, named))
                log_about(LOG_INFO, &(LogSubject){ .machine = chosen }, "Machine %s is the standby",
                          cluster_name_of(&engine->cluster, chosen).text);
        election_set_standby(&engine->election, chosen);
}

static void engine_end_mirror(Engine *engine) {
        engine->role = ENGINE_LEADER;
        registry_follow_mirror(&engine->follow, false);
        cluster_mirror_end(&engine->cluster);
}

static bool engine_mirror_is_complete(const Engine *engine) {
        return engine->reread.n_done >= engine->n_rereads_needed;
}

static void engine_mirror_turn(Engine *engine) {
        const bool was_complete = engine_mirror_is_complete(engine);

        cluster_mirror_collect(&engine->cluster);
        reread_begin_if_due(&engine->reread);
        reread_turn(&engine->reread);
        if (engine->view != VIEW_COMPLETE || !engine_mirror_is_complete(engine))
                return;
        if (!was_complete && engine->role == ENGINE_STANDBY)
                log_line(LOG_INFO, "This machine is ready to lead: it has read %zu units",
                         engine->cluster.n_known);
        if (engine->role != ENGINE_SUCCESSOR || registry_write_is_pending(&engine->commit))
                return;

        if (engine->marked_revision == 0) {
                engine_begin_commit(engine, COMMIT_MARKS);
                registry_follow_put_marks(&engine->follow, &engine->commit, engine->election.lease);
                if (engine_send_commit(engine) < 0)
                        engine_read_again_later(engine);
        } else if (registry_follow_has_reached(&engine->follow, engine->marked_revision)) {
                engine_end_mirror(engine);
                /* The duties learn of the machines, locks and operations from that list. */
                engine_read_again(engine);
        }
}

/* Runs before every wait. */
static void on_turn(LoopHook *hook) {
        Engine *engine = container_of(hook, Engine, hook);
        Env *env = loop_env(engine->loop);
        uint64_t begin_us;
        bool plans;

        if (engine->view != VIEW_COMPLETE || engine->role == ENGINE_NONE)
                return;
        if (engine->role != ENGINE_LEADER) {
                engine_mirror_turn(engine);
                return;
        }
        locks_turn(&engine->locks);
        set_index_turn(&engine->sets, &engine->term, &engine->list);
        if (registry_write_is_pending(&engine->commit))
                return;

        reread_begin_if_due(&engine->reread);
        if (engine->view != VIEW_COMPLETE)
                return;
        engine->cluster.wall_s = env_wall_us(env) / US_PER_S;
        pause_turn(&engine->pause, &engine->cluster);
        election_set_ttl(&engine->election,
                         ttl_choose(&engine->ttl, &engine->pause.missing_set,
                                    engine->election.ttl_s, loop_now_us(engine->loop)));
        engine_choose_standby(engine);
        failover_turn(&engine->failover, engine->loop, &engine->pause.missing_set,
                      &engine->cluster);
        plans = !list_is_empty(&engine->cluster.dirty);
        begin_us = env_now_us(env);
        if (plans)
                engine_plan(engine);
        if (!engine_run_operations(engine))
                return;
        if (!list_is_empty(&engine->cluster.uncommitted))
                engine_commit(engine);
        else
                stopped_copies_turn(&engine->stopped);
        if (plans)
                metrics_observe(&engine->stats.plans, env_now_us(env) - begin_us);
        if (!registry_write_is_pending(&engine->commit))
                engine_commit_rest(engine);
        reread_turn(&engine->reread);
}

/* Scans for unused files, and for the assignments of global units on machines that are gone for
 * good. */
static void on_gc(LoopTimer *timer) {
        Engine *engine = container_of(timer, Engine, gc);
        uint64_t now_us = loop_now_us(engine->loop);

        if (engine->view == VIEW_COMPLETE && engine->role == ENGINE_LEADER) {
                /* The unit that names a file may be one that is yet to be read. */
                if (!reread_is_pending(&engine->reread))
                        unused_files_scan(&engine->cluster, now_us);
                gone_machines_scan(&engine->pause.missing_set, &engine->cluster, now_us);
                if (engine->blobs.has_secret_notice)
                        unused_secrets_scan(&engine->secrets, &engine->cluster);
                engine->blobs.has_secret_notice = false;
        }
        /* A list has shown a change that the watch has still not reported. */
        if (engine->view == VIEW_COMPLETE &&
            engine->cluster.corrected_revision > engine->units_revision)
                registry_follow_restart(&engine->follow);
        timer_set_in(engine->loop, &engine->gc, ENGINE_GC_US);
}

/* The view */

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

        catch_up_on_record(&engine->catch_up, record);
        if (engine->role != ENGINE_LEADER) {
                if (engine_apply(engine, record) < 0)
                        engine_rebuild(engine);
                return;
        }
        if (engine->view == VIEW_COMPLETE && record->key.kind == RECORD_MACHINE)
                engine_note_machine(engine, record);

        set_index_on_record(engine->sets, record);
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

static void on_synced(RegistryFollow *follow, int64_t revision) {
        Engine *engine = container_of(follow, Engine, follow);
        const uint64_t age_us = loop_now_us(engine->loop) - follow->read_us;
        const RegistryFollowScope scope = registry_follow_scope(follow);

        /* The list may lack the commit that was in flight: read again. While it is still in flight,
         * on_committed() does that. */
        if (engine->view == VIEW_TAINTED) {
                if (!registry_write_is_pending(&engine->commit))
                        engine_read_again(engine);
                return;
        }

        /* The view was given up meanwhile, or the store has gone back. */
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

/* A list that is under way is completed first, so that it ends even if the reasons keep coming. */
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

/* Leading */

/* What the leader follows. Units come before their assignments, which then need counting only
 * once. */
static const RegistryFollowKey followed[] = {
        { .key = { .kind = RECORD_PAUSE }, .is_list_only = true },
        { .key = { .kind = RECORD_EVICT } },
        { .key = { .kind = RECORD_FILE } },
        { .key = { .kind = RECORD_LOCK } },
        { .key = { .kind = RECORD_MACHINE } },
        { .key = { .kind = RECORD_METADATA } },
        { .key = { .kind = RECORD_OPERATION } },
        { .key = { .kind = RECORD_UNIT }, .is_long = true },
        { .key = { .kind = RECORD_PLACEMENT }, .is_long = true, .is_noticed = true },
        { .key = { .kind = RECORD_SCHEDULE }, .is_long = true, .is_noticed = true },
};

/* Returns 0 or -ENOMEM. */
static int engine_follow(Engine *engine) {
        static const RegistryFollowFns fns = { .on_reset = on_reset,
                                               .on_record = on_record,
                                               .on_noticed = on_noticed,
                                               .on_synced = on_synced };
        const int r = registry_follow_start(engine->term.registry, &engine->follow, followed,
                                            ELEMENTSOF(followed), &fns);

        if (r < 0)
                return r;
        timer_set_in(engine->loop, &engine->relist, ENGINE_RELIST_US);
        timer_set_in(engine->loop, &engine->gc, ENGINE_GC_US);
        return 0;
}

/* It claims to have the units, so that they are read beside the leader's commits, as after a gap. */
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
        engine_give_up_view(engine);
        registry_follow_stop(&engine->follow);
        timer_clear(&engine->relist);
        timer_clear(&engine->gc);
        timer_clear(&engine->retry);
        timer_clear(&engine->repair);
        timer_clear(&engine->failover.timer);
        registry_write_cancel(&engine->commit);
        stopped_copies_stop(&engine->stopped);
        locks_end(&engine->locks);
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

static void engine_init(Engine *engine, Registry *registry, uint64_t seed) {
        *engine = (Engine){
                .term = { registry, &engine->scope },
                .loop = registry_loop(registry),
                .hook.prepare = on_turn,
                .relist.fn = on_relist,
                .gc.fn = on_gc,
                .retry.fn = on_retry,
                .repair.fn = on_repair,
                .list = { registry, &engine->cluster },
                .reread = { &engine->list, &engine->cluster, on_reread_failed },
                .scan = { &engine->term, &engine->cluster, &engine->pause.missing_set },
        };
        store_scope_bind(&engine->scope, &engine->commit.request);
        cluster_init(&engine->cluster, seed);
        catch_up_init(&engine->catch_up, &engine->term, on_caught_up);
        stopped_copies_init(&engine->stopped, &engine->term, &engine->cluster);
        operations_init(&engine->operations, registry, &engine->cluster);
        locks_init(&engine->locks, &engine->term, &engine->cluster, &engine->pause.missing_set);
}

int engine_new(Engine **ret_engine, Registry *registry, const EngineOptions *options) {
        Engine *engine = calloc(1, sizeof(*engine) + strlen(options->machine) + 1);
        uint64_t seed;
        int r;

        if (!engine)
                return -ENOMEM;

        env_random_bytes(loop_env(registry_loop(registry)), &seed, sizeof(seed));
        engine_init(engine, registry, seed);
        memcpy(engine->machine, options->machine, strlen(options->machine) + 1);
        r = election_start(&engine->election, registry, engine->machine, options->is_disabled,
                           on_leading);
        if (r < 0) {
                free(engine);
                return r;
        }

        pause_init(&engine->pause, &engine->term, engine->machine, seed);
        unused_blobs_init(&engine->blobs, &engine->term, &engine->list);
        unused_secrets_init(&engine->secrets, &engine->term);
        compactor_init(&engine->compactor, &engine->term);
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
        return stats;
}

static void on_scope_closed(StoreScope *scope) {
        Engine *engine = container_of(scope, Engine, scope);

        engine->closed(engine, engine->closed_userdata);
}

static void on_election_closed(Election *election) {
        Engine *engine = container_of(election, Engine, election);

        store_scope_close(&engine->scope, engine->loop, on_scope_closed);
}

void engine_close(Engine *engine, void (*closed)(Engine *engine, void *userdata), void *userdata) {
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
        free(engine);
        return NULL;
}
