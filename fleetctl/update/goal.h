/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The loop that apply, rollback, deploy and secret set share. A command supplies its goal:
 *
 *     read and compare ─> roll out ─┬─> reached
 *            ^                      ├─> stopped
 *            ├──────────────────────┤
 *            └──── way back <───────┘   a failure changes the goal
 *
 * Each round reads the cluster again, so it does not matter who has changed a unit, and a new owner of
 * the update begins in the same way. */

#include "fleetctl/update/update.h"

typedef struct Goal Goal;

/* Read the cluster into an empty intent, add what is wanted, and compare the two. Returns 0, or a
 * negative errno with a message. */
typedef int (*GoalFinder)(Goal *goal, Intent *ret_intent, Diag *diag);

/* How far a goal has come. */
typedef enum GoalStage {
        GOAL_OPEN,
        GOAL_PASSED, /* a rollout has; the next comparison shows whether that was all */
        GOAL_REACHED,
        GOAL_STOPPED, /* the units stay as they are, or another owner has them now */
        GOAL_FAILED,  /* the way back is due, or has not brought all units back */
        GOAL_TAKEN_BACK,
} GoalStage;

/* Set the members above the gap, and zero the rest. */
struct Goal {
        Update *update;       /* borrowed */
        RolloutPolicy policy; /* has the scope of a failure, and what happens to jobs */
        Intent *planned;      /* borrowed; the command's only plan. If NULL, `find` makes them */
        GoalFinder find;
        /* Calls goal_roll_out(), and records its release. Returns the exit code. */
        int (*roll_out)(Goal *goal, Intent *intent);
        GoalFinder find_way_back; /* NULL if the rollout's own reverts are all */
        /* Gives the services in `result.down` another way back. Returns whether it has. May be NULL. */
        bool (*redirect)(Goal *goal);
        /* Nobody would repeat the command. So it plans again if another request comes between, and is
         * taken back if it stops halfway. */
        bool is_unattended;

        GoalStage stage; /* the outcome, once goal_pursue() has returned */
};

/* --- goal.c */

/* Run the loop, and print what happens. Returns the exit code. */
[[nodiscard]] int goal_pursue(Goal *goal);

/* Call `find` with up-to-date states, and send heartbeats meanwhile. The caller calls intent_done(). */
[[nodiscard]] int goal_read(Goal *goal, GoalFinder find, Intent *ret_intent, Diag *diag);

/* Carry out the changes, and replace the update's `result`. Returns the exit code. */
[[nodiscard]] int goal_roll_out(const Goal *goal, const Intent *intent);

/* --- carry-out.c */

/* Goal.roll_out of an apply or a deployment. */
[[nodiscard]] int roll_out_release(Goal *goal, Intent *intent);

/* --- way-back.c */

/* Return the units to what `find_way_back` says, and run no job. Sets `stage`, and `result.down`. */
void way_back(Goal *goal);

/* Must the way back see that this unit runs? A retry takes only the pending services. */
bool way_back_concerns(const Update *update, const Change *change);

/* For a finder: compare, and let the jobs count as run. Returns as a GoalFinder. */
[[nodiscard]] int way_back_compare(const Update *update, Intent *intent, Diag *diag);

/* --- leftovers.c */

/* The way back of an apply or a rollback: its failed jobs return to the set's last complete release,
 * and the copies that earlier updates left untried to their last versions that passed. */
[[nodiscard]] int leftovers_find(Goal *goal, Intent *ret_intent, Diag *diag);
