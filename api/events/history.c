/* SPDX-License-Identifier: Apache-2.0 */

/* GET history: the most recent matching events, by the time of their end, a page at a time.
 *
 *   head and leader -> the leader's machine -> the indexes -> rounds of batches -> the reply
 *
 * The batches are read from the newest backwards, until no older batch can have an event for this
 * page. A round reads few batches, so that decoding does not hold up the loop, and keeps only a
 * page's worth of events. All reads use one revision, which the page token carries; the daemon
 * keeps nothing between two pages. */

#include "api/api-private.h"
#include "api/events/query.h"
#include "api/scope.h"
#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "lib/model/level.h"

enum {
        READ_INDEXES = 512,
        ROUND_BYTES = 96 * 1024,
        PAGE_BYTES = 512 * 1024, /* a page ends with the event that reaches this */
        /* Only a history that fleet did not write can have more batches. */
        BATCHES_MAX = 4 * HISTORY_BATCHES_MAX,
};

typedef struct Batch {
        uint64_t last_ms, n_bytes;
        char number[HISTORY_NUMBER_BYTES];
} Batch;

typedef struct Match {
        HistoryPosition position;
        size_t n_bytes; /* as JSON; 0 = not measured yet */
        Event event;
} Match;

typedef struct HistoryCall {
        ApiCall call;
        HistoryRequest request;
        HistoryPage page;
        Batch *batches; /* owned: the batches to read, the latest first */
        size_t n_batches, n_read;
        HistoryPosition at; /* the position in the batch that is being decoded */
        Match *matches;     /* owned; after a round, the latest first */
        size_t n_matches;
        bool has_more;         /* a match did not fit into the page... */
        HistoryPosition floor; /* the latest match that did not fit, if has_more */
} HistoryCall;

static HistoryCall *history_of(ApiCall *call) {
        return container_of(call, HistoryCall, call);
}

static void history_done(ApiCall *call) {
        HistoryCall *history = history_of(call);

        history_request_done(&history->request);
        history_page_done(&history->page);
        for (size_t i = 0; i < history->n_matches; i++)
                event_done(&history->matches[i].event);
        free(history->matches);
        free(history->batches);
}

static bool is_before(const HistoryPosition *a, const HistoryPosition *b) {
        if (a->end_ms != b->end_ms)
                return a->end_ms < b->end_ms;
        if (a->revision != b->revision)
                return a->revision < b->revision;
        return a->batch != b->batch ? a->batch < b->batch : a->line < b->line;
}

static int compare_matches(const void *a, const void *b) {
        const HistoryPosition *x = &((const Match *)a)->position,
                              *y = &((const Match *)b)->position;

        return is_before(x, y) - is_before(y, x);
}

static int compare_batches(const void *a, const void *b) {
        const Batch *x = a, *y = b;

        return (x->last_ms < y->last_ms) - (x->last_ms > y->last_ms);
}

static int on_event(Event *event, void *userdata) {
        HistoryCall *history = userdata;
        HistoryPosition *at = &history->at;
        Match *match;

        if (!api_call_sees_event(&history->call, event) ||
            !history_query_matches(&history->request.query, event))
                return 0;
        *at = (HistoryPosition){ history_event_end_ms(event), event->revision, at->batch,
                                 at->line + 1 };
        if ((history->request.revision > 0 && !is_before(at, &history->request.before)) ||
            (history->has_more && is_before(at, &history->floor)))
                return 0;

        match = ARRAY_APPEND(history->matches, history->n_matches);
        if (!match)
                return -ENOMEM;
        *match = (Match){ *at, .event = *event };
        *event = (Event){ 0 };
        return 0;
}

/* Sort the matches, and drop those that do not fit into the page. */
static int trim(HistoryCall *history) {
        size_t n = 0, n_bytes = 0;

        ARRAY_SORT(history->matches, history->n_matches, compare_matches);
        while (n < history->n_matches && n < history->request.query.limit && n_bytes < PAGE_BYTES) {
                _cleanup_(buf_done) Buf json = buf_make(API_REPLY_MAX_BYTES);
                Match *match = &history->matches[n++];
                int r = match->n_bytes > 0 ? 0 : event_encode(&match->event, &json);

                if (r < 0)
                        return r;
                match->n_bytes = match->n_bytes ?: json.n_bytes;
                n_bytes += match->n_bytes;
        }
        if (n < history->n_matches) {
                history->has_more = true;
                history->floor = history->matches[n].position;
        }
        while (history->n_matches > n)
                event_done(&history->matches[--history->n_matches].event);
        return 0;
}

static int reply(HistoryCall *history) {
        const size_t n = history->n_matches;
        HistoryPage *page = &history->page;

        if (history->has_more)
                page->next_token = history_request_token(history->call.revision,
                                                         &history->matches[n - 1].position);
        if ((history->has_more && !page->next_token) ||
            (n > 0 && ARRAY_RESERVE(page->events, n) < 0))
                return -ENOMEM;
        for (size_t i = 0; i < n; i++)
                page->events[i] = history->matches[i].event;
        page->n_events = n;
        history->n_matches = 0;
        page->revision = (uint64_t)history->call.revision;
        return api_call_reply_value(&history->call, &history_page_schema, page);
}

/* The i-th batch of the current round, whose batches are the last ones before index `n_read`. */
static const Batch *batch_of(ApiCall *call, size_t i) {
        const HistoryCall *history = history_of(call);

        return &history->batches[history->n_read - call->fetch.n_items + i];
}

static void batch_range(ApiCall *call, size_t i, RegistryRange *range) {
        range->key = (RecordKey){ RECORD_BATCH, .unit = batch_of(call, i)->number };
}

static int batch_take(ApiCall *call, size_t i, const RegistryPage *page) {
        HistoryCall *history = history_of(call);
        char needle[HISTORY_NEEDLE_BYTES];

        if (page->n_records == 0 || page->records->is_bad)
                return 0;
        history->at = (HistoryPosition){ .batch = history_number_parse(batch_of(call, i)->number) };
        return history_batch_read(page->records->text, page->records->n_text_bytes,
                                  history_request_needle(&history->request, needle), on_event,
                                  history);
}

static bool needs_next_batch(const HistoryCall *history) {
        return history->n_read < history->n_batches &&
               (!history->has_more ||
                history->batches[history->n_read].last_ms >= history->floor.end_ms);
}

static int read_batches(ApiCall *call) {
        HistoryCall *history = history_of(call);
        uint64_t n_bytes = 0;
        size_t n = 0;
        int r = trim(history);

        for (; n < API_FETCH_MAX && n_bytes < ROUND_BYTES && needs_next_batch(history); n++)
                n_bytes += history->batches[history->n_read++].n_bytes;
        if (r < 0)
                return r;
        if (n > 0)
                return api_call_fetch(call, n, batch_range, batch_take, read_batches);
        return reply(history);
}

static int take_index(ApiCall *call, const Record *record) {
        HistoryCall *history = history_of(call);
        const bool is_open = history_number_parse(record->key.unit) == HISTORY_OPEN_BATCH;
        HistoryIndexRecord index = record->index;
        Batch *batch;

        if (record->is_bad) /* unknown contents: assume any time and a large size */
                index = (HistoryIndexRecord){ .last_ms = UINT64_MAX, .n_bytes = ROUND_BYTES };
        else if (is_open) /* the open batch may have a gap that has not ended */
                index.last_ms = UINT64_MAX;
        if (!history_request_needs(&history->request, &index) || history->n_batches == BATCHES_MAX)
                return 0;

        batch = ARRAY_APPEND(history->batches, history->n_batches);
        if (!batch)
                return -ENOMEM;
        *batch = (Batch){ index.last_ms, index.n_bytes };
        memcpy(batch->number, record->key.unit, sizeof(batch->number));
        return 0;
}

static int on_indexes(ApiCall *call) {
        HistoryCall *history = history_of(call);

        ARRAY_SORT(history->batches, history->n_batches, compare_batches);
        return read_batches(call);
}

static int read_indexes(ApiCall *call) {
        const RegistryRange range = { .key.kind = RECORD_INDEX, .limit = READ_INDEXES };

        return api_call_scan(call, (ApiScan){ range, take_index, on_indexes });
}

static int on_leader(ApiCall *call, const Record *record) {
        static const char no_leader[] =
                "the latest events may not be recorded yet: the cluster has no leader";

        if ((!record || record->is_bad) && !(history_of(call)->page.warning = strdup(no_leader)))
                return -ENOMEM;
        return read_indexes(call);
}

static int on_head(ApiCall *call, const RegistryPage *page) {
        const uint64_t base = (uint64_t)registry_base(call->api->registry);
        const uint64_t recorded = page->n_records > 0 ? page->records->head.revision : 0;
        HistoryCall *history = history_of(call);

        history->page.first_ms = page->n_records > 0 ? page->records->head.since_ms : 0;
        if (recorded > base && recorded - base <= (uint64_t)page->revision)
                history->page.recorded = recorded - base;
        return api_call_get(call, (RecordKey){ RECORD_LEADER }, on_leader);
}

static int history_start(ApiCall *call) {
        HistoryRequest *request = &history_of(call)->request;
        Diag diag = { 0 };
        int r = history_request_parse(http_exchange_query(call->exchange), request, &diag);

        call->revision = request->revision;
        if (r == -EINVAL)
                return api_call_error(call, 400, "%s", diag.message);
        if (r < 0)
                return r;
        if (call->revision > 0)
                return read_indexes(call);
        return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_HEAD }, on_head);
}

const ApiHandler api_history = { history_start, sizeof(HistoryCall), .done = history_done,
                                 .is_consistent = true };
