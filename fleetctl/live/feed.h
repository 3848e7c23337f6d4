/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster's events, each exactly once, across broken connections and restarted daemons. */

#include "fleetctl/client/client.h"

typedef struct Feed Feed;

/* A digest of some events of one revision. */
typedef struct FeedTally {
        size_t n_events;
        uint64_t digest;
} FeedTally;

/* A feed. Embed it, zero it, and set the members above the gap. A callback that returns anything but 0
 * ends feed_run() with that result. */
struct Feed {
        EventsQuery query;
        int (*on_event)(Feed *feed, Event *event); /* gets no marks; may take the strings */
        int (*on_tick)(Feed *feed);                /* several times a second; may use the client */
        /* Events are missing, or those delivered may no longer be valid, because the store was
         * compacted or restored: the feed has repeated its query, and the reply follows. If this is
         * NULL, feed_run() fails instead. */
        void (*on_gap)(Feed *feed);

        /* How current the events are. */
        enum {
                FEED_STARTING, /* catching up */
                FEED_CURRENT,
                FEED_LOST, /* was current, and is reconnecting */
        } state;
        bool is_store_full; /* as the latest mark says */
        uint64_t heard_ms;  /* when it was last known to be current, since the epoch */
        uint64_t n_replies; /* that have ended, each with a new `trouble` */
        Diag trouble;       /* why it was lost, or has failed */

        /* Private. */
        ClientListener listener;
        uint64_t complete; /* all events up to this revision were delivered; 0 = still listing */
        uint64_t
                anchor; /* the revision before the last event; without one, that of the first mark */
        FeedTally delivered; /* the events since `anchor` */
        FeedTally seen;      /* those of them that the current reply has repeated */
        bool is_restored;    /* the current reply contradicts them */
        bool has_gap;        /* on_gap() is due */
};

/* Deliver events up to the present, or for ever if the query follows. Once the present is reached, a
 * daemon that cannot answer is asked again without limit. Returns 0, the result of a callback, or a
 * negative errno with a message in `trouble`. */
int feed_run(Feed *feed, Client *client);
