/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What server.c (listening, and the number of connections), server-connection.c (one client) and
 * server-call.c (one call) share. */

#include <nghttp2/nghttp2.h>

#include "lib/base/log.h"
#include "lib/grpc/server.h"

typedef struct GrpcConnection GrpcConnection;
typedef struct GrpcListener GrpcListener;

enum { GRPC_SERVER_PEER_BYTES = 64 }; /* room for an address and a port as text */
/* Limit for each handshake: TLS, then HTTP/2. */
constexpr uint64_t GRPC_SERVER_HELLO_US = 10 * US_PER_S;
/* Limit for a `takes_one` request to arrive. */
constexpr uint64_t GRPC_SERVER_REQUEST_US = 60 * US_PER_S;
constexpr uint64_t GRPC_SERVER_TAKE_US = 30 * US_PER_S; /* limit for a client to read its answer */
/* Limit for connections to end when closing. */
constexpr uint64_t GRPC_SERVER_CLOSE_US = 1 * US_PER_S;

/* A call. It is in its connection's `calls` while HTTP/2 knows the stream or the service holds the
 * call. */
struct GrpcServerCall {
        GrpcConnection *connection; /* borrowed */
        const GrpcMethod *method;   /* NULL if no method has that path */
        void *data;                 /* the service's own pointer */
        int32_t stream_id;
        ListNode node;       /* in the connection's `calls` */
        ListNode event_node; /* in the connection's `events`: has news for the service */
        ListNode ready_node; /* in the connection's `ready`: has output to submit to HTTP/2 */
        ListNode full_node;  /* in the server's `full`: it waits for room in a queue */
        GrpcFrameReader reader;
        GrpcOutput output;
        LoopTimer timer;         /* limits the call's current wait: see call_on_timer() */
        uint64_t deadline_us;    /* from the client's grpc-timeout; UINT64_MAX = none */
        size_t n_withheld_bytes; /* flow-control credit withheld while the call is paused */
        size_t n_input_bytes;    /* its part of the connection's `n_input_bytes` */
        size_t n_header_bytes;   /* size of the request's headers, as RFC 9113 counts it */
        size_t n_notice_bytes;   /* size of the notices added since the queue became full */
        int http_status;         /* of the answer */
        int code;                /* GRPC_*; -1 until the end is decided */
        char *status_message;    /* owned; percent-encoded; or NULL */
        bool is_post : 1;        /* this and the next three flags come from the request's headers */
        bool is_grpc : 1;
        bool is_encoded : 1;
        bool has_bad_timeout : 1;
        bool is_open : 1;     /* HTTP/2 knows the stream */
        bool is_held : 1;     /* the service has seen the call, and may still use it */
        bool is_gone : 1;     /* GrpcMethod.gone is due, if the service still holds the call */
        bool is_finished : 1; /* the client has ended its side */
        bool is_finish_reported : 1;
        bool is_paused : 1;
        bool is_drained : 1;   /* there is room in the queue again; to be reported */
        bool is_submitted : 1; /* the answer has begun */
};

/* A client. */
struct GrpcConnection {
        GrpcServer *server;        /* borrowed */
        Stream *stream;            /* owned */
        nghttp2_session *session;  /* owned; NULL until the stream is connected, TLS included */
        ListNode node;             /* in the server's `connections` */
        ListNode dirty_node;       /* in the server's `dirty`: there may be something to send */
        List calls;                /* GrpcServerCall.node */
        List events;               /* GrpcServerCall.event_node */
        List ready;                /* GrpcServerCall.ready_node */
        GrpcServerCall *reporting; /* the call in a callback; NULL if none, or if freed there */
        LoopDeferred pending;      /* reports events that arose outside the stream's callbacks */
        LoopTimer silence;         /* see connection_on_silence() */
        size_t n_input_bytes;      /* of all calls: received, and not yet passed to the service */
        size_t n_output_bytes;     /* of all calls: queued for the client */
        uint64_t resets_since_us;  /* start of the period in which `n_resets` counts */
        unsigned n_resets;         /* streams reset, by the client or for its errors */
        bool is_tls;
        bool has_heard;       /* the client has sent something */
        bool is_greeted;      /* the client has sent its HTTP/2 SETTINGS */
        bool is_reading;      /* nghttp2 is parsing input; events are reported when it returns */
        bool is_ping_pending; /* we sent a PING, and nothing has arrived since */
        bool is_closing;      /* the client was told to go away (GOAWAY) */
        const char *failure;  /* static; why the connection is dropped in the next turn; "" = not
                                 worth reporting; or NULL */
        char peer[GRPC_SERVER_PEER_BYTES];
        char fingerprint[TLS_FINGERPRINT_BYTES]; /* of the client's key; empty without one */
        const char *refusal; /* static; why all of this client's calls are refused, or NULL */
};

/* A listening socket. */
struct GrpcListener {
        GrpcServer *server; /* borrowed */
        int fd;             /* owned */
        LoopIo io;
        bool is_tls;
        StreamTlsServer tls; /* its paths are owned */
        List silent;         /* SilentClient */
        ListNode node;
};

/* The server. */
struct GrpcServer {
        Loop *loop; /* borrowed */
        GrpcService service;
        List listeners;   /* GrpcListener */
        List connections; /* GrpcConnection.node */
        List dirty;       /* GrpcConnection.dirty_node */
        List full;        /* GrpcServerCall.full_node */
        unsigned n_connections;
        unsigned n_silent;    /* number of SilentClients: accepted, but no first byte yet */
        size_t n_input_bytes; /* this and `n_output_bytes` are sums over all connections */
        size_t n_output_bytes;
        LoopHook hook;     /* sends output before every wait */
        LoopTimer pause;   /* while it is set, no client is accepted: descriptors ran out */
        LoopTimer bound;   /* drops the remaining connections if closing takes too long */
        LoopDeferred done; /* reports that everything is closed */
        void (*closed)(GrpcServer *server, void *service); /* NULL until grpc_server_close() */
        bool is_calling_out; /* a callback of the service is on the stack */
        RateLimit troubles;
};

/* Report trouble with a client to the service, with a rate limit. `peer` may be NULL. */
void grpc_server_report(GrpcServer *server, const char *peer, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Schedule GrpcMethod.drained for the calls whose full queues have room again. */
void grpc_server_check_room(GrpcServer *server);

/* A connection has ended: lower the count, and finish closing the server if it was the last. */
void grpc_server_note_end(GrpcServer *server);

/* Serve a connected socket; takes the descriptor, also on error. Returns 0 or a negative errno. */
[[nodiscard]] int grpc_connection_new(GrpcServer *server, int fd, const StreamTlsServer *tls);

/* Drop the connection at once: report its calls as gone, and free it. Call this only from the loop,
 * never from a callback of the service. */
void grpc_connection_drop(GrpcConnection *connection);

/* Tell the client to go away, and end its streaming calls. */
void grpc_connection_close(GrpcConnection *connection);

/* Pass the waiting output to the stream. */
void grpc_connection_flush(GrpcConnection *connection);

/* Have grpc_connection_flush() called before the next wait. */
void grpc_connection_mark(GrpcConnection *connection);

/* Create the call for a new HTTP/2 stream. Returns NULL when out of memory. */
GrpcServerCall *grpc_server_call_new(GrpcConnection *connection, int32_t stream_id);

/* What HTTP/2 received: a header of the request, the end of the headers, bytes of the body, the end
 * of the body, and the end of the stream. These functions only record it. */
void grpc_server_call_on_header(GrpcServerCall *call, nghttp2_vec name, nghttp2_vec value);
void grpc_server_call_on_headers_end(GrpcServerCall *call);
void grpc_server_call_on_data(GrpcServerCall *call, const uint8_t *bytes, size_t n_bytes);
void grpc_server_call_on_finished(GrpcServerCall *call);
void grpc_server_call_on_closed(GrpcServerCall *call);

/* Run the service's callbacks for the call's pending events. This may free the call. */
void grpc_server_call_report(GrpcServerCall *call);

/* End the call on the server's own initiative: unless it has already ended, the client gets `code` and
 * `message`. If the service holds the call, it is told that the call is gone. */
void grpc_server_call_lose(GrpcServerCall *call, GrpcCode code, const char *message);

/* Submit the call's new output or status to nghttp2. Returns 0 or -ENOMEM. */
[[nodiscard]] int grpc_server_call_submit(GrpcServerCall *call);
