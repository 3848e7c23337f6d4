/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The resolver's sockets: receives queries over UDP and TCP, and sends replies. */

#include "lib/base/address.h"
#include "lib/loop/loop.h"
#include "programs/dns/bridge.h"

/* Limits. */
enum {
        CLIENTS_SOCKETS_MAX = 8,
        CLIENTS_CONNECTIONS_MAX = 64,
        CLIENTS_DEADLINE_US = 10 * US_PER_S, /* for a client to send a query, or read a reply */
};

typedef struct Clients Clients;
typedef struct Connection Connection;

/* Where a reply goes. It may be copied, and is valid until client_reply(). */
typedef struct Client {
        Connection *connection; /* borrowed; NULL for UDP */
        int fd;                 /* the UDP socket; borrowed */
        Address address;        /* the sender */
        SpanBridge bridge;      /* where the query has arrived */
} Client;

/* A socket that receives datagrams or connections. */
typedef struct ClientsSocket {
        Clients *clients;
        LoopIo io;
} ClientsSocket;

/* All sockets; embed it, set the first two members, and zero the rest. */
struct Clients {
        Loop *loop; /* borrowed */
        /* Gets a query, which is borrowed. client_reply() must follow once, now or within seconds. */
        void (*on_query)(Clients *clients, const Client *client, const uint8_t *bytes,
                         size_t n_bytes);
        ClientsSocket sockets[CLIENTS_SOCKETS_MAX];
        size_t n_sockets;
        List connections; /* the one that has waited longest for its client is first */
        size_t n_connections;
        BridgeCache bridges;
};

/* Serve a bound IPv4 socket, which stays the caller's, and return its address. Returns 0 or a negative
 * errno. */
[[nodiscard]] int clients_listen(Clients *clients, int fd, Address *ret_address);

/* Send the reply. If `n_bytes` is 0, send nothing, and close the client's TCP connection if any. */
void client_reply(const Client *client, const uint8_t *bytes, size_t n_bytes);

/* Stop serving, and close all connections. No reply may be outstanding. */
void clients_done(Clients *clients);
