/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs drains and rebalancing (operations) while this machine leads: follows their records, gives each
 * its turn (engine/drain/operation-step.h), and writes their progress. Without an operation it has no
 * timer and writes nothing. */

#include "engine/drain/moves.h"
#include "lib/registry/write.h"

/* Automatic rebalancing begins when no machine, unit or operation has changed for this time. */
constexpr uint64_t OPERATIONS_CALM_US = 30 * US_PER_S;

/* Embed it. The members are private, except `moves`. */
typedef struct Operations {
        Moves moves;   /* its `has_changes` is set for any change since the last turn */
        List all;      /* all operations; the next one to advance comes first */
        List unlisted; /* while the view is read again: operations not yet listed again */
        struct OperationsEntry *automatic; /* OPERATION_AUTO, or NULL */
        struct OperationsEntry *written;   /* the one whose progress is being committed, or NULL */
        LoopTimer pause;                   /* delay between two calls that advance operations */
        LoopTimer gather;                  /* after a new drain: until no further one is expected */
        LoopTimer calm;                    /* until automatic rebalancing may begin */
        int64_t newest_change; /* revision of the last change to a machine, unit or operation */
        int64_t newest_join;   /* highest creation revision of any machine's record */
} Operations;

/* Both arguments are borrowed. */
void operations_init(Operations *operations, Registry *registry, Cluster *cluster);

/* Call these, respectively, before the view is dropped and read again, when it is complete again, and
 * when this machine no longer leads. */
void operations_reset(Operations *operations);
void operations_synced(Operations *operations);
void operations_end(Operations *operations);

/* Call it for every record of the view. Returns 0 or -ENOMEM. */
[[nodiscard]] int operations_apply(Operations *operations, const Record *record);

/* Call it after planning. */
void operations_on_planned(Operations *operations);

/* Begin and end moves in the view, which must be planned and committed. `is_troubled`: missing machines
 * keep their units. Returns 0 or a negative errno, after which the view must be read again. */
[[nodiscard]] int operations_turn(Operations *operations, bool is_troubled);

/* Is there progress to write? */
bool operations_have_progress(const Operations *operations);

/* Add the progress of one operation to a transaction, which then ends with a conflict if that operation
 * has changed. The view must be committed. */
void operations_fill(Operations *operations, RegistryWrite *write);

/* A transaction has ended. If it contained the progress of an operation and `is_stored` is false,
 * that progress is written again after the next change. */
void operations_committed(Operations *operations, bool is_stored);
