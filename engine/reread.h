/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads all units, placements and assignments again, and corrects the view where it differs
 * (engine/view/cluster-refresh.h). The leader continues placing meanwhile: each turn of the loop
 * handles one page of the list, or a part of the sweep over the view that follows it.
 *
 *   IDLE --due, and no commit is pending--> LISTING --complete--> SWEEPING --all units--> IDLE
 *
 * A standby fills its empty view in the same way. It lists the assignments first, because their keys
 * can be split into ranges by machine. From them it learns unit names at which to split the lists of
 * units and placements. */

#include "engine/view/long-list.h"

/* How far a reread has come. */
typedef enum RereadState {
        REREAD_IDLE,
        REREAD_LISTING_ASSIGNMENTS,
        REREAD_LISTING,
        REREAD_SWEEPING,
} RereadState;

typedef struct Reread Reread;

/* Embed it, and set the first three members. */
struct Reread {
        LongList *list;                 /* borrowed */
        Cluster *cluster;               /* borrowed */
        void (*failed)(Reread *reread); /* called if out of memory: the view must be rebuilt */
        RereadState state;
        bool is_due;     /* set it to request a reread that begins after now */
        size_t cursor;   /* position of the sweep */
        uint64_t n_done; /* rereads completed so far */
};

/* Begin a reread if one is due and no other list is under way. No commit may be pending. */
void reread_begin_if_due(Reread *reread);

/* Sweep some more, if the list is complete. Call it after planning. */
void reread_turn(Reread *reread);

/* Cancel a reread in progress. `is_due` says whether another one must begin. */
void reread_stop(Reread *reread, bool is_due);

/* Is a reread due or in progress? Until it has ended, the view may lack a change. */
static inline bool reread_is_pending(const Reread *reread) {
        return reread->is_due || reread->state != REREAD_IDLE;
}
