/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The parameters of GET events and GET history (docs/reference/api.md). Pure. */

#include "lib/base/diag.h"
#include "lib/model/entity/history.h"
#include "lib/model/record/event.h"

/* Parse the text after '?' of GET events, which may be NULL. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int events_query_parse(const char *text, EventsQuery *ret_query, Diag *diag);

/* Read a parameter that is a positive number. If it is absent, `*number` is unchanged. Returns 0, or
 * -EINVAL with the message "<name> must be <what>"; `what` may be NULL for a default text. */
[[nodiscard]] int events_parameter(const char *query, const char *name, const char *what,
                                   uint64_t *number, Diag *diag);

/* The place of an event in the order of the reply. The last two members make it unique. */
typedef struct HistoryPosition {
        uint64_t end_ms, revision;
        uint64_t batch, line;
} HistoryPosition;

/* The parameters of GET history. It must not be moved, since `query` points to the lists. */
typedef struct HistoryRequest {
        HistoryQuery query; /* its `limit` is always set */
        StrList units, machines, authors;
        int64_t revision;       /* from nextPageToken; 0 = this is the first page */
        HistoryPosition before; /* from nextPageToken: the previous page's last event */
} HistoryRequest;

/* Parse the text after '?', which may be NULL, into a zeroed request. The caller calls
 * history_request_done(), even after an error. Returns 0, -ENOMEM, or -EINVAL with a message. */
[[nodiscard]] int history_request_parse(const char *text, HistoryRequest *request, Diag *diag);
void history_request_done(HistoryRequest *request);

/* The token of the page that follows this position. The caller frees it; NULL if out of memory. */
char *history_request_token(int64_t revision, const HistoryPosition *last);

/* May the batch with this index have events for the request? */
bool history_request_needs(const HistoryRequest *request, const HistoryIndexRecord *index);

enum { HISTORY_NEEDLE_BYTES = 256 /* with the NUL */ };

/* Write a substring (maybe empty) that every matching event's line contains. Returns `text`. */
const char *history_request_needle(const HistoryRequest *request,
                                   char text[static HISTORY_NEEDLE_BYTES]);
