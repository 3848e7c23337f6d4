/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/client/usage.h"

#include "fleetctl/client/api.h"

typedef struct Reading {
        HttpStream stream;
        HttpRequest request;
        int (*on_tick)(void *userdata);
        void *userdata;
} Reading;

static int reading_on_bytes(HttpStream *stream, const char *bytes, size_t n_bytes) {
        return buf_append(&container_of(stream, Reading, stream)->request.reply, bytes, n_bytes);
}

static int reading_on_tick(HttpStream *stream) {
        const Reading *reading = container_of(stream, Reading, stream);

        return reading->on_tick(reading->userdata);
}

int client_measure(Client *client, int (*on_tick)(void *userdata), void *userdata,
                   Usages *ret_usages, Diag *diag) {
        Reading reading = { { reading_on_bytes, reading_on_tick },
                            { .method = "GET", .path = "/fleet/v1/memory", .is_slow = true },
                            on_tick,
                            userdata };
        int r = http_stream(client->http, &reading.request, &reading.stream, diag);

        if (r == 0)
                r = reading.request.status == HTTP_STATUS_NOT_FOUND
                            ? feature_unsupported(FEATURE_MEMORY, diag)
                            : api_reply_check(&reading.request, diag);
        if (r == 0)
                r = API_DECODE(usages_decode, &reading.request, ret_usages, diag);
        usages_sort(ret_usages);
        buf_done(&reading.request.reply);
        return r;
}
