/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Describes events as text. */

#include "fleetctl/live/picture.h"

/* What an event has changed. Strings are owned, and not yet safe to show; zeroed is no news. */
typedef struct News {
        uint64_t revision;
        uint64_t at_ms; /* as in Event */
        HealthGroup health;
        bool is_of_unit;
        char *subject; /* a unit, a machine, or "cluster" */
        char *text;
} News;

/* Free the members and zero them. */
void news_done(News *news);

/* Put an event into words, given the picture before it. There is no news if it changes nothing that
 * people would notice. */
void news_make(const Picture *picture, const Event *event, News *ret_news);

/* The same for an event of the history, which needs no picture. */
void news_of_history(const Event *event, News *ret_news);

enum { NEWS_TIME_BYTES = 32 }; /* with the NUL */

/* Write a local time as "Dec 25 04:45:08", or "-" for 0. Returns `ret_text`. */
const char *news_time(uint64_t at_ms, char ret_text[static NEWS_TIME_BYTES]);
