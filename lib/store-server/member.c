/* SPDX-License-Identifier: Apache-2.0 */

/* Answers requests about the member itself: status, member list and alarms; and refuses the methods
 * that a store in a single file cannot offer. */

#include "lib/store-server/private.h"

/* Clients compare the "3.4.0" with the etcd version that they need. */
#define SERVED_VERSION "3.4.0" STORE_SERVED_MARK FLEET_VERSION
#define SERVED_NAME    "fleet"

void serve_on_status(GrpcServerCall *call, GrpcMessage *message, void *service) {
        Serve *serve = service;
        const SqliteState state = builtin_state(serve->builtin);
        Etcd__Header header = serve_header(serve, state.revision);
        Etcd__StatusResponse response = ETCD__STATUS_RESPONSE__INIT;
        char *trouble = etcd_lend_text(state.why);

        free(message);
        if (!serve_is_usable(serve, call))
                return;

        response.header = &header;
        response.version = etcd_lend_text(state.was_full ? SERVED_VERSION STORE_WAS_FULL_MARK
                                                         : SERVED_VERSION);
        builtin_size(serve->builtin, &response.db_size, &response.db_size_in_use);
        response.leader = header.member_id;
        response.raft_term = header.raft_term;
        response.raft_index = response.raft_applied_index = (uint64_t)state.revision;
        response.n_errors = *state.why ? 1 : 0;
        response.errors = &trouble;
        serve_answer(call, &response.base);
}

void serve_on_members(GrpcServerCall *call, GrpcMessage *message, void *service) {
        Serve *serve = service;
        Etcd__Header header = serve_header(serve, 0);
        Etcd__Member member = ETCD__MEMBER__INIT, *members = &member;
        Etcd__MemberListResponse response = ETCD__MEMBER_LIST_RESPONSE__INIT;

        free(message);
        if (!serve_is_usable(serve, call))
                return;

        member.id = header.member_id;
        member.name = etcd_lend_text(SERVED_NAME);
        member.client_urls = serve->urls.items;
        member.n_client_urls = serve->urls.n_items;
        response.header = &header;
        response.n_members = 1;
        response.members = &members;
        serve_answer(call, &response.base);
}

/* There are never any alarms: the status and each request report trouble with the database file. */
void serve_on_alarm(GrpcServerCall *call, GrpcMessage *message, void *) {
        _cleanup_(arena_done) Arena arena = { .max_bytes = serve_budget_bytes(message, 0) };
        const Etcd__Done response = ETCD__DONE__INIT;
        ProtobufCMessage *request;
        int r;

        r = etcd_message_decode(&etcd__alarm_request__descriptor, message, &arena, &request);
        free(message);
        if (r != 0)
                serve_end(call, r);
        else if (((Etcd__AlarmRequest *)request)->action == ETCD__ALARM_REQUEST__ACTION__ACTIVATE)
                grpc_server_call_end(call, GRPC_UNIMPLEMENTED, "the built-in store has no alarms");
        else
                serve_answer(call, &response.base);
}

/* ---- refused methods */

static const struct {
        const char *prefix; /* matched against the start of the gRPC method's path */
        ServeEnd end;
} refusals[] = {
        { "/etcdserverpb.Auth/Authenticate",
          { GRPC_FAILED_PRECONDITION, "etcdserver: authentication is not enabled" } },
        { "/etcdserverpb.Auth/", { GRPC_UNIMPLEMENTED, "the built-in store has no users" } },
        { "/etcdserverpb.Maintenance/Defragment",
          { GRPC_UNIMPLEMENTED, "the built-in store needs no defragmentation" } },
        { "/etcdserverpb.Maintenance/Snapshot",
          { GRPC_UNIMPLEMENTED,
            "the built-in store makes no snapshots: run `fleetd store backup` on its machine" } },
        { "/etcdserverpb.Cluster/",
          { GRPC_UNIMPLEMENTED, "the built-in store has one member, and takes no others" } },
        { "/", { GRPC_UNIMPLEMENTED, "the built-in store does not do this" } },
};

void serve_on_refused(GrpcServerCall *call, GrpcMessage *message, void *) {
        const char *path = grpc_server_call_method(call)->path;
        size_t i = 0;

        free(message);
        while (!begins_with(path, refusals[i].prefix))
                i++;
        grpc_server_call_end(call, refusals[i].end.code, refusals[i].end.words);
}
