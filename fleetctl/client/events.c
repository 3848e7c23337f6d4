/* SPDX-License-Identifier: Apache-2.0 */

/* Reads one reply of GET events (docs/reference/api.md). */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/client/api.h"
#include "lib/base/env.h"

enum {
        LINE_MAX_BYTES = 2 * RECORD_MAX_BYTES,
        SILENCE_S = 3 * EVENTS_HEARTBEAT_S,
};

typedef struct EventsReply {
        HttpRequest request;
        ClientListener *listener; /* borrowed */
        Buf line;
        uint64_t heard_us; /* when the last bytes arrived; 0 = none yet */
        Diag *diag;        /* borrowed */
} EventsReply;

static int on_line(Buf *line) {
        EventsReply *reply = container_of(line, EventsReply, line);
        _cleanup_(event_done) Event event = { 0 };
        int r;

        if (line->n_bytes == 0)
                return 0;
        r = event_decode(line->data, line->n_bytes, &event, reply->diag);
        if (r < 0)
                return api_not_understood(&reply->request, r, reply->diag);
        return event.kind == EVENT_UNKNOWN ? 0 : reply->listener->on_event(reply->listener, &event);
}

static int on_bytes(void *userdata, const char *bytes, size_t n_bytes) {
        EventsReply *reply = userdata;
        int r = lines_split(&reply->line, bytes, n_bytes, on_line);

        reply->heard_us = env_system_us();
        return r;
}

static int on_tick(void *userdata) {
        EventsReply *reply = userdata;

        if (reply->heard_us > 0 &&
            env_system_us() - reply->heard_us > (uint64_t)SILENCE_S * US_PER_S)
                return diag_set(reply->diag, -EHOSTUNREACH, "fleetd has been silent for %d s",
                                SILENCE_S);
        return reply->listener->on_tick(reply->listener);
}

static int reply_check(const HttpRequest *request, Diag *diag) {
        const ApiRefusal refusal = api_refusal(request);
        int r = api_reply_check(request, diag);

        /* Omit the "googleapi:" prefix of fleet 1.0: the message may have to fit on one line of top. */
        if (*refusal.message)
                diag_set(diag, r, "%s%s", refusal.message, refusal.advice);
        return request->status == HTTP_STATUS_GONE ? -ESTALE : r;
}

int api_read_events(Client *client, const EventsQuery *query, ClientListener *listener,
                    Diag *diag) {
        char path[128], start[32] = "";
        EventsReply reply = { .request = { "GET", path, .on_bytes = on_bytes, .on_tick = on_tick,
                                           .userdata = &reply },
                              .listener = listener,
                              .line = buf_make(LINE_MAX_BYTES),
                              .diag = diag };
        int r;

        if (query->after > 0)
                (void)snprintf(start, sizeof(start), "&after=%" PRId64, query->after);
        else if (query->back > 0)
                (void)snprintf(start, sizeof(start), "&back=%" PRId64, query->back);
        (void)snprintf(path, sizeof(path), "/fleet/v1/events?follow=%s&list=%s%s",
                       query->follows ? "true" : "false", query->lists ? "true" : "false", start);

        r = http_run(client->http, &reply.request, 1, diag);
        if (r == 0)
                r = reply_check(&reply.request, diag);
        buf_done(&reply.request.reply);
        buf_done(&reply.line);
        return r;
}
