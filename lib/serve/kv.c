/* SPDX-License-Identifier: Apache-2.0 */

/* etcd's KV service. */

#include "lib/serve/private.h"

/* Starts a command, unless `r`, the result of making it, is an error. */
static void kv_start(ServeRequest *request, const StoreCommand *command, int r) {
        if (r == 0 && request->n_bytes > SERVE_REQUEST_MAX_BYTES && store_command_writes(command))
                r = STORE_E_TOO_LARGE;
        if (r == 0)
                r = sqlite_request_command(&request->request, request->serve->builtin, command,
                                           SERVE_TIMEOUT_US, serve_request_done);
        serve_request_started(request, r);
}

static void range_answer(ServeRequest *request, SqliteReply *reply) {
        Etcd__RangeResponse *response = serve_range_response(
                &request->arena, (const Etcd__RangeRequest *)request->message, reply->answer);

        if (response)
                response->header = serve_request_header(request, reply->answer->revision);
        serve_answer(TAKE(request->call), response && response->header ? &response->base : NULL);
}

void serve_on_range(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(service, call, message,
                                                  &etcd__range_request__descriptor, range_answer);
        StoreCommand command;
        int r;

        if (!request)
                return;

        r = serve_command_of_range((const Etcd__RangeRequest *)request->message, &command);
        kv_start(request, &command, r);
}

static void put_answer(ServeRequest *request, SqliteReply *reply) {
        Etcd__PutResponse *response = serve_put_response(&request->arena, reply->answer);

        if (response)
                response->header = serve_request_header(request, reply->answer->revision);
        serve_answer(TAKE(request->call), response && response->header ? &response->base : NULL);
}

void serve_on_put(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(service, call, message,
                                                  &etcd__put_request__descriptor, put_answer);
        StoreCommand command;

        if (!request)
                return;

        serve_command_of_put((const Etcd__PutRequest *)request->message, &command);
        kv_start(request, &command, 0);
}

static void delete_answer(ServeRequest *request, SqliteReply *reply) {
        Etcd__DeleteRangeResponse *response = serve_delete_response(&request->arena, reply->answer);

        if (response)
                response->header = serve_request_header(request, reply->answer->revision);
        serve_answer(TAKE(request->call), response && response->header ? &response->base : NULL);
}

void serve_on_delete(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(
                service, call, message, &etcd__delete_range_request__descriptor, delete_answer);
        StoreCommand command;

        if (!request)
                return;

        serve_command_of_delete((const Etcd__DeleteRangeRequest *)request->message, &command);
        kv_start(request, &command, 0);
}

static void txn_answer(ServeRequest *request, SqliteReply *reply) {
        Etcd__TxnResponse *response = serve_txn_response(
                &request->arena, (const Etcd__TxnRequest *)request->message, reply->answer);

        if (response)
                response->header = serve_request_header(request, reply->answer->revision);
        serve_answer(TAKE(request->call), response && response->header ? &response->base : NULL);
}

void serve_on_txn(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(service, call, message,
                                                  &etcd__txn_request__descriptor, txn_answer);
        StoreCommand command;
        int r;

        if (!request)
                return;

        r = serve_command_of_txn((const Etcd__TxnRequest *)request->message, &request->arena,
                                 &command);
        kv_start(request, &command, r);
}

static void compact_answer(ServeRequest *request, SqliteReply *reply) {
        serve_answer_done(request, reply->revision);
}

void serve_on_compact(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(
                service, call, message, &etcd__compaction_request__descriptor, compact_answer);

        if (!request)
                return;

        serve_request_start(
                request,
                (SqliteTask){ CALL_COMPACT,
                              .number = ((Etcd__CompactionRequest *)request->message)->revision });
}
