/* SPDX-License-Identifier: Apache-2.0 */

/* A probe by TCP or HTTP, at the address where clients find the unit.
 *
 *   connect ──> (send the request ──> read the status ──> read the rest)
 *      └─ fails ──> try 127.0.0.1 and ::1. If the port is not announced, success there is enough;
 *                   if it is announced, success there only explains the failure
 */

#include <arpa/inet.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "programs/health/private.h"
#include "programs/health/reply.h"

static const char loopback[] = "127.0.0.1", loopback6[] = "::1";

static HostAndPort target_of(const Checked *unit) {
        char text[ADDRESS_BYTES];

        (void)address_format(&unit->probe.address.any, text);
        return address_join_port(text, unit->spec.check.port);
}

static bool asks_for_domain(const Checked *unit) {
        char path[PATH_MAX];

        return unit->spec.check.kind == HEALTH_CHECK_HTTP && *unit->spec.check.host &&
               access(check_path(unit->checker->directory, check_domain_folder, unit->name, path),
                      F_OK) == 0;
}

static const char *host_of(const Checked *unit) {
        return *unit->probe.redirect ? unit->probe.redirect : unit->spec.check.host;
}

static void report(Checked *unit, ProbeOutcome outcome, const char *what) {
        const HealthCheck *check = &unit->spec.check;
        char host[128] = "";

        if (asks_for_domain(unit))
                (void)snprintf(host, sizeof(host), " (Host: %.100s)", host_of(unit));
        probe_report(unit, outcome, "%s%s%.100s%s: %s",
                     check->kind == HEALTH_CHECK_HTTP ? "GET http://" : "connect to ",
                     target_of(unit).text, check->argument, host, what);
}

static void end(Checked *unit, ProbeOutcome outcome, const char *what) {
        probe_close(&unit->probe, PROBE_IDLE);
        report(unit, outcome, what);
}

static void end_by_errno(Checked *unit, int error) {
        const bool is_ours = error == EMFILE || error == ENFILE || error == ENOMEM ||
                             error == ENOBUFS || error == EADDRNOTAVAIL || error == EAGAIN;

        end(unit, is_ours ? PROBE_VOID : PROBE_FAILED, strerror(error));
}

/* The reply */

static void connect_first(Checked *unit);

/* An application that sends clients to its canonical name, such as the one with "www.", does so before
 * it does any work. So it is asked again under that name. Returns whether the probe continues. */
static bool follow_redirect(Checked *unit, const ReplyStatus *status, bool has_ended) {
        Probe *probe = &unit->probe;
        int r;

        if (status->code / 100 != 3 || *probe->redirect || !asks_for_domain(unit))
                return false;
        r = reply_find_host(status->text, probe->buffer + probe->n_bytes, unit->spec.check.argument,
                            probe->redirect, sizeof(probe->redirect));
        if (r == -EAGAIN)
                return !has_ended && probe->n_bytes < PROBE_BUFFER_BYTES;
        if (r > 0)
                connect_first(unit);
        return r > 0;
}

static void read_reply(Checked *unit) {
        Probe *probe = &unit->probe;
        const ssize_t n = probe_read(probe);
        char text[CHECK_TEXT_BYTES];
        ReplyStatus status;
        int r;

        if (n == -EAGAIN || (n > 0 && probe->step == PROBE_DRAINING))
                return;
        if (probe->step == PROBE_DRAINING) {
                probe_close(probe, PROBE_IDLE);
                return;
        }
        if (n < 0) {
                end_by_errno(unit, (int)-n);
                return;
        }

        r = probe->buffer ? reply_parse(probe->buffer, probe->n_bytes, &status) : -EAGAIN;
        if (r == 0 && follow_redirect(unit, &status, n == 0))
                return;
        if (r == 0) {
                /* The name of a redirect may be another site's, which the unit rightly refuses. */
                const bool passes = status.code >= 200 &&
                                    status.code < (*probe->redirect ? 500 : 400);

                probe_quote(unit, (size_t)(status.text - probe->buffer),
                            passes ? 0 : status.n_bytes, text);
                free(TAKE(probe->buffer));
                probe->step = PROBE_DRAINING;
                report(unit, passes ? PROBE_PASSED : PROBE_FAILED, text);
        } else if (r != -EAGAIN || probe->n_bytes == PROBE_BUFFER_BYTES)
                end(unit, PROBE_FAILED, "the reply is not HTTP");
        else if (n == 0)
                end(unit, PROBE_FAILED, "the connection was closed without a reply");
}

/* One send() is enough: the buffer of a new socket has room for the whole request. */
static void send_request(Checked *unit) {
        _cleanup_(buf_done) Buf request = buf_make((size_t)64 * HEALTH_CHECK_MAX_BYTES);
        Probe *probe = &unit->probe;
        const bool is_for_domain = asks_for_domain(unit);
        const HostAndPort target = target_of(unit);
        int r = buf_printf(&request,
                           "GET %s HTTP/1.1\r\nHost: %s\r\n%sUser-Agent: fleet-health\r\n"
                           "Accept: */*\r\nConnection: close\r\n\r\n",
                           unit->spec.check.argument, is_for_domain ? host_of(unit) : target.text,
                           is_for_domain ? "X-Forwarded-Proto: https\r\n" : "");

        if (r == 0 && send(probe->fd, request.data, request.n_bytes, MSG_NOSIGNAL) < 0)
                r = -errno;
        if (r == 0)
                r = loop_io_watch(unit->checker->loop, &probe->io, probe->fd, LOOP_READ);
        probe->step = PROBE_READING;
        if (r < 0)
                end_by_errno(unit, -r);
}

/* The connection */

/* Is the process stopped, as by SIGSTOP? The kernel would still accept connections for it. */
static bool is_stopped(Checked *unit) {
        if (unit->main_pid > 0 && unit->spec.container && unit->container_pid == 0)
                unit->container_pid = process_find_child(unit->main_pid) ?: unit->main_pid;
        return process_state(unit->container_pid ?: unit->main_pid) == 'T';
}

static void on_connected(Checked *unit) {
        Probe *probe = &unit->probe;

        if (probe->step != PROBE_CONNECTING && unit->spec.check.place == HEALTH_CHECK_ANNOUNCED)
                end(unit, PROBE_FAILED,
                    "it answers on the loopback, but not at this address, which is the one that is announced; let it listen here");
        else if (unit->spec.check.kind == HEALTH_CHECK_HTTP)
                send_request(unit);
        else if (is_stopped(unit))
                end(unit, PROBE_FAILED, "its main process is stopped, and accepts nothing");
        else
                end(unit, PROBE_PASSED, "connected");
}

static void on_ready(LoopIo *io);

static int connect_to(Checked *unit, const Address *address, ProbeStep step) {
        Probe *probe = &unit->probe;

        probe_close(probe, step);
        probe->fd = socket(address->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (probe->fd < 0 ||
            (connect(probe->fd, &address->any, address_size(address)) < 0 && errno != EINPROGRESS))
                return -errno;
        probe->io.fn = on_ready;
        return loop_io_watch(unit->checker->loop, &probe->io, probe->fd, LOOP_WRITE);
}

static void on_refused(Checked *unit, int error) {
        const HealthCheck *check = &unit->spec.check;
        Probe *probe = &unit->probe;

        if (probe->step == PROBE_CONNECTING)
                probe->error = error;
        while (check->place != HEALTH_CHECK_CONTAINER &&
               probe->step != PROBE_CONNECTING_LOOPBACK6) {
                const bool is_first = probe->step == PROBE_CONNECTING;
                const AddressList local = address_list_parse(is_first ? loopback : loopback6,
                                                             check->port);

                probe->step = is_first ? PROBE_CONNECTING_LOOPBACK : PROBE_CONNECTING_LOOPBACK6;
                if (!address_is_same(&probe->address, local.items) &&
                    connect_to(unit, local.items, probe->step) == 0)
                        return;
        }
        end_by_errno(unit, probe->error);
}

/* Also detects a socket that is connected to itself. That can happen if nothing listens on a local
 * port, and the kernel chooses the same port as the source. */
static int connection_error(int fd) {
        Address own = { 0 }, peer = { 0 };
        int error = 0;

        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &(socklen_t){ sizeof(error) });
        if (error == 0 && getsockname(fd, &own.any, &(socklen_t){ sizeof(own) }) == 0 &&
            getpeername(fd, &peer.any, &(socklen_t){ sizeof(peer) }) == 0 &&
            address_is_same(&own, &peer))
                return ECONNREFUSED;
        return error;
}

static void on_ready(LoopIo *io) {
        Checked *unit = container_of(io, Checked, probe.io);
        int error;

        if (unit->probe.step == PROBE_READING || unit->probe.step == PROBE_DRAINING) {
                read_reply(unit);
                return;
        }
        error = connection_error(unit->probe.fd);
        if (error != 0)
                on_refused(unit, error);
        else
                on_connected(unit);
}

/* The address is read again for each probe, since it may change. */
static AddressList find_address(const Checked *unit) {
        const HealthCheck *check = &unit->spec.check;
        const bool is_container = check->place == HEALTH_CHECK_CONTAINER;
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];

        if (*check->address)
                return address_list_parse(check->address, check->port);
        if (is_container)
                (void)check_path(unit->checker->runtime, "addresses/", unit->name, path);
        else
                (void)check_path(unit->checker->directory, "", check_address_name, path);
        if (file_read(path, (size_t)2 * ADDRESS_BYTES, &text, NULL) == 0)
                return address_list_parse(text_trim(text), check->port);
        return address_list_parse(is_container ? "" : loopback, check->port);
}

static void connect_first(Checked *unit) {
        const int r = connect_to(unit, &unit->probe.address, PROBE_CONNECTING);

        if (r < 0)
                on_refused(unit, -r);
}

void network_begin(Checked *unit) {
        const AddressList found = find_address(unit);

        if (found.n_items == 0) {
                probe_close(&unit->probe, PROBE_IDLE);
                probe_report(unit, PROBE_VOID, "the address to connect to is not known");
                return;
        }
        unit->probe.address = found.items[0];
        *unit->probe.redirect = '\0';
        connect_first(unit);
}

void network_expire(Checked *unit, uint64_t waited_ms) {
        char text[64];

        (void)snprintf(text, sizeof(text), "no answer within %.1f s", (double)waited_ms / 1000);
        end(unit, PROBE_TIMED_OUT, text);
}
