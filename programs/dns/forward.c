/* SPDX-License-Identifier: Apache-2.0 */

/* A server that fails, refuses or is silent is followed by the next. One that is merely slow may still
 * answer after that. An error counts only if no other reply can come.
 *
 * The order never changes, since the first server may know names that the others do not. One that was
 * silent is still asked first, but for a while the next follows almost at once. */

#include "programs/dns/forward.h"

#include <arpa/nameser_compat.h>
#include <sys/socket.h>
#include <unistd.h>

enum {
        STEP_MAX_US = 1500 * US_PER_MS, /* until the next server is asked */
        SILENT_STEP_US = 100 * US_PER_MS,
        SILENT_US = 10 * US_PER_S,
        LAST_MIN_US = 5 * US_PER_S, /* after the last one was asked */
};

static bool is_last(const Forward *forward) {
        return forward->n_asked == forward->servers.n_items;
}

/* The servers that were asked, and may yet reply. */
static size_t count_awaited(const Forward *forward) {
        size_t n = 0;

        for (size_t i = 0; i < forward->n_asked; i++)
                n += forward->attempts[i].io.event != NULL;
        return n;
}

static void attempt_stop(ForwardAttempt *attempt) {
        const int fd = attempt->io.event ? attempt->io.fd : -1;

        loop_io_stop(&attempt->io);
        if (fd >= 0)
                (void)close(fd);
        frame_done(&attempt->frame);
}

void forward_stop(Forward *forward) {
        for (size_t i = 0; i < forward->n_asked; i++)
                attempt_stop(&forward->attempts[i]);
        timer_clear(&forward->deadline);
}

/* Takes over the descriptor, and closes it on failure. */
static int watch(ForwardAttempt *attempt, int fd, unsigned events) {
        const int r = loop_io_watch(attempt->forward->loop, &attempt->io, fd, events);

        if (r < 0)
                (void)close(fd);
        return r;
}

static int ask(ForwardAttempt *attempt, const Address *server) {
        const Forward *forward = attempt->forward;
        const int type = forward->is_tcp ? SOCK_STREAM : SOCK_DGRAM;
        Frame *frame = &attempt->frame;
        int fd, r;

        r = frame_set(frame, forward->question->bytes, forward->question->n_bytes);
        if (r < 0)
                return r;
        env_random_bytes(loop_env(forward->loop), &attempt->id, sizeof(attempt->id));
        ns_put16(attempt->id, frame->message);

        fd = socket(server->any.sa_family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd < 0)
                return -errno;
        r = watch(attempt, fd, forward->is_tcp ? LOOP_WRITE : LOOP_READ);
        if (r < 0)
                return r;
        if (connect(fd, &server->any, address_size(server)) < 0 && errno != EINPROGRESS)
                return -errno;
        return forward->is_tcp || send(fd, frame->message, frame->n_bytes, 0) >= 0 ? 0 : -errno;
}

/* Of the server that was asked most recently. */
static uint64_t *silent_until_us(const Forward *forward) {
        return &forward->upstream->silent_until_us[forward->n_asked - 1];
}

/* All servers are asked before the client gives up. */
static uint64_t wait_us(const Forward *forward) {
        const uint64_t timeout_us = (uint64_t)forward->servers.timeout_s * US_PER_S;
        const uint64_t share_us = timeout_us / (forward->servers.n_items ?: 1);

        if (is_last(forward))
                return timeout_us > LAST_MIN_US ? timeout_us : LAST_MIN_US;
        if (loop_now_us(forward->loop) < *silent_until_us(forward))
                return SILENT_STEP_US;
        return share_us < STEP_MAX_US ? share_us : STEP_MAX_US;
}

static void ask_next(Forward *forward) {
        if (!is_last(forward)) {
                for (int r = -1; r < 0 && !is_last(forward); forward->n_asked++) {
                        ForwardAttempt *attempt = &forward->attempts[forward->n_asked];

                        r = ask(attempt, &forward->servers.items[forward->n_asked]);
                        if (r < 0)
                                attempt_stop(attempt);
                }
                timer_set_in(forward->loop, &forward->deadline, wait_us(forward));
        }
        if (count_awaited(forward) == 0)
                forward->done(forward, NULL, 0);
}

static void attempt_fail(ForwardAttempt *attempt) {
        attempt_stop(attempt);
        ask_next(attempt->forward);
}

static void on_deadline(LoopTimer *timer) {
        Forward *forward = container_of(timer, Forward, deadline);
        const uint64_t now_us = loop_now_us(forward->loop);

        if (is_last(forward)) {
                forward->done(forward, NULL, 0);
                return;
        }
        if (forward->n_asked > 0 && now_us >= *silent_until_us(forward))
                *silent_until_us(forward) = now_us + SILENT_US;
        ask_next(forward);
}

/* Returns false if the message is not the reply. */
static bool take_reply(ForwardAttempt *attempt, uint8_t *reply, size_t n_bytes) {
        Forward *forward = attempt->forward;
        HEADER header;

        if (!question_is_answered_by(forward->question, attempt->id, reply, n_bytes))
                return false;

        forward->upstream->silent_until_us[attempt - forward->attempts] = 0;
        memcpy(&header, reply, sizeof(header));
        if ((!is_last(forward) || count_awaited(forward) > 1) &&
            (header.rcode == ns_r_servfail || header.rcode == ns_r_refused ||
             header.rcode == ns_r_notimpl)) {
                attempt_fail(attempt);
                return true;
        }

        memcpy(reply, forward->question->bytes, NS_INT16SZ);
        if (header.qdcount != 0)
                memcpy(reply + MESSAGE_NAME_AT, forward->question->bytes + MESSAGE_NAME_AT,
                       forward->question->n_name_bytes);
        forward->done(forward, reply, n_bytes);
        return true;
}

static void on_datagram(LoopIo *io, unsigned events) {
        ForwardAttempt *attempt = container_of(io, ForwardAttempt, io);
        static uint8_t reply[MESSAGE_MAX_BYTES];
        const ssize_t n = recv(io->fd, reply, sizeof(reply), 0);

        (void)events;
        if (n >= 0)
                (void)take_reply(attempt, reply, (size_t)n);
        else if (errno != EAGAIN && errno != EINTR)
                attempt_fail(attempt);
}

static void on_stream(LoopIo *io, unsigned events) {
        ForwardAttempt *attempt = container_of(io, ForwardAttempt, io);
        Frame *frame = &attempt->frame;
        int r;

        if (events & LOOP_WRITE) {
                r = frame_write(frame, io->fd);
                if (r > 0) {
                        frame_done(frame);
                        r = watch(attempt, io->fd, LOOP_READ);
                }
        } else {
                r = frame_read(frame, io->fd, MESSAGE_MAX_BYTES);
                if (r > 0 && !take_reply(attempt, frame->message, frame->n_bytes))
                        r = -EBADMSG;
        }
        if (r < 0)
                attempt_fail(attempt);
}

void forward_start(Forward *forward) {
        forward->servers = upstream_servers(forward->upstream);
        for (size_t i = 0; i < forward->servers.n_items; i++)
                forward->attempts[i] = (ForwardAttempt){ forward, .io.fn = forward->is_tcp
                                                                                   ? on_stream
                                                                                   : on_datagram };
        forward->deadline.fn = on_deadline;
        timer_set_in(forward->loop, &forward->deadline, 0);
}
