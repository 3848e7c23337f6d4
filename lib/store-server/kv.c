/* SPDX-License-Identifier: Apache-2.0 */

/* etcd's KV service. */

#include "lib/store-server/private.h"

static void kv_answer(ServeRequest *request, SqliteReply *reply) {
        Etcd__Header header = serve_header(request->serve, reply->answer->revision);

        serve_answer(TAKE(request->call),
                     serve_response(&request->arena, request->message, reply->answer, &header));
}

void serve_on_command(GrpcServerCall *call, GrpcMessage *message, void *service) {
        const ProtobufCMessageDescriptor *type = grpc_server_call_method(call)->userdata;
        ServeRequest *request = serve_request_new(service, call, message, type, kv_answer);
        StoreCommand command;
        int r;

        if (!request)
                return;

        r = serve_command_of(request->message, &request->arena, &command);
        if (r == 0 && request->n_bytes > SERVE_REQUEST_MAX_BYTES && store_command_writes(&command))
                r = STORE_E_TOO_LARGE;
        if (r == 0)
                serve_request_start(request, (SqliteTask){ CALL_COMMAND, .command = &command });
        else
                serve_request_end(request, r);
}

void serve_on_compact(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(
                service, call, message, &etcd__compaction_request__descriptor, serve_answer_done);

        if (!request)
                return;

        serve_request_start(
                request,
                (SqliteTask){ CALL_COMPACT,
                              .number = ((Etcd__CompactionRequest *)request->message)->revision });
}
