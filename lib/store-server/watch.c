/* SPDX-License-Identifier: Apache-2.0 */

/* etcd's Watch service: one stream per client call, with any number of watches on it.
 *
 *          create                       report
 *     ──────────────> ON ──────────────────────────> sent
 *                     │ ^
 *      the stream is  │ │ it has room again
 *      full           v │
 *                     HELD ──half a minute──> cancelled
 *
 * Nothing is buffered for a client that is slower than its watches, because the history is in the
 * file. When the stream has no room for a watch's report, the watch is stopped, and it resumes from
 * the same revision once there is room. It is cancelled if that takes too long, or if its revision
 * has been compacted meanwhile.
 *
 * The events of one revision are sent in one message. With `fragment`, a message above
 * FRAGMENT_BYTES is split, and all parts but the last are marked as fragments.
 */

#include "lib/store/watch.h"
#include "lib/base/collections/foreach.h"
#include "lib/builtin-store/rules.h"
#include "lib/store-server/private.h"

enum {
        FRAGMENT_BYTES = 2 << 20, /* approximate size of the events in one message */
        NO_WATCH = -1,            /* the ID in messages that concern no watch */
};
constexpr uint64_t HELD_US = 30 * US_PER_S;      /* how long a watch may wait for room */
constexpr uint64_t PROGRESS_US = 600 * US_PER_S; /* between progress notifications, as in etcd */

typedef struct WatchStream WatchStream;

typedef struct ServeWatch {
        StoreWatch watch;
        WatchStream *stream; /* borrowed */
        ListNode node;       /* in its stream's watches */
        int64_t id;
        int64_t held_at;      /* the revision to resume from; 0 = the watch is active */
        bool wants_puts;      /* false with the filter NOPUT */
        bool wants_deletions; /* false with the filter NODELETE */
        bool wants_previous;
        bool wants_progress;
        bool takes_fragments;
        bool has_sent;  /* events were sent since the last progress notification */
        StoreBytes key; /* points into the memory after this struct */
        StoreBytes end; /* points into the memory after this struct */
} ServeWatch;

struct WatchStream {
        Serve *serve;         /* borrowed */
        GrpcServerCall *call; /* borrowed */
        List watches;         /* ServeWatch.node */
        size_t n_watches;
        int64_t next_id;    /* for the next watch that is created without an ID */
        LoopTimer held;     /* set while a watch is stopped for lack of room */
        LoopTimer progress; /* set once a watch has requested progress notifications */
};

/* ---- messages */

static int watch_stream_send(WatchStream *stream, int64_t revision, Etcd__WatchResponse *response) {
        Etcd__Header header = serve_header(stream->serve, revision);

        response->header = &header;
        return serve_send(stream->call, &response->base);
}

static int64_t watch_stream_revision(const WatchStream *stream) {
        return builtin_state(stream->serve->builtin).revision;
}

/* Sends a small message about a watch, for which there is room even if the queue is full. Returns 0,
 * or -ENOBUFS: then the stream has to be ended. */
static int watch_stream_notify(WatchStream *stream, int64_t revision,
                               Etcd__WatchResponse *response) {
        Etcd__Header header = serve_header(stream->serve, revision);
        uint8_t *bytes;

        response->header = &header;
        if (grpc_server_call_add_notice(
                    stream->call, protobuf_c_message_get_packed_size(&response->base), &bytes) < 0)
                return -ENOBUFS;
        (void)protobuf_c_message_pack(&response->base, bytes);
        return 0;
}

/* ---- ending a stream */

static void watch_free(ServeWatch *w) {
        store_watch_stop(&w->watch);
        list_remove(&w->node);
        w->stream->n_watches--;
        w->stream->serve->n_watches--;
        free(w);
}

static void watch_stream_free(WatchStream *stream) {
        FOREACH_IN_LIST_SAFE (ServeWatch, w, &stream->watches, node)
                watch_free(w);
        timer_clear(&stream->held);
        timer_clear(&stream->progress);
        free(stream);
}

/* Ends the call and frees the stream. */
static void watch_stream_end(WatchStream *stream, int status) {
        GrpcServerCall *call = stream->call;

        watch_stream_free(stream);
        serve_end(call, status);
}

/* ---- events */

/* The messages for a report. */
typedef struct WatchEvents {
        Arena arena;
        SqliteRows previous; /* the keys' previous values; the messages borrow from them */
        Etcd__Event **list;
        size_t n;
} WatchEvents;

static void watch_events_done(WatchEvents *events) {
        sqlite_rows_done(&events->previous);
        arena_done(&events->arena);
}

static bool watch_wants(const ServeWatch *w, const StoreEvent *event) {
        return event->kind == STORE_EVENT_PUT ? w->wants_puts : w->wants_deletions;
}

/* Adds an event, with the key's previous contents if requested and known. Like etcd, it omits them
 * if they have been compacted. */
static int events_add(WatchEvents *events, const ServeWatch *w, const StoreEvent *event) {
        Etcd__Event *message = serve_allocate(&events->arena, 1, sizeof(*message));
        SqliteRows *previous = &events->previous;
        const size_t n_before = previous->n_kvs;
        int r = 0;

        if (!message)
                return -ENOMEM;

        etcd__event__init(message);
        message->type = event->kind == STORE_EVENT_PUT ? ETCD__EVENT__TYPE__PUT
                                                       : ETCD__EVENT__TYPE__DELETE;
        message->kv = serve_kv(&events->arena, &event->kv);
        if (w->wants_previous)
                r = builtin_previous(w->stream->serve->builtin, &event->kv, previous);
        events->list[events->n++] = message;
        if (r != 0)
                return r;
        if (previous->n_kvs > n_before)
                message->prev_kv = serve_kv(&events->arena, &previous->kvs[n_before]);
        return message->kv && (previous->n_kvs == n_before || message->prev_kv) ? 0 : -ENOMEM;
}

static int events_make(WatchEvents *events, const ServeWatch *w, const StoreWatchReport *report) {
        int r = 0;

        events->list = serve_allocate(&events->arena, report->n_events, sizeof(Etcd__Event *));
        if (!events->list)
                return -ENOMEM;

        for (size_t i = 0; r == 0 && i < report->n_events; i++)
                if (watch_wants(w, &report->events[i]))
                        r = events_add(events, w, &report->events[i]);
        return r;
}

/* How many events, starting with `first`, go into one message. */
static size_t events_fit(const WatchEvents *events, size_t first) {
        size_t n_bytes = 0, i = first;

        while (i < events->n && (i == first || n_bytes < FRAGMENT_BYTES))
                n_bytes += protobuf_c_message_get_packed_size(&events->list[i++]->base);
        return i - first;
}

/* Returns 0, or an error as grpc_server_call_add_message() does. `*ret_n_sent` is the number
 * of events sent. */
static int watch_send(ServeWatch *w, const WatchEvents *events, int64_t revision,
                      size_t *ret_n_sent) {
        size_t first = 0;
        int r = 0;

        while (r == 0 && first < events->n) {
                size_t n = w->takes_fragments ? events_fit(events, first) : events->n;
                Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;

                response.watch_id = w->id;
                response.n_events = n;
                response.events = events->list + first;
                response.fragment = first + n < events->n;
                r = watch_stream_send(w->stream, revision, &response);
                if (r == 0)
                        first += n;
        }
        *ret_n_sent = first;
        return r;
}

/* ---- ending and pausing watches */

/* Frees a watch and reports its end. Returns as watch_stream_notify(). */
static int watch_end(ServeWatch *w, const char *why, int64_t compacted) {
        WatchStream *stream = w->stream;
        Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;

        response.watch_id = w->id;
        response.canceled = true;
        response.cancel_reason = etcd_lend_text(why);
        response.compact_revision = compacted;
        watch_free(w);
        return watch_stream_notify(stream, compacted > 0 ? 0 : watch_stream_revision(stream),
                                   &response);
}

/* Like watch_end(), but if the notice cannot be queued, ends the whole stream and returns false. */
static bool watch_cancel(ServeWatch *w, const char *why, int64_t compacted) {
        WatchStream *stream = w->stream;

        if (watch_end(w, why, compacted) == 0)
                return true;
        watch_stream_end(stream, -ENOBUFS);
        return false;
}

/* Stops the watch until the client has read what was sent. It then resumes from `revision`. */
static void watch_hold(ServeWatch *w, int64_t revision) {
        WatchStream *stream = w->stream;

        store_watch_stop(&w->watch);
        w->held_at = revision;
        if (!timer_is_set(&stream->held))
                timer_set_in(stream->serve->loop, &stream->held, HELD_US);
}

static void watch_on_events(ServeWatch *w, const StoreWatchReport *report) {
        WatchStream *stream = w->stream;
        _cleanup_(watch_events_done) WatchEvents events = { 0 };
        size_t n_sent = 0;
        int r = events_make(&events, w, report);

        if (r == 0)
                r = watch_send(w, &events, sqlite_watch_delivered(&w->watch), &n_sent);
        if (r == 0)
                w->has_sent |= n_sent > 0;
        else if (n_sent > 0)
                (void)watch_cancel(w, "the client does not read its events", 0);
        else if (r == -EMSGSIZE)
                (void)watch_cancel(w, "the events of one revision are too large for a message", 0);
        else if (r == -ENOBUFS)
                watch_hold(w, report->events[0].kv.mod_revision);
        else
                watch_stream_end(stream, r); /* the client resumes from its last event */
}

static void watch_on_report(StoreWatch *watch, const StoreWatchReport *report) {
        ServeWatch *w = container_of(watch, ServeWatch, watch);

        if (report->kind == STORE_WATCH_EVENTS)
                watch_on_events(w, report);
        else
                (void)watch_cancel(w, "", report->revision);
}

static int watch_start(ServeWatch *w, int64_t revision) {
        w->held_at = 0;
        return store_watch_start(w->stream->serve->watched, &w->watch, w->key, w->end, revision,
                                 watch_on_report);
}

void serve_on_watch_drained(GrpcServerCall *call, void *) {
        WatchStream *stream = grpc_server_call_data(call);

        timer_clear(&stream->held);
        FOREACH_IN_LIST (ServeWatch, w, &stream->watches, node) {
                int r = w->held_at > 0 ? watch_start(w, w->held_at) : 0;

                if (r < 0) {
                        watch_stream_end(stream, r);
                        return;
                }
        }
}

static void watch_stream_on_held(LoopTimer *timer) {
        WatchStream *stream = container_of(timer, WatchStream, held);

        FOREACH_IN_LIST_SAFE (ServeWatch, w, &stream->watches, node)
                if (w->held_at > 0 && !watch_cancel(w, "the client does not read its events", 0))
                        return;
}

/* ---- progress */

/* The revision up to which every watch of the stream has sent its events. */
static int64_t watch_stream_progress(const WatchStream *stream) {
        int64_t revision = watch_stream_revision(stream);

        FOREACH_IN_LIST (const ServeWatch, w, &stream->watches, node) {
                int64_t delivered = w->held_at > 0 ? w->held_at - 1
                                                   : sqlite_watch_delivered(&w->watch);

                if (delivered < revision)
                        revision = delivered;
        }
        return revision;
}

static void watch_stream_on_progress(LoopTimer *timer) {
        WatchStream *stream = container_of(timer, WatchStream, progress);

        FOREACH_IN_LIST (ServeWatch, w, &stream->watches, node) {
                Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;

                /* Errors are ignored: a stream that is full needs no notification. */
                response.watch_id = w->id;
                if (w->wants_progress && !w->has_sent && w->held_at == 0)
                        (void)watch_stream_send(stream, sqlite_watch_delivered(&w->watch),
                                                &response);
                w->has_sent = false;
        }
        timer_set_in(stream->serve->loop, timer, PROGRESS_US);
}

static int watch_stream_answer_progress(WatchStream *stream) {
        Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;

        response.watch_id = NO_WATCH;
        return watch_stream_notify(stream, watch_stream_progress(stream), &response);
}

/* ---- requests */

static ServeWatch *watch_stream_find(const WatchStream *stream, int64_t id) {
        FOREACH_IN_LIST (ServeWatch, w, &stream->watches, node)
                if (w->id == id)
                        return w;
        return NULL;
}

/* Why a watch must be refused, or NULL. The first two texts are etcd's. */
static const char *watch_stream_refusal(const WatchStream *stream,
                                        const Etcd__WatchCreateRequest *request) {
        const StoreBytes key = etcd_bytes_of(request->key);
        const StoreBytes end = etcd_bytes_of(request->range_end);

        if (end.n_bytes > 0 && !store_end_is_open(end) && store_bytes_compare(key, end) >= 0)
                return "mvcc: watcher range is empty";
        if (request->watch_id != 0 && watch_stream_find(stream, request->watch_id))
                return "mvcc: duplicate watch ID provided on the WatchStream";
        if (stream->n_watches >= SERVE_STREAM_WATCHES_MAX)
                return "the stream has too many watches";
        if (stream->serve->n_watches >= SERVE_WATCHES_MAX)
                return "there are too many watches";
        return NULL;
}

static ServeWatch *watch_new(WatchStream *stream, const Etcd__WatchCreateRequest *request) {
        /* As in etcd, an empty key means the first possible key. */
        const StoreBytes first = { .data = "", .n_bytes = 1 };
        const StoreBytes key = request->key.len > 0 ? etcd_bytes_of(request->key) : first;
        const StoreBytes end = etcd_bytes_of(request->range_end);
        ServeWatch *w = calloc(1, sizeof(*w) + key.n_bytes + end.n_bytes);

        if (!w)
                return NULL;

        w->stream = stream;
        w->id = request->watch_id;
        w->key = store_bytes_copy((char *)(w + 1), key);
        w->end = store_bytes_copy((char *)(w + 1) + key.n_bytes, end);
        w->wants_puts = w->wants_deletions = true;
        for (size_t i = 0; i < request->n_filters; i++) {
                w->wants_puts &= request->filters[i] != ETCD__WATCH_CREATE_REQUEST__FILTER__NOPUT;
                w->wants_deletions &= request->filters[i] !=
                                      ETCD__WATCH_CREATE_REQUEST__FILTER__NODELETE;
        }
        w->wants_previous = request->prev_kv;
        w->wants_progress = request->progress_notify;
        w->takes_fragments = request->fragment;
        return w;
}

static void watch_give_id(ServeWatch *w) {
        WatchStream *stream = w->stream;

        if (w->id != 0)
                return;
        while (watch_stream_find(stream, stream->next_id))
                stream->next_id++;
        w->id = stream->next_id++;
}

/* Returns 0, or the status with which to end the stream. */
static int watch_stream_create(WatchStream *stream, const Etcd__WatchCreateRequest *request) {
        Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;
        int64_t revision = watch_stream_revision(stream);
        const char *refusal = watch_stream_refusal(stream, request);
        ServeWatch *w;

        response.created = true;
        if (refusal) {
                response.watch_id = NO_WATCH;
                response.canceled = true;
                response.cancel_reason = etcd_lend_text(refusal);
                return watch_stream_notify(stream, revision, &response);
        }

        w = watch_new(stream, request);
        if (!w)
                return -ENOMEM;
        watch_give_id(w);
        list_append(&stream->watches, &w->node);
        stream->n_watches++;
        stream->serve->n_watches++;
        response.watch_id = w->id;
        if (watch_stream_notify(stream, revision, &response) < 0)
                return -ENOBUFS;
        if (w->wants_progress && !timer_is_set(&stream->progress))
                timer_set_in(stream->serve->loop, &stream->progress, PROGRESS_US);
        if (request->start_revision < 0)
                return watch_start(w, 1);
        return watch_start(w, request->start_revision > 0 ? request->start_revision : revision + 1);
}

/* As in etcd, cancelling an unknown watch gets no answer. */
static int watch_stream_cancel(WatchStream *stream, int64_t id) {
        ServeWatch *w = watch_stream_find(stream, id);

        return w ? watch_end(w, "", 0) : 0;
}

static int watch_stream_dispatch(WatchStream *stream, const Etcd__WatchRequest *request) {
        switch (request->request_case) {
        case ETCD__WATCH_REQUEST__REQUEST_CREATE:
                return watch_stream_create(stream, request->create);
        case ETCD__WATCH_REQUEST__REQUEST_CANCEL:
                return watch_stream_cancel(stream, request->cancel->watch_id);
        case ETCD__WATCH_REQUEST__REQUEST_PROGRESS:
                return watch_stream_answer_progress(stream);
        default:
                return 0;
        }
}

static WatchStream *watch_stream_new(Serve *serve, GrpcServerCall *call) {
        WatchStream *stream = calloc(1, sizeof(*stream));

        if (!stream)
                return NULL;

        stream->serve = serve;
        stream->call = call;
        stream->held.fn = watch_stream_on_held;
        stream->progress.fn = watch_stream_on_progress;
        grpc_server_call_set_data(call, stream);
        return stream;
}

void serve_on_watch(GrpcServerCall *call, GrpcMessage *message, void *service) {
        _cleanup_(freep) GrpcMessage *owned = message;
        _cleanup_(arena_done) Arena arena = { .max_bytes = serve_budget_bytes(message, 0) };
        WatchStream *stream = grpc_server_call_data(call);
        ProtobufCMessage *request;
        int r;

        /* Refuse only new streams: an existing one continues once the database file is usable again. */
        if (!stream && !serve_is_usable(service, call))
                return;
        stream = stream ?: watch_stream_new(service, call);
        if (!stream) {
                serve_end(call, -ENOMEM);
                return;
        }

        r = etcd_message_decode(&etcd__watch_request__descriptor, owned, &arena, &request);
        if (r == 0)
                r = watch_stream_dispatch(stream, (const Etcd__WatchRequest *)request);
        if (r != 0)
                watch_stream_end(stream, r);
}

/* As in etcd, the watches also end when the client closes its side of the stream. */
void serve_on_watch_gone(GrpcServerCall *call, void *) {
        watch_stream_free(grpc_server_call_data(call));
}
