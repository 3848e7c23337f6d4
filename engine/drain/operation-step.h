/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Advances one operation: begins the next moves of a drain or of rebalancing, and reports its progress.
 * Changes only the view. */

#include "engine/drain/balance.h"
#include "engine/drain/moves.h"

/* Whether an operation is being worked on. */
typedef enum OperationPhase {
        OPERATION_RUNNING,     /* a drain is always in this phase */
        OPERATION_AWAITS_CALM, /* only OPERATION_AUTO: waits until the cluster stops changing */
        OPERATION_FINISHED,
} OperationPhase;

/* An operation, and what this leader has done about it. */
typedef struct Operation {
        OperationVerb verb;
        OperationPhase phase;
        const char *machine; /* borrowed: ID, or OPERATION_CLUSTER */
        uint64_t n_parallel; /* as in OperationRecord */
        Balance balance;
        ProgressList moved; /* the latest moves that have succeeded */
        ProgressList stuck; /* moves that were taken back, and are not tried again */
        ProgressRecord progress;
} Operation;

/* Free the operation's plan and lists, and reset its progress. */
void operation_forget(Operation *operation);

/* Does the move belong to this operation? */
bool operation_owns(const Operation *operation, const Move *move);

/* Note how a move that belongs to the operation has ended. Returns 0 or -ENOMEM. */
[[nodiscard]] int operation_note(Operation *operation, const Move *move);

/* Begin the moves that are due, and update `progress`. Rebalancing needs a view that is planned and
 * committed. Returns 0, 1 if it needs another call even if nothing changes, or -ENOMEM. */
[[nodiscard]] int operation_advance(Operation *operation, Candidates *candidates,
                                    const Moves *moves);
