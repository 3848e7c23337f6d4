/* SPDX-License-Identifier: Apache-2.0 */

/* Applies a feed's events to a picture, and keeps their descriptions. */

#include "fleetctl/live/live.h"

#include <errno.h>

#include "fleetctl/print/date.h"
#include "lib/base/env.h"

enum {
        BACK_REVISIONS = 100,
        PACE_US = 250 * US_PER_MS,
        PACE_PER_STATE_US = 20,
        SILENT_MS = (EVENTS_HEARTBEAT_S + 2) * 1000,
};

static int on_event(Feed *feed, Event *event) {
        Live *live = container_of(feed, Live, feed);
        News news;

        news_make(&live->picture, event, &news);
        if (news.text) {
                News *slot = &live->news[live->n_news++ % LIVE_NEWS_MAX];

                news_done(slot);
                *slot = news;
        }
        live->n_changes++;
        picture_apply(&live->picture, event);
        return 0;
}

static void on_gap(Feed *feed) {
        live_done(container_of(feed, Live, feed));
}

void live_init(Live *live, int (*on_tick)(Feed *feed)) {
        *live = (Live){ .feed = {
                                .query = { .back = BACK_REVISIONS, .lists = true, .follows = true },
                                .on_event = on_event,
                                .on_tick = on_tick,
                                .on_gap = on_gap } };
}

void live_done(Live *live) {
        picture_done(&live->picture);
        meter_done(&live->meter);
        for (size_t i = 0; i < LIVE_NEWS_MAX; i++)
                news_done(&live->news[i]);
        live->n_news = 0;
        live->n_changes++;
}

void live_look(Live *live, uint64_t span_ms) {
        live->meter.wanted_until_ms = date_now_ms() + span_ms;
}

bool live_is_stale(const Live *live) {
        return live->feed.state == FEED_LOST || live->is_silent;
}

/* A measurement in progress. */
typedef struct Measuring {
        Live *live;
        int result; /* of the feed's on_tick() */
} Measuring;

/* It gives up on a silent daemon, so that the feed can ask again. */
static int on_measuring(void *userdata) {
        Measuring *measuring = userdata;
        Live *live = measuring->live;

        measuring->result = live->feed.on_tick(&live->feed);
        return measuring->result != 0 || live->is_silent ? -ETIMEDOUT : 0;
}

static int live_measure(Live *live, Client *client) {
        _cleanup_(usages_done) Usages usages = { 0 };
        Measuring measuring = { live };
        Diag diag = { 0 };
        int r;

        live->is_measuring = true;
        r = client_measure(client, on_measuring, &measuring, &usages, &diag);
        live->is_measuring = false;
        if (r == 0)
                meter_take(&live->meter, &usages, date_now_ms());
        else if (!*diag.message)
                (void)diag_set(&diag, r, "%s", strerror(-r));
        live->meter.trouble = r == 0 ? (Diag){ 0 } : diag;
        live->meter.tried_ms = date_now_ms();
        live->n_changes++;
        return measuring.result;
}

/* The wall clock also counts the time for which a laptop was asleep. */
int live_tick(Live *live, Client *client) {
        const HashMap *parts = live->picture.parts;
        const uint64_t now_ms = date_now_ms();
        const uint64_t interval_ms = meter_interval_ms(parts[PICTURE_MACHINES].n_nodes,
                                                       parts[PICTURE_STATES].n_nodes);
        const bool is_silent = live->feed.state == FEED_CURRENT &&
                               now_ms > live->feed.heard_ms + SILENT_MS;

        live->n_changes += is_silent != live->is_silent;
        live->is_silent = is_silent;
        live->n_changes += meter_expire(&live->meter, interval_ms, now_ms);
        if (live->feed.state != FEED_CURRENT || is_silent || live->feed.is_store_full ||
            live->is_measuring || !meter_is_due(&live->meter, interval_ms, now_ms))
                return 0;
        return live_measure(live, client);
}

const News *live_news(const Live *live, size_t i) {
        return i < live->n_news && i < LIVE_NEWS_MAX
                       ? &live->news[(live->n_news - 1 - i) % LIVE_NEWS_MAX]
                       : NULL;
}

uint64_t live_pace_us(const Live *live) {
        return PACE_US + (uint64_t)PACE_PER_STATE_US * live->picture.parts[PICTURE_STATES].n_nodes;
}
