/* SPDX-License-Identifier: Apache-2.0 */

/* Bytes stay in the receiving socket until the other one has taken them, so a connection needs no
 * buffer of its own. */

#include "programs/forward/relay.h"

#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"

enum { CHUNK_BYTES = 64 * 1024, KEEPALIVE_S = 60 };

/* The bytes that come from one side. */
typedef enum Flow {
        FLOW_READING,
        FLOW_BLOCKED, /* the other side has no room, or is still connecting */
        FLOW_ENDED,
        FLOW_REFUSED, /* the other side takes no more; what it has sent is still delivered */
        FLOW_FAILED,
} Flow;

typedef struct Side {
        struct Relay *relay;
        LoopIo io;
        int fd;
        Flow flow;
} Side;

typedef struct Relay {
        ListNode node;
        Loop *loop;
        Side client, server;
} Relay;

void relay_reset(int fd) {
        (void)setsockopt(fd, SOL_SOCKET, SO_LINGER, &(struct linger){ .l_onoff = 1 },
                         sizeof(struct linger));
        (void)close(fd);
}

static void side_close(Side *side, bool has_failed) {
        loop_io_stop(&side->io);
        if (has_failed)
                relay_reset(side->fd);
        else
                (void)close(side->fd);
}

static void relay_free(Relay *relay, bool has_failed) {
        side_close(&relay->client, has_failed);
        side_close(&relay->server, has_failed);
        list_remove(&relay->node);
        free(relay);
}

static Flow copy(const Side *from, const Side *to) {
        static char chunk[CHUNK_BYTES];
        const ssize_t n_read = recv(from->fd, chunk, sizeof(chunk), MSG_PEEK);
        ssize_t n_sent;

        if (n_read < 0)
                return errno == EAGAIN ? FLOW_READING : FLOW_FAILED;
        if (n_read == 0) {
                /* send() has taken this socket's error, so this is no orderly end. */
                if (to->flow == FLOW_REFUSED)
                        return FLOW_FAILED;
                (void)shutdown(to->fd, SHUT_WR);
                return FLOW_ENDED;
        }
        n_sent = send(to->fd, chunk, (size_t)n_read, MSG_NOSIGNAL);
        if (n_sent < 0)
                return errno == EAGAIN ? FLOW_BLOCKED : FLOW_REFUSED;
        if (recv(from->fd, chunk, (size_t)n_sent, MSG_TRUNC) != n_sent)
                return FLOW_FAILED;
        return n_sent < n_read ? FLOW_BLOCKED : FLOW_READING;
}

static int side_watch(Side *side, const Side *other) {
        unsigned events = side->flow == FLOW_READING ? LOOP_READ : 0;

        if (other->flow == FLOW_BLOCKED)
                events |= LOOP_WRITE;
        return loop_io_watch(side->relay->loop, &side->io, side->fd, events);
}

static void relay_proceed(Relay *relay) {
        Side *client = &relay->client, *server = &relay->server;

        if (client->flow == FLOW_FAILED || server->flow == FLOW_FAILED ||
            side_watch(client, server) < 0 || side_watch(server, client) < 0)
                relay_free(relay, true);
        else if (client->flow >= FLOW_ENDED && server->flow >= FLOW_ENDED)
                relay_free(relay, false);
}

static void on_ready(LoopIo *io) {
        Side *side = container_of(io, Side, io);
        Relay *relay = side->relay;
        Side *other = side == &relay->client ? &relay->server : &relay->client;

        if (io->ready & LOOP_READ && side->flow == FLOW_READING)
                side->flow = copy(side, other);
        if (io->ready & LOOP_WRITE && other->flow == FLOW_BLOCKED)
                other->flow = copy(other, side);
        relay_proceed(relay);
}

/* Keepalives end the connections of a machine that has died. */
static Side side_make(Relay *relay, int fd, Flow flow) {
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
        (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){ 1 }, sizeof(int));
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){ KEEPALIVE_S }, sizeof(int));
        return (Side){ relay, .io.fn = on_ready, .fd = fd, .flow = flow };
}

void relays_add(Relays *relays, int fd, const Address *target) {
        Relay *relay = calloc(1, sizeof(*relay));
        const int server_fd = relay ? address_socket(target->any.sa_family, SOCK_STREAM) : -1;

        if (server_fd < 0) {
                free(relay);
                relay_reset(fd);
                return;
        }
        relay->loop = relays->loop;
        relay->client = side_make(relay, fd, FLOW_BLOCKED);
        relay->server = side_make(relay, server_fd, FLOW_READING);
        list_append(&relays->all, &relay->node);
        if (connect(server_fd, &target->any, address_size(target)) < 0 && errno != EINPROGRESS)
                relay->server.flow = FLOW_FAILED;
        relay_proceed(relay);
}

void relays_done(Relays *relays) {
        FOREACH_IN_LIST_SAFE (Relay, relay, &relays->all, node)
                relay_free(relay, true);
}
