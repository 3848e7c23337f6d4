/* SPDX-License-Identifier: Apache-2.0 */

/* GET events (docs/reference/api.md): the store's history as lines of JSON.
 *
 *       SEEKING -> [LISTING] -> PAUSED <-> WATCHING
 *                      \__________\___________\______-> ENDING
 *
 * SEEKING finds the revision to begin at, before the reply begins. After that, lines are gathered in
 * `lines`, and on_turn() sends them. Only when the connection has accepted all of them does it read the
 * next page, or resume the watch: what a slow client has not read yet stays in the store.
 *
 * Any store error ends the reply. The client then asks again from its last revision, here or on another
 * machine. That fails if the revision has been compacted. So "marks", lines with only a revision, keep
 * the client close to the store's revision, which in a shared etcd also rises without any event.
 *
 * A limited role gets the events of its units, and of the machines that they name. If a commit adds a
 * unit or a machine, its lines are dropped: the stream pauses, reads what is new, and takes the commit
 * again. */

#include <inttypes.h>

#include "api/api-private.h"
#include "api/events/query.h"
#include "api/scope.h"
#include "lib/registry/changes.h"
#include "lib/store/space.h"

enum {
        EVENTS_PAGE_KEYS = 2000,
        EVENTS_PIECE_BYTES = 64 * 1024,
        EVENTS_PAUSE_BYTES = 256 * 1024, /* above this size of `lines`, the watch is paused */
        /* Replaces EVENTS_PAUSE_BYTES while the client keeps up, because after each pause the store
 * must resend the rest of its response. */
        EVENTS_BURST_BYTES = 8 * 1024 * 1024,
        EVENTS_LINES_MAX_BYTES = 16 * 1024 * 1024, /* a burst, plus the largest commit */
};
/* Silence after an event until a mark follows it. */
constexpr uint64_t EVENTS_SETTLE_US = 100 * US_PER_MS;
constexpr uint64_t EVENTS_QUIET_US = 4 * US_PER_S; /* a watch reports any change within this time */

static const RecordKind listed_kinds[] = { RECORD_MACHINE,   RECORD_LEADER, RECORD_PAUSE,
                                           RECORD_OPERATION, RECORD_UNIT,   RECORD_PLACEMENT,
                                           RECORD_JOB,       RECORD_STATE };

/* What the stream of a limited role keeps. */
typedef struct EventsLimit {
        Buf held;         /* the lines of the current commit */
        bool is_outdated; /* the scope must be read again */
        StrList untold;   /* machines of the scope that must be listed before further events */
        StrList former;   /* units that were in the scope: their end is still reported */
} EventsLimit;

typedef struct EventsCall {
        ApiCall call;
        EventsQuery query;
        enum {
                EVENTS_SEEKING,
                EVENTS_LISTING,
                EVENTS_PAUSED,
                EVENTS_WATCHING,
                EVENTS_ENDING
        } state;
        int64_t asked_at; /* the store's revision when the request came */
        int64_t revision; /* the last revision in the lines; SEEKING: oldest known to exist */
        int64_t too_old;  /* SEEKING: the newest revision that is compacted or not wanted */
        int64_t probed;   /* SEEKING: the revision being read */
        int64_t marked;   /* the revision of the last mark */
        int64_t quiet_at; /* the store's revision at the last heartbeat; 0 = a commit came since */
        /* When the store confirmed that no record was written after `revision`; 0 = it has not. */
        uint64_t quiet_us;
        bool is_present;        /* EVENT_PRESENT has been sent */
        uint64_t n_connections; /* count_connections() when the request arrived */
        size_t i_kind;          /* LISTING: index into listed_kinds */
        char *last_key;         /* LISTING: last key of the previous page; owned, or NULL */
        Buf lines;
        size_t n_sent_bytes; /* how much of `lines` has been sent */
        bool is_sending;     /* the connection has not taken the last piece yet */
        EventsLimit limit;
        RegistryChanges changes;
        LoopDeferred turn;
        LoopDeferred taken;
        LoopTimer heartbeat;
} EventsCall;

static Loop *events_loop(const EventsCall *events) {
        return api_call_loop(&events->call);
}

static uint64_t count_connections(const Api *api) {
        return store_stats(registry_store(api->registry)).n_connections;
}

/* Ends the reply after the lines that are gathered. */
static void events_end(EventsCall *events) {
        events->state = EVENTS_ENDING;
        loop_defer(events_loop(events), &events->turn);
}

static int limit_note_machine(EventsCall *events, const char *machine) {
        StrList *machines = &events->call.scope.machines;
        int r;

        if (!machine || api_call_sees_machine(&events->call, machine))
                return 0;
        r = strlist_add(machines, machine) ?: strlist_add(&events->limit.untold, machine);
        strlist_sort(machines);
        return r;
}

static int limit_append(EventsCall *events, const Event *event, Buf *lines) {
        _cleanup_(buf_done) Buf line = buf_make(EVENTS_LINES_MAX_BYTES);
        const bool is_end = event->kind == EVENT_DESTROYED || event->kind == EVENT_REMOVED;

        if (!api_call_sees_event(&events->call, event) &&
            !(is_end && strlist_has(&events->limit.former, event->unit)))
                return 0;
        return limit_note_machine(events, event->machine)
                       ?: limit_note_machine(events, event->from)
                       ?: api_call_encode(&events->call, &event_schema, event, &line)
                       ?: buf_printf(lines, "%s\n", line.data);
}

static bool limit_is_behind(const EventsLimit *limit) {
        return limit->is_outdated || limit->untold.n_items > 0;
}

static int events_append(EventsCall *events, const Event *event, Buf *lines) {
        if (api_call_is_confined(&events->call))
                return limit_append(events, event, lines);
        return event_encode(event, lines) ?: buf_append(lines, "\n", 1);
}

static void events_add_to(EventsCall *events, const Event *event, Buf *lines) {
        if (event->kind == EVENT_UNKNOWN || events->state == EVENTS_ENDING)
                return;
        /* End the reply on a reconnection: the watch would not notice a restored store. */
        if (count_connections(events->call.api) != events->n_connections ||
            events_append(events, event, lines) < 0)
                events_end(events);
        else
                loop_defer(events_loop(events), &events->turn);
}

static void events_add(EventsCall *events, const Event *event) {
        events_add_to(events, event, &events->lines);
}

static void events_mark(EventsCall *events, EventKind kind) {
        const StoreSpace space = store_space(registry_store(events->call.api->registry));

        events->marked = events->revision;
        events_add(events, &(Event){ .kind = kind,
                                     .revision = (uint64_t)events->revision,
                                     .is_limited = api_call_is_confined(&events->call),
                                     .is_store_full = space.is_full });
}

static void events_reach_present(EventsCall *events) {
        if (events->is_present)
                return;
        events->is_present = true;
        events_mark(events, EVENT_PRESENT);
        if (!events->query.follows)
                events_end(events);
}

/* Watching */

static void on_record(RegistryChanges *changes, const Record *record) {
        EventsCall *events = container_of(changes, EventsCall, changes);
        Event event = event_of_record(record);

        events->limit.is_outdated |= api_call_scope_is_outdated(&events->call, record);
        if (event_is_repeated(record))
                return;
        if (record->mod_revision > events->asked_at)
                event.at_ms = api_call_wall_us(&events->call) / US_PER_MS;
        events_add_to(events, &event,
                      api_call_is_confined(&events->call) ? &events->limit.held : &events->lines);
}

/* Passes the lines of a commit on. Returns false if the commit must be taken again. */
static bool limit_commit(EventsCall *events) {
        _cleanup_(buf_done) Buf held = events->limit.held;

        events->limit.held = buf_make(EVENTS_LINES_MAX_BYTES);
        if (events->state != EVENTS_WATCHING)
                return true;
        if (limit_is_behind(&events->limit))
                events->state = EVENTS_PAUSED;
        else if (held.n_bytes == 0 || buf_append(&events->lines, held.data, held.n_bytes) == 0)
                return true;
        else
                events->state = EVENTS_ENDING;
        loop_defer(events_loop(events), &events->turn);
        return false;
}

static void on_commit(RegistryChanges *changes, int64_t revision) {
        EventsCall *events = container_of(changes, EventsCall, changes);
        size_t max_bytes = events->is_sending ? EVENTS_PAUSE_BYTES : EVENTS_BURST_BYTES;

        if (!limit_commit(events)) {
                registry_changes_stop(changes);
                return;
        }
        events->revision = revision;
        events->quiet_at = 0;
        if (revision >= events->asked_at)
                events_reach_present(events);
        if (events->state == EVENTS_WATCHING && events->lines.n_bytes > max_bytes)
                events->state = EVENTS_PAUSED;
        if (events->state != EVENTS_WATCHING)
                registry_changes_stop(changes);
}

static void on_end(RegistryChanges *changes) {
        events_end(container_of(changes, EventsCall, changes));
}

static void events_watch(EventsCall *events) {
        static const RegistryChangesFns fns = { on_record, on_commit, on_end };

        events->state = EVENTS_WATCHING;
        events_mark(events, EVENT_MARK);
        if (events->revision >= events->asked_at)
                events_reach_present(events);
        if (registry_changes_start(events->call.api->registry, &events->changes, events->revision,
                                   &fns) < 0)
                events_end(events);
}

static int on_compared(ApiCall *call, int status) {
        EventsCall *events = container_of(call, EventsCall, call);

        if (status != 0)
                return 0;
        events->quiet_us = loop_now_us(events_loop(events));
        events_reach_present(events);
        return 0;
}

/* Tests, with a transaction that writes nothing, whether fleet's records have changed since `revision`.
 * A silent watch can lag behind because etcd is slow with a long history, or because the latest
 * revisions belong to other users of etcd and will never be delivered. */
static int events_compare(EventsCall *events) {
        static const RecordKind kinds[] = { RECORD_MACHINE, RECORD_PLACEMENT, RECORD_REMOVED,
                                            RECORD_STATE, RECORD_UNIT };
        ApiCall *call = &events->call;

        registry_write_begin(&call->write, call->api->registry);
        for (size_t i = 0; i < ELEMENTSOF(kinds); i++)
                registry_write_if_unchanged_since(&call->write, (RecordKey){ .kind = kinds[i] }, "",
                                                  "\xff", events->revision);
        return api_call_write(call, on_compared);
}

/* Reads an arbitrary key, to learn whether `revision` still exists; or with 0, the current revision. */
static int events_probe(EventsCall *events, int64_t revision, ApiReadStep then) {
        const RegistryRange range = { .key = { .kind = RECORD_LEADER },
                                      .revision = revision,
                                      .keys_only = true };

        events->probed = revision;
        return api_call_read(&events->call, &range, then);
}

static int on_quiet(ApiCall *call, const RegistryPage *page) {
        EventsCall *events = container_of(call, EventsCall, call);

        loop_defer(events_loop(events), &events->turn); /* limit_catch_up() waits for this read */
        events->quiet_at = page->revision;
        events->quiet_us = 0;
        if (events->quiet_at > events->revision && !registry_write_is_pending(&call->write))
                return events_compare(events);
        return 0;
}

/* Nothing was sent for a while. Tells the client that nothing has happened, if that is known: a watch
 * may stay silent after a reconnection (REGISTRY_REFRESH_US). */
static void on_heartbeat(LoopTimer *timer) {
        EventsCall *events = container_of(timer, EventsCall, heartbeat);
        const Api *api = events->call.api;

        if (!api->is_available || count_connections(api) != events->n_connections) {
                events_end(events);
                return;
        }
        if (events->state != EVENTS_WATCHING)
                return;

        /* The comparison does not see deletions, but the watch would have reported them by now. */
        if (events->quiet_at > events->revision && events->quiet_us > 0 &&
            loop_now_us(events_loop(events)) - events->quiet_us > EVENTS_QUIET_US)
                events->revision = events->quiet_at;
        events_mark(events, EVENT_MARK);
        if (registry_write_is_pending(&events->call.write) ||
            registry_read_is_pending(&events->call.read))
                return;
        if (events->is_present)
                api_call_proceed(&events->call, events_probe(events, 0, on_quiet));
        else
                api_call_proceed(&events->call, events_compare(events));
}

/* Listing */

static int on_page(ApiCall *call, const RegistryPage *page) {
        EventsCall *events = container_of(call, EventsCall, call);

        for (size_t i = 0; i < page->n_records; i++) {
                Event event = event_of_record(&page->records[i]);

                event.is_listed = true;
                events_add(events, &event);
        }

        free(TAKE(events->last_key));
        if (!page->more)
                events->i_kind++;
        else if (!(events->last_key = api_key_text(&page->records[page->n_records - 1].key)))
                events_end(events);
        loop_defer(events_loop(events), &events->turn);
        return 0;
}

static void events_list(EventsCall *events) {
        const RegistryRange range = { .key = { .kind = listed_kinds[events->i_kind] },
                                      .after = events->last_key,
                                      .revision = events->revision,
                                      .limit = EVENTS_PAGE_KEYS };

        api_call_proceed(&events->call, api_call_read(&events->call, &range, on_page));
}

static int limit_on_scope(ApiCall *call) {
        EventsCall *events = container_of(call, EventsCall, call);

        events->limit.is_outdated = false;
        loop_defer(events_loop(events), &events->turn);
        return 0;
}

static int limit_on_machine(ApiCall *call, const RegistryPage *page) {
        EventsCall *events = container_of(call, EventsCall, call);
        StrList *untold = &events->limit.untold;

        free(untold->items[--untold->n_items]);
        if (page->n_records > 0) {
                Event event = event_of_record(page->records);

                event.is_listed = true;
                events_add(events, &event);
        }
        loop_defer(events_loop(events), &events->turn);
        return 0;
}

/* Reads the scope again, or else one of the machines that the client does not know yet. */
static int limit_catch_up(EventsCall *events) {
        EventsLimit *limit = &events->limit;
        ApiCall *call = &events->call;

        if (registry_read_is_pending(&call->read))
                return 0;
        if (!limit->is_outdated)
                return api_call_read(
                        call,
                        &(RegistryRange){
                                { RECORD_MACHINE, limit->untold.items[limit->untold.n_items - 1] },
                                .revision = events->revision },
                        limit_on_machine);
        for (size_t i = 0; i < call->scope.units.n_items; i++)
                if (strlist_add_once(&limit->former, call->scope.units.items[i]) < 0)
                        return -ENOMEM;
        return api_call_read_scope(call, limit_on_scope);
}

/* Sending */

static void events_finish(EventsCall *events) {
        http_reply_end(TAKE(events->call.exchange));
        api_call_cancel(&events->call);
}

static void events_send(EventsCall *events) {
        size_t n_left = events->lines.n_bytes - events->n_sent_bytes;
        size_t n_bytes = n_left < EVENTS_PIECE_BYTES ? n_left : EVENTS_PIECE_BYTES;

        if (http_reply_piece(events->call.exchange, events->lines.data + events->n_sent_bytes,
                             n_bytes) < 0) {
                events_finish(events);
                return;
        }
        events->is_sending = true;
        events->n_sent_bytes += n_bytes;
        if (n_bytes == n_left) {
                buf_done(&events->lines);
                events->n_sent_bytes = 0;
        }
        timer_set_in(events_loop(events), &events->heartbeat,
                     events->is_present && events->marked < events->revision
                             ? EVENTS_SETTLE_US
                             : (uint64_t)EVENTS_HEARTBEAT_S * US_PER_S);
}

static void on_turn(LoopDeferred *deferred) {
        EventsCall *events = container_of(deferred, EventsCall, turn);

        if (events->is_sending ||
            (events->state == EVENTS_LISTING && registry_read_is_pending(&events->call.read)))
                return;
        if (events->lines.n_bytes > 0)
                events_send(events);
        else if (events->state == EVENTS_ENDING)
                events_finish(events);
        else if (events->state == EVENTS_LISTING && events->i_kind < ELEMENTSOF(listed_kinds))
                events_list(events);
        else if (events->state != EVENTS_WATCHING && limit_is_behind(&events->limit))
                api_call_proceed(&events->call, limit_catch_up(events));
        else if (events->state != EVENTS_WATCHING)
                events_watch(events);
}

static void on_taken(LoopDeferred *deferred) {
        EventsCall *events = container_of(deferred, EventsCall, taken);

        events->is_sending = false;
        on_turn(&events->turn);
}

/* Seeking */

static int events_begin(EventsCall *events) {
        ApiCall *call = &events->call;

        if (events->query.after > 0 && events->query.after != events->revision)
                return api_call_error(call, 410,
                                      "revision %" PRId64
                                      " is not in the store's history, which reaches from %" PRId64
                                      " to %" PRId64,
                                      events->query.after, events->revision, events->asked_at);
        if (!events->query.lists && strlist_copy(&call->scope.machines, &events->limit.untold) < 0)
                return -ENOMEM;
        api_call_begin_lines(call);
        http_reply_when_taken(call->exchange, &events->taken);
        events->state = events->query.lists ? EVENTS_LISTING : EVENTS_PAUSED;
        loop_defer(events_loop(events), &events->turn);
        return 0;
}

static int on_probed(ApiCall *call, const RegistryPage *page);

/* Bisects for the oldest wanted revision that is not compacted; the store does not report it. */
static int events_seek(EventsCall *events) {
        int64_t distance = events->revision - events->too_old;

        if (distance > 1)
                return events_probe(events, events->too_old + distance / 2, on_probed);
        return events_begin(events);
}

static int on_probed(ApiCall *call, const RegistryPage *page) {
        EventsCall *events = container_of(call, EventsCall, call);

        events->revision = page->revision;
        return events_seek(events);
}

static int on_now(ApiCall *call, const RegistryPage *page) {
        EventsCall *events = container_of(call, EventsCall, call);
        int64_t wanted = events->query.after > 0 ? events->query.after
                                                 : page->revision - events->query.back;

        if (wanted < 1 || wanted > page->revision)
                wanted = 1;
        events->asked_at = events->revision = page->revision;
        events->too_old = wanted - 1;
        events->n_connections = count_connections(call->api);
        return events_probe(events, wanted, on_probed);
}

/* Life cycle */

static int events_fail(ApiCall *call, int status) {
        EventsCall *events = container_of(call, EventsCall, call);

        if (events->state != EVENTS_SEEKING) {
                events_end(events);
                return 0;
        }
        if (status == REGISTRY_E_COMPACTED) {
                events->too_old = events->probed;
                return events_seek(events);
        }
        return api_call_give_up(call, status);
}

static void events_stop(ApiCall *call) {
        EventsCall *events = container_of(call, EventsCall, call);

        registry_changes_stop(&events->changes);
        loop_defer_cancel(&events->turn);
        loop_defer_cancel(&events->taken);
        timer_clear(&events->heartbeat);
}

static void events_done(ApiCall *call) {
        EventsCall *events = container_of(call, EventsCall, call);

        free(events->last_key);
        buf_done(&events->lines);
        buf_done(&events->limit.held);
        strlist_done(&events->limit.untold);
        strlist_done(&events->limit.former);
        call->api->n_event_streams--;
}

static int events_start(ApiCall *call) {
        EventsCall *events = container_of(call, EventsCall, call);
        const unsigned n_others = call->api->n_event_streams++; /* until events_done() */
        Diag diag = { 0 };

        events->lines = buf_make(EVENTS_LINES_MAX_BYTES);
        events->limit.held = buf_make(EVENTS_LINES_MAX_BYTES);
        events->turn.fn = on_turn;
        events->taken.fn = on_taken;
        events->heartbeat.fn = on_heartbeat;
        if (events_query_parse(http_exchange_query(call->exchange), &events->query, &diag) < 0)
                return api_call_error(call, 400, "%s", diag.message);
        if (n_others >= api_share(call->exchange, API_EVENT_STREAMS_MAX))
                return api_call_error(call, 503,
                                      "%d clients read events here already: ask another machine",
                                      API_EVENT_STREAMS_MAX);
        return events_probe(events, 0, on_now);
}

const ApiHandler api_events = { events_start, sizeof(EventsCall), .cancel = events_stop,
                                .done = events_done, .fail = events_fail };
