/* SPDX-License-Identifier: Apache-2.0 */

/* The server: its methods, starting and closing.
 *
 * The parts: command.c and answer.c (conversion between etcd's messages and the store's commands),
 * scan.c (limits checked before decoding), request.c (the path of a request, and error texts),
 * kv.c, lease.c, watch.c and member.c (the services). Connections and calls are in lib/grpc/server.h.
 */

#include "lib/store-server/serve.h"

#include <assert.h>
#include <stdio.h>

#include "lib/base/log.h"
#include "lib/store-server/private.h"

static const GrpcMethod methods[] = {
        { "/etcdserverpb.KV/Range", true, serve_on_command, .gone = serve_request_gone,
          .userdata = &etcd__range_request__descriptor },
        { "/etcdserverpb.KV/Put", true, serve_on_command, .gone = serve_request_gone,
          .userdata = &etcd__put_request__descriptor },
        { "/etcdserverpb.KV/DeleteRange", true, serve_on_command, .gone = serve_request_gone,
          .userdata = &etcd__delete_range_request__descriptor },
        { "/etcdserverpb.KV/Txn", true, serve_on_command, .gone = serve_request_gone,
          .userdata = &etcd__txn_request__descriptor },
        { "/etcdserverpb.KV/Compact", true, serve_on_compact, .gone = serve_request_gone },
        { .path = "/etcdserverpb.Watch/Watch",
          .message = serve_on_watch,
          .drained = serve_on_watch_drained,
          .gone = serve_on_watch_gone },
        { "/etcdserverpb.Lease/LeaseGrant", true, serve_on_grant, .gone = serve_request_gone },
        { "/etcdserverpb.Lease/LeaseRevoke", true, serve_on_revoke, .gone = serve_request_gone },
        { "/etcdserverpb.Lease/LeaseTimeToLive", true, serve_on_query, .gone = serve_request_gone },
        { "/etcdserverpb.Lease/LeaseLeases", true, serve_on_leases, .gone = serve_request_gone },
        { .path = "/etcdserverpb.Lease/LeaseKeepAlive",
          .message = serve_on_keep_alive,
          .finished = serve_on_keep_alive_finished,
          .gone = serve_on_keep_alive_gone },
        { "/etcdserverpb.Maintenance/Status", true, serve_on_status },
        { "/etcdserverpb.Maintenance/Alarm", true, serve_on_alarm },
        { "/etcdserverpb.Cluster/MemberList", true, serve_on_members },
        { "/etcdserverpb.Maintenance/Defragment", true, serve_on_refused },
        { "/etcdserverpb.Maintenance/Hash", true, serve_on_refused },
        { "/etcdserverpb.Maintenance/HashKV", true, serve_on_refused },
        { "/etcdserverpb.Maintenance/Snapshot", true, serve_on_refused },
        { "/etcdserverpb.Maintenance/MoveLeader", true, serve_on_refused },
        { "/etcdserverpb.Cluster/MemberAdd", true, serve_on_refused },
        { "/etcdserverpb.Cluster/MemberRemove", true, serve_on_refused },
        { "/etcdserverpb.Cluster/MemberUpdate", true, serve_on_refused },
        { "/etcdserverpb.Cluster/MemberPromote", true, serve_on_refused },
        { "/etcdserverpb.Auth/Authenticate", true, serve_on_refused },
        { "/etcdserverpb.Auth/AuthEnable", true, serve_on_refused },
        { "/etcdserverpb.Auth/AuthDisable", true, serve_on_refused },
        { "/etcdserverpb.Auth/AuthStatus", true, serve_on_refused },
        { "/etcdserverpb.Auth/UserAdd", true, serve_on_refused },
        { "/etcdserverpb.Auth/UserGet", true, serve_on_refused },
        { "/etcdserverpb.Auth/UserList", true, serve_on_refused },
        { "/etcdserverpb.Auth/UserDelete", true, serve_on_refused },
        { "/etcdserverpb.Auth/UserChangePassword", true, serve_on_refused },
        { "/etcdserverpb.Auth/UserGrantRole", true, serve_on_refused },
        { "/etcdserverpb.Auth/UserRevokeRole", true, serve_on_refused },
        { "/etcdserverpb.Auth/RoleAdd", true, serve_on_refused },
        { "/etcdserverpb.Auth/RoleGet", true, serve_on_refused },
        { "/etcdserverpb.Auth/RoleList", true, serve_on_refused },
        { "/etcdserverpb.Auth/RoleDelete", true, serve_on_refused },
        { "/etcdserverpb.Auth/RoleGrantPermission", true, serve_on_refused },
        { "/etcdserverpb.Auth/RoleRevokePermission", true, serve_on_refused },
};

static void serve_on_trouble(const char *peer, const char *words, void *) {
        log_line(LOG_WARNING, "Serving the store%s%s: %s", peer ? " to " : "", peer ? peer : "",
                 words);
}

static const char *serve_refusal(const char *fingerprint, void *service) {
        const Serve *serve = service;

        return serve->refusal ? serve->refusal(fingerprint, serve->refusal_userdata) : NULL;
}

void serve_check_clients(Serve *serve) {
        grpc_server_check_clients(serve->grpc);
}

/* ---- starting */

/* Adds the URL for an address to those reported in the member list. */
static int serve_note_url(Serve *serve, const ServeAddress *address, const ServeOptions *options) {
        const char *host = address->host;

        if (streq(host, "0.0.0.0") || streq(host, "::"))
                host = options->host ? options->host : "127.0.0.1";
        return strlist_addf(&serve->urls, "%s://%s", options->tls ? "https" : "http",
                            address_join_port(host, address->port).text);
}

static int serve_listen(Serve *serve, const ServeOptions *options, Diag *diag) {
        for (size_t i = 0; i < options->addresses->n_items; i++) {
                ServeAddress address;
                int r = serve_address_parse(options->addresses->items[i], &address, diag);

                if (r == 0)
                        r = grpc_server_listen(serve->grpc, address.host, address.port,
                                               options->tls, diag);
                if (r == 0)
                        r = serve_note_url(serve, &address, options);
                if (r < 0)
                        return r;
                if (!*serve->address && address_is_reachable(address.host))
                        memcpy(serve->address, address.host, ADDRESS_BYTES);
        }
        return 0;
}

static void serve_on_closing(LoopDeferred *deferred) {
        Serve *serve = container_of(deferred, Serve, closing);

        if (serve->is_shut && list_is_empty(&serve->requests))
                serve->closed(serve, serve->closed_userdata);
}

int serve_new(Serve **ret_serve, Loop *loop, Builtin *builtin, const ServeOptions *options,
              Diag *diag) {
        Serve *serve = calloc(1, sizeof(*serve));
        const GrpcService service = {
                .methods = methods,
                .n_methods = ELEMENTSOF(methods),
                .trouble = serve_on_trouble,
                .service = serve,
                .refusal = serve_refusal,
                .admits_plain = options->admits_plain,
        };
        int r;

        if (!serve)
                return -ENOMEM;

        serve->loop = loop;
        serve->builtin = builtin;
        serve->refusal = options->refusal;
        serve->refusal_userdata = options->userdata;
        serve->closing.fn = serve_on_closing;
        r = builtin_client_new(&serve->watched, builtin);
        if (r == 0)
                r = grpc_server_new(&serve->grpc, loop, &service);
        if (r == 0)
                r = serve_listen(serve, options, diag);
        if (r < 0) {
                (void)serve_free(serve);
                return r;
        }

        *ret_serve = serve;
        return 0;
}

unsigned serve_connections(const Serve *serve) {
        return grpc_server_connections(serve->grpc);
}

bool serve_network(const Serve *serve, char ret_address[static ADDRESS_BYTES]) {
        if (!*serve->address)
                return grpc_server_client(serve->grpc, ret_address);
        memcpy(ret_address, serve->address, ADDRESS_BYTES);
        return true;
}

/* ---- closing: first the connections, then the store client for watches, then pending requests */

static void serve_on_store_closed(Store *, void *userdata) {
        Serve *serve = userdata;

        serve->is_shut = true;
        loop_defer(serve->loop, &serve->closing);
}

static void serve_on_grpc_closed(GrpcServer *, void *service) {
        Serve *serve = service;

        store_close(serve->watched, serve_on_store_closed, serve);
}

void serve_close(Serve *serve, void (*closed)(Serve *serve, void *userdata), void *userdata) {
        assert(!serve->closed && !serve->is_shut);

        serve->closed = closed;
        serve->closed_userdata = userdata;
        grpc_server_close(serve->grpc, serve_on_grpc_closed);
}

Serve *serve_free(Serve *serve) {
        if (!serve)
                return NULL;

        serve->grpc = grpc_server_free(serve->grpc);
        loop_defer_cancel(&serve->closing);
        serve->watched = store_free(serve->watched);
        strlist_done(&serve->urls);
        free(serve);
        return NULL;
}
