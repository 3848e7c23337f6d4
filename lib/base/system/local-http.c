/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/local-http.h"

#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/number.h"
#include "lib/base/system/file.h"
#include "lib/base/system/unix-socket.h"
#include "lib/base/text.h"

static int error_of(int error) {
        return error == -EAGAIN ? -ETIMEDOUT : error;
}

int local_http_send(const LocalRequest *request) {
        const char *json = request->json ?: "", *path = request->socket ?: "/run/fleet.sock";
        _cleanup_(freep) char *text = text_format(
                "%s /fleet/v1/%s HTTP/1.0\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                request->method, request->path, strlen(json), json);
        const int fd = text ? unix_socket_connect(path, request->timeout_us) : -ENOMEM;

        for (const char *rest = text; fd >= 0 && *rest;) {
                const ssize_t n = send(fd, rest, strlen(rest), MSG_NOSIGNAL);

                if (n < 0 && errno != EINTR) {
                        const int r = error_of(-errno);

                        (void)close(fd);
                        return r;
                }
                rest += n > 0 ? n : 0;
        }
        return error_of(fd);
}

int local_http_receive(int fd, Buf *body) {
        char line[sizeof("HTTP/1.0 200")] = "";
        const char *end;
        uint64_t status;
        int r;

        if (recv(fd, line, sizeof(line) - 1, MSG_WAITALL) < 0)
                return error_of(-errno);
        if (!begins_with(line, "HTTP/1.") ||
            number_parse_within(line + strlen("HTTP/1.0 "), 200, 599, &status) < 0)
                return -ECONNRESET;
        if (!body)
                return (int)status;

        buf_clear(body);
        r = buf_append_fd(body, fd);
        if (r < 0)
                return error_of(r);
        end = strstr(body->data ?: "", "\r\n\r\n");
        if (!end)
                return -ECONNRESET;
        end += strlen("\r\n\r\n");
        body->n_bytes -= (size_t)(end - body->data);
        memmove(body->data, end, body->n_bytes + 1);
        return (int)status;
}

int local_http_call(const LocalRequest *request, Buf *body) {
        _cleanup_(fd_closep) const int fd = local_http_send(request);

        return fd < 0 ? fd : local_http_receive(fd, body);
}
