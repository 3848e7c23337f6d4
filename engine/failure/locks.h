/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader removes the locks of lost machines (docs/internals/records.md), so that Exclusive units
 * can start elsewhere, once no process of such a unit can still run there. */

#include "engine/failure/missing-machines.h"
#include "engine/term.h"
#include "engine/view/cluster.h"

typedef struct Lock Lock;

/* All locks; embed it, zero it before the first use. */
typedef struct Locks {
        const Term *term;        /* borrowed */
        const Cluster *cluster;  /* borrowed: knows which machines are present */
        MissingSet *missing_set; /* borrowed: knows since when the others are absent */
        HashMap by_unit;         /* Lock.node */
        List due;                /* Lock.due_node: locks to remove */
        LoopTimer timer;         /* expires when the next lock may be removed */
        RegistryWrite write;     /* the removal in flight */
        Lock *removing;          /* the lock being removed; NULL once it is gone from the store */
        uint64_t n_removed;      /* removed so far */
        bool is_dirty;           /* a lock or a machine has changed */
} Locks;

/* Set up; `cluster` need not be complete yet. It borrows `term`. */
void locks_init(Locks *locks, const Term *term, const Cluster *cluster, MissingSet *missing_set);

/* Stop leading: forget everything. A removal in flight may still have to end. */
void locks_end(Locks *locks);

/* The view is read again: locks that are not reported again before locks_synced() are gone. */
void locks_reset(Locks *locks);
void locks_synced(Locks *locks);

/* Apply a record of a lock or of a machine. Returns 0, or -ENOMEM: the view must then be read
 * again. */
[[nodiscard]] int locks_apply(Locks *locks, const Record *record);

/* Call once a turn while the view is complete: starts the next removal that is due. */
void locks_turn(Locks *locks);

/* Count the locks, and those of absent machines. */
void locks_count(const Locks *locks, uint64_t *ret_n_locks, uint64_t *ret_n_lost);

/* Free the memory; after locks_end(), with no request in flight. */
void locks_done(Locks *locks);
