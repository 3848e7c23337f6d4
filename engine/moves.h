/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Sees the moves of orders through (PlacementRecord.from). The agents do the work: the new one starts
 * the unit, then the old one stops it. The leader watches the unit's two states, and ends the move, or
 * takes the unit back if its successor fails. A new leader finds the moves in the placements.
 */

#include "engine/cluster.h"
#include "lib/registry/follow.h"

enum {
        MOVES_MAX = 256, /* no further move begins at this number */
        MOVE_WHY_BYTES = 512,
        /* How long a move waits for a successor to come up once the old copy is gone: longer than systemd's
 * default TimeoutStartSec=. */
        MOVE_PATIENCE_US = 120 * US_PER_S,
};

typedef struct Moves Moves;

/* How far a move is. That of a group is the last, in this order, that one of its units has. */
typedef enum MoveStage {
        MOVE_OVER,
        MOVE_OPEN,
        MOVE_UNSTOPPABLE, /* the old copy cannot be stopped */
        MOVE_FAILED,      /* the successor has failed, where the old copy did not */
} MoveStage;

/* What the state of the unit on one machine says. */
typedef enum CopyState {
        COPY_ABSENT,
        COPY_IDLE,
        COPY_STARTING,
        COPY_ACTIVE,
        COPY_FAILED,
        COPY_UNSTOPPABLE,
} CopyState;

/* The unit on one of the two machines. */
typedef struct MoveCopy {
        const ClusterMachine *machine; /* borrowed */
        CopyState state;
        bool was_active; /* at any time since it is watched */
        uint64_t generation;
        char why[MOVE_WHY_BYTES];
} MoveCopy;

/* One unit's move. */
typedef struct Move {
        ListNode node; /* Moves.all */
        Moves *moves;  /* borrowed */
        RegistryFollow follow;
        LoopTimer patience;
        uint64_t alone_since_us; /* since when the old copy is gone; 0 = it is not */
        MoveCopy from, to;
        MoveStage stage;          /* of its group, as of moves_turn() */
        char why[MOVE_WHY_BYTES]; /* for that stage; may be empty */
        bool is_return;
        bool is_exclusive;
        char unit[];
} Move;

/* Embed it; zero it except for the borrowed members and the callbacks. */
struct Moves {
        Registry *registry; /* borrowed */
        Cluster *cluster;   /* borrowed */
        /* A state has changed: call moves_turn(). */
        void (*changed)(Moves *moves);
        /* A move that was no return is over (MOVE_OVER), or is being taken back (MOVE_FAILED). Returns 0 or -ENOMEM. */
        int (*ended)(Moves *moves, const Move *move);
        List all;
        size_t n_moves;
};

/* Watch the moves that the view has, and no others. Returns 0 or a negative errno. */
int moves_watch(Moves *moves);

/* The same; also ends moves, or takes them back, in the view. */
int moves_turn(Moves *moves);

/* Watch none. Call it before the view is dropped. */
void moves_stop(Moves *moves);
