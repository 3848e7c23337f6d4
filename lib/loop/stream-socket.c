/* SPDX-License-Identifier: Apache-2.0 */

/* Streams over sockets, without TLS.
 *
 * A stream is a non-blocking descriptor with two evbuffers. It goes from CONNECTING to OPEN to ENDED.
 * Events are reported from the loop only, by the callback of a descriptor or timer or by a deferred
 * call, never inside the function that caused them. If a connection breaks while input is left,
 * STREAM_READABLE comes before STREAM_CLOSED.
 *
 * Some addresses of a TCP port may be dead. They are tried in order, the next one as soon as one has
 * failed or stayed silent for a moment, and the first that answers is taken (RFC 8305).
 *
 * What is written during a turn is sent together at its end, without first asking the kernel whether
 * there is room: the stream watches for room only if the kernel does not take all of it.
 *
 * The owner may free the stream from any of its callbacks, so nothing here touches the object after a
 * callback unless stream_report() has returned true. */

#include "lib/loop/stream.h"

#include <event2/util.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/loop/stream-backend.h"

enum {
        STREAM_READ_MIN_BYTES = 512, /* small, so that the buffer fits into gaps in the heap */
        STREAM_READ_MAX_BYTES = 256 * 1024, /* per turn: a busy peer must not starve the others */
};
constexpr uint64_t SILENCE_MAX_US = 250 * US_PER_MS; /* wait before also trying the next address */

typedef struct Dial Dial;

typedef struct SocketStream {
        Stream head; /* must be the first member */
        LoopIo io;
        Dial *dial;        /* owned; NULL unless connecting */
        int fd;            /* owned, or -1 */
        int write_error;   /* negative errno that broke writing, or 0 */
        bool is_announced; /* STREAM_CONNECTED was reported */
        bool is_paused;    /* nothing is read */
} SocketStream;

/* The socket for one address. */
typedef struct DialAttempt {
        Dial *dial; /* borrowed */
        LoopIo io;
        int fd; /* owned, or -1 */
} DialAttempt;

/* What a stream needs while it connects. */
struct Dial {
        SocketStream *stream; /* borrowed */
        AddressList addresses;
        uint64_t silence_us; /* time to wait for an address before also trying the next */
        LoopTimer next;      /* tries the next address */
        int error;           /* negative errno of the last address that failed */
        size_t n_open;
        size_t n_tried;
        DialAttempt attempts[]; /* one per address; the first n_tried are in use */
};

static void attempt_close(DialAttempt *attempt) {
        loop_io_stop(&attempt->io);
        if (attempt->fd >= 0)
                (void)close(attempt->fd);
        attempt->fd = -1;
}

static void socket_stop_dialling(SocketStream *stream) {
        _cleanup_(freep) Dial *dial = TAKE(stream->dial);

        if (!dial)
                return;
        timer_clear(&dial->next);
        for (size_t i = 0; i < dial->n_tried; i++)
                attempt_close(&dial->attempts[i]);
}

static SocketStream *socket_of(const Stream *stream) {
        return container_of(stream, SocketStream, head);
}

static void socket_free(Stream *head) {
        SocketStream *stream = socket_of(head);

        loop_io_stop(&stream->io);
        socket_stop_dialling(stream);
        if (stream->fd >= 0)
                (void)close(stream->fd);
        free(stream);
}

/* Returns whether the stream still exists and is open. */
static bool socket_announce(SocketStream *stream) {
        stream->is_announced = true;
        return stream_report(&stream->head, STREAM_CONNECTED);
}

static void socket_end(SocketStream *stream, int error) {
        socket_stop_dialling(stream);
        loop_io_stop(&stream->io);
        stream_end(&stream->head, error);
}

static void socket_on_deferred(LoopDeferred *deferred) {
        SocketStream *stream = container_of(deferred, SocketStream, head.deferred);

        if (stream->head.error < 0)
                socket_end(stream, stream->head.error);
        else if (stream->head.state == STREAM_OPEN && !stream->is_announced)
                (void)socket_announce(stream);
}

static void socket_on_timer(LoopTimer *timer) {
        SocketStream *stream = container_of(timer, SocketStream, head.timer);

        socket_end(stream, -ETIMEDOUT);
}

static int socket_watch(SocketStream *stream) {
        stream->head.waits_for_room = evbuffer_get_length(stream->head.output) > 0 &&
                                      !stream->head.is_write_broken;
        return loop_io_watch(stream->head.loop, &stream->io, stream->fd,
                             (stream->is_paused ? 0U : LOOP_READ) |
                                     (stream->head.waits_for_room ? LOOP_WRITE : 0U));
}

static bool socket_on_writable(SocketStream *stream) {
        if (evbuffer_get_length(stream->head.output) == 0 || stream->head.is_write_broken)
                return true;

        /* The peer may have sent a final answer before it closed: keep reading until the end. */
        if (evbuffer_write(stream->head.output, stream->fd) < 0 && errno != EAGAIN &&
            errno != EINTR) {
                stream->write_error = -errno;
                stream->head.is_write_broken = true;
        }

        if (socket_watch(stream) < 0) {
                socket_end(stream, -ENOMEM);
                return false;
        }

        return evbuffer_get_length(stream->head.output) > 0 ||
               stream_report(&stream->head, STREAM_WRITABLE);
}

/* Reads what has arrived, at most STREAM_READ_MAX_BYTES; evbuffer_read() of libevent 2.1 takes only
 * 4 kB at a time. Returns as read(2). */
static ssize_t socket_read(SocketStream *stream) {
        struct evbuffer_iovec room;
        int n_waiting = 0;
        ssize_t n;

        if (ioctl(stream->fd, FIONREAD, &n_waiting) < 0 || n_waiting < STREAM_READ_MIN_BYTES)
                n_waiting = STREAM_READ_MIN_BYTES;
        n_waiting = MIN(n_waiting, STREAM_READ_MAX_BYTES);

        if (evbuffer_reserve_space(stream->head.input, n_waiting, &room, 1) < 1) {
                errno = ENOMEM;
                return -1;
        }

        n = read(stream->fd, room.iov_base,
                 room.iov_len < STREAM_READ_MAX_BYTES ? room.iov_len : STREAM_READ_MAX_BYTES);
        room.iov_len = n > 0 ? (size_t)n : 0;
        (void)evbuffer_commit_space(stream->head.input, &room, 1);
        return n;
}

static void socket_on_readable(SocketStream *stream) {
        ssize_t n = socket_read(stream);

        if (n > 0)
                (void)stream_report(&stream->head, STREAM_READABLE);
        else if (n == 0)
                socket_end(stream, stream->write_error);
        else if (errno != EAGAIN && errno != EINTR)
                socket_end(stream, -errno);
}

static void socket_on_io(LoopIo *io) {
        SocketStream *stream = container_of(io, SocketStream, io);

        if (!stream->is_announced && !socket_announce(stream))
                return;
        if ((io->ready & LOOP_WRITE) && !socket_on_writable(stream))
                return;
        if ((io->ready & LOOP_READ) && stream->head.state == STREAM_OPEN && !stream->is_paused)
                socket_on_readable(stream);
}

static void socket_on_flush(LoopHook *hook) {
        SocketStream *stream = container_of(hook, SocketStream, head.flush);

        loop_hook_remove(hook);
        if (stream->head.state == STREAM_OPEN && (stream->is_announced || socket_announce(stream)))
                (void)socket_on_writable(stream);
}

/* Connecting. */

static void socket_on_connected(SocketStream *stream) {
        int r;

        socket_stop_dialling(stream);
        timer_clear(&stream->head.timer);
        stream->head.state = STREAM_OPEN;
        r = socket_watch(stream);
        if (r < 0)
                socket_end(stream, r);
        else if (socket_announce(stream))
                (void)socket_on_writable(stream);
}

static int attempt_begin(DialAttempt *attempt, const Address *address) {
        int one = 1;

        attempt->fd = address_socket(address->any.sa_family, SOCK_STREAM);
        if (attempt->fd < 0)
                return -errno;

        /* Small requests must not wait until earlier ones are acknowledged (tcp(7)). */
        (void)setsockopt(attempt->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof(one));

        if (connect(attempt->fd, &address->any, address_size(address)) < 0 && errno != EINPROGRESS)
                return -errno;
        return loop_io_watch(attempt->dial->stream->head.loop, &attempt->io, attempt->fd,
                             LOOP_WRITE);
}

/* Tries the next address, or ends the stream if no attempt is left. */
static void dial_continue(Dial *dial) {
        timer_clear(&dial->next);
        while (dial->n_tried < dial->addresses.n_items) {
                DialAttempt *attempt = &dial->attempts[dial->n_tried];
                int r = attempt_begin(attempt, &dial->addresses.items[dial->n_tried++]);

                if (r == 0) {
                        dial->n_open++;
                        timer_set_in(dial->stream->head.loop, &dial->next, dial->silence_us);
                        return;
                }
                attempt_close(attempt);
                dial->error = r;
        }

        if (dial->n_open == 0)
                socket_end(dial->stream, dial->error);
}

static void dial_on_next(LoopTimer *timer) {
        dial_continue(container_of(timer, Dial, next));
}

static void attempt_on_io(LoopIo *io) {
        DialAttempt *attempt = container_of(io, DialAttempt, io);
        Dial *dial = attempt->dial;
        socklen_t size = sizeof(int);
        int error = 0;

        if (getsockopt(attempt->fd, SOL_SOCKET, SO_ERROR, &error, &size) < 0)
                error = errno;
        if (error != 0) {
                attempt_close(attempt);
                dial->n_open--;
                dial->error = -error;
                dial_continue(dial);
                return;
        }

        dial->stream->fd = attempt->fd;
        attempt->fd = -1;
        socket_on_connected(dial->stream);
}

/* Starts connecting. Attempts are spaced so that all begin within half of `timeout_us`. */
static int socket_dial(SocketStream *stream, const AddressList *addresses, uint64_t timeout_us) {
        Dial *dial;

        if (addresses->n_items == 0)
                return -EINVAL;
        dial = stream->dial = calloc(1,
                                     sizeof(*dial) + addresses->n_items * sizeof(*dial->attempts));
        if (!dial)
                return -ENOMEM;

        dial->stream = stream;
        dial->addresses = *addresses;
        for (size_t i = 0; i < addresses->n_items; i++)
                dial->attempts[i] = (DialAttempt){ .dial = dial, .io.fn = attempt_on_io };
        dial->silence_us = MIN(timeout_us / 2 / addresses->n_items, SILENCE_MAX_US);
        dial->next.fn = dial_on_next;
        timer_set_in(stream->head.loop, &dial->next, 0);
        return 0;
}

/* The operations of all streams that need the descriptor. */

void stream_pause(Stream *stream, bool is_paused) {
        SocketStream *socket = socket_of(stream->socket);

        socket->is_paused = is_paused;
        if (socket->head.state == STREAM_OPEN && socket_watch(socket) < 0)
                stream_fail_later(&socket->head, -ENOMEM);
}

void stream_push(Stream *stream) {
        if (stream->socket == stream && stream->state == STREAM_OPEN && !stream->is_write_broken)
                (void)evbuffer_write(stream->output, socket_of(stream)->fd);
}

bool stream_peer(const Stream *stream, Address *ret_address) {
        socklen_t size = sizeof(*ret_address);

        return stream->socket &&
               getpeername(socket_of(stream->socket)->fd, &ret_address->any, &size) == 0 &&
               (ret_address->any.sa_family == AF_INET || ret_address->any.sa_family == AF_INET6);
}

static const StreamVtable socket_vtable = {
        .free = socket_free,
        .timer = socket_on_timer,
        .flush = socket_on_flush,
        .deferred = socket_on_deferred,
};

/* Constructors. */

static Stream *socket_new(Loop *loop, int fd, StreamFn fn, void *userdata) {
        SocketStream *stream = stream_new(sizeof(*stream), &socket_vtable, loop, fn, userdata);

        if (!stream)
                return NULL;
        stream->head.socket = &stream->head;
        stream->io.fn = socket_on_io;
        stream->fd = fd;
        return &stream->head;
}

int stream_connect_tcp(Stream **ret_stream, Loop *loop, const AddressList *addresses,
                       uint64_t timeout_us, StreamFn fn, void *userdata) {
        _cleanup_(stream_freep) Stream *head = socket_new(loop, -1, fn, userdata);
        int r = head ? socket_dial(socket_of(head), addresses, timeout_us) : -ENOMEM;

        if (r < 0)
                return r;
        timer_set_in(loop, &head->timer, timeout_us);
        *ret_stream = TAKE(head);
        return 0;
}

int stream_from_fd(Stream **ret_stream, Loop *loop, int fd, StreamFn fn, void *userdata) {
        _cleanup_(stream_freep) Stream *head = socket_new(loop, fd, fn, userdata);
        int r;

        if (!head) {
                (void)close(fd);
                return -ENOMEM;
        }
        head->state = STREAM_OPEN;
        if (evutil_make_socket_nonblocking(fd) < 0)
                return -EINVAL;
        r = socket_watch(socket_of(head));
        if (r < 0)
                return r;
        loop_defer(loop, &head->deferred);
        *ret_stream = TAKE(head);
        return 0;
}
