/* SPDX-License-Identifier: Apache-2.0 */

/* Requests are HTTP/1.0, so an answer has no chunks, and ends with its connection. */

#include "programs/monitor/daemon.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/model/entity/event.h"

enum { HEAD_MAX_BYTES = 16 * 1024, SEND_S = 5 };

/* Returns a connection on which the request has been sent, or a negative errno. */
static int ask(const char *method, const char *path, const Buf *body, unsigned timeout_s) {
        const struct sockaddr_un address = { AF_UNIX, "/run/fleet.sock" };
        const struct timeval timeout = { .tv_sec = timeout_s };
        _cleanup_(buf_done) Buf head = buf_make(HEAD_MAX_BYTES);
        const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        int r;

        if (fd < 0)
                return -errno;
        r = buf_printf(
                &head,
                "%s /fleet/v1/%s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n",
                method, path, body->n_bytes);
        if (setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout)) < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout)) < 0 ||
            connect(fd, (const struct sockaddr *)&address, sizeof(address)) < 0)
                r = -errno;
        r = r ?: file_write_all(fd, head.data, head.n_bytes);
        r = r ?: file_write_all(fd, body->data, body->n_bytes);
        if (r < 0)
                close(fd);
        return r < 0 ? r : fd;
}

static int exchange(const char *method, const char *path, const Buf *body, unsigned timeout_s,
                    Buf *answer) {
        _cleanup_(fd_closep) const int fd = ask(method, path, body, timeout_s);
        const int r = fd < 0 ? fd : buf_append_fd(answer, fd);

        if (r < 0)
                return r == -EAGAIN ? -ETIMEDOUT : r;
        if (answer->n_bytes < sizeof("HTTP/1.0 200") || !begins_with(answer->data, "HTTP/1."))
                return -ECONNRESET;
        return (int)strtol(answer->data + strlen("HTTP/1.0 "), NULL, 10);
}

int daemon_get(const char *path, unsigned timeout_s, const Schema *schema, void *ret_value) {
        _cleanup_(buf_done) Buf answer = buf_make(RECORD_MAX_BYTES);
        const int status = exchange("GET", path, &(Buf){ 0 }, timeout_s, &answer);
        const char *body;

        if (status != 200)
                return status;
        body = strstr(answer.data, "\r\n\r\n") ?: "";
        return schema_decode(schema, body, strlen(body), ret_value, NULL) ?: status;
}

int daemon_put(const char *path, unsigned timeout_s, const Schema *schema, const void *value) {
        _cleanup_(buf_done) Buf body = buf_make(RECORD_MAX_BYTES),
                                answer = buf_make(HEAD_MAX_BYTES);

        return schema_append(schema, value, &body)
                       ?: exchange("PUT", path, &body, timeout_s, &answer);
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
                events->fd = ask("GET", "events?follow=true", &(Buf){ 0 }, SEND_S);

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
