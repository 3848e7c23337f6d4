/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A stay is a time during which fleet had a unit on a machine, according to the history. It limits what
 * `journal --previous` reads there (docs/guides/journals.md). Pure. */

#include "lib/model/entity/history.h"

enum {
        /* Added at both ends: events use the leader's clock, journal entries the machine's. */
        STAY_MARGIN_MS = 2000,
};

/* The kinds of events that stays are derived from, for HistoryQuery.kinds. */
#define STAY_KINDS                                                                               \
        (HISTORY_KIND(EVENT_PLACED) | HISTORY_KIND(EVENT_UNPLACED) | HISTORY_KIND(EVENT_STATE) | \
         HISTORY_KIND(EVENT_REMOVED) | HISTORY_KIND(EVENT_DESTROYED))

/* One stay. Times are since the epoch, are inclusive, and include STAY_MARGIN_MS. */
typedef struct Stay {
        uint64_t from_ms;
        uint64_t to_ms; /* if `is_open`: the time of its last event */
        /* Since when the history shows the unit as loaded by fleet; UINT64_MAX if it never does.
         * Earlier entries under this name may be from a local unit of the machine. */
        uint64_t loaded_ms;
        bool is_open; /* the history has no end for this stay */
} Stay;

/* The stays of one unit on one machine. Zeroed, it is empty. */
typedef struct Stays {
        struct StayNote *notes; /* owned, private */
        size_t n_notes;
        Stay *items; /* owned; oldest first, and they do not overlap */
        size_t n_items;
} Stays;

/* Free everything and zero the struct. */
void stays_done(Stays *stays);

/* Note an event of the unit, or a gap, in any order. `machine` is an ID. Returns 0 or -ENOMEM. */
[[nodiscard]] int stays_note(Stays *stays, const Event *event, const char *machine);

/* Compute `items` from the noted events; call it once. A unit that was on the machine before the
 * history began is taken to be there from `first_ms`. Returns 0 or -ENOMEM. */
[[nodiscard]] int stays_find(Stays *stays, uint64_t first_ms);
