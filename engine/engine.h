/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The engine decides where units run. Every machine runs one, and all stand for leader; only the
 * leader decides.
 *
 * The leader is the machine that created engine/leader, on its own lease. It keeps a view of the
 * whole cluster (engine/view/cluster.h) from one list and one watch, decides with pure functions
 * over that view (engine/schedule/placement.h), and commits the differences. Each transaction
 * requires that its record engine/leader still exists, so a deposed leader cannot write. In a large
 * cluster one other machine, the standby, keeps such a view, too.
 */

#include "engine/failure/eviction-rule.h"
#include "lib/base/macro.h"
#include "lib/base/metrics.h"
#include "lib/registry/registry.h"

typedef struct Engine Engine;

/* Options. Strings are copied. */
typedef struct EngineOptions {
        const char *machine;      /* machine ID */
        bool is_disabled;         /* never lead (disable_engine, tests/compatibility.md 8) */
        EvictRule eviction_limit; /* how many machines may vanish at once */
        uint64_t ttl_us; /* agent_ttl, 0 for auto; "at once" means within twice this time, or twice
                                     the longest TTL that a machine has */
        size_t n_small;  /* for tests: overrides CLUSTER_TTL_SMALL_MACHINES, unless 0 */
        size_t n_standby_units; /* for tests: overrides STANDBY_UNITS, unless 0 */
        /* A TakeoverHandler (engine/failure/takeover.h). NULL = this machine takes over no updates. */
        void (*on_takeover)(uint32_t number, uint64_t term, void *userdata);
        void *userdata; /* passed to `on_takeover` */
} EngineOptions;

/* Numbers for /metrics. */
typedef struct EngineStats {
        bool is_leader;
        bool is_standby;             /* this machine is the standby, and its view is complete */
        uint64_t leader_since_us;    /* env_wall_us() of the election, 0 when not leading */
        uint64_t n_elections;        /* won so far */
        uint64_t n_rereads;          /* times all units were read again while planning continued */
        uint64_t n_plans;            /* rounds of planning */
        uint64_t n_plans_failed;     /* rounds of planning that failed */
        MetricsHistogram plans;      /* time to plan and to fill the transaction */
        uint64_t n_commits;          /* transactions */
        uint64_t n_commits_failed;   /* transactions that failed */
        uint64_t n_scheduled;        /* assignments written */
        uint64_t n_unscheduled;      /* assignments removed */
        uint64_t n_scheduled_failed; /* of n_scheduled, those whose transaction failed */
        uint64_t n_unscheduled_failed; /* of n_unscheduled, those whose transaction failed */
        uint64_t n_explained;     /* placements written with the reason why a unit fits nowhere */
        uint64_t n_machines_lost; /* lost while this machine led */
        uint64_t n_locks;         /* locks of Exclusive units in the view */
        uint64_t n_locks_lost;    /* of n_locks, those of absent machines */
        uint64_t n_locks_removed; /* locks of absent machines removed so far */
        uint64_t n_machines;      /* present machines in the leader's view */
        uint64_t n_units;         /* units in the leader's view */
        uint64_t n_unplaced;      /* units in the view that fit on no machine */
        uint64_t n_backups_failed, n_backups_overdue; /* units, by data_backup_state() */
        bool has_check_failed;                        /* the last check of their repository */
        uint64_t n_missing;  /* vanished machines that still count towards the limit */
        uint64_t n_retained; /* of n_missing, those that keep their units */
        bool is_retaining;   /* the eviction pause retains all missing machines */
} EngineStats;

/* Create an engine, which follows engine/leader from then on. `registry` is borrowed and must
 * outlive it. Returns 0 or -ENOMEM. */
[[nodiscard]] int engine_new(Engine **ret_engine, Registry *registry, const EngineOptions *options);

/* Allow or forbid standing for leader (disable_engine). A leader that is forbidden resigns, and
 * another machine is elected at once. */
void engine_set_disabled(Engine *engine, bool is_disabled);

/* Change the eviction limit and the TTL: see EngineOptions. */
void engine_set_evictions(Engine *engine, EvictRule limit, uint64_t ttl_us);

/* While leading, compact the store's history that is older than `after_us`; 0, the default, means
 * never. The store must support store_compact(). */
void engine_set_compaction(Engine *engine, uint64_t after_us);

/* While leading, write the history (engine/history/recorder.h). Initially off. */
void engine_set_history(Engine *engine, bool keeps_history);

/* Set the lease to lead on (the machine's membership). 0 = there is none at the moment: the engine
 * then neither leads nor stands. */
void engine_set_lease(Engine *engine, int64_t lease);

/* The daemons are being restarted after a restore of the store: for `ttl_us` from the first call,
 * missing machines keep their units. The updates in that store are paused. */
void engine_await_machines(Engine *engine, uint64_t ttl_us);

/* Report that a run begun by `on_takeover` has failed. If update `number` is still in `term`, the
 * leader soon tries again, and stores a copy of `why`. */
void engine_takeover_failed(Engine *engine, uint32_t number, uint64_t term, const char *why);

/* The cluster's TTL (lib/model/cluster-ttl.h) as a leader last published it; 0 if none has. */
uint32_t engine_cluster_ttl_s(const Engine *engine);

/* Does this machine lead? */
bool engine_is_leading(const Engine *engine);

/* How many machines are present; 0 unless this one leads. */
size_t engine_n_machines(const Engine *engine);

/* Fill in the leader's part of a report, if this machine leads and has its view. The caller frees
 * `report->unplaced`, which may lack entries if memory runs out. */
void engine_report(const Engine *engine, ReportRecord *report);

/* Read the numbers. */
EngineStats engine_stats(const Engine *engine);

/* Begin to close: stop leading and standing, and remove our leader record so that another machine
 * takes over at once. `closed` runs once, from the loop, and then the engine may be freed. */
void engine_close(Engine *engine, void (*closed)(void *userdata), void *userdata);

/* Free a closed engine. Takes NULL; returns NULL. */
Engine *engine_free(Engine *engine);
DEFINE_CLEANUP(Engine, engine_free)
