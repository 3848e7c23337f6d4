/* SPDX-License-Identifier: Apache-2.0 */

/* Carries frames between the client and the command's streams.
 *
 *   RUNNING --the service has ended--> DRAINING --its output is queued--> CLOSING --> the client closes
 *
 * Output is read only while the queue has room, so a slow client holds up the command. */

#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "programs/exec/private.h"

enum {
        FRAME_BYTES = EXEC_HEADER_BYTES + EXEC_PAYLOAD_MAX_BYTES,
        QUEUE_BYTES = 4 * FRAME_BYTES,
        SOCKET_BUFFER_BYTES = 128 * 1024,
        TAKEN_MIN_BYTES = EXEC_WINDOW_BYTES / 16,
        EXIT_OF_SYSTEMD_MIN = 200, /* systemd.exec(5): what has failed before the program began */
        EXIT_OF_SYSTEMD_MAX = 245,
};

typedef enum Phase { PHASE_RUNNING, PHASE_DRAINING, PHASE_CLOSING } Phase;

/* The places in the array for poll(2). The first are those of the streams. */
enum { WATCH_CLIENT = _STREAM_MAX, WATCH_STARTER, WATCH_DAEMON, WATCH_SIGNAL, _WATCH_MAX };

typedef struct Session {
        Command *command; /* borrowed */
        int client_fd;
        Phase phase;
        int result; /* of command_finish() */
        ExecQueue received, to_send;
        ExecQueue input; /* without frames */
        bool has_input_ended;
        bool has_output;
        uint32_t n_taken_bytes; /* of input, which the client has not been told of */
        uint64_t heard_us, sent_us;
} Session;

static int take_frame(Session *session, const ExecFrame *frame) {
        uint8_t *room;

        if (frame->type == EXEC_FRAME_SIZE)
                command_resize(session->command, (uint16_t)(frame->number >> 16),
                               (uint16_t)frame->number);
        if (frame->type != EXEC_FRAME_INPUT || session->has_input_ended)
                return 0;
        session->has_input_ended = frame->n_bytes == 0;
        room = exec_queue_reserve(&session->input, frame->n_bytes);
        if (!room)
                return -EPROTO;
        memcpy(room, frame->bytes, frame->n_bytes);
        session->input.end += frame->n_bytes;
        return 0;
}

static int receive(Session *session) {
        const ssize_t n = recv(session->client_fd,
                               exec_queue_reserve(&session->received, 2 * (size_t)FRAME_BYTES),
                               2 * (size_t)FRAME_BYTES, MSG_DONTWAIT);
        ExecFrame frame;
        int r;

        if (n <= 0)
                return n < 0 && errno == EAGAIN ? 0 : -ECONNRESET;
        session->received.end += (size_t)n;
        session->heard_us = env_system_us();
        while ((r = exec_queue_take(&session->received, &frame)) > 0)
                if (take_frame(session, &frame) < 0)
                        return -EPROTO;
        return r;
}

static int send_queued(Session *session) {
        ExecQueue *queue = &session->to_send;
        ssize_t n;

        if (exec_queue_bytes(queue) == 0 && session->phase != PHASE_CLOSING &&
            env_system_us() - session->sent_us >= (uint64_t)EXEC_PING_S * US_PER_S)
                (void)exec_queue_put(queue, EXEC_FRAME_PING, "", 0);
        if (exec_queue_bytes(queue) == 0)
                return 0;
        n = send(session->client_fd, queue->bytes + queue->start, exec_queue_bytes(queue),
                 MSG_DONTWAIT | MSG_NOSIGNAL);
        if (n < 0)
                return errno == EAGAIN ? 0 : -ECONNRESET;
        queue->start += (size_t)n;
        session->sent_us = env_system_us();
        return 0;
}

static void feed_input(Session *session) {
        Command *command = session->command;
        ExecQueue *queue = &session->input;
        int *fd = &command->fds[STREAM_INPUT];
        const ssize_t n = exec_queue_bytes(queue) > 0
                                  ? write(*fd, queue->bytes + queue->start, exec_queue_bytes(queue))
                                  : 0;

        if (n > 0) {
                queue->start += (size_t)n;
                session->n_taken_bytes += (uint32_t)n;
        }
        if (session->n_taken_bytes >= TAKEN_MIN_BYTES && session->phase == PHASE_RUNNING &&
            exec_queue_put_number(&session->to_send, EXEC_FRAME_TAKEN, session->n_taken_bytes))
                session->n_taken_bytes = 0;
        if (session->has_input_ended && exec_queue_bytes(queue) == 0 && !command->has_terminal) {
                fd_closep(fd);
                *fd = -1;
        }
}

/* Is there room for a frame of each stream, and for the small ones? */
static bool takes_output(const Session *session) {
        return session->phase != PHASE_CLOSING && exec_queue_bytes(&session->to_send) < FRAME_BYTES;
}

/* Returns whether there was any. */
static bool read_output(Session *session, int stream) {
        const int fd = session->command->fds[stream];
        const ExecFrameType type = stream == STREAM_OUTPUT ? EXEC_FRAME_OUTPUT : EXEC_FRAME_ERRORS;
        const bool has_read = fd >= 0 &&
                              exec_queue_put_read(&session->to_send, type, fd, SIZE_MAX) > 0;

        session->has_output |= has_read;
        return has_read;
}

static void queue_exit(Session *session) {
        const int result = session->result;
        const bool is_systemds = !session->has_output && result >= EXIT_OF_SYSTEMD_MIN &&
                                 result <= EXIT_OF_SYSTEMD_MAX;
        char line[512];

        (void)snprintf(line, sizeof(line), "%s; see on its machine: journalctl -u '%s'%s\n",
                       result < 0 ? "The command was stopped, or could not be started"
                                  : "Perhaps systemd could not start the command",
                       session->command->service, session->command->has_terminal ? "\r" : "");
        if (result < 0 || is_systemds)
                (void)exec_queue_put(&session->to_send, EXEC_FRAME_ERRORS, line, strlen(line));
        (void)exec_queue_put_number(&session->to_send, EXEC_FRAME_EXIT,
                                    result < 0 ? EXEC_EXIT_LOST : (uint32_t)result);
        session->phase = PHASE_CLOSING;
}

static void pass_output(Session *session, const struct pollfd *watches) {
        const bool is_draining = session->phase == PHASE_DRAINING;
        bool has_read = false;

        if (!takes_output(session))
                return;
        for (int stream = STREAM_OUTPUT; stream <= STREAM_ERRORS; stream++)
                if (is_draining || watches[stream].revents)
                        has_read |= read_output(session, stream);
        if (is_draining && !has_read)
                queue_exit(session);
}

static void check_starter(Session *session) {
        char dropped[512];

        if (read(session->command->starter_fd, dropped, sizeof(dropped)) > 0)
                return;
        session->result = command_finish(session->command);
        session->phase = PHASE_DRAINING;
}

static int turn(Session *session, struct pollfd *watches) {
        const Command *command = session->command;
        const bool has_input = exec_queue_bytes(&session->input) > 0;
        const bool reads = takes_output(session);

        watches[STREAM_INPUT] = (struct pollfd){ has_input ? command->fds[STREAM_INPUT] : -1,
                                                 POLLOUT };
        for (int stream = STREAM_OUTPUT; stream <= STREAM_ERRORS; stream++)
                watches[stream] = (struct pollfd){ reads ? command->fds[stream] : -1, POLLIN };
        watches[WATCH_CLIENT].events = exec_queue_bytes(&session->to_send) > 0 ? POLLIN | POLLOUT
                                                                               : POLLIN;
        watches[WATCH_STARTER].fd = command->starter_fd;
        if (poll(watches, _WATCH_MAX,
                 reads && session->phase == PHASE_DRAINING ? 0 : EXEC_PING_S * 1000) < 0)
                return errno == EINTR ? 0 : -errno;

        if (watches[WATCH_DAEMON].revents || watches[WATCH_SIGNAL].revents)
                return -ECANCELED;
        if ((watches[WATCH_CLIENT].revents & ~POLLOUT) && receive(session) < 0)
                return -ECONNRESET;
        if (env_system_us() - session->heard_us > (uint64_t)EXEC_SILENCE_S * US_PER_S)
                return -ETIMEDOUT;
        if (watches[WATCH_STARTER].revents)
                check_starter(session);
        feed_input(session);
        pass_output(session, watches);
        return send_queued(session);
}

/* On SIGTERM, too, the command must be stopped before its input is closed. Otherwise it would take half
 * of its input for the whole. */
static int watch_signal(void) {
        sigset_t mask;

        (void)sigemptyset(&mask);
        (void)sigaddset(&mask, SIGTERM);
        (void)sigprocmask(SIG_BLOCK, &mask, NULL);
        return signalfd(-1, &mask, SFD_CLOEXEC);
}

void session_run(Command *command, int client_fd, int daemon_fd) {
        static const char reply[] = "HTTP/1.1 101 Switching Protocols\r\nConnection: Upgrade\r\n"
                                    "Upgrade: " EXEC_PROTOCOL "\r\n\r\n";
        static uint8_t received[QUEUE_BYTES], to_send[QUEUE_BYTES], input[2 * EXEC_WINDOW_BYTES];
        Session session = { .command = command,
                            .client_fd = client_fd,
                            .result = command_start(command),
                            .received = { received, sizeof(received) },
                            .to_send = { to_send, sizeof(to_send), .end = sizeof(reply) - 1 },
                            .input = { input, sizeof(input) },
                            .heard_us = env_system_us() };
        struct pollfd watches[_WATCH_MAX] = { [WATCH_CLIENT] = { client_fd },
                                              [WATCH_STARTER] = { .events = POLLIN },
                                              [WATCH_DAEMON] = { daemon_fd, POLLIN },
                                              [WATCH_SIGNAL] = { watch_signal(), POLLIN } };

        memcpy(to_send, reply, sizeof(reply) - 1);
        /* With TLS, this is also the most that fleetd reads at a time. */
        (void)setsockopt(client_fd, SOL_SOCKET, SO_SNDBUF, &(int){ SOCKET_BUFFER_BYTES },
                         sizeof(int));
        if (session.result < 0)
                session.phase = PHASE_DRAINING;
        while (turn(&session, watches) == 0)
                ;
        /* Otherwise its request could reach systemd after the one to stop. */
        if (command->starter > 0 && kill(command->starter, SIGKILL) == 0)
                (void)command_finish(command);
}
