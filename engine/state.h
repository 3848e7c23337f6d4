/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The inside of the engine. Each file calls only into those below it.
 *
 *   engine.c   the roles, and the public functions
 *   turn.c     what each role does in a turn of the loop: plan, commit, or get ready to lead
 *   follow.c   keeps the view in step with the store
 *
 * A standby follows the same records as the leader, and also all that the leader writes, but has none
 * of the leader's duties. Once elected, it must have seen the previous leader's last commit before it
 * plans. So it writes marks (dummy records), and waits until its watches report them:
 *
 *   NONE --named--> STANDBY --elected--> SUCCESSOR --sees its marks--> LEADER
 *     +--------------------------elected---------------------------------^
 */

#include "engine/catch-up.h"
#include "engine/drain/operations.h"
#include "engine/election.h"
#include "engine/engine.h"
#include "engine/failure/eviction-pause.h"
#include "engine/failure/failover.h"
#include "engine/failure/lease-probe.h"
#include "engine/failure/locks.h"
#include "engine/failure/missing-machines.h"
#include "engine/failure/takeover.h"
#include "engine/gc/gc.h"
#include "engine/history/recorder.h"
#include "engine/reread.h"
#include "engine/set-index.h"
#include "engine/term.h"
#include "engine/view/cluster-wanted.h"
#include "lib/registry/own-writes.h"

/* What the engine does for the cluster. */
typedef enum EngineRole {
        ENGINE_NONE,      /* it has no view */
        ENGINE_STANDBY,   /* its view mirrors the leader's writes */
        ENGINE_SUCCESSOR, /* an elected standby that is still catching up */
        ENGINE_LEADER,    /* it plans once its view is complete */
} EngineRole;

/* How far the view can be trusted. */
typedef enum ViewState {
        VIEW_INCOMPLETE, /* a list is due or builds a new view, or the watch has to catch up */
        VIEW_REFRESHING, /* the list that is under way updates the view in place */
        VIEW_TAINTED,    /* a new view's list began during a commit, and may lack that commit */
        VIEW_COMPLETE,   /* the leader may plan */
} ViewState;

/* What a transaction writes. */
typedef enum CommitKind {
        COMMIT_SCHEDULE,
        COMMIT_PAUSE,    /* the eviction pause's records */
        COMMIT_PROGRESS, /* the progress of a drain or rebalancing */
        COMMIT_FILES,    /* the removal of unused unit files */
        COMMIT_MARKS,    /* the dummy records that an elected standby waits to see */
} CommitKind;

/* The engine (engine.h), with all its parts. */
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
        Takeovers takeovers;
        UnusedBlobs blobs;
        UnusedSecrets secrets;
        Compactor compactor;
        Operations operations;
        Recorder *recorder;    /* owned; NULL until it is first needed */
        SetIndex *sets;        /* owned; NULL until it is first needed */
        RegistryFollow follow; /* follows all records of the view, unless ENGINE_NONE */
        LongList list;         /* shared by `reread`, `sets` and `blobs` */
        Reread reread;
        int64_t units_revision;    /* revision up to which the watch of units has reported */
        int64_t begun_revision;    /* units_revision when the last list began */
        int64_t marked_revision;   /* revision of a successor's marks; 0 until written */
        uint64_t n_rereads_needed; /* a standby's view lacks changes until Reread.n_done is this */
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
        void (*closed)(void *userdata);
        void *closed_userdata;
        char machine[]; /* this machine's ID */
};

/* Has a standby or successor reread all the changes that its watches have missed? */
static inline bool engine_mirror_is_complete(const Engine *engine) {
        return engine->reread.n_done >= engine->n_rereads_needed;
}

/* turn.c */

/* Set up the hook and the timer for scans, in an engine that is otherwise initialised. */
void engine_turn_init(Engine *engine);

/* Begin the periodic scans. */
void engine_scan_later(Engine *engine);

/* follow.c */

/* Set up the timers and callbacks of the view, in an engine that is otherwise initialised. */
void engine_follow_init(Engine *engine);

/* Begin to follow the records. Returns 0 or -ENOMEM. */
[[nodiscard]] int engine_follow_start(Engine *engine);

/* Stop following the records; the view is given up, but not freed. */
void engine_follow_stop(Engine *engine);

/* List the records again, now or after a delay: without units, placements and assignments, unless the
 * view was given up. Nothing is planned until the list is complete. */
void engine_read_again(Engine *engine);
void engine_read_again_later(Engine *engine);

/* Mark the view as incomplete, so that the next list builds a new one. */
void engine_give_up_view(Engine *engine);

/* Give the view up, and read again after a delay. */
void engine_rebuild_later(Engine *engine);

/* Somebody else has changed the leader's records. Reads them again after a while, so that somebody who
 * keeps writing causes one list a second at most. */
void engine_repair_later(Engine *engine);

/* Turn a successor into the leader, which from now on assumes that its own commits are stored. */
void engine_end_mirror(Engine *engine);
