/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Supervises the moves of drains and rebalancing (PlacementRecord.from). The agents do the work: the
 * new one starts the unit and confirms that it stays up, then the old one stops it. The leader watches
 * the unit's two states, and ends the move, or takes the unit back if its successor fails. A new leader
 * finds the moves in the placements.
 */

#include "engine/view/cluster.h"
#include "lib/model/health.h"
#include "lib/registry/follow.h"

enum {
        MOVES_MAX = 256, /* no further move begins at this number */
        MOVE_WHY_BYTES = 512,
        /* How long a move waits for a successor to come up once the old copy is gone, or for
         * its machine to come back: longer than systemd's default TimeoutStartSec=. The healthy period
         * is not part of it. */
        MOVE_TIMEOUT_US = 120 * US_PER_S,
};

typedef struct Moves Moves;

/* How far a move is. That of a group is the last, in this order, that one of its units has. */
typedef enum MoveStage {
        MOVE_OVER,
        MOVE_OPEN,
        MOVE_UNSTOPPABLE, /* the old copy cannot be stopped */
        MOVE_FAILED,      /* the successor has failed, where the old copy did not */
} MoveStage;

/* The unit on one of the two machines. */
typedef struct MoveCopy {
        const ClusterMachine *machine; /* borrowed */
        bool has_state;
        bool is_stuck;   /* it cannot be stopped */
        Health health;   /* with EXPECT_START */
        Health running;  /* with EXPECT_RUNNING */
        bool is_held_up; /* its machine waits for something, such as its check */
        bool was_up;     /* at any time since it is watched */
        uint64_t generation;
        char why[MOVE_WHY_BYTES];      /* why it fails or waits; may be empty */
        char why_down[MOVE_WHY_BYTES]; /* why `running` is HEALTH_FAILED */
} MoveCopy;

/* How far the successor's healthy period is. */
typedef enum MovePeriod {
        PERIOD_AHEAD,
        PERIOD_RUNNING, /* until Move.confirmation expires; then its machine is silent */
        PERIOD_PASSED,
} MovePeriod;

/* One unit's move. */
typedef struct Move {
        ListNode node; /* Moves.all */
        Moves *moves;  /* borrowed */
        RegistryFollow follow;
        LoopTimer deadline;
        bool is_alone; /* the old copy or the new machine is gone, and `deadline` was set */
        LoopTimer confirmation; /* by when the successor must no longer be provisional */
        MovePeriod period;
        MoveCopy from, to;
        MoveStage stage;          /* of its group, as of moves_turn() */
        char why[MOVE_WHY_BYTES]; /* for that stage; may be empty */
        bool is_return;
        bool is_update; /* see engine/schedule/start-first.h */
        bool is_exclusive;
        char unit[];
} Move;

/* Embed it; zero it except for the borrowed members and the callback. */
struct Moves {
        Registry *registry; /* borrowed */
        Cluster *cluster;   /* borrowed */
        /* A move that was no return is over (MOVE_OVER), or is being taken back (MOVE_FAILED). Returns
         * 0 or -ENOMEM. */
        int (*ended)(Moves *moves, const Move *move);
        List all;
        size_t n_moves;
        bool has_changes; /* moves_turn() is due; whoever calls it clears this */
};

/* Watch the moves that the view has, and no others. Returns 0 or a negative errno. */
int moves_watch(Moves *moves);

/* The same; also ends moves, or takes them back, in the view. */
int moves_turn(Moves *moves);

/* Watch none. Call it before the view is dropped. */
void moves_stop(Moves *moves);
