/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The index of sets (docs/records.md), which spares `plan` and `apply` in a large cluster from reading
 * versions/ of all units. While engine/sets exists, the API writes in-set/ together with versions/.
 * Older daemons do not, and nobody knows what they did under another leader. So each leader checks the
 * index before it calls it complete, and withdraws it while the cluster has such a daemon. */

#include "engine/term.h"
#include "engine/view/long-list.h"

typedef struct SetIndex SetIndex;

enum { SET_INDEX_UNITS = 2000 /* up to so many, clients just read all units */ };

/* Call it in each turn in which the view is complete. Creates `*io_index` when it is first needed,
 * which borrows `term` and `list`. */
void set_index_turn(SetIndex **io_index, const Term *term, LongList *list);

/* Call it for each record that the view gets. Takes a NULL index, like the functions below. */
void set_index_on_record(SetIndex *index, const Record *record);

/* This machine leads no longer: cancel what is in flight. */
void set_index_end(SetIndex *index);

/* No request may be in flight. */
void set_index_free(SetIndex *index);
