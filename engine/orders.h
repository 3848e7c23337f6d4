/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The orders of operators, while this machine leads: follows their records, gives each its turn
 * (engine/order.h), and writes their progress. Without an order it has no timer and writes nothing. */

#include "engine/moves.h"
#include "lib/registry/write.h"

/* Automatic rebalancing begins when no machine, unit or order has changed for this time. */
enum { ORDERS_CALM_US = 30 * US_PER_S };

/* Embed it. The members are private. */
typedef struct Orders {
        Moves moves;
        List all;      /* the one whose turn is next comes first */
        List unlisted; /* while the view is read again: those that have not been seen yet */
        struct OrdersEntry *automatic; /* ORDER_AUTO, or NULL */
        struct OrdersEntry *written;   /* whose progress is being committed, or NULL */
        LoopTimer pause;               /* between two turns */
        LoopTimer calm;                /* until automatic rebalancing may begin */
        int64_t newest_change;         /* revision */
        int64_t newest_member;         /* creation revision of a machine's record */
        bool has_news;                 /* something has changed since the last turn */
} Orders;

/* Both arguments are borrowed. */
void orders_init(Orders *orders, Registry *registry, Cluster *cluster);

/* The view is about to be dropped and read again; it is complete again; this machine no longer leads. */
void orders_reset(Orders *orders);
void orders_synced(Orders *orders);
void orders_end(Orders *orders);

/* Call it for every record of the view. Returns 0 or -ENOMEM. */
int orders_apply(Orders *orders, const Record *record);

/* Call it after planning. */
void orders_on_planned(Orders *orders);

/* Begin and end moves in the view, which must be planned and committed. `is_troubled`: missing machines
 * keep their units. Returns 0 or a negative errno, after which the view must be read again. */
int orders_turn(Orders *orders, bool is_troubled);

/* Is there progress to write? */
bool orders_have_progress(const Orders *orders);

/* Add the progress of one order to a transaction, which then ends with a conflict if that order has
 * changed. The view must be committed. */
void orders_fill(Orders *orders, RegistryWrite *write);

/* That transaction has ended; unless `is_stored`, the progress is written again after the next change. */
void orders_committed(Orders *orders, bool is_stored);
