/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Carries out one order: begins the next moves of a drain or of rebalancing, and says how far it is.
 * Changes only the view. */

#include "engine/balance.h"
#include "engine/moves.h"

/* Whether an order is being worked on. */
typedef enum OrderPhase {
        ORDER_AT_WORK,     /* a drain always is */
        ORDER_AWAITS_CALM, /* only ORDER_AUTO */
        ORDER_FINISHED,
} OrderPhase;

/* An order, and what this leader has done about it. */
typedef struct Order {
        OrderVerb verb;
        OrderPhase phase;
        const char *machine; /* borrowed: ID, or ORDER_CLUSTER */
        uint64_t n_parallel;
        Balance balance;
        ProgressList moved; /* the latest */
        ProgressList stuck; /* moves that were taken back, and are not tried again */
        ProgressRecord progress;
} Order;

/* Forget what was done, and free it. */
void order_forget(Order *order);

/* Is the move this order's business? */
bool order_owns(const Order *order, const Move *move);

/* Note how such a move has ended. Returns 0 or -ENOMEM. */
int order_note(Order *order, const Move *move);

/* Begin the moves that are due, and update `progress`. Rebalancing needs a view that is planned and
 * committed. Returns 0, 1 if it needs another call even if nothing changes, or -ENOMEM. */
int order_advance(Order *order, Candidates *candidates, const Moves *moves);
