/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The JSON that page.js reads. Control characters in texts are made visible as on terminals. Errors
 * as buf_append(). */

#include "fleetctl/live/live.h"
#include "fleetctl/why/why.h"
#include "lib/model/entity/history.h"

enum {
        DATA_UNITS_MAX = 3000, /* per overview, worst first: a browser renders this many easily */
        DATA_MACHINES_MAX = 300,
};

/* A number that changes whenever the overview may have. */
uint64_t data_edition(const Live *live);

/* Append the overview, filtered by `match` as in overview_make(). */
[[nodiscard]] int data_append_overview(Buf *out, const Live *live, const char *match);

/* Append the page's events that match, and all its gaps, latest first. `limit` is the limit of the
 * query that returned the page. */
[[nodiscard]] int data_append_timeline(Buf *out, const HistoryPage *page, size_t limit,
                                       const Applications *applications, const char *match);

/* Append the lines of `why`, each split into its label and its text. */
[[nodiscard]] int data_append_why(Buf *out, const Why *why);

/* Append a unit's description and its latest contents. */
[[nodiscard]] int data_append_unit(Buf *out, const UnitVersions *versions);

/* --- Which events of the history the page's timeline shows. */

enum { TIMELINE_EVENTS_MAX = 2000 }; /* read at a time; the page can ask for earlier ones */

/* The server filters events by units or by machines, but not by an arbitrary word as the page does. If
 * `match` occurs only in unit names or only in machine names, add a filter to `units` or `machines`, so
 * that other events do not use up the query's limit. */
void timeline_narrow(const Picture *picture, const Applications *applications, const char *match,
                     StrList *units, StrList *machines);
