/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Serves this process's built-in store to others through etcd's v3 API over gRPC: KV, Watch, Lease, and
 * the parts of Maintenance and Cluster that clients use on their own. It answers as etcd 3.4 does, down
 * to the error texts; docs/reference/configuration.md lists the differences. There are no user
 * accounts: every client that is admitted can read and write everything. */

#include "lib/base/address.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/builtin-store/builtin.h"
#include "lib/grpc/server.h"
#include "lib/loop/stream-tls.h"

typedef struct Serve Serve;

/* Limits on the resources that clients can use (docs/reference/limits.md). */
enum {
        SERVE_CONNECTIONS_MAX = GRPC_SERVER_CONNECTIONS_MAX,
        SERVE_WATCHES_MAX = 10000,       /* of all clients together; further ones are refused */
        SERVE_STREAM_WATCHES_MAX = 1000, /* on one Watch stream */
        SERVE_STREAM_RENEWALS_MAX = 128, /* pending on one keep-alive stream; further ones wait */
        SERVE_REQUEST_MAX_BYTES = 1536 << 10, /* a writing request; etcd's --max-request-bytes */
        SERVE_DECODED_MAX_BYTES = 8 << 20,    /* memory of one decoded request; small fields take
                                                 many times their encoded size */
        SERVE_REQUESTS_MAX_BYTES = 32 << 20,  /* memory of all requests in progress */
};

/* Where and how to serve. Borrowed for the call. */
typedef struct ServeOptions {
        const StrList *addresses;   /* "HOST:PORT", "[IPV6]:PORT", ":PORT" or "PORT", see
                                       serve_address_parse() */
        const StreamTlsServer *tls; /* NULL = without TLS */
        const char *host;           /* for the member list when listening on all addresses;
                                       NULL = the loopback address */
        bool admits_plain; /* with `tls`: also accept clients without TLS, on the same ports */
        /* See GrpcService.refusal; may be NULL. The server keeps this pointer and `userdata`. */
        const char *(*refusal)(const char *fingerprint, void *userdata);
        void *userdata;
} ServeOptions;

/* An address to listen on. */
typedef struct ServeAddress {
        char host[64]; /* a numeric address without brackets; never empty */
        uint16_t port;
        bool is_loopback;
} ServeAddress;

/* Parse an address. Without a host it is the loopback address; "0.0.0.0" and "[::]" mean all
 * addresses. Returns 0, or -EINVAL with a message. */
[[nodiscard]] int serve_address_parse(const char *text, ServeAddress *ret_address, Diag *diag);

/* Start serving a store. Returns 0, or a negative errno with a message that names the address. */
[[nodiscard]] int serve_new(Serve **ret_serve, Loop *loop, Builtin *builtin,
                            const ServeOptions *options, Diag *diag);

/* Disconnect the clients that ServeOptions.refusal now refuses. */
void serve_check_clients(Serve *serve);

/* How many clients are connected. */
unsigned serve_connections(const Serve *serve);

/* Find an address that shows which network the clients are on, so that a machine can tell which of
 * its own addresses they reach: the first specific address that the server listens on, else the
 * address of a client on another machine. Returns false and writes "" if neither is known. */
bool serve_network(const Serve *serve, char ret_address[static ADDRESS_BYTES]);

/* Stop accepting connections, notify the clients and finish the requests in progress. `closed` then
 * runs once, from the loop, and may free the server. */
void serve_close(Serve *serve, void (*closed)(Serve *serve, void *userdata), void *userdata);

/* Free a closed server. Accepts NULL and returns NULL. */
Serve *serve_free(Serve *serve);
DEFINE_CLEANUP(Serve, serve_free)
