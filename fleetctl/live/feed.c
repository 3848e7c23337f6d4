/* SPDX-License-Identifier: Apache-2.0 */

/* A restored etcd reuses revisions, so a revision alone does not say where to resume. After a break,
 * the feed therefore asks again from just before the last revision that had events. The reply must
 * repeat the events already delivered, and have no others up to the last mark; otherwise the store was
 * restored. This also fetches the rest of a revision in which a reply broke off. */

#include "fleetctl/live/feed.h"

#include <sys/param.h>

#include "fleetctl/client/deadline.h"
#include "fleetctl/print/text.h"
#include "lib/base/text.h"

enum {
        PAUSE_TICKS = 10, /* ticks to wait between two requests */
        /* Start this many revisions back, to get an event by which a later restore can be detected. */
        LOOK_BACK_REVISIONS = 100,
};

/* Hashes only those members of the event that daemons of all versions send alike. */
static void tally_add(FeedTally *tally, const Event *event) {
        const char *const texts[] = { event->unit, event->machine, event->desired, event->hash,
                                      event->active };

        tally->n_events++;
        tally->digest = text_digest(tally->digest, &event->kind, sizeof(event->kind));
        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                if (texts[i])
                        tally->digest = text_digest(tally->digest, texts[i], strlen(texts[i]));
}

static bool feed_begins_now(const Feed *feed) {
        return feed->query.follows && feed->query.after == 0 && feed->query.back == 0;
}

static bool feed_awaits_repetition(const Feed *feed) {
        return feed->seen.n_events < feed->delivered.n_events;
}

static int feed_contradict(Feed *feed) {
        feed->is_restored = true;
        return -ESTALE;
}

static int feed_take_mark(Feed *feed, const Event *mark) {
        if (feed_awaits_repetition(feed) &&
            (mark->kind == EVENT_PRESENT || mark->revision > feed->anchor))
                return feed_contradict(feed);

        if (mark->kind == EVENT_PRESENT)
                feed->state = FEED_CURRENT;
        feed->is_limited = mark->is_limited;
        feed->is_store_full = mark->is_store_full;
        if (feed->complete == 0)
                feed->anchor = mark->revision;
        feed->complete = MAX(feed->complete, mark->revision);
        return 0;
}

static int feed_take_repetition(Feed *feed, const Event *event) {
        tally_add(&feed->seen, event);
        if (event->revision != feed->anchor + 1 ||
            (!feed_awaits_repetition(feed) && feed->seen.digest != feed->delivered.digest))
                return feed_contradict(feed);
        return 0;
}

static int feed_take_change(Feed *feed, Event *event) {
        if (event->revision <= feed->complete)
                return feed_contradict(feed);

        if (event->revision != feed->anchor + 1)
                feed->delivered = (FeedTally){ 0 };
        feed->anchor = feed->complete = event->revision - 1;
        tally_add(&feed->delivered, event);
        feed->seen = feed->delivered;

        /* Events from the look-back are old: treat them as part of the initial listing. */
        if (feed_begins_now(feed) && feed->state == FEED_STARTING && event->at_ms == 0) {
                if (!feed->query.lists)
                        return 0;
                event->is_listed = true;
        }
        return feed->on_event(feed, event);
}

static int on_event(ClientListener *listener, Event *event) {
        Feed *feed = container_of(listener, Feed, listener);

        if (feed->has_gap)
                feed->on_gap(feed);
        feed->has_gap = false;
        if (feed->state == FEED_CURRENT || event->kind == EVENT_PRESENT)
                feed->heard_ms = date_now_ms();

        if (event->kind == EVENT_PRESENT || event->kind == EVENT_MARK)
                return feed_take_mark(feed, event);
        if (event->is_listed)
                return feed->on_event(feed, event);
        return feed_awaits_repetition(feed) ? feed_take_repetition(feed, event)
                                            : feed_take_change(feed, event);
}

static int on_tick(ClientListener *listener) {
        Feed *feed = container_of(listener, Feed, listener);

        return feed->on_tick(feed);
}

static int feed_read(Feed *feed, Client *client, Diag *diag) {
        EventsQuery query = feed->query;
        int r;

        if (feed->complete > 0)
                query = (EventsQuery){ .after = (int64_t)feed->anchor, .follows = true };
        else if (feed_begins_now(feed))
                query.back = LOOK_BACK_REVISIONS;
        feed->seen = (FeedTally){ 0 };
        /* A limited role may no longer see the unit of the last event, so that cannot be repeated. */
        if (feed->is_limited && feed->delivered.n_events > 0) {
                feed->complete = MAX(feed->complete, feed->anchor + 1);
                query.after = (int64_t)(feed->anchor = feed->complete);
                feed->delivered = (FeedTally){ 0 };
        }
        r = client_read_events(client, &query, &feed->listener, diag);
        if (r != -ESTALE || feed->is_restored || feed->on_gap || feed->anchor == feed->complete)
                return r;

        /* The last event was compacted, as happens after any quiet hour, so it cannot be repeated.
         * Resume after `complete` without that check, as a daemon does. */
        query.after = (int64_t)feed->complete;
        feed->seen = feed->delivered;
        *diag = (Diag){ 0 };
        return client_read_events(client, &query, &feed->listener, diag);
}

static int feed_ask(Feed *feed, Client *client) {
        Diag diag = { 0 };
        int r;

        feed->is_restored = false;
        r = feed_read(feed, client, &diag);
        if (feed->is_restored)
                r = diag_set(
                        &diag, -ESTALE,
                        "the store was restored or replaced: its history is not the one that was shown");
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
        return is_transient(error) || (error == -ESTALE && feed->on_gap);
}

static int feed_pause(Feed *feed) {
        int r = 0;

        for (int i = 0; i < PAUSE_TICKS && (r = feed->on_tick(feed)) == 0; i++)
                sleep_ms(HTTP_TICK_MS);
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
                /* With on_gap(), start over unless a repeated event can prove that the store is the
                 * same. */
                if (feed->on_gap && (error == -ESTALE || feed->delivered.n_events == 0)) {
                        feed->complete = 0;
                        feed->delivered = (FeedTally){ 0 };
                        feed->has_gap = true;
                }
        }
}
