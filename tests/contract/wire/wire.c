/* SPDX-License-Identifier: Apache-2.0 */

/* The network of the stories.
 *
 *     client <--socketpair--> wire <--socketpair--> server
 *
 * A connection has two ways. Each reads what its sender wrote, cuts it into frames, and queues
 * these as packets with a time at which they are due. A way keeps the order, as TCP does: a late
 * packet holds up those behind it. The end of the sender's stream is a packet, too, without bytes.
 */

#include "tests/contract/wire/wire.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/buf.h"
#include "lib/loop/stream.h"

enum {
        QUIET_TURNS = 6, /* a request passes through that many turns without being on the wire */
        WAY_MAX_BYTES = 1 << 20, /* on its way; then the sender has to wait */
        READ_BYTES = 64 << 10,
        PREFACE_BYTES = 24,     /* of HTTP/2 (RFC 9113, section 3.4) */
        FRAME_HEADER_BYTES = 9, /* section 4.1 */
        LATE_MAX_MS = 5000,
        LATE_LITTLE_MS = 60,
        TRAVEL_MAX_MS = 4,
        LINGER_MAX_MS = 20000, /* until the server hears that a client is gone */
};

/* Types and codes of HTTP/2 (RFC 9113, sections 6 and 7). */
enum {
        FRAME_DATA = 0,
        FRAME_HEADERS = 1,
        FRAME_RST_STREAM = 3,
        FRAME_WINDOW_UPDATE = 8,
        FLAG_END_STREAM = 1,
        CODE_INTERNAL_ERROR = 2,
        CODE_REFUSED_STREAM = 7,
        CODE_CANCEL = 8,
};

typedef struct WireConnection WireConnection;

/* Part of what one side sent, usually a frame. */
typedef struct WirePacket {
        ListNode node;
        uint64_t due_us;
        size_t n_bytes; /* 0 = the end */
        size_t n_passed;
        uint8_t bytes[];
} WirePacket;

typedef enum WireSide {
        WIRE_CLIENT,
        WIRE_SERVER,
} WireSide;

/* One direction of a connection. */
typedef struct WireWay {
        WireConnection *connection; /* borrowed */
        WireSide from;
        LoopIo io;    /* reads what the sender writes */
        Buf arrived;  /* less than a frame */
        List packets; /* owned WirePackets */
        size_t n_bytes;
        uint64_t last_due_us;
        bool has_begun;   /* the preface has come; only clients send one */
        bool is_lost;     /* nothing passes any more */
        bool has_ended;   /* the end is queued */
        uint32_t refused; /* the last call that was refused; 0 = none */
} WireWay;

/* A connection. */
struct WireConnection {
        ListNode node;
        Wire *wire; /* borrowed */
        unsigned number;
        int fds[2];      /* the wire's ends towards the client and the server; -1 = closed */
        WireWay ways[2]; /* by the side that sends */
        uint64_t travel_us;
};

static Wire *the_wire; /* for the connections that the linker redirects to it */

static uint32_t number_at(const uint8_t *bytes) {
        return (uint32_t)bytes[0] << 24 | (uint32_t)bytes[1] << 16 | (uint32_t)bytes[2] << 8 |
               bytes[3];
}

static void put_number(uint8_t *bytes, uint32_t number) {
        for (int i = 0; i < 4; i++)
                bytes[i] = (uint8_t)(number >> (24 - 8 * i));
}

static uint64_t draw_ms(Wire *wire, unsigned max_ms) {
        return (1 + env_random_below(loop_env(wire->loop), max_ms)) * US_PER_MS;
}

static void side_close(WireConnection *connection, WireSide side) {
        loop_io_stop(&connection->ways[side].io);
        if (connection->fds[side] >= 0)
                (void)close(connection->fds[side]);
        connection->fds[side] = -1;
}

static WireWay *way_back(WireWay *way) {
        return &way->connection->ways[way->from == WIRE_CLIENT ? WIRE_SERVER : WIRE_CLIENT];
}

/* ---- packets */

static void way_queue(WireWay *way, const void *bytes, size_t n_bytes, uint64_t delay_us) {
        WirePacket *packet = calloc(1, sizeof(*packet) + n_bytes);
        uint64_t due_us = loop_now_us(way->connection->wire->loop) + delay_us;

        if (!packet)
                abort();
        if (n_bytes > 0)
                memcpy(packet->bytes, bytes, n_bytes);
        packet->n_bytes = n_bytes;
        packet->due_us = way->last_due_us = due_us > way->last_due_us ? due_us : way->last_due_us;
        list_append(&way->packets, &packet->node);
        way->n_bytes += n_bytes;
        way->has_ended |= n_bytes == 0;
}

static void way_drop(WireWay *way) {
        ListNode *node;

        while ((node = list_pop(&way->packets)))
                free(container_of(node, WirePacket, node));
        way->n_bytes = 0;
}

/* Queues a frame of the wire's own, whose payload is one number. */
static void way_queue_number(WireWay *way, uint8_t type, uint32_t stream, uint32_t number) {
        uint8_t frame[FRAME_HEADER_BYTES + 4] = { [2] = 4, [3] = type };

        put_number(frame + 5, stream);
        put_number(frame + FRAME_HEADER_BYTES, number);
        way_queue(way, frame, sizeof(frame), 0);
}

/* One side has closed its end, or is cut off from it. The other hears of it after all that is still
 * on its way there; if nothing passes any more, the client never does, and the server much later. */
static void way_end(WireWay *way) {
        bool is_client = way->from == WIRE_CLIENT;

        side_close(way->connection, way->from);
        way_drop(way_back(way));
        if (!way->has_ended && (is_client || !way->is_lost))
                way_queue(way, NULL, 0,
                          way->is_lost ? draw_ms(way->connection->wire, LINGER_MAX_MS) : 0);
}

/* ---- faults */

/* Draws what happens to a frame. Some faults need a frame of a certain kind. */
static WireFault draw_fault(Wire *wire, bool begins_call, bool ends_request) {
        /* Slowness is the most common, and the least harmful. */
        static const WireFault faults[] = {
                WIRE_LATE, WIRE_LATE,   WIRE_LATE,    WIRE_SPLIT, WIRE_CUT,   WIRE_GONE,
                WIRE_LOST, WIRE_SILENT, WIRE_REFUSED, WIRE_RESET, WIRE_RESET,
        };
        WireFault fault = faults[env_random_below(loop_env(wire->loop), ELEMENTSOF(faults))];

        if ((fault == WIRE_REFUSED && !begins_call) || (fault == WIRE_RESET && !ends_request))
                return WIRE_SPLIT;
        return fault;
}

/* Passes on the headers of a call, without which the server could not read those of later ones, and
 * resets it on both sides. The client may send its message all the same; see way_take(). */
static void way_refuse(WireWay *way, const uint8_t *frame, size_t n_bytes) {
        way->refused = number_at(frame + 5);
        way_queue(way, frame, n_bytes, 0);
        way_queue_number(way, FRAME_RST_STREAM, way->refused, CODE_CANCEL);
        way_queue_number(way_back(way), FRAME_RST_STREAM, way->refused, CODE_REFUSED_STREAM);
}

static void way_hurt(WireWay *way, WireFault fault, const uint8_t *frame, size_t n_bytes) {
        static const char *const words[_WIRE_FAULT_MAX] = {
                [WIRE_LATE] = "is slow",
                [WIRE_SPLIT] = "passes half a frame, and the rest later",
                [WIRE_CUT] = "breaks in the middle of a frame",
                [WIRE_GONE] = "breaks",
                [WIRE_LOST] = "loses everything in one direction",
                [WIRE_SILENT] = "loses everything",
                [WIRE_REFUSED] = "refuses a call",
                [WIRE_RESET] = "resets a call",
        };
        WireConnection *connection = way->connection;
        Wire *wire = connection->wire;
        unsigned late_ms = env_random_below(loop_env(wire->loop), 2) ? LATE_MAX_MS : LATE_LITTLE_MS;

        wire->say(wire, words[fault], connection->number);
        switch (fault) {
        case WIRE_LATE:
                way_queue(way, frame, n_bytes, draw_ms(wire, late_ms));
                return;
        case WIRE_SPLIT:
                way_queue(way, frame, n_bytes / 2, 0);
                way_queue(way, frame + n_bytes / 2, n_bytes - n_bytes / 2, draw_ms(wire, late_ms));
                return;
        case WIRE_CUT:
                way_queue(way, frame, n_bytes / 2, 0);
                way_end(way);
                return;
        case WIRE_GONE:
                way_end(&connection->ways[WIRE_CLIENT]);
                return;
        case WIRE_SILENT:
                way->is_lost = way_back(way)->is_lost = true;
                return;
        case WIRE_LOST:
                way->is_lost = true;
                return;
        case WIRE_REFUSED:
                way_refuse(way, frame, n_bytes);
                return;
        case WIRE_RESET:
                way_queue(way, frame, n_bytes, 0);
                way_queue_number(way_back(way), FRAME_RST_STREAM, number_at(frame + 5),
                                 CODE_INTERNAL_ERROR);
                return;
        default:
                return;
        }
}

/* ---- frames */

/* Takes a whole frame, or the preface, from one side. */
static void way_take(WireWay *way, const uint8_t *frame, size_t n_bytes) {
        Wire *wire = way->connection->wire;
        bool is_request = way->from == WIRE_CLIENT && way->has_begun;
        bool is_data = is_request && frame[3] == FRAME_DATA;

        wire->n_frames++;
        if (way->is_lost)
                return;

        if (is_data && number_at(frame + 5) == way->refused) {
                /* The server never sees it, and so will not give the credit back. */
                if (n_bytes > FRAME_HEADER_BYTES)
                        way_queue_number(way_back(way), FRAME_WINDOW_UPDATE, 0,
                                         (uint32_t)(n_bytes - FRAME_HEADER_BYTES));
                return;
        }

        if (wire->one_in == 0 || env_random_below(loop_env(wire->loop), wire->one_in) > 0)
                way_queue(way, frame, n_bytes, way->connection->travel_us);
        else
                way_hurt(way,
                         draw_fault(wire, is_request && frame[3] == FRAME_HEADERS,
                                    is_data && frame[4] & FLAG_END_STREAM),
                         frame, n_bytes);
}

/* The length of the frame that begins after this many bytes; 0 while it is incomplete. */
static size_t way_frame_bytes(const WireWay *way, size_t n_taken) {
        size_t n_left = way->arrived.n_bytes - n_taken, n_bytes = PREFACE_BYTES;

        if (way->has_begun) {
                if (n_left < FRAME_HEADER_BYTES)
                        return 0;
                n_bytes = FRAME_HEADER_BYTES +
                          (number_at((const uint8_t *)way->arrived.data + n_taken) >> 8);
        }
        return n_left < n_bytes ? 0 : n_bytes;
}

static void way_take_all(WireWay *way) {
        size_t n_bytes, n_taken = 0;

        while (way->connection->fds[way->from] >= 0 &&
               (n_bytes = way_frame_bytes(way, n_taken)) > 0) {
                way_take(way, (const uint8_t *)way->arrived.data + n_taken, n_bytes);
                way->has_begun = true;
                n_taken += n_bytes;
        }
        way->arrived.n_bytes -= n_taken;
        if (way->arrived.n_bytes > 0)
                memmove(way->arrived.data, way->arrived.data + n_taken, way->arrived.n_bytes);
}

/* ---- moving bytes */

static void way_on_readable(LoopIo *io) {
        static uint8_t bytes[READ_BYTES];
        WireWay *way = container_of(io, WireWay, io);
        ssize_t n;

        if (way->n_bytes >= WAY_MAX_BYTES)
                return;
        n = read(io->fd, bytes, sizeof(bytes));
        if (n < 0 && errno == EAGAIN)
                return;

        way->connection->wire->n_quiet = 0;
        if (n <= 0) {
                way_end(way);
                return;
        }
        if (buf_append(&way->arrived, bytes, (size_t)n) < 0)
                abort();
        way_take_all(way);
}

/* Passes on what is due. Returns whether there was anything. */
static bool way_pass(WireWay *way, uint64_t now_us) {
        WireSide to = way_back(way)->from;
        int *fd = &way->connection->fds[to];
        bool has_moved = false;
        ListNode *node;

        while ((node = list_first(&way->packets))) {
                WirePacket *packet = container_of(node, WirePacket, node);
                size_t n_left = packet->n_bytes - packet->n_passed;
                ssize_t n = (ssize_t)n_left;

                if (packet->due_us > now_us)
                        break;
                if (n_left == 0)
                        side_close(way->connection, to);
                else if (*fd >= 0)
                        n = write(*fd, packet->bytes + packet->n_passed, n_left);
                if (n < 0 && errno == EAGAIN)
                        break;

                has_moved = true;
                packet->n_passed += n >= 0 ? (size_t)n : n_left; /* nobody reads it any more */
                if (packet->n_passed < packet->n_bytes)
                        break;
                way->n_bytes -= packet->n_bytes;
                list_remove(node);
                free(packet);
        }
        return has_moved;
}

static void connection_free(WireConnection *connection) {
        for (WireSide side = WIRE_CLIENT; side <= WIRE_SERVER; side++) {
                side_close(connection, side);
                way_drop(&connection->ways[side]);
                buf_done(&connection->ways[side].arrived);
        }
        list_remove(&connection->node);
        free(connection);
}

static uint64_t connection_due_us(const WireConnection *connection, uint64_t now_us) {
        uint64_t due_us = UINT64_MAX;

        for (size_t i = 0; i < ELEMENTSOF(connection->ways); i++) {
                const ListNode *node = list_first(&connection->ways[i].packets);
                const WirePacket *packet = node ? container_of(node, WirePacket, node) : NULL;

                /* What is due and still here waits for its reader, not for the clock. */
                if (packet && packet->due_us > now_us && packet->due_us < due_us)
                        due_us = packet->due_us;
        }
        return due_us;
}

static void wire_on_turn(LoopHook *hook) {
        Wire *wire = container_of(hook, Wire, pump);
        uint64_t now_us = loop_now_us(wire->loop), due_us = UINT64_MAX;

        if (now_us != wire->moment_us)
                wire->n_quiet = 0;
        wire->moment_us = now_us;
        for (ListNode *next, *n = list_first(&wire->connections); n; n = next) {
                WireConnection *connection = container_of(n, WireConnection, node);
                uint64_t next_us;

                next = list_next(&wire->connections, n);
                for (size_t i = 0; i < ELEMENTSOF(connection->ways); i++)
                        if (way_pass(&connection->ways[i], now_us))
                                wire->n_quiet = 0;
                next_us = connection_due_us(connection, now_us);
                due_us = next_us < due_us ? next_us : due_us;
                if (connection->fds[WIRE_CLIENT] < 0 && connection->fds[WIRE_SERVER] < 0)
                        connection_free(connection);
        }

        if (wire->n_quiet++ < QUIET_TURNS)
                loop_wake(wire->loop);
        if (due_us < UINT64_MAX)
                timer_set_at(wire->loop, &wire->next, due_us);
        else
                timer_clear(&wire->next);
}

static void wire_on_due(LoopTimer *timer) {
        (void)timer; /* the hook of the same turn does the work */
}

/* ---- connections */

static void socket_pair(int fds[static 2]) {
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, fds) < 0)
                abort();
}

/* Connects a client. Returns its descriptor. */
static int wire_connect(Wire *wire) {
        WireConnection *connection = calloc(1, sizeof(*connection));
        int client[2], server[2];

        if (!connection)
                abort();
        socket_pair(client);
        socket_pair(server);
        connection->wire = wire;
        connection->number = ++wire->n_connections;
        connection->travel_us = env_random_below(loop_env(wire->loop), TRAVEL_MAX_MS) * US_PER_MS;
        connection->fds[WIRE_CLIENT] = client[0];
        connection->fds[WIRE_SERVER] = server[0];
        for (WireSide side = WIRE_CLIENT; side <= WIRE_SERVER; side++) {
                WireWay *way = &connection->ways[side];

                *way = (WireWay){
                        .connection = connection,
                        .from = side,
                        .io.fn = way_on_readable,
                        .arrived = buf_make(SIZE_MAX),
                        .has_begun = side == WIRE_SERVER,
                        .is_lost = wire->is_swallowed,
                };
                if (loop_io_watch(wire->loop, &way->io, connection->fds[side], LOOP_READ) < 0)
                        abort();
        }
        list_append(&wire->connections, &connection->node);

        if (wire->is_refusing) {
                (void)close(server[1]);
                way_end(&connection->ways[WIRE_SERVER]);
        } else if (wire->accept(wire, server[1]) < 0) {
                way_end(&connection->ways[WIRE_SERVER]);
        }
        return client[1];
}

int __wrap_stream_connect_tcp(Stream **ret_stream, Loop *loop, const AddressList *addresses,
                              uint64_t timeout_us, StreamFn fn, void *userdata);

int __wrap_stream_connect_tcp(Stream **ret_stream, Loop *loop, const AddressList *addresses,
                              uint64_t, StreamFn fn, void *userdata) {
        (void)addresses; /* they all lead to the same server */
        return stream_from_fd(ret_stream, loop, wire_connect(the_wire), fn, userdata);
}

/* ---- the network */

void wire_init(Wire *wire, Loop *loop, WireAcceptFn accept, WireSayFn say) {
        *wire = (Wire){
                .loop = loop,
                .accept = accept,
                .say = say,
                .pump.prepare = wire_on_turn,
                .next.fn = wire_on_due,
        };
        loop_hook_add(loop, &wire->pump);
        the_wire = wire;
}

void wire_hold_clock(Wire *wire) {
        wire->n_quiet = 0;
        loop_wake(wire->loop);
}

void wire_cut_all(Wire *wire) {
        for (ListNode *n = list_first(&wire->connections); n;
             n = list_next(&wire->connections, n)) {
                WireConnection *connection = container_of(n, WireConnection, node);

                way_end(&connection->ways[WIRE_CLIENT]);
        }
}

void wire_silence_all(Wire *wire) {
        for (ListNode *n = list_first(&wire->connections); n;
             n = list_next(&wire->connections, n)) {
                WireConnection *connection = container_of(n, WireConnection, node);

                for (size_t i = 0; i < ELEMENTSOF(connection->ways); i++)
                        connection->ways[i].is_lost = true;
        }
}

void wire_done(Wire *wire) {
        ListNode *node;

        while ((node = list_first(&wire->connections)))
                connection_free(container_of(node, WireConnection, node));
        loop_hook_remove(&wire->pump);
        timer_clear(&wire->next);
}
