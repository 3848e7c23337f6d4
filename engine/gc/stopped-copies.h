/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit that was taken from its machine and has no new one may still be ending on the old one.
 * PlacementRecord.left names those machines. The leader does not watch unit states; it polls these, one
 * at a time, since a watch for each would not scale to stopping thousands of units, and removes a
 * machine from the list once the unit has no state there. A unit that gets a new machine before that
 * waits there by itself (ScheduleRecord.after).
 */

#include "engine/term.h"
#include "engine/view/cluster.h"

/* Embed it; call stopped_copies_init() once. */
typedef struct StoppedCopies {
        const Term *term; /* borrowed */
        Cluster *cluster; /* borrowed; may be rebuilt at any time */
        RegistryRead read;
        LoopTimer timer; /* runs between two polls, a second apart */
        List due;        /* ClusterUnitExtra.left_due_node: units to read */
        char *unit;      /* owned: the unit being read, or NULL */
        char *machine;   /* owned: the machine it is read on, or NULL */
} StoppedCopies;

/* Set up. It borrows both. */
void stopped_copies_init(StoppedCopies *copies, const Term *term, Cluster *cluster);

/* Call it in every turn in which the view is complete and matches the store, i.e. no commit is in
 * flight. */
void stopped_copies_turn(StoppedCopies *copies);

/* Stop reading: the view is no longer valid, or this machine no longer leads. */
void stopped_copies_stop(StoppedCopies *copies);
