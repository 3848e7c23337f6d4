/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster's events, each exactly once, across broken connections and restarted daemons. */

#include "fleetctl/client/client.h"

typedef struct Feed Feed;

/* The number and a hash of some events of one revision, to recognise them when they are repeated. */
typedef struct FeedTally {
        size_t n_events;
        uint64_t digest;
} FeedTally;

/* A stream of events. Embed it, zero it, and set `query` and the callbacks. A callback that returns
 * anything but 0 ends feed_run() with that result. */
struct Feed {
        EventsQuery query;
        int (*on_event)(Feed *feed, Event *event); /* not for marks; may take the strings */
        int (*on_tick)(Feed *feed);                /* several times a second; may use the client */
        /* Called if events are missing or invalid because the store was compacted or restored. The feed
         * has started its query over, and the new events follow. If NULL, feed_run() fails instead. */
        void (*on_gap)(Feed *feed);

        /* How current the events are. */
        enum {
                FEED_STARTING, /* catching up */
                FEED_CURRENT,
                FEED_LOST, /* was current, and is reconnecting */
        } state;
        bool is_limited;    /* the client's role is limited to sets: it hears of no leader */
        bool is_store_full; /* as reported by the latest EVENT_MARK or EVENT_PRESENT */
        uint64_t heard_ms;  /* when it was last known to be current, since the epoch */
        uint64_t n_replies; /* how many replies have ended; each one sets `trouble` */
        Diag trouble;       /* why the connection was lost, or the feed has failed */

        /* Private. */
        ClientListener listener;
        uint64_t complete; /* all events up to this revision were delivered; 0 = still listing */
        uint64_t
                anchor; /* the revision before the last event; without one, that of the first mark */
        FeedTally delivered; /* the events delivered after `anchor` */
        FeedTally seen;      /* those of `delivered` that the current reply has repeated */
        bool is_restored;    /* the current reply contradicts the events already delivered */
        bool has_gap;        /* on_gap() must be called before the next event */
};

/* Deliver events up to the present, or for ever with `query.follows`. Once the feed has caught up, it
 * reconnects without limit. Returns 0, the result of a callback, or a negative errno with a message in
 * `trouble`. */
[[nodiscard]] int feed_run(Feed *feed, Client *client);
