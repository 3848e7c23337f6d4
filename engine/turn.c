/* SPDX-License-Identifier: Apache-2.0 */

/* What the engine does in a turn of the loop.
 *
 *   LEADING --follow--> view complete --> plan what is dirty --> commit the differences --> ...
 *
 * A record that arrives only marks units dirty. Once a turn, unless a commit is in flight, the
 * engine plans the dirty units and fills the next transaction. One transaction is in flight at a
 * time; changes that arrive meanwhile go into the next.
 *
 * After a commit that failed, the view may differ from the store:
 *
 *   refused (conflict)   we are deposed, even if the watch has not said so yet: stop leading, and
 *                        look up who leads
 *   unreachable          nothing was written: undo the commit in the view, wait, and list the
 *                        machines again
 *   full                 the same; if it was written after all, the watch reports it
 *   unknown              it may still be written: resign first, so that our fence falls and a late
 *                        copy is refused; then lead again
 */

#include "engine/drain/trial.h"
#include "engine/schedule/placement.h"
#include "engine/standby.h"
#include "engine/state.h"
#include "engine/view/cluster-data.h"
#include "engine/view/cluster-refresh.h"
#include "lib/base/log.h"
#include "lib/store/load.h"

/* Interval of scans for unused files and lost machines. */
constexpr uint64_t ENGINE_GC_US = 60 * US_PER_S;

/* Commits */

/* Undoes a failed commit in the view. A reread in progress has assumed the commit, so it restarts. */
static void engine_take_back_commit(Engine *engine) {
        reread_stop(&engine->reread, reread_is_pending(&engine->reread));
        if (commit_end(&engine->cluster, true) < 0)
                engine_give_up_view(engine);
        engine_read_again_later(engine);
}

static void on_committed(RegistryWrite *write, int status, int64_t revision) {
        Engine *engine = container_of(write, Engine, commit);
        const bool had_data = cluster_data_end_commit(&engine->cluster, revision);

        operations_committed(&engine->operations, status == 0);
        if (engine->commit_kind == COMMIT_MARKS)
                engine->marked_revision = revision;
        if (own_writes_ended(&engine->own, revision))
                engine_repair_later(engine);
        if (status != 0 && engine->commit_kind == COMMIT_PAUSE)
                pause_unwritten(&engine->pause);
        /* This conflict does not mean that we are deposed: the operation has changed, or an unused file
         * was written again and must stay. The watch will report that change. */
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
                /* An agent or the API may have changed a record of data. If we are deposed instead,
                 * the election's watch will say so. */
                if (had_data)
                        engine_take_back_commit(engine);
                else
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

        /* A failed removal of unused files needs no rebuild: the next scan finds them again. */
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

/* Runs drains and rebalancing once all else is committed. Returns whether the turn may commit. */
static bool engine_run_operations(Engine *engine) {
        int r = 0;

        if (list_is_empty(&engine->cluster.dirty) && list_is_empty(&engine->cluster.uncommitted))
                r = operations_turn(&engine->operations, engine->pause.missing_set.is_retaining);
        if (r == 0 && !list_is_empty(&engine->cluster.uncommitted))
                r = trials_decide(&engine->operations.moves);
        if (r < 0) {
                log_line(LOG_ERR, "Cannot drain or rebalance: %s", strerror(-r));
                engine_rebuild_later(engine);
        }
        return r == 0;
}

/* The standby */

/* Chooses no new standby while the store is slow, because a new standby reads everything. */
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
                /* List again: the leader's parts need the machines, locks and operations. */
                engine_read_again(engine);
        }
}

/* The turn */

/* Runs each time before the event loop waits. */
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
        engine->cluster.restored_below = (uint64_t)registry_epoch_base(engine->term.registry);
        pause_turn(&engine->pause, &engine->cluster);
        election_set_ttl(&engine->election,
                         ttl_choose(&engine->ttl, &engine->pause.missing_set,
                                    engine->election.ttl_s, loop_now_us(engine->loop)));
        engine_choose_standby(engine);
        failover_turn(&engine->failover, takeovers_are_possible(&engine->takeovers), engine->loop,
                      &engine->pause.missing_set, &engine->cluster);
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
                /* During a reread, a file may look unused only because its unit is not read yet. */
                if (!reread_is_pending(&engine->reread))
                        unused_files_scan(&engine->cluster, now_us);
                gone_machines_scan(&engine->pause.missing_set, &engine->cluster, now_us);
                if (engine->blobs.has_secret_notice)
                        unused_secrets_scan(&engine->secrets, &engine->cluster);
                engine->blobs.has_secret_notice = false;
        }
        /* Restart the watches if a reread has found a change that they have still not reported. */
        if (engine->view == VIEW_COMPLETE &&
            engine->cluster.corrected_revision > engine->units_revision)
                registry_follow_restart(&engine->follow);
        engine_scan_later(engine);
}

void engine_scan_later(Engine *engine) {
        timer_set_in(engine->loop, &engine->gc, ENGINE_GC_US);
}

void engine_turn_init(Engine *engine) {
        engine->hook.prepare = on_turn;
        engine->gc.fn = on_gc;
}
