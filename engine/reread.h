/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads all units, placements and assignments again, and corrects the view where it differs
 * (engine/view/cluster-refresh.h). The leader continues placing meanwhile: a page of the list, or a
 * part of the sweep, takes one turn of the loop.
 *
 *   IDLE --due, and no commit is pending--> LISTING --complete--> SWEEPING --all units--> IDLE
 *
 * A standby fills its empty view in the same way. It lists the assignments first, because their
 * keys can be split into ranges by machine. From them it learns unit names at which to split the
 * lists of units and placements. */

#include "engine/view/long-list.h"

/* Where it stands. */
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
        void (*failed)(Reread *reread); /* memory is out: the view must be rebuilt */
        RereadState state;
        bool is_due;     /* set it to ask for a list that begins from now on */
        size_t cursor;   /* of the sweep */
        uint64_t n_done; /* so far */
};

/* Begin, if it is due and no other list is under way. No commit may be pending. */
void reread_begin_if_due(Reread *reread);

/* Sweep some more, if the list is complete. Call it after planning. */
void reread_turn(Reread *reread);

/* Give up what is under way, and say whether to begin again. */
void reread_stop(Reread *reread, bool is_due);

/* May the view lack a change? */
static inline bool reread_is_pending(const Reread *reread) {
        return reread->is_due || reread->state != REREAD_IDLE;
}
