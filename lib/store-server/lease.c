/* SPDX-License-Identifier: Apache-2.0 */

/* etcd's Lease service. */

#include "lib/store-server/private.h"

/* ---- requests with a single answer */

static void grant_answer(ServeRequest *request, SqliteReply *reply) {
        Etcd__Header header = serve_header(request->serve, reply->revision);
        Etcd__LeaseGrantResponse response = ETCD__LEASE_GRANT_RESPONSE__INIT;

        response.header = &header;
        response.id = reply->lease.id;
        response.ttl = reply->lease.ttl_s;
        serve_answer(TAKE(request->call), &response.base);
}

void serve_on_grant(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(
                service, call, message, &etcd__lease_grant_request__descriptor, grant_answer);
        const Etcd__LeaseGrantRequest *grant;

        if (!request)
                return;

        grant = (const Etcd__LeaseGrantRequest *)request->message;
        serve_request_start(request, (SqliteTask){ CALL_GRANT, grant->id, grant->ttl });
}

void serve_on_revoke(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(
                service, call, message, &etcd__lease_request__descriptor, serve_answer_done);

        if (!request)
                return;

        serve_request_start(
                request, (SqliteTask){ CALL_REVOKE, ((Etcd__LeaseRequest *)request->message)->id });
}

static void query_answer(ServeRequest *request, SqliteReply *reply) {
        const SqliteRows *keys = &reply->keys;
        Etcd__Header header = serve_header(request->serve, reply->revision);
        Etcd__LeaseTimeToLiveResponse response = ETCD__LEASE_TIME_TO_LIVE_RESPONSE__INIT;

        response.header = &header;
        response.id = reply->lease.id;
        response.ttl = reply->lease.left_s;
        response.granted_ttl = reply->lease.ttl_s;
        response.n_keys = keys->n_kvs;
        response.keys = serve_allocate(&request->arena, keys->n_kvs, sizeof(*response.keys));
        for (size_t i = 0; response.keys && i < keys->n_kvs; i++)
                response.keys[i] = etcd_lend_bytes(keys->kvs[i].key);
        serve_answer(TAKE(request->call), response.keys ? &response.base : NULL);
}

/* For a lease that does not exist, etcd reports a remaining time of -1 seconds. */
static void query_failed(ServeRequest *request, int status) {
        const SqliteState state = builtin_state(request->serve->builtin);
        Etcd__Header header = serve_header(request->serve, state.revision);
        Etcd__LeaseTimeToLiveResponse response = ETCD__LEASE_TIME_TO_LIVE_RESPONSE__INIT;

        if (status != STORE_E_NO_LEASE) {
                serve_end(TAKE(request->call), status);
                return;
        }
        response.header = &header;
        response.id = ((const Etcd__LeaseTimeToLiveRequest *)request->message)->id;
        response.ttl = -1;
        serve_answer(TAKE(request->call), &response.base);
}

void serve_on_query(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(service, call, message,
                                                  &etcd__lease_time_to_live_request__descriptor,
                                                  query_answer);
        const Etcd__LeaseTimeToLiveRequest *query;

        if (!request)
                return;

        query = (const Etcd__LeaseTimeToLiveRequest *)request->message;
        request->failed = query_failed;
        serve_request_start(request, (SqliteTask){ CALL_QUERY, query->id, query->keys });
}

static void leases_answer(ServeRequest *request, SqliteReply *reply) {
        size_t n = reply->n_leases;
        Etcd__Header header = serve_header(request->serve, reply->revision);
        Etcd__LeaseRequest *leases = serve_allocate(&request->arena, n, sizeof(*leases));
        Etcd__LeaseLeasesResponse response = ETCD__LEASE_LEASES_RESPONSE__INIT;

        response.header = &header;
        response.n_leases = n;
        response.leases = serve_allocate(&request->arena, n, sizeof(Etcd__LeaseRequest *));
        for (size_t i = 0; leases && response.leases && i < n; i++) {
                etcd__lease_request__init(&leases[i]);
                leases[i].id = reply->leases[i].id;
                response.leases[i] = &leases[i];
        }
        serve_answer(TAKE(request->call), leases && response.leases ? &response.base : NULL);
}

void serve_on_leases(GrpcServerCall *call, GrpcMessage *message, void *service) {
        ServeRequest *request = serve_request_new(service, call, message, &etcd__done__descriptor,
                                                  leases_answer);

        if (!request)
                return;

        serve_request_start(request, (SqliteTask){ CALL_LEASES });
}

/* ---- keep-alives: a stream of requests, answered in order */

typedef struct Renewals {
        GrpcServerCall *call; /* borrowed; NULL once the call has ended */
        unsigned n_pending;   /* requests in progress */
        bool is_finished;     /* the client sends no more */
} Renewals;

/* Frees the stream's state once nothing refers to it. Ends the call when everything is answered. */
static void renewals_maybe_end(Renewals *renewals) {
        if (renewals->n_pending > 0 || (renewals->call && !renewals->is_finished))
                return;

        if (renewals->call)
                grpc_server_call_end(renewals->call, GRPC_OK, "");
        free(renewals);
}

static void renewals_answer(Renewals *renewals, ServeRequest *request, int64_t ttl_s,
                            int64_t revision) {
        Etcd__Header header = serve_header(request->serve, revision);
        Etcd__LeaseKeepAliveResponse response = ETCD__LEASE_KEEP_ALIVE_RESPONSE__INIT;
        int r;

        response.header = &header;
        response.id = ((const Etcd__LeaseRequest *)request->message)->id;
        response.ttl = ttl_s;
        r = serve_send(renewals->call, &response.base);
        if (r < 0)
                serve_end(TAKE(renewals->call), r);
}

static void keep_alive_done(SqliteRequest *sqlite_request, int status, SqliteReply *reply) {
        ServeRequest *request = container_of(sqlite_request, ServeRequest, request);
        Renewals *renewals = request->stream;

        /* For a lease that does not exist, etcd reports a TTL of 0. */
        if (renewals->call && status == 0)
                renewals_answer(renewals, request, reply->lease.ttl_s, reply->revision);
        else if (renewals->call && status == STORE_E_NO_LEASE)
                renewals_answer(renewals, request, 0,
                                builtin_state(request->serve->builtin).revision);
        else if (renewals->call)
                serve_end(TAKE(renewals->call), status);
        serve_request_free(request);

        if (renewals->n_pending-- == SERVE_STREAM_RENEWALS_MAX && renewals->call)
                grpc_server_call_pause(renewals->call, false);
        renewals_maybe_end(renewals);
}

static Renewals *renewals_of(GrpcServerCall *call) {
        Renewals *renewals = grpc_server_call_data(call);

        if (renewals)
                return renewals;
        renewals = calloc(1, sizeof(*renewals));
        if (!renewals)
                return NULL;

        renewals->call = call;
        grpc_server_call_set_data(call, renewals);
        return renewals;
}

void serve_on_keep_alive(GrpcServerCall *call, GrpcMessage *message, void *service) {
        Renewals *renewals = renewals_of(call);
        ServeRequest *request;
        int r;

        if (!renewals) {
                free(message);
                serve_end(call, -ENOMEM);
                return;
        }

        request = serve_request_new(service, call, message, &etcd__lease_request__descriptor, NULL);
        if (!request) {
                renewals->call = NULL; /* serve_request_new() has ended the call */
                renewals_maybe_end(renewals);
                return;
        }
        request->call = NULL;
        request->stream = renewals;
        r = sqlite_request_task(
                &request->request, request->serve->builtin,
                (SqliteTask){ CALL_KEEP_ALIVE, ((const Etcd__LeaseRequest *)request->message)->id },
                SERVE_TIMEOUT_US, keep_alive_done);
        if (r < 0) {
                serve_request_free(request);
                serve_end(TAKE(renewals->call), r);
                renewals_maybe_end(renewals);
        } else if (++renewals->n_pending == SERVE_STREAM_RENEWALS_MAX)
                grpc_server_call_pause(renewals->call, true);
}

void serve_on_keep_alive_finished(GrpcServerCall *call, void *) {
        Renewals *renewals = grpc_server_call_data(call);

        if (!renewals) {
                grpc_server_call_end(call, GRPC_OK, "");
                return;
        }
        renewals->is_finished = true;
        renewals_maybe_end(renewals);
}

void serve_on_keep_alive_gone(GrpcServerCall *call, void *) {
        Renewals *renewals = grpc_server_call_data(call);

        renewals->call = NULL;
        renewals_maybe_end(renewals);
}
