/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Compacts etcd's history while this machine leads (etcd_compact_after). Once a period it notes the
 * store's revision and compacts up to the one noted before, so one to two periods of history remain. */

#include "engine/term.h"

/* Embed it; call compactor_init() once. It owns no memory. */
typedef struct Compactor {
        const Term *term; /* borrowed */
        RegistryRead read;
        StoreRequest request;
        LoopTimer timer;
        uint64_t period_us; /* 0 = off */
        int64_t noted;      /* the revision a period ago; 0 = none */
        int64_t compacted;  /* by the last compaction; 0 = none */
} Compactor;

/* Set up, with compaction off. It borrows `term`. */
void compactor_init(Compactor *compactor, const Term *term);

/* Set the period; 0 = off. Less than a second counts as one. */
void compactor_set_period(Compactor *compactor, uint64_t period_us);

/* Call it when a term has begun or ended. Cancels what is in flight. */
void compactor_restart(Compactor *compactor);
