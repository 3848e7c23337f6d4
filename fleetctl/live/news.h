/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Describes events as text. */

#include "fleetctl/live/picture.h"

/* An event as text. Strings are owned, and must be escaped for display. Zeroed means no news. */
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

/* Describe an event, given the picture from before it. `ret_news` is zeroed if the event changes
 * nothing that people would notice. */
void news_make(const Picture *picture, const Event *event, News *ret_news);

/* As news_make(), for an event from the stored history, which needs no picture. */
void news_of_history(const Event *event, News *ret_news);

enum { NEWS_TIME_BYTES = 32 }; /* with the NUL */

/* Write a local time as "Dec 25 04:45:08", or "-" for 0. Returns `ret_text`. */
const char *news_time(uint64_t at_ms, char ret_text[static NEWS_TIME_BYTES]);
