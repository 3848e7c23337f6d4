/* SPDX-License-Identifier: Apache-2.0 */

/* The first line is a query of GET history, and the second an event. Neither an index nor the search for
 * text may hide an event that matches. */

#include "api/events/query.h"
#include "tests/fuzz/fuzz.h"

static int on_event(Event *, void *) {
        return 1;
}

static void require_found(const HistoryRequest *request, const Event *event) {
        char names[2 * HISTORY_FILTER_BYTES + 1], needle[HISTORY_NEEDLE_BYTES];
        const HistoryIndexRecord index = { event->at_ms, history_event_end_ms(event),
                                           .names = names, .has_gap = event->kind == EVENT_GAP };
        _cleanup_(buf_done) Buf line = buf_make(SIZE_MAX / 2);
        HistoryFilter filter = { 0 };

        history_filter_add(&filter, event);
        history_filter_print(&filter, names);
        fuzz_require(request->revision > 0 || history_request_needs(request, &index),
                     "its batch is read");
        fuzz_require(event_encode(event, &line) == 0 &&
                             history_batch_read(line.data, line.n_bytes,
                                                history_request_needle(request, needle), on_event,
                                                NULL) == 1,
                     "its line is decoded");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        _cleanup_(freep) char *text = fuzz_string(data, n_bytes);
        _cleanup_(history_request_done) HistoryRequest request = { 0 };
        _cleanup_(event_done) Event event = { 0 };
        char *json = text;
        Diag diag = { 0 };

        if (history_request_parse(strsep(&json, "\n"), &request, &diag) < 0) {
                fuzz_require(diag.message[0], "what is refused has a reason");
                return 0;
        }
        fuzz_require(request.query.limit > 0 && request.query.limit <= HISTORY_PAGE_EVENTS_MAX,
                     "a page has a limit");
        if (json && event_decode(json, strlen(json), &event, NULL) == 0 &&
            event.kind != EVENT_UNKNOWN && history_query_matches(&request.query, &event))
                require_found(&request, &event);
        return 0;
}
