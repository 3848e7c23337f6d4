/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Which events of the history the page's timeline shows, and in which of its rows. Pure. */

#include "fleetctl/live/news.h"
#include "lib/model/entity/history.h"

enum { TIMELINE_EVENTS_MAX = 2000 }; /* read at a time; the page can ask for earlier ones */

/* The server can filter by units or by machines, but not by any word, as the page does. If `match` is
 * part of the names of only one of the two, add what selects them to that list, so that the limit is
 * not spent on other events. */
void timeline_narrow(const Picture *picture, const char *match, StrList *units, StrList *machines);

/* "failures", "requests", "moves", "machines", "states", or "gap" for what concerns all rows. Static. */
const char *timeline_row(const Event *event, const News *news);
