/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* gRPC's server side over HTTP/2: connections, calls and their limits. It does not interpret
 * messages: a service lists its methods in a table, and gets the calls to them.
 *
 * The server owns the call object. From the first callback on, the service answers the call, until
 * the service ends it (grpc_server_call_end()) or the server reports it gone, whichever comes first;
 * after that it must not touch the call. All callbacks run from the loop, never inside a function
 * that the service called; in each of them the service may do anything with any call.
 *
 * The service never sees requests that the server answers by itself: those for methods that are not
 * in the table (UNIMPLEMENTED), requests that are not gRPC (HTTP 415, 405), compressed or malformed
 * ones, and messages over the limit (RESOURCE_EXHAUSTED).
 */

#include <stdint.h>

#include "lib/base/address.h"
#include "lib/base/diag.h"
#include "lib/grpc/frame.h"
#include "lib/grpc/status.h"
#include "lib/loop/loop.h"
#include "lib/loop/stream-tls.h"

typedef struct GrpcServer GrpcServer;
typedef struct GrpcServerCall GrpcServerCall;

/* Limits on the resources that peers can use (docs/reference/limits.md). */
enum {
        GRPC_SERVER_CONNECTIONS_MAX = 256, /* further connections are closed at once */
        GRPC_SERVER_CALLS_MAX = 128, /* open calls per connection; sent in HTTP/2's SETTINGS */
        /* One message from a client. As in etcd: 1.5 MiB, plus 512 KiB of overhead. */
        GRPC_SERVER_REQUEST_MAX_BYTES = 2 << 20,
        GRPC_SERVER_HEADERS_MAX_BYTES = 16 << 10, /* all headers of a request (RFC 9113, 6.5.2) */
        GRPC_SERVER_INPUT_MAX_BYTES =
                32 << 20, /* incomplete or held-back messages of one connection */
        GRPC_SERVER_ALL_INPUT_MAX_BYTES = 128 << 20, /* the same, summed over all connections */
        /* Once a call has this much output queued, it accepts no further message. */
        GRPC_SERVER_OUTPUT_MAX_BYTES = 4 << 20,
        GRPC_SERVER_OUTPUT_LOW_BYTES =
                1 << 20, /* GrpcMethod.drained runs once a full queue has shrunk to this */
        GRPC_SERVER_NOTICE_MAX_BYTES = 64 << 10,            /* see grpc_server_call_add_notice() */
        GRPC_SERVER_CONNECTION_OUTPUT_MAX_BYTES = 16 << 20, /* queued output of one connection */
        GRPC_SERVER_ALL_OUTPUT_MAX_BYTES = 64 << 20,        /* queued output of all connections */
};

/* A method of a service. The struct and its strings are static. */
typedef struct GrpcMethod {
        const char *path; /* "/package.Service/Method" */
        bool takes_one;   /* the client sends exactly one message (unary, server streaming); the
                             server itself refuses any other number */

        /* A message has arrived; the service frees it. This is the first callback of every call, unless
         * a streaming client finishes or disappears before it has sent a message. */
        void (*message)(GrpcServerCall *call, GrpcMessage *message, void *service);

        /* A streaming client has finished sending. If NULL, the server ends the call with GRPC_OK, and
         * reports it as gone. Not called if `takes_one` is set. */
        void (*finished)(GrpcServerCall *call, void *service);

        /* The output, which was full (-ENOBUFS), has room again. May be NULL. */
        void (*drained)(GrpcServerCall *call, void *service);

        /* The call has ended, and the service did not end it. Only called if another callback has
         * already passed this call to the service. May be NULL. */
        void (*gone)(GrpcServerCall *call, void *service);
        const void *userdata; /* for callbacks that several methods share */
} GrpcMethod;

/* What a server serves. */
typedef struct GrpcService {
        const GrpcMethod *methods; /* static */
        size_t n_methods;

        /* Reports trouble with a client's connection, or with accepting clients, that a person
         * should know about: a refused certificate, connections over the limit. `peer` is an
         * address, or NULL if it concerns no particular client. Called at most five times a minute;
         * the next report says how many were left out. May be NULL. */
        void (*trouble)(const char *peer, const char *words, void *service);

        void *service; /* passed to the callbacks */

        /* Returns a static reason to refuse the client with this key, although its certificate is
         * valid; or NULL to admit it. Refused calls end with UNAVAILABLE. May be NULL. */
        const char *(*refusal)(const char *fingerprint, void *service);

        /* If set, TLS listeners also serve clients that connect in plain text, and that therefore have
         * no certificate. */
        bool admits_plain;
} GrpcService;

/* Make a server that does not listen yet. Returns 0 or -ENOMEM. */
[[nodiscard]] int grpc_server_new(GrpcServer **ret_server, Loop *loop, const GrpcService *service);

/* Listen on an IPv4 or IPv6 address ("::" = all of both); `port` 0 = any free port. `tls` is copied,
 * and its files are checked at once; NULL = no TLS. Returns 0, or a negative errno with a message. */
[[nodiscard]] int grpc_server_listen(GrpcServer *server, const char *host, uint16_t port,
                                     const StreamTlsServer *tls, Diag *diag);

/* Call GrpcService.refusal again for each client. Those now refused are dropped in the next turn. */
void grpc_server_check_clients(GrpcServer *server);

/* The address of a connected client on another machine. Returns false, and writes "", if there is
 * none. */
bool grpc_server_client(const GrpcServer *server, char ret_address[static ADDRESS_BYTES]);

/* The number of connections. */
unsigned grpc_server_connections(const GrpcServer *server);

/* Close the server, once: stop listening, tell the clients to go away (GOAWAY), and end streaming
 * calls with UNAVAILABLE. Calls that take one message may still be answered for a second. `closed`
 * runs from the loop, once, when the last connection has ended. */
void grpc_server_close(GrpcServer *server, void (*closed)(GrpcServer *server, void *service));

/* End everything at once and free. The only callback that still runs is `gone`, for the calls that
 * are left. Must not be called from a callback of a call. Takes NULL; returns NULL. */
GrpcServer *grpc_server_free(GrpcServer *server);
DEFINE_CLEANUP(GrpcServer, grpc_server_free)

/* Set or get the service's own pointer for this call. It is initially NULL. */
void grpc_server_call_set_data(GrpcServerCall *call, void *data);
void *grpc_server_call_data(const GrpcServerCall *call);

/* The call's row in the table of methods. */
const GrpcMethod *grpc_server_call_method(const GrpcServerCall *call);

/* Queue a message of `n_bytes` for the client; the caller fills it at once. While the queues are below
 * their limits, a message of any size is accepted. Returns 0, -ENOMEM, -EMSGSIZE beyond
 * GRPC_MESSAGE_MAX_BYTES, or -ENOBUFS if the queue of the call, its connection, or the server is full.
 * If a client cannot keep up with its stream, do not wait for it: end the call, or the part of the call
 * that lags. */
[[nodiscard]] int grpc_server_call_add_message(GrpcServerCall *call, size_t n_bytes,
                                               uint8_t **ret_bytes);

/* Like grpc_server_call_add_message(), for a short notice that the queue is full. Notices may exceed
 * the queue's limit by GRPC_SERVER_NOTICE_MAX_BYTES in total. */
[[nodiscard]] int grpc_server_call_add_notice(GrpcServerCall *call, size_t n_bytes,
                                              uint8_t **ret_bytes);

/* Pause or resume the delivery of the client's messages, for a service that is still busy with the last
 * one. While the call is paused, flow control also slows the client down. */
void grpc_server_call_pause(GrpcServerCall *call, bool is_paused);

/* End the call, once: the queued messages are sent, then this status. `message` is for people, ""
 * with GRPC_OK. A client that does not read it all within half a minute loses the call. */
void grpc_server_call_end(GrpcServerCall *call, GrpcCode code, const char *message);
