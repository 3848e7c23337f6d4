/* SPDX-License-Identifier: Apache-2.0 */

/* Watches share one Watch stream, which is opened for the first watch and then kept. Background watches
 * (`is_background`) share a second stream: etcd can take many seconds to send a long history, and sends
 * nothing else on that stream meanwhile.
 *
 *       UNSENT --sent--> CREATING --created--> ON --canceled--> gone, or UNSENT for a fresh token
 *          ^                |                  |
 *          +------- the stream was lost -------+
 *
 * Each watch has an identifier of our own that is never reused, because etcd may send events of a
 * cancelled watch after confirming the cancellation. A stopped watch is removed at once, and messages
 * for unknown identifiers are dropped. The exception is a watch that etcd has not confirmed yet: it
 * stays as a ghost without a StoreWatch. etcd confirms in order and refuses with the identifier -1, so
 * a refusal belongs to the first watch that is CREATING.
 *
 * After a lost stream, a watch resumes from watch->next_revision. Events advance that revision, and so
 * do the progress notifications that etcd sends to a quiet watch, by default every ten minutes:
 * otherwise it would fall behind a compaction. The client never requests a notification, because etcd
 * before 3.4.25 does not keep the answer in order with the events.
 *
 * Fragments are kept undecoded until the last one arrives, so that all events of a revision are in one
 * report. When they exceed ETCD_FRAGMENTS_FLUSH_BYTES, everything but the last revision is reported
 * early. A single revision above GRPC_MESSAGE_MAX_BYTES cannot be reported whole and is reported as a
 * compaction instead: either way the caller has to list again. */

#include <assert.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/etcd/outcome.h"
#include "lib/etcd/private.h"

struct EtcdWatch {
        StoreWatch *watch; /* borrowed; NULL if it was stopped before etcd confirmed it */
        int64_t id;        /* >= 1 */
        enum {
                WATCH_UNSENT,
                WATCH_CREATING,
                WATCH_ON,
        } state;
        unsigned token_number; /* identifies the token that its stream was started with */
        uint64_t refused_us; /* time of the first refusal since etcd last confirmed it; 0 = none */
        bool is_denied;      /* the denial is still to be reported */
        List fragments;      /* owned GrpcMessages, each with events */
        size_t n_fragment_bytes; /* memory used by all fragments */
        size_t n_key;            /* length of the key, at the start of `bytes` */
        size_t n_end;            /* length of the end, which follows the key */
        char bytes[];
};

/* Takes ownership of the message. */
static void watch_add_fragment(EtcdWatch *w, GrpcMessage *message) {
        list_append(&w->fragments, &message->node);
        w->n_fragment_bytes += sizeof *message + message->n_bytes;
}

/* Drops the fragments before `kept`; NULL = all. */
static void watch_drop_fragments(EtcdWatch *w, const GrpcMessage *kept) {
        FOREACH_IN_LIST_SAFE (GrpcMessage, message, &w->fragments, node) {
                if (message == kept)
                        break;
                list_remove(&message->node);
                w->n_fragment_bytes -= sizeof *message + message->n_bytes;
                free(message);
        }
}

/* The watches of a stream are kept in an array that is ordered by identifier. */

static bool is_before(const void *item, const void *id) {
        return (*(EtcdWatch *const *)item)->id < *(const int64_t *)id;
}

/* The index of the first watch whose identifier is at least `id`. */
static size_t watches_index(const EtcdWatches *watches, int64_t id) {
        return sorted_position(&id, watches->items, watches->n_items, sizeof(EtcdWatch *),
                               is_before);
}

static EtcdWatch *watches_find(const EtcdWatches *watches, int64_t id) {
        size_t i = watches_index(watches, id);

        return i < watches->n_items && watches->items[i]->id == id ? watches->items[i] : NULL;
}

static EtcdWatch *watches_first_creating(const EtcdWatches *watches) {
        for (size_t i = 0; i < watches->n_items; i++)
                if (watches->items[i]->state == WATCH_CREATING)
                        return watches->items[i];
        return NULL;
}

static void watches_remove(EtcdWatches *watches, EtcdWatch *w) {
        size_t i = watches_index(watches, w->id);

        assert(watches->items[i] == w);

        ARRAY_REMOVE(watches->items, watches->n_items, i);
        watch_drop_fragments(w, NULL);
        free(w);

        if (watches->n_items == 0)
                free(TAKE(watches->items));
}

/* Marks every watch as unsent, and removes stopped watches that only awaited their confirmation. */
static void watches_requeue(EtcdWatches *watches) {
        timer_clear(&watches->created);
        for (size_t i = watches->n_items; i-- > 0;) {
                EtcdWatch *w = watches->items[i];

                w->state = WATCH_UNSENT;
                watch_drop_fragments(w, NULL);
                if (!w->watch)
                        watches_remove(watches, w);
        }
}

/* Reports. */

/* Ends a watch with a report. `w` is freed. */
static void watch_end_with(EtcdWatch *w, int kind, int64_t revision) {
        w->state = WATCH_UNSENT; /* etcd has ended it: nothing to cancel */
        store_watch_report(w->watch, &(StoreWatchReport){ .kind = kind, .revision = revision });
}

static void watch_report(EtcdWatch *w, const StoreEvent *events, size_t n_events) {
        if (n_events > 0)
                store_watch_report(w->watch, &(StoreWatchReport){ .kind = STORE_WATCH_EVENTS,
                                                                  .events = events,
                                                                  .n_events = n_events });
}

/* The decoded events of all fragments. */
typedef struct Reassembly {
        Arena arena;
        StoreEvent *events; /* owned */
        size_t n_events;
        size_t n_before_last;           /* number of events before those of the last revision */
        const GrpcMessage *last_begins; /* the fragment in which the last revision begins */
} Reassembly;

static void reassembly_done(Reassembly *whole) {
        free(whole->events);
        arena_done(&whole->arena);
}

static int watch_reassemble(EtcdWatch *w, Reassembly *whole) {
        int64_t revision = 0;

        FOREACH_IN_LIST (GrpcMessage, fragment, &w->fragments, node) {
                EtcdWatchReply reply;
                int r = etcd_decode_watch(fragment, &whole->arena, &reply);

                if (r < 0)
                        return r;
                if (ARRAY_RESERVE(whole->events, whole->n_events + reply.n_events) < 0)
                        return -ENOMEM;
                FOREACH_IN_ARRAY (const StoreEvent, event, reply.events, reply.n_events) {
                        if (event->kv.mod_revision != revision) {
                                whole->n_before_last = whole->n_events;
                                whole->last_begins = fragment;
                        }
                        revision = event->kv.mod_revision;
                        whole->events[whole->n_events++] = *event;
                }
        }
        return 0;
}

/* Reports every revision received so far except the last, which may be incomplete. */
static int watch_flush_whole_revisions(EtcdWatch *w) {
        _cleanup_(reassembly_done) Reassembly whole = { 0 };
        int r = watch_reassemble(w, &whole);

        if (r < 0)
                return r;

        if (whole.n_before_last == 0 && w->n_fragment_bytes > GRPC_MESSAGE_MAX_BYTES) {
                /* The revision is too large to report. Keep the state, so that stopping the watch also
                 * cancels it in etcd. */
                store_watch_report(w->watch, &(StoreWatchReport){
                                                     .kind = STORE_WATCH_COMPACTED,
                                                     .revision = whole.events[0].kv.mod_revision });
                return 0;
        }

        /* The first fragment kept may have events that are reported now; lib/store drops repeats. */
        watch_drop_fragments(w, whole.last_begins);
        watch_report(w, whole.events, whole.n_before_last);
        return 0;
}

static int watch_on_fragment(EtcdWatch *w, GrpcMessage *message) {
        size_t before = w->n_fragment_bytes / ETCD_FRAGMENTS_FLUSH_BYTES;

        watch_add_fragment(w, message);
        if (w->n_fragment_bytes / ETCD_FRAGMENTS_FLUSH_BYTES > before)
                return watch_flush_whole_revisions(w);
        return 0;
}

static int watch_on_last_fragment(EtcdWatch *w, GrpcMessage *message) {
        _cleanup_(reassembly_done) Reassembly whole = { 0 };
        int r;

        watch_add_fragment(w, message);
        r = watch_reassemble(w, &whole);
        watch_drop_fragments(w, NULL);
        if (r < 0)
                return r;

        watch_report(w, whole.events, whole.n_events);
        return 0;
}

/* Incoming messages. */

static void watches_rearm(EtcdWatches *watches) {
        watches->creating_since_us = loop_now_us(watches->etcd->store.loop);
        if (watches_first_creating(watches))
                timer_set_in(watches->etcd->store.loop, &watches->created,
                             watches->created_timeout_us);
        else
                timer_clear(&watches->created);
}

/* A watch was refused. Is it worth retrying with a fresh token? After the first refusal, always. After
 * later ones, only if the token has been replaced or may have expired, and only for
 * ETCD_CREATED_TIMEOUT_US. */
static bool watch_wants_token(const EtcdStore *etcd, EtcdWatch *w) {
        uint64_t now_us = loop_now_us(etcd->store.loop);

        if (!etcd->access.username)
                return false;
        if (w->refused_us == 0) {
                w->refused_us = now_us > 0 ? now_us : 1;
                return true;
        }
        return etcd_login_has_other_token(etcd, w->token_number) &&
               now_us - w->refused_us < ETCD_CREATED_TIMEOUT_US;
}

static void watches_on_canceled(EtcdStore *etcd, EtcdWatch *w, const EtcdWatchReply *reply) {
        if (reply->compact_revision > 0) {
                watch_end_with(w, STORE_WATCH_COMPACTED, reply->compact_revision);
        } else if (!reply->created) {
                /* etcd has cancelled a running watch although we did not ask it to. */
                etcd_link_suspect(etcd, "it ended a watch");
        } else if (watch_wants_token(etcd, w)) {
                /* etcd 3.4 gives the same answer for an expired token and for a forbidden key. */
                w->state = WATCH_UNSENT;
                etcd_link_reauthenticate(etcd, w->token_number);
                if (etcd_link_is_ready(etcd))
                        etcd_watches_on_ready(etcd); /* a newer token is here already */
        } else {
                watch_end_with(w, STORE_WATCH_DENIED, 0);
        }
}

/* etcd has sent all events up to this revision. */
static void watch_on_progress(EtcdWatch *w, int64_t revision) {
        if (w->state == WATCH_ON && list_is_empty(&w->fragments) &&
            revision >= w->watch->next_revision && revision < INT64_MAX)
                w->watch->next_revision = revision + 1;
}

/* Takes ownership of the message if it keeps it. */
static int watches_take(EtcdWatches *watches, GrpcMessage **message) {
        _cleanup_(arena_done) Arena arena = { 0 };
        EtcdWatchReply reply;
        EtcdWatch *w;
        int r;

        r = etcd_decode_watch(*message, &arena, &reply);
        if (r < 0)
                return r;

        w = watches_find(watches, reply.watch_id);
        if (!w && reply.created)
                w = watches_first_creating(watches);
        if (!w)
                return 0;

        if (reply.created) { /* confirmed or refused */
                w->state = WATCH_ON;
                watches_rearm(watches);
                if (!reply.canceled)
                        w->refused_us = 0;
        }
        if (!w->watch) { /* already stopped; kept only until etcd confirms it */
                if (reply.created)
                        watches_remove(watches, w);
                return 0;
        }
        if (reply.canceled) {
                watches_on_canceled(watches->etcd, w, &reply);
                return 0;
        }

        if (reply.n_events == 0 && !reply.created && !reply.is_fragment)
                watch_on_progress(w, reply.revision);
        if (reply.n_events == 0)
                return 0;
        if (reply.is_fragment)
                return watch_on_fragment(w, TAKE(*message));
        if (!list_is_empty(&w->fragments))
                return watch_on_last_fragment(w, TAKE(*message));
        watch_report(w, reply.events, reply.n_events);
        return 0;
}

static void watches_on_message(GrpcCall *call, GrpcMessage *message) {
        EtcdWatches *watches = container_of(call, EtcdWatches, stream);
        EtcdStore *etcd = watches->etcd;

        /* Ignore messages once the link has failed: their events could skip past lost ones. */
        if (etcd_link_is_ready(etcd) && watches_take(watches, &message) < 0)
                etcd_link_suspect(etcd, "it sent a watch message that cannot be read");
        free(message);
}

static void watches_deny(EtcdWatches *watches) {
        for (size_t i = 0; i < watches->n_items; i++)
                watches->items[i]->is_denied = watches->items[i]->watch;

        /* The callback may add or remove any watch, so start over after each report. */
        for (size_t i = 0; i < watches->n_items;) {
                EtcdWatch *w = watches->items[i++];

                if (w->is_denied) {
                        watch_end_with(w, STORE_WATCH_DENIED, 0);
                        i = 0;
                }
        }
}

void etcd_watches_on_denied(EtcdStore *etcd) {
        watches_deny(&etcd->watches);
        watches_deny(&etcd->background);
}

static void watches_on_ended(GrpcCall *call, const GrpcStatus *status) {
        EtcdWatches *watches = container_of(call, EtcdWatches, stream);
        EtcdStore *etcd = watches->etcd;
        bool wants_token = false;
        unsigned token_number = 0;

        grpc_call_done(call);
        watches_requeue(watches);

        if (status->code == GRPC_OK || etcd_status_blames_member(status, UINT64_MAX)) {
                /* Forget earlier refusals: by the next connection, the token may have expired. */
                for (size_t i = 0; i < watches->n_items; i++)
                        watches->items[i]->refused_us = 0;
                etcd_link_suspect(etcd, status->code == GRPC_OK ? "it ended the watches"
                                                                : status->message);
                return;
        }

        for (size_t i = 0; i < watches->n_items && etcd_status_wants_token(status); i++) {
                wants_token |= watch_wants_token(etcd, watches->items[i]);
                token_number = watches->items[i]->token_number;
        }
        if (wants_token)
                etcd_link_reauthenticate(etcd, token_number);
        else if (etcd_outcome(status, false, 0) == STORE_E_DENIED)
                watches_deny(watches);
        else
                etcd_link_suspect(etcd, status->message);
}

static void watches_on_created_timeout(LoopTimer *timer) {
        EtcdWatches *watches = container_of(timer, EtcdWatches, created);
        EtcdStore *etcd = watches->etcd;

        if (etcd_link_tolerates_delay(etcd, watches->creating_since_us, ETCD_CREATED_TIMEOUT_US,
                                      false))
                timer_set_in(etcd->store.loop, timer, ETCD_CREATED_TIMEOUT_US);
        else
                etcd_link_suspect(etcd, "it did not confirm a watch in time");
}

static const GrpcCallVtable watches_vtable = {
        .message = watches_on_message,
        .ended = watches_on_ended,
};

void etcd_watches_init(EtcdStore *etcd) {
        etcd->watches = etcd->background =
                (EtcdWatches){ .etcd = etcd, .created.fn = watches_on_created_timeout };
        etcd->watches.created_timeout_us = ETCD_CREATED_TIMEOUT_US;
        etcd->background.created_timeout_us = ETCD_BACKGROUND_TIMEOUT_US;
}

static EtcdWatches *watches_of(const StoreWatch *watch) {
        EtcdStore *etcd = etcd_of(watch->store);

        return watch->is_background ? &etcd->background : &etcd->watches;
}

/* Sending. */

static int watch_send(EtcdWatches *watches, EtcdWatch *w) {
        int r = etcd_link_open_stream(watches->etcd, &watches->stream, &watches_vtable,
                                      "/etcdserverpb.Watch/Watch");

        if (r == 0)
                r = etcd_encode_watch_create(
                        &watches->stream, w->id, (StoreBytes){ w->bytes, w->n_key },
                        (StoreBytes){ w->bytes + w->n_key, w->n_end }, w->watch->next_revision);
        if (r < 0)
                return r;

        w->state = WATCH_CREATING;
        w->token_number = watches->etcd->login.token_number;
        grpc_call_send(&watches->stream);
        etcd_link_on_sent(watches->etcd);
        if (!timer_is_set(&watches->created))
                watches_rearm(watches);
        return 0;
}

static void watches_send(EtcdWatches *watches) {
        for (size_t i = 0; i < watches->n_items; i++)
                if (watches->items[i]->state == WATCH_UNSENT &&
                    watch_send(watches, watches->items[i]) < 0) {
                        etcd_link_suspect(watches->etcd, "the watches could not be sent");
                        return;
                }
}

void etcd_watches_on_ready(EtcdStore *etcd) {
        watches_send(&etcd->watches);
        if (etcd_link_is_ready(etcd))
                watches_send(&etcd->background);
}

int etcd_watches_start(StoreWatch *watch, StoreBytes key, StoreBytes end) {
        EtcdStore *etcd = etcd_of(watch->store);
        EtcdWatches *watches = watches_of(watch);
        EtcdWatch *w;

        if (ARRAY_RESERVE(watches->items, watches->n_items + 1) < 0)
                return -ENOMEM;

        w = calloc(1, sizeof *w + key.n_bytes + end.n_bytes);
        if (!w)
                return -ENOMEM;

        w->watch = watch;
        w->id = ++watches->last_id;
        w->n_key = key.n_bytes;
        w->n_end = end.n_bytes;
        if (key.n_bytes > 0)
                memcpy(w->bytes, key.data, key.n_bytes);
        if (end.n_bytes > 0)
                memcpy(w->bytes + key.n_bytes, end.data, end.n_bytes);
        watches->items[watches->n_items++] = w;
        watch->backend = w;

        etcd_link_use(etcd);
        if (etcd_link_is_ready(etcd) && watch_send(watches, w) < 0)
                etcd_link_suspect(etcd, "a watch could not be sent");
        return 0;
}

void etcd_watches_stop(StoreWatch *watch) {
        EtcdWatches *watches = watches_of(watch);
        EtcdWatch *w = watch->backend;

        watch->backend = NULL;
        w->watch = NULL;
        if (w->state != WATCH_UNSENT && grpc_call_is_running(&watches->stream)) {
                /* If there is no memory for the cancellation, events keep arriving and are dropped
                 * until the stream ends. */
                if (etcd_encode_watch_cancel(&watches->stream, w->id) == 0)
                        grpc_call_send(&watches->stream);
        }

        if (w->state == WATCH_CREATING)
                watch_drop_fragments(w, NULL); /* the watch stays until etcd confirms it */
        else
                watches_remove(watches, w);
}

static void watches_restart(EtcdWatches *watches) {
        grpc_call_done(&watches->stream);
        watches_requeue(watches);
}

void etcd_watches_restart(EtcdStore *etcd) {
        watches_restart(&etcd->watches);
        watches_restart(&etcd->background);
}

static void watches_close(EtcdWatches *watches) {
        watches_restart(watches);
        while (watches->n_items > 0)
                store_watch_stop(watches->items[watches->n_items - 1]->watch);
}

void etcd_watches_close(EtcdStore *etcd) {
        watches_close(&etcd->watches);
        watches_close(&etcd->background);
}
