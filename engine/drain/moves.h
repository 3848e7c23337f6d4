/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Supervises the moves of drains and rebalancing (PlacementRecord.from). The agents do the work: the
 * new one starts the unit and confirms that it stays up, then the old one stops it. The leader watches
 * the unit's two states, and ends the move, or moves the unit back if the new copy (the successor)
 * fails. A new leader finds the moves in the placements.
 *
 * The units of a leaving machine move in the same way. They cannot move back, so they try the next
 * machine. When none is left to try, the move ends, which tells the old agent to wait no longer.
 *
 * The new copy of an update cannot move back either. If it has failed, it stays where it is until that
 * machine is drained. */

#include "engine/view/cluster-wanted.h"
#include "lib/model/health.h"
#include "lib/registry/follow.h"

enum {
        /* Most machines that are tried for one unit. Each try may interrupt the unit, and a unit that
 * is itself at fault fails everywhere. */
        MOVE_TRIES_MAX = 3,
        MOVE_WHY_BYTES = 512,
};
constexpr uint64_t MOVE_READ_US = 2 * US_PER_S; /* the longest delay of a commit by trial.h */
/* How long a move waits for the new copy to come up once the old copy is gone, or for the new
 * machine to come back: longer than systemd's default TimeoutStartSec=. The healthy period is
 * not part of it. */
constexpr uint64_t MOVE_TIMEOUT_US = 120 * US_PER_S;

typedef struct Moves Moves;

/* How far a move has come. The stage of a group is the highest value among its units. */
typedef enum MoveStage {
        MOVE_OVER,
        MOVE_OPEN,
        MOVE_UNSTOPPABLE, /* the old copy cannot be stopped */
        MOVE_FAILED,      /* the new copy has failed, while the old copy had not */
} MoveStage;

/* The unit on one of the two machines. */
typedef struct MoveCopy {
        const ClusterMachine *machine; /* borrowed */
        bool has_state;
        bool is_stuck;   /* it cannot be stopped */
        Health health;   /* as health_judge() finds it with EXPECT_START */
        Health running;  /* as health_judge() finds it in the healthy period */
        bool is_held_up; /* its machine waits for something, such as its check */
        bool was_up;     /* it has been up since the watch began, or may have been just before */
        uint64_t generation;
        char why[MOVE_WHY_BYTES];      /* why it fails or waits; may be empty */
        char why_down[MOVE_WHY_BYTES]; /* why `running` is HEALTH_FAILED */
} MoveCopy;

/* How far the healthy period of the new copy has come. */
typedef enum MovePeriod {
        PERIOD_AHEAD,
        PERIOD_RUNNING, /* if Move.confirmation expires first, the new machine is silent */
        PERIOD_PASSED,
} MovePeriod;

/* One unit's move. */
typedef struct Move {
        ListNode node; /* Moves.all */
        Moves *moves;  /* borrowed */
        RegistryFollow follow;
        LoopTimer first_read; /* set until the states are known, for at most MOVE_READ_US */
        bool was_read;        /* the states have been known at some time */
        LoopTimer deadline;
        bool is_alone; /* the old copy or the new machine is gone, and `deadline` was set */
        LoopTimer confirmation; /* by when the new copy must no longer be provisional */
        MovePeriod period;
        uint64_t generation; /* of the unit when the watch began */
        MoveCopy from, to;
        StrList tried;            /* IDs of the machines on which earlier successors have failed */
        MoveStage stage;          /* the stage of the unit's group, as of moves_turn() */
        char why[MOVE_WHY_BYTES]; /* the reason for `stage`; may be empty */
        bool is_return;
        bool is_update; /* see engine/schedule/start-first.h */
        bool is_exclusive;
        char unit[];
} Move;

/* Embed it; zero it except for the borrowed members and the callback. */
struct Moves {
        Registry *registry; /* borrowed */
        Cluster *cluster;   /* borrowed */
        /* Called when a move has ended (MOVE_OVER) or is being undone (MOVE_FAILED), but not for the
         * move back itself. Returns 0 or -ENOMEM. */
        int (*ended)(Moves *moves, const Move *move);
        List all;
        size_t n_moves;
        bool has_changes; /* moves_turn() is due; whoever calls it clears this */
};

/* Watch the moves that the view has, and no others. Returns 0 or a negative errno. */
[[nodiscard]] int moves_watch(Moves *moves);

/* Like moves_watch(), but also ends or undoes moves in the view. */
[[nodiscard]] int moves_turn(Moves *moves);

/* Stop watching all moves. Call it before the view is dropped. */
void moves_stop(Moves *moves);
