/* SPDX-License-Identifier: Apache-2.0 */

/* A connection has one query at a time; those that follow wait in the kernel.
 *
 *     reading --> with the resolver --> writing --> reading ...
 *
 * While the resolver has its query, it is in no list and has no deadline, so nothing closes it. */

#include "programs/dns/clients.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "programs/dns/frame.h"
#include "programs/dns/message.h"

enum { DATAGRAMS_PER_TURN = 64 };

struct Connection {
        Clients *clients;
        ListNode node;
        int fd;
        LoopIo io;
        LoopTimer deadline;
        Frame frame;
        Client client;
};

/* Room for the control message IP_PKTINFO, which names the interface on which a packet arrived. */
typedef union Control {
        struct cmsghdr header;
        char bytes[CMSG_SPACE(sizeof(struct in_pktinfo))];
} Control;

static bool is_admitted(Clients *clients, int fd, const Control *control, size_t n_control_bytes,
                        Client *client) {
        struct in_pktinfo info;

        if (n_control_bytes < CMSG_LEN(sizeof(info)) || control->header.cmsg_level != IPPROTO_IP ||
            control->header.cmsg_type != IP_PKTINFO)
                return false;
        memcpy(&info, CMSG_DATA(&control->header), sizeof(info));
        return bridge_admits(&clients->bridges, fd, info.ipi_ifindex, loop_now_us(clients->loop),
                             &client->bridge);
}

/* TCP */

static void connection_free(Connection *connection) {
        connection->clients->n_connections--;
        list_remove(&connection->node);
        loop_io_stop(&connection->io);
        timer_clear(&connection->deadline);
        frame_done(&connection->frame);
        (void)close(connection->fd);
        free(connection);
}

static void connection_await(Connection *connection, unsigned events) {
        Clients *clients = connection->clients;

        list_remove(&connection->node);
        list_append(&clients->connections, &connection->node);
        timer_set_in(clients->loop, &connection->deadline, CLIENTS_DEADLINE_US);
        if (loop_io_watch(clients->loop, &connection->io, connection->fd, events) < 0)
                connection_free(connection);
}

static void on_deadline(LoopTimer *timer) {
        connection_free(container_of(timer, Connection, deadline));
}

static void on_connection(LoopIo *io) {
        Connection *connection = container_of(io, Connection, io);
        Frame *frame = &connection->frame;
        const int r = io->ready & LOOP_WRITE ? frame_write(frame, io->fd)
                                             : frame_read(frame, io->fd, MESSAGE_QUERY_MAX_BYTES);

        if (r < 0)
                connection_free(connection);
        else if (r > 0 && io->ready & LOOP_WRITE) {
                frame_done(frame);
                connection_await(connection, LOOP_READ);
        } else if (r > 0) {
                list_remove(&connection->node);
                loop_io_stop(io);
                timer_clear(&connection->deadline);
                connection->clients->on_query(connection->clients, &connection->client,
                                              frame->message, frame->n_bytes);
        }
}

/* At the limit, closes the connection that has waited longest, so idle ones cannot lock others out. */
static bool make_room(Clients *clients) {
        ListNode *oldest = list_first(&clients->connections);

        if (clients->n_connections >= CLIENTS_CONNECTIONS_MAX && oldest)
                connection_free(container_of(oldest, Connection, node));
        return clients->n_connections < CLIENTS_CONNECTIONS_MAX;
}

static void on_listener(LoopIo *io) {
        Clients *clients = container_of(io, ClientsSocket, io)->clients;
        Client client = { 0 };
        socklen_t n_address = sizeof(client.address);
        const int fd = accept4(io->fd, &client.address.any, &n_address,
                               SOCK_NONBLOCK | SOCK_CLOEXEC);
        Connection *connection = NULL;
        Control control;
        socklen_t n = sizeof(control);
        const int one = 1;

        if (fd < 0)
                return;
        /* A connection from before our start has not inherited IP_PKTINFO from the listening socket. */
        (void)setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &one, sizeof(one));
        if (getsockopt(fd, IPPROTO_IP, IP_PKTOPTIONS, &control, &n) == 0 &&
            is_admitted(clients, fd, &control, n, &client) && make_room(clients))
                connection = calloc(1, sizeof(*connection));
        if (!connection) {
                (void)close(fd);
                return;
        }

        client.connection = connection;
        *connection = (Connection){ clients, .fd = fd, .client = client, .io.fn = on_connection,
                                    .deadline.fn = on_deadline };
        clients->n_connections++;
        connection_await(connection, LOOP_READ);
}

/* UDP */

static void on_datagrams(LoopIo *io) {
        Clients *clients = container_of(io, ClientsSocket, io)->clients;
        uint8_t bytes[MESSAGE_QUERY_MAX_BYTES + 1]; /* one more, to detect a longer query */

        for (size_t i = 0; i < DATAGRAMS_PER_TURN; i++) {
                Client client = { .fd = io->fd };
                Control control;
                struct msghdr message = { .msg_name = &client.address,
                                          .msg_namelen = sizeof(client.address),
                                          .msg_iov = &(struct iovec){ bytes, sizeof(bytes) },
                                          .msg_iovlen = 1,
                                          .msg_control = &control,
                                          .msg_controllen = sizeof(control) };
                const ssize_t n = recvmsg(io->fd, &message, 0);

                if (n < 0)
                        return;
                if (is_admitted(clients, io->fd, &control, message.msg_controllen, &client))
                        clients->on_query(clients, &client, bytes, (size_t)n);
        }
}

/* Both */

void client_reply(const Client *client, const uint8_t *bytes, size_t n_bytes) {
        Connection *connection = client->connection;

        if (!connection && n_bytes > 0)
                (void)sendto(client->fd, bytes, n_bytes, 0, &client->address.any,
                             address_size(&client->address));
        else if (connection && n_bytes > 0 && frame_set(&connection->frame, bytes, n_bytes) == 0)
                connection_await(connection, LOOP_WRITE);
        else if (connection)
                connection_free(connection);
}

int clients_listen(Clients *clients, int fd, Address *ret_address) {
        ClientsSocket *socket = &clients->sockets[clients->n_sockets];
        socklen_t n_address = sizeof(*ret_address), n_type = sizeof(int);
        int type, one = 1;

        if (clients->n_sockets == CLIENTS_SOCKETS_MAX)
                return -EMFILE;
        if (getsockname(fd, &ret_address->any, &n_address) < 0 ||
            getsockopt(fd, SOL_SOCKET, SO_TYPE, &type, &n_type) < 0 ||
            setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &one, sizeof(one)) < 0 ||
            fcntl(fd, F_SETFL, O_NONBLOCK) < 0)
                return -errno;
        if (ret_address->any.sa_family != AF_INET)
                return -EAFNOSUPPORT;
        /* Clear SO_REUSEADDR, which systemd sets. Otherwise a server that binds each new address of the
         * machine, as dnsmasq does, could bind ours too, and would get the queries. */
        if (type == SOCK_DGRAM)
                (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 0 }, sizeof(int));

        *socket = (ClientsSocket){ clients,
                                   .io.fn = type == SOCK_DGRAM ? on_datagrams : on_listener };
        clients->n_sockets++;
        return loop_io_watch(clients->loop, &socket->io, fd, LOOP_READ);
}

void clients_done(Clients *clients) {
        FOREACH_IN_LIST_SAFE (Connection, connection, &clients->connections, node)
                connection_free(connection);
        for (size_t i = 0; i < clients->n_sockets; i++)
                loop_io_stop(&clients->sockets[i].io);
}
