/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What only tests need of gRPC's channel and server: both ends of a socket pair, and some numbers. */

#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/grpc/private.h"
#include "lib/grpc/server-private.h"
#include "lib/loop/stream-backend.h"

/* Make a channel to "test:1" over a connected socket; takes the descriptor, also on error. A new
 * channel dials only in the loop's next turn, so its stream is replaced before it has a socket. */
static inline int grpc_channel_from_fd(GrpcChannel **ret_channel, Loop *loop, int fd,
                                       GrpcChannelLostFn lost, void *userdata) {
        const GrpcTarget target = { .host = "test",
                                    .port = 1,
                                    .addresses = address_list_parse("127.0.0.1", 1) };
        _cleanup_(grpc_channel_freep) GrpcChannel *channel = NULL;
        StreamFn on_event;
        int r = grpc_channel_connect(&channel, loop, &target, US_PER_S, lost, userdata);

        if (r < 0) {
                (void)close(fd);
                return r;
        }
        on_event = channel->stream->fn;
        channel->stream = stream_free(channel->stream);
        r = stream_from_fd(&channel->stream, loop, fd, on_event, channel);
        if (r == 0)
                *ret_channel = TAKE(channel);
        return r;
}

/* Serve a connected socket, plain; takes the descriptor, also on error. */
static inline int grpc_server_add_fd(GrpcServer *server, int fd) {
        return grpc_connection_new(server, fd, NULL);
}

/* The port of the first listening socket; 0 if there is none. */
static inline uint16_t grpc_server_port(const GrpcServer *server) {
        const ListNode *node = list_first(&server->listeners);
        Address address = { 0 };
        socklen_t n_address = sizeof address;

        if (!node ||
            getsockname(container_of(node, GrpcListener, node)->fd, &address.any, &n_address) < 0)
                return 0;
        return ntohs(address.any.sa_family == AF_INET6 ? address.v6.sin6_port
                                                       : address.v4.sin_port);
}

/* The number of calls on all connections. */
static inline unsigned grpc_server_calls(const GrpcServer *server) {
        unsigned n = 0;

        FOREACH_IN_LIST (const GrpcConnection, connection, &server->connections, node)
                FOREACH_IN_LIST (const GrpcServerCall, call, &connection->calls, node)
                        n++;
        return n;
}
