/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the files of the server share. Only lib/store-server includes this. */

#include "lib/builtin-store/serving.h"
#include "lib/etcd/outcome.h"
#include "lib/grpc/server.h"
#include "lib/store-server/codec.h"
#include "lib/store-server/serve.h"

/* Time limit for a request in the store, as in etcd. */
constexpr uint64_t SERVE_TIMEOUT_US = 7 * US_PER_S;

/* The server. */
struct Serve {
        const char *(*refusal)(const char *fingerprint, void *userdata); /* from ServeOptions */
        void *refusal_userdata;
        Loop *loop;                  /* borrowed */
        Builtin *builtin;            /* borrowed */
        Store *watched;              /* owned: the store client on which the watches run */
        GrpcServer *grpc;            /* owned */
        char address[ADDRESS_BYTES]; /* first non-wildcard listening address, or "" */
        StrList urls;                /* the URLs under which clients reach the server */
        List requests;               /* ServeRequest.node */
        size_t n_request_bytes;
        size_t n_watches;
        LoopDeferred closing; /* checks whether everything has ended */
        void (*closed)(Serve *serve, void *userdata);
        void *closed_userdata;
        bool is_shut; /* all connections and the `watched` client have closed */
};

/* A gRPC status code with its message, a static string. */
typedef struct ServeEnd {
        GrpcCode code;
        const char *words;
} ServeEnd;

typedef struct ServeRequest ServeRequest;

/* Sends the answer after the store has carried out a request, and ends the call unless it
 * is a stream. */
typedef void (*ServeAnswerFn)(ServeRequest *request, SqliteReply *reply);

/* A request to the store on behalf of a call. */
struct ServeRequest {
        SqliteRequest request;
        Serve *serve;         /* borrowed */
        GrpcServerCall *call; /* borrowed; NULL if no one waits for the answer */
        ListNode node;        /* in Serve.requests */
        size_t n_bytes;       /* size of the message */
        size_t n_held_bytes;  /* its share of Serve.n_request_bytes */
        Arena arena;          /* the decoded message and the answer */
        ProtobufCMessage *message;
        ServeAnswerFn answer;
        /* Ends the call if the request fails. If NULL, serve_end() is called with the status. */
        void (*failed)(ServeRequest *request, int status);
        /* Borrowed: for a request of a stream, the stream's state; `call` is then NULL. */
        void *stream;
};

/* ---- request.c */

/* Take ownership of a call's message and decode it. If the call cannot be answered, ends it and returns
 * NULL. `answer` is NULL for the requests of a stream. */
ServeRequest *serve_request_new(Serve *serve, GrpcServerCall *call, GrpcMessage *message,
                                const ProtobufCMessageDescriptor *type, ServeAnswerFn answer);

/* Start a request in the store, or end it with this status. Both take ownership of the request. */
void serve_request_start(ServeRequest *request, SqliteTask task);
void serve_request_end(ServeRequest *request, int status);

/* Free a request that the store has completed. */
void serve_request_free(ServeRequest *request);

/* The client of a call with a single request has disconnected (GrpcMethod.gone). */
void serve_request_gone(GrpcServerCall *call, void *service);

/* Send a message. Returns 0, or an error as grpc_server_call_add_message() does. */
[[nodiscard]] int serve_send(GrpcServerCall *call, const ProtobufCMessage *message);

/* Send the answer to a call and end it. A NULL `message` ends it with -ENOMEM. */
void serve_answer(GrpcServerCall *call, const ProtobufCMessage *message);

/* End a call with a nonzero outcome of lib/builtin-store/command.h or store.h, or a negative errno. */
void serve_end(GrpcServerCall *call, int status);

/* Can the store's database file be used at present? If not, ends the call and returns false. */
bool serve_is_usable(Serve *serve, GrpcServerCall *call);

/* The header of an answer at this revision; 0 = the header has no revision. */
Etcd__Header serve_header(const Serve *serve, int64_t revision);

/* A ServeAnswerFn that answers with only a header. */
void serve_answer_done(ServeRequest *request, SqliteReply *reply);

/* ---- etcd's services: the callbacks of the GrpcMethod table in serve.c */

/* kv.c. For serve_on_command(), GrpcMethod.userdata is the protobuf descriptor of the request. */
void serve_on_command(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_compact(GrpcServerCall *call, GrpcMessage *message, void *service);

/* lease.c */
void serve_on_grant(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_revoke(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_query(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_leases(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_keep_alive(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_keep_alive_finished(GrpcServerCall *call, void *service);
void serve_on_keep_alive_gone(GrpcServerCall *call, void *service);

/* watch.c */
void serve_on_watch(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_watch_drained(GrpcServerCall *call, void *service);
void serve_on_watch_gone(GrpcServerCall *call, void *service);

/* member.c */
void serve_on_status(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_members(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_alarm(GrpcServerCall *call, GrpcMessage *message, void *service);
void serve_on_refused(GrpcServerCall *call, GrpcMessage *message, void *service);

/* The memory that a message may take once it is decoded. `n_entries` is from serve_scan_txn(), or 0. */
size_t serve_budget_bytes(const GrpcMessage *message, size_t n_entries);
