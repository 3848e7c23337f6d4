/* SPDX-License-Identifier: Apache-2.0 */

/* A reply may break off among the events of one revision. The next one then repeats that revision,
 * and as many events as were told of it are skipped. */

#include "fleetctl/live/feed.h"

#include <errno.h>
#include <poll.h>

enum { PAUSE_TICKS = 10 /* between two requests */ };

static void feed_advance(Feed *feed, uint64_t complete) {
        if (complete <= feed->complete)
                return;
        feed->complete = complete;
        feed->n_told = feed->n_seen = 0;
}

static int on_event(ClientListener *listener, Event *event) {
        Feed *feed = container_of(listener, Feed, listener);

        if (event->kind == EVENT_PRESENT)
                feed->state = FEED_CURRENT;
        if (event->kind == EVENT_PRESENT || event->kind == EVENT_MARK) {
                feed->is_store_full = event->is_store_full;
                feed_advance(feed, event->revision);
                return 0;
        }
        if (!event->is_listed) {
                feed_advance(feed, event->revision - 1);
                if (++feed->n_seen <= feed->n_told)
                        return 0;
                feed->n_told++;
        }
        return feed->on_event(feed, event);
}

static int on_tick(ClientListener *listener) {
        Feed *feed = container_of(listener, Feed, listener);

        return feed->on_tick(feed);
}

static int feed_ask(Feed *feed, Client *client) {
        const EventsQuery rest = { .after = (int64_t)feed->complete, .follows = true };
        Diag diag = { 0 };
        int r;

        feed->n_seen = 0;
        r = client_read_events(client, feed->complete > 0 ? &rest : &feed->query, &feed->listener,
                               &diag);
        if (r == 0 && (feed->query.follows || feed->state != FEED_CURRENT))
                r = diag_set(&diag, -EHOSTUNREACH,
                             "fleetd has ended its reply; it may have lost its store");
        feed->trouble = diag;
        feed->n_replies++;
        return r;
}

static bool feed_may_resume(const Feed *feed, int error) {
        if (feed->state == FEED_STARTING || !feed->query.follows)
                return false;
        return error == -EHOSTUNREACH || error == -EPROTO || error == -EAGAIN ||
               (error == -ESTALE && feed->on_gap);
}

static int feed_pause(Feed *feed) {
        int r = 0;

        for (int i = 0; i < PAUSE_TICKS && (r = feed->on_tick(feed)) == 0; i++)
                (void)poll(NULL, 0, HTTP_TICK_MS);
        return r;
}

int feed_run(Feed *feed, Client *client) {
        feed->listener = (ClientListener){ on_event, on_tick };
        for (;;) {
                int error = feed_ask(feed, client), r;

                if (!feed_may_resume(feed, error))
                        return error;
                feed->state = FEED_LOST;
                r = feed_pause(feed);
                if (r != 0)
                        return r;
                if (error == -ESTALE || feed->complete == 0) {
                        feed->complete = 0;
                        feed->on_gap(feed);
                }
        }
}
