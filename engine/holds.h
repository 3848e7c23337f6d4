/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader removes the holds of lost machines (docs/records.md), so that Exclusive units can
 * start elsewhere, once no process of such a unit can still run there. */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/cluster.h"
#include "engine/roll.h"
#include "lib/registry/write.h"

typedef struct Hold Hold;

/* All holds; embed it, zero it before the first use. */
typedef struct Holds {
        Registry *registry;     /* borrowed */
        const Cluster *cluster; /* borrowed: tells which machines are present */
        Roll *roll;             /* borrowed: tells since when the others are absent */
        int64_t fence;          /* of the leader's record while leading, else 0 */
        HashMap by_unit;        /* Hold.node */
        List due;               /* Hold.due_node: holds to remove */
        LoopTimer timer;        /* when the next is due */
        RegistryWrite write;    /* the removal in flight */
        Hold *removing;         /* the hold being removed; NULL once it is gone from the store */
        void (*idle)(struct Holds *holds); /* a removal has ended, with any outcome */
        uint64_t n_removed;                /* removed so far */
        bool is_dirty;                     /* a hold or a machine has changed */
} Holds;

/* Set up; `cluster` need not be complete yet, and `idle` runs from the loop. */
void holds_init(Holds *holds, Registry *registry, const Cluster *cluster, Roll *roll,
                void (*idle)(Holds *holds));

/* Begin to lead, with the leader's record created at `fence`. The view is built from scratch. */
void holds_begin(Holds *holds, int64_t fence);

/* Stop leading: forget everything. A removal in flight may still have to end. */
void holds_end(Holds *holds);

/* The view is read again: holds that are not reported again before holds_synced() are gone. */
void holds_reset(Holds *holds);
void holds_synced(Holds *holds);

/* Apply a record of a hold or of a machine. Returns 0, or -ENOMEM: the view must then be read
 * again. */
int holds_apply(Holds *holds, const Record *record);

/* Call once a turn while the view is complete: starts the next removal that is due. */
void holds_turn(Holds *holds);

/* Is a removal in flight? */
bool holds_is_busy(const Holds *holds);

/* Count the holds, and those of absent machines. */
void holds_count(const Holds *holds, uint64_t *ret_n_holds, uint64_t *ret_n_lost);

/* Free the memory; after holds_end(), not while busy. */
void holds_done(Holds *holds);
