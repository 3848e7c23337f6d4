/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The index of sets (docs/internals/records.md), which spares `plan` and `apply` in a large cluster
 * from reading versions/ of all units. While engine/sets exists, the API writes in-set/ together with
 * versions/. The records may be older than that key, so each leader checks the index before it marks
 * it complete. */

#include "engine/term.h"
#include "engine/view/long-list.h"

typedef struct SetIndex SetIndex;

enum { SET_INDEX_UNITS = 2000 /* up to this many units, clients read them all: no index */ };

/* Call it in each turn in which the view is complete. Creates `*io_index` when it is first needed; the
 * index borrows `term` and `list`. */
void set_index_turn(SetIndex **io_index, const Term *term, LongList *list);

/* This machine leads no longer: cancel what is in flight. Takes NULL, like set_index_free(). */
void set_index_end(SetIndex *index);

/* Free the index. No request may be in flight. */
void set_index_free(SetIndex *index);
