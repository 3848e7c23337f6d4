/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/monitor/daemon.h"

#include <poll.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/local-http.h"
#include "lib/model/entity/event.h"

constexpr uint64_t SEND_US = 5 * US_PER_S;

int daemon_get(const char *path, unsigned timeout_s, const Schema *schema, void *ret_value) {
        _cleanup_(buf_done) Buf body = buf_make(RECORD_MAX_BYTES);
        const int status = local_http_call(
                &(LocalRequest){ "GET", path, (uint64_t)timeout_s * US_PER_S }, &body);

        if (status != 200)
                return status;
        return schema_decode(schema, body.data, body.n_bytes, ret_value, NULL) ?: status;
}

int daemon_put(const char *path, unsigned timeout_s, const Schema *schema, const void *value) {
        _cleanup_(buf_done) Buf body = buf_make(RECORD_MAX_BYTES);
        const int r = schema_append(schema, value, &body);
        const LocalRequest request = { "PUT", path, (uint64_t)timeout_s * US_PER_S, body.data };

        return r ?: local_http_call(&request, NULL);
}

/* The lines of the answer's head, and those that were too long, do not decode. */
static void take_line(Events *events) {
        _cleanup_(event_done) Event event = { 0 };

        if (events->line.n_bytes > 0 &&
            event_decode(events->line.data, events->line.n_bytes, &event, NULL) == 0 &&
            event.kind == EVENT_REBOOTING)
                events->reboot_us = env_system_us();
        buf_clear(&events->line);
}

void events_follow(Events *events, uint64_t until_us) {
        if (events->fd < 0)
                events->fd = local_http_send(
                        &(LocalRequest){ "GET", "events?follow=true", SEND_US });

        for (uint64_t now_us; (now_us = env_system_us()) < until_us;) {
                char bytes[4096];
                ssize_t n;

                /* poll() ignores a negative descriptor. */
                if (poll(&(struct pollfd){ .fd = events->fd, .events = POLLIN }, 1,
                         (int)((until_us - now_us) / US_PER_MS) + 1) <= 0)
                        continue;
                n = read(events->fd, bytes, sizeof(bytes));
                for (ssize_t i = 0; i < n; i++)
                        if (bytes[i] == '\n')
                                take_line(events);
                        else
                                (void)buf_append(&events->line, &bytes[i], 1);
                if (n <= 0) {
                        close(events->fd);
                        events->fd = -1;
                }
        }
}
