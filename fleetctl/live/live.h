/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What top and ui know: the picture of the cluster and its latest news, kept current by a feed. */

#include "fleetctl/live/feed.h"
#include "fleetctl/live/meter.h"
#include "fleetctl/live/news.h"

enum { LIVE_NEWS_MAX = 300 }; /* older news is forgotten */

/* Embed it, call live_init(), then feed_run(). */
typedef struct Live {
        Feed feed;
        Picture picture;
        News news[LIVE_NEWS_MAX]; /* a ring */
        size_t n_news;            /* ever put into it */
        uint64_t n_changes;       /* of the picture, the meter or `is_silent` */
        Meter meter;
        bool is_silent; /* the daemon's heartbeat is overdue */
        bool is_measuring;
} Live;

/* Prepare it; `on_tick` is the feed's. */
void live_init(Live *live, int (*on_tick)(Feed *feed));

/* Free the members. */
void live_done(Live *live);

/* Somebody looks, and is assumed to for `span_ms`: measure memory and CPU until then. */
void live_look(Live *live, uint64_t span_ms);

/* Call this from the feed's on_tick(). It notices a silent daemon, and measures if that is due; during a
 * measurement it calls on_tick() in turn, and events arrive. Returns 0, or what that returned. */
int live_tick(Live *live, Client *client);

/* May the cluster differ from the picture? It was last known to be right at `feed.heard_ms`. */
bool live_is_stale(const Live *live);

/* The i-th latest news, from 0, or NULL. Borrowed until the next event. */
const News *live_news(const Live *live, size_t i);

/* The least time between two overviews, so that those of a large cluster leave time for its events. */
uint64_t live_pace_us(const Live *live);
