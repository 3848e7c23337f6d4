/* SPDX-License-Identifier: Apache-2.0 */

/* The path of every request through the server:
 *
 *     message ──decode──> started in the store ──> answered, and the call ends
 *                             │
 *                             └─ the client has disconnected: the result is dropped
 */

#include <assert.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/store-server/codec.h"
#include "lib/store-server/private.h"

enum { TERM = 2 }; /* the Raft term, as in a one-member etcd after its election */

Etcd__Header serve_header(const Serve *serve, int64_t revision) {
        Etcd__Header header = ETCD__HEADER__INIT;

        header.cluster_id = builtin_state(serve->builtin).identity;
        header.member_id = ~header.cluster_id | 1; /* never 0 */
        header.revision = revision;
        header.raft_term = TERM;
        return header;
}

/* ---- ending calls */

/* The gRPC status that a client receives for a request that was refused or failed: etcd's
 * codes and texts (api/v3rpc/rpctypes/error.go, identical from 3.4 to 3.6), by which
 * clients distinguish errors. */
static const struct {
        int status;
        ServeEnd end;
} ends[] = {
        { STORE_E_NO_KEY, { GRPC_INVALID_ARGUMENT, "etcdserver: key is not provided" } },
        { STORE_E_ABSENT, { GRPC_INVALID_ARGUMENT, "etcdserver: key not found" } },
        { STORE_E_VALUE_GIVEN, { GRPC_INVALID_ARGUMENT, "etcdserver: value is provided" } },
        { STORE_E_LEASE_GIVEN, { GRPC_INVALID_ARGUMENT, "etcdserver: lease is provided" } },
        { STORE_E_TWICE,
          { GRPC_INVALID_ARGUMENT, "etcdserver: duplicate key given in txn request" } },
        { STORE_E_TOO_MANY,
          { GRPC_INVALID_ARGUMENT, "etcdserver: too many operations in txn request" } },
        { STORE_E_TOO_LARGE, { GRPC_INVALID_ARGUMENT, "etcdserver: request is too large" } },
        { STORE_E_INVALID, { GRPC_INVALID_ARGUMENT, "the request is malformed" } },
        { STORE_E_COMPACTED,
          { GRPC_OUT_OF_RANGE, "etcdserver: mvcc: required revision has been compacted" } },
        { STORE_E_FUTURE,
          { GRPC_OUT_OF_RANGE, "etcdserver: mvcc: required revision is a future revision" } },
        { STORE_E_LEASE_TOO_LONG, { GRPC_OUT_OF_RANGE, "etcdserver: too large lease TTL" } },
        { STORE_E_LEASE_EXISTS, { GRPC_FAILED_PRECONDITION, "etcdserver: lease already exists" } },
        { STORE_E_NO_LEASE, { GRPC_NOT_FOUND, "etcdserver: requested lease not found" } },
        { STORE_E_NO_SPACE,
          { GRPC_RESOURCE_EXHAUSTED, "etcdserver: mvcc: database space exceeded" } },
        { STORE_E_UNREACHABLE, { GRPC_UNAVAILABLE, "etcdserver: request timed out" } },
        { STORE_E_UNKNOWN,
          { GRPC_UNAVAILABLE,
            "the disk failed while this was written: it may or may not have been applied" } },
        { -EBADMSG, { GRPC_INTERNAL, "the message cannot be decoded" } },
        { -ENOMEM, { GRPC_UNAVAILABLE, "out of memory" } },
        { -EBUSY, { GRPC_RESOURCE_EXHAUSTED, "etcdserver: too many requests" } },
        { -ENOBUFS, { GRPC_RESOURCE_EXHAUSTED, "the client does not read its answers" } },
        { -EMSGSIZE,
          { GRPC_RESOURCE_EXHAUSTED, "the answer is too large for a message: ask with a limit" } },
};

void serve_end(GrpcServerCall *call, int status) {
        ServeEnd end = { GRPC_UNAVAILABLE, "the request was given up" };

        assert(status != 0);

        for (size_t i = 0; i < ELEMENTSOF(ends); i++)
                if (ends[i].status == status)
                        end = ends[i].end;
        grpc_server_call_end(call, end.code, end.words);
}

bool serve_is_usable(Serve *serve, GrpcServerCall *call) {
        const SqliteState state = builtin_state(serve->builtin);
        char words[512];

        if (state.is_open)
                return true;

        (void)snprintf(words, sizeof(words), STORE_UNUSABLE_WORDS "%s%s", *state.why ? ": " : "",
                       state.why);
        grpc_server_call_end(call, GRPC_UNAVAILABLE, words);
        return false;
}

int serve_send(GrpcServerCall *call, const ProtobufCMessage *message) {
        uint8_t *bytes;
        int r = grpc_server_call_add_message(call, protobuf_c_message_get_packed_size(message),
                                             &bytes);

        if (r == 0)
                (void)protobuf_c_message_pack(message, bytes);
        return r;
}

void serve_answer(GrpcServerCall *call, const ProtobufCMessage *message) {
        int r = message ? serve_send(call, message) : -ENOMEM;

        if (r == 0)
                grpc_server_call_end(call, GRPC_OK, "");
        else
                serve_end(call, r);
}

void serve_answer_done(ServeRequest *request, SqliteReply *reply) {
        Etcd__Header header = serve_header(request->serve, reply->revision);
        Etcd__Done done = ETCD__DONE__INIT;

        done.header = &header;
        serve_answer(TAKE(request->call), &done.base);
}

/* ---- requests */

void serve_request_free(ServeRequest *request) {
        Serve *serve = request->serve;

        list_remove(&request->node);
        serve->n_request_bytes -= request->n_held_bytes;
        arena_done(&request->arena);
        free(request);
        if (serve->closed)
                loop_defer(serve->loop, &serve->closing);
}

void serve_request_end(ServeRequest *request, int status) {
        if (request->call && request->failed)
                request->failed(request, status);
        else if (request->call)
                serve_end(TAKE(request->call), status);
        serve_request_free(request);
}

size_t serve_budget_bytes(const GrpcMessage *message, size_t n_entries) {
        return MIN(SERVE_DECODED_MAX_BYTES, (1 << 20) + 4 * message->n_bytes + 512 * n_entries);
}

static int serve_request_decode(ServeRequest *request, const GrpcMessage *message,
                                const ProtobufCMessageDescriptor *type) {
        size_t n_entries = 0;
        int r = type == &etcd__txn_request__descriptor
                        ? serve_scan_txn(message->bytes, message->n_bytes, STORE_TXN_OPS_MAX,
                                         &n_entries)
                        : 0;

        request->arena.max_bytes = serve_budget_bytes(message, n_entries);
        if (r == 0)
                r = etcd_message_decode(type, message, &request->arena, &request->message);
        request->arena.max_bytes = 0; /* the limit does not apply to the answer */
        if (r != 0)
                return r;

        /* The request's memory counts towards the server's total. */
        if (request->serve->n_request_bytes + request->arena.n_bytes > SERVE_REQUESTS_MAX_BYTES)
                return -EBUSY;
        request->n_held_bytes = request->arena.n_bytes;
        request->serve->n_request_bytes += request->n_held_bytes;
        return 0;
}

ServeRequest *serve_request_new(Serve *serve, GrpcServerCall *call, GrpcMessage *message,
                                const ProtobufCMessageDescriptor *type, ServeAnswerFn answer) {
        _cleanup_(freep) GrpcMessage *owned = message;
        ServeRequest *request;
        int r;

        if (!serve_is_usable(serve, call))
                return NULL;
        request = calloc(1, sizeof(*request));
        if (!request) {
                serve_end(call, -ENOMEM);
                return NULL;
        }

        request->serve = serve;
        request->call = call;
        request->answer = answer;
        request->n_bytes = message->n_bytes;
        if (answer) /* to cancel the request if the client disconnects */
                grpc_server_call_set_data(call, request);
        list_append(&serve->requests, &request->node);
        r = serve_request_decode(request, owned, type);
        if (r != 0) {
                serve_request_end(request, r);
                return NULL;
        }
        return request;
}

static void serve_request_done(SqliteRequest *sqlite_request, int status, SqliteReply *reply) {
        ServeRequest *request = container_of(sqlite_request, ServeRequest, request);

        if (status != 0 || !request->call) {
                serve_request_end(request, status);
                return;
        }
        request->answer(request, reply);
        serve_request_free(request);
}

void serve_request_start(ServeRequest *request, SqliteTask task) {
        const int r = sqlite_request_task(&request->request, request->serve->builtin, task,
                                          SERVE_TIMEOUT_US, serve_request_done);

        if (r != 0)
                serve_request_end(request, r);
}

void serve_request_gone(GrpcServerCall *call, void *) {
        ServeRequest *request = grpc_server_call_data(call);

        request->call = NULL;
        sqlite_request_cancel(&request->request);
}
