/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Watches of the store (lib/store/store.h): they report every change of a range of keys from a revision
 * on, each exactly once, even if connections are lost. */

#include "lib/store/store.h"

typedef struct StoreWatch StoreWatch;

/* One change seen by a watch; borrowed. */
typedef struct StoreEvent {
        enum {
                STORE_EVENT_PUT,
                STORE_EVENT_DELETE,
        } kind;
        StoreKv kv; /* in a deletion, only key and mod_revision are set */
} StoreEvent;

/* What a watch reports. */
typedef struct StoreWatchReport {
        enum {
                STORE_WATCH_EVENTS,    /* changes, in order of revision; each exactly once */
                STORE_WATCH_COMPACTED, /* the revision to resume from was compacted away: the watch
                                          has ended; list and watch again */
                STORE_WATCH_DENIED,    /* not permitted: the watch has ended */
        } kind;
        const StoreEvent *events; /* borrowed until the callback returns; all events of one revision
                                     come in one report */
        size_t n_events;
        int64_t revision; /* the last event's revision, or the one the store was compacted to */
} StoreWatchReport;

/* Gets the reports, from the loop. It may stop the watch, start it again, and free it. */
typedef void (*StoreWatchFn)(StoreWatch *watch, const StoreWatchReport *report);

/* A watch; embed it and zero it before the first use. */
struct StoreWatch {
        StoreWatchFn fn;
        Store *store;          /* borrowed; NULL while it is off */
        void *backend;         /* the backend's state of this watch */
        ListNode node;         /* for the backend */
        int64_t next_revision; /* where it resumes after a lost connection */
        /* Set this before starting a watch that may have a long history to report, so that other
         * watches do not wait for it. */
        bool is_background;
};

/* Watch [key, end), or `key` alone if `end` is empty, from `start_revision` (>= 1) on. After a lost
 * connection or a silent member the watch resumes where it was. Returns 0, -ENOMEM, -ESHUTDOWN. */
[[nodiscard]] int store_watch_start(Store *store, StoreWatch *watch, StoreBytes key, StoreBytes end,
                                    int64_t start_revision, StoreWatchFn fn);

/* Make the watch report nothing before `revision`. If it may already have reported that revision,
 * it is stopped. Does nothing if the watch is off. */
void store_watch_skip(StoreWatch *watch, int64_t revision);

/* Stop the watch; no callback follows. Does nothing if it is off. */
void store_watch_stop(StoreWatch *watch);
