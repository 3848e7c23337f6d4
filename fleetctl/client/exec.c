/* SPDX-License-Identifier: Apache-2.0 */

/* libcurl cannot switch protocols, so it only connects, and the one request is written here.
 *
 * Our standard streams are shared with other processes, and so must go on blocking. A timer interrupts
 * a write that waits for a slow reader, so that the machine still hears from us. */

#include "fleetctl/client/exec.h"

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/time.h>
#include <termios.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/api.h"

enum {
        FRAME_BYTES = EXEC_HEADER_BYTES + EXEC_PAYLOAD_MAX_BYTES,
        RECEIVE_BYTES = 16 * 1024, /* a record of TLS */
        RUNS_ON = -EINPROGRESS,    /* the result of a step after which the exit code is unknown */
};

typedef struct Link {
        Http *http; /* owned */
        int fd;     /* of the connection; borrowed */
        /* Nothing is added to `to_send` until it is empty: TLS must get the same bytes again. */
        ExecQueue received, to_send;
        size_t n_window_bytes; /* how much input may be sent now */
        bool has_input_ended;
        bool may_have_more; /* TLS may hold bytes that poll(2) does not show */
        uint64_t heard_us;
        Diag *diag; /* borrowed */
} Link;

static volatile sig_atomic_t is_ping_due, is_resized, fatal_signal;

static void link_done(Link *link) {
        (void)http_free(link->http);
}

static int fail_lost(const Link *link) {
        return diag_set(link->diag, -ECONNRESET,
                        "the connection to the machine was lost, which ends the command");
}

static int send_queued(Link *link) {
        ExecQueue *queue = &link->to_send;
        const int n = exec_queue_bytes(queue) > 0
                              ? http_send(link->http, queue->bytes + queue->start,
                                          exec_queue_bytes(queue))
                              : 0;

        queue->start += n > 0 ? (size_t)n : 0;
        return n < 0 ? fail_lost(link) : 0;
}

/* An error waits until the frames before it have been taken. */
static int receive(Link *link) {
        const size_t n_before = exec_queue_bytes(&link->received);
        uint8_t *room;
        int n = 0;

        while ((room = exec_queue_reserve(&link->received, RECEIVE_BYTES)) &&
               (n = http_receive(link->http, room, RECEIVE_BYTES)) > 0)
                link->received.end += (size_t)n;
        link->may_have_more = n != 0;
        if (exec_queue_bytes(&link->received) > n_before)
                link->heard_us = env_system_us();
        else if (n < 0 || env_system_us() - link->heard_us > (uint64_t)EXEC_SILENCE_S * US_PER_S)
                return fail_lost(link);
        return 0;
}

static struct pollfd watch_connection(const Link *link) {
        return (struct pollfd){ link->fd,
                                exec_queue_bytes(&link->to_send) > 0 ? POLLIN | POLLOUT : POLLIN };
}

/* The request */

static int queue_request(Link *link, const char *machine, const ExecOrder *order) {
        _cleanup_(buf_done) Buf body = buf_make(EXEC_REQUEST_MAX_BYTES), text = xbuf_make();

        if (exec_request_encode(&order->request, &body) < 0)
                return diag_set(link->diag, -E2BIG, "the command is too long");
        api_append_parameter(&text, order->is_copy ? "POST /fleet/v1/run/" : "POST /fleet/v1/exec/",
                             order->unit);
        api_append_parameter(&text, "?machineID=", machine);
        xbuf_printf(&text,
                    " HTTP/1.1\r\nHost: fleet\r\nConnection: Upgrade\r\nUpgrade: " EXEC_PROTOCOL
                    "\r\nContent-Type: application/json\r\nContent-Length: %zu\r\n\r\n%s",
                    body.n_bytes, body.data);
        memcpy(link->to_send.bytes, text.data, text.n_bytes);
        link->to_send.end = text.n_bytes;
        return 0;
}

/* Returns 0 for the switch to frames, RUNS_ON if the reply is incomplete, or the refusal. */
static int take_reply(Link *link) {
        char *head = (char *)link->received.bytes;
        const char *end = memmem(head, link->received.end, "\r\n\r\n", 4);
        _cleanup_(freep) char *headers = end ? xstrndup(head, (size_t)(end - head)) : NULL;
        HttpRequest reply = { 0 };
        const char *length;
        ApiRefusal refusal;

        if (!headers)
                return RUNS_ON;
        reply.status = strtol(strchrnul(headers, ' '), NULL, 10);
        reply.reply.data = head + strlen(headers) + 4;
        reply.reply.n_bytes = link->received.end - strlen(headers) - 4;
        if (reply.status == EXEC_STATUS_ACCEPTED) {
                link->received.start = strlen(headers) + 4;
                return 0;
        }
        length = strcasestr(headers, "\nContent-Length:");
        if (length && strtoul(strchr(length, ':') + 1, NULL, 10) > reply.reply.n_bytes)
                return RUNS_ON;
        refusal = api_refusal(&reply);
        if (*refusal.message)
                return diag_set(link->diag, -EREMOTEIO, "%s%s", refusal.message, refusal.advice);
        if (reply.status == HTTP_STATUS_NOT_FOUND)
                return diag_set(link->diag, -EOPNOTSUPP,
                                "the fleetd of that machine is older than 3.0.0: upgrade it");
        return diag_set(link->diag, -EREMOTEIO, "the machine answers with HTTP %ld", reply.status);
}

static int await_reply(Link *link) {
        int r = RUNS_ON;

        link->heard_us = env_system_us();
        while (r == RUNS_ON) {
                struct pollfd watch = watch_connection(link);

                (void)poll(&watch, 1, EXEC_PING_S * 1000);
                r = send_queued(link) ?: receive(link) ?: take_reply(link);
        }
        return r;
}

/* The streams */

static uint32_t terminal_size(void) {
        struct winsize size = { 0 };

        (void)ioctl(STDIN_FILENO, TIOCGWINSZ, &size);
        return (uint32_t)size.ws_row << 16 | size.ws_col;
}

static int send_news(Link *link) {
        if (exec_queue_bytes(&link->to_send) == 0 && is_resized) {
                is_resized = false;
                (void)exec_queue_put_number(&link->to_send, EXEC_FRAME_SIZE, terminal_size());
        }
        if (exec_queue_bytes(&link->to_send) == 0 && is_ping_due) {
                is_ping_due = false;
                (void)exec_queue_put(&link->to_send, EXEC_FRAME_PING, "", 0);
        }
        return send_queued(link);
}

/* Input that cannot be read must not look like its end. */
static int read_input(Link *link) {
        const int n = exec_queue_put_read(&link->to_send, EXEC_FRAME_INPUT, STDIN_FILENO,
                                          link->n_window_bytes);

        if (n > 0)
                link->n_window_bytes -= (size_t)n;
        else if (n == 0 || n == -EBADF)
                link->has_input_ended = exec_queue_put(&link->to_send, EXEC_FRAME_INPUT, "", 0);
        else if (n != -EINTR && n != -EAGAIN)
                return diag_set(link->diag, n, "cannot read the input: %s", strerror(-n));
        return 0;
}

static int write_output(Link *link, int fd, const ExecFrame *frame) {
        for (size_t n_done = 0; n_done < frame->n_bytes && !fatal_signal;) {
                const ssize_t n = write(fd, frame->bytes + n_done, frame->n_bytes - n_done);

                if (n >= 0)
                        n_done += (size_t)n;
                else if (errno == EPIPE)
                        fatal_signal = SIGPIPE;
                else if (errno == EAGAIN)
                        (void)poll(&(struct pollfd){ fd, POLLOUT }, 1, -1);
                else if (errno != EINTR)
                        return diag_set(link->diag, -EIO, "cannot write the output: %s",
                                        strerror(errno));
                if (n_done < frame->n_bytes)
                        (void)send_news(link);
        }
        link->heard_us = env_system_us();
        return 0;
}

/* Returns the exit code, RUNS_ON, or an error. */
static int take_frames(Link *link) {
        ExecFrame frame;
        int r;

        while ((r = exec_queue_take(&link->received, &frame)) > 0 && !fatal_signal) {
                if (frame.type == EXEC_FRAME_EXIT)
                        return (uint8_t)frame.number;
                if (frame.type == EXEC_FRAME_TAKEN)
                        link->n_window_bytes += frame.number;
                if (frame.type == EXEC_FRAME_OUTPUT || frame.type == EXEC_FRAME_ERRORS)
                        r = write_output(link,
                                         frame.type == EXEC_FRAME_OUTPUT ? STDOUT_FILENO
                                                                         : STDERR_FILENO,
                                         &frame);
                if (r < 0)
                        return r;
        }
        return r < 0 ? diag_set(link->diag, r, "the reply is not what the fleet API sends")
                     : RUNS_ON;
}

/* Have the readers of both outputs gone? Behind SSH without a terminal, only that tells a lost
 * connection from the end of the input. */
static bool is_unheard(void) {
        struct pollfd outputs[] = { { STDOUT_FILENO }, { STDERR_FILENO } };

        return poll(outputs, ELEMENTSOF(outputs), 0) == ELEMENTSOF(outputs);
}

/* Returns as take_frames(). */
static int turn(Link *link) {
        const bool reads = !link->has_input_ended && link->n_window_bytes > 0 &&
                           exec_queue_bytes(&link->to_send) == 0;
        struct pollfd watches[] = { watch_connection(link), { reads ? STDIN_FILENO : -1, POLLIN } };
        int r = 0;

        (void)poll(watches, ELEMENTSOF(watches), link->may_have_more ? 0 : EXEC_PING_S * 1000);
        if ((is_ping_due || watches[1].revents & POLLHUP) && is_unheard())
                fatal_signal = SIGPIPE;
        else if (watches[1].revents)
                r = read_input(link);
        return r ?: send_news(link) ?: receive(link) ?: take_frames(link);
}

static void on_signal(int number) {
        if (number == SIGALRM)
                is_ping_due = true;
        else if (number == SIGWINCH)
                is_resized = true;
        else
                fatal_signal = number;
}

static void handle(int number) {
        (void)sigaction(number, &(struct sigaction){ .sa_handler = on_signal }, NULL);
}

/* Keys such as Ctrl-C become signals on the other terminal. Ours must be restored before we die. */
static void take_terminal(struct termios modes) {
        static const int numbers[] = { SIGWINCH, SIGHUP, SIGINT, SIGQUIT, SIGTERM };

        for (size_t i = 0; i < ELEMENTSOF(numbers); i++)
                handle(numbers[i]);
        is_resized = true;
        cfmakeraw(&modes);
        (void)tcsetattr(STDIN_FILENO, TCSADRAIN, &modes);
}

static int carry(Link *link, bool wants_terminal) {
        const struct timeval period = { EXEC_PING_S };
        struct termios modes;
        const bool has_terminal = wants_terminal && tcgetattr(STDIN_FILENO, &modes) == 0;
        int r;

        if (has_terminal)
                take_terminal(modes);
        handle(SIGALRM);
        (void)setitimer(ITIMER_REAL, &(struct itimerval){ period, period }, NULL);
        for (r = take_frames(link); r == RUNS_ON && !fatal_signal;)
                r = turn(link);
        (void)setitimer(ITIMER_REAL, &(struct itimerval){ 0 }, NULL);
        if (has_terminal)
                (void)tcsetattr(STDIN_FILENO, TCSADRAIN, &modes);
        return fatal_signal ? 128 + fatal_signal : r;
}

int exec_run(const Options *options, const char *machine, const ExecOrder *order, Diag *diag) {
        static uint8_t received[2 * FRAME_BYTES], to_send[FRAME_BYTES];
        _cleanup_(link_done) Link link = { .received = { received, sizeof(received) },
                                           .to_send = { to_send, sizeof(to_send) },
                                           .n_window_bytes = EXEC_WINDOW_BYTES,
                                           .diag = diag };
        ExecOrder sized = *order;
        int r;

        if (order->request.terminal) {
                sized.request.rows = terminal_size() >> 16;
                sized.request.columns = terminal_size() & UINT16_MAX;
        }
        (void)signal(SIGPIPE, SIG_IGN);
        r = queue_request(&link, machine, &sized) ?: http_new(options, NULL, &link.http, diag);
        if (r < 0)
                return r;
        link.fd = http_connect(link.http, diag);
        if (link.fd < 0)
                return -EHOSTUNREACH;
        return await_reply(&link) ?: carry(&link, order->request.terminal);
}
