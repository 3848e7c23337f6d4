/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The query of GET history, and its reply (docs/reference/api.md). */

#include "lib/base/collections/strlist.h"
#include "lib/model/entity/event.h"

/* Limits of one request. */
enum {
        HISTORY_PAGE_EVENTS_MAX = 1000,
        HISTORY_QUERY_VALUES_MAX = 64, /* most values in each list of a query */
};

/* The bit of a kind in HistoryQuery.kinds. */
#define HISTORY_KIND(kind) (UINT32_C(1) << (kind))

/* Which events to read. An event must match every member that is set, and one value of each list.
 * EVENT_GAP matches by its time alone. Borrows everything; zeroed, it selects all. */
typedef struct HistoryQuery {
        uint64_t since_ms, until_ms; /* since the epoch, inclusive; the event must overlap them */
        const StrList *units;        /* whole names, or globs for unit_glob_matches() */
        /* IDs or at least their first 8 digits, or host names with or without the domain. A move
         * matches both of its machines. */
        const StrList *machines;
        const StrList *authors; /* "anna" also matches "anna@laptop" and "cert:anna" */
        uint32_t kinds;         /* the HISTORY_KIND() bits of the wanted kinds */
        size_t limit;           /* return only this many events: those that end last */
} HistoryQuery;

/* When an event ends: at its last repetition, or at the end of a gap; UINT64_MAX for an open gap. */
uint64_t history_event_end_ms(const Event *event);

/* Does the event match the query? `limit` is ignored. */
bool history_query_matches(const HistoryQuery *query, const Event *event);

/* Events of the history. Owns everything. */
typedef struct HistoryPage {
        Event *events;
        size_t n_events;
        const char *next_token; /* NULL unless earlier events may match, too */
        uint64_t first_ms;      /* the history is complete from here, apart from gaps; 0 = empty */
        uint64_t recorded;      /* the history has all changes up to this revision, or 0 */
        uint64_t revision;      /* the store's revision when the page was read */
        const char *warning;    /* why nothing is being recorded, for people; or NULL */
} HistoryPage;
DECLARE_ENTITY(HistoryPage, history_page)
