/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/unit/etcd/fixture.h"

#include <check.h>
#include <stdio.h>

#include "lib/etcd/private.h"

void send_message(Fixture *f, int32_t stream, const ProtobufCMessage *message) {
        size_t n_bytes = protobuf_c_message_get_packed_size(message);
        uint8_t *bytes = malloc(n_bytes + 1);

        (void)protobuf_c_message_pack(message, bytes);
        fake_server_send(f->server, stream, bytes, n_bytes);
        free(bytes);
}

void answer_login(Fixture *f, int32_t stream) {
        Etcd__AuthenticateResponse response = ETCD__AUTHENTICATE_RESPONSE__INIT;
        char token[16];

        f->n_authenticates++;
        if (f->denies_user) {
                fake_server_end(f->server, stream, "3", "authentication failed");
                return;
        }
        (void)snprintf(token, sizeof token, "token%u", f->n_authenticates);
        response.token = token;
        send_message(f, stream, &response.base);
        fake_server_end(f->server, stream, "0", NULL);
}

static void on_member_list(Fixture *f, int32_t stream) {
        Etcd__MemberListResponse response = ETCD__MEMBER_LIST_RESPONSE__INIT;
        Etcd__Member rows[ELEMENTSOF(f->peer_urls)], *members[ELEMENTSOF(f->peer_urls)];

        for (size_t i = 0; i < ELEMENTSOF(f->peer_urls); i++) {
                rows[i] = (Etcd__Member)ETCD__MEMBER__INIT;
                rows[i].n_peer_urls = 1;
                rows[i].peer_urls = &f->peer_urls[i];
                members[i] = &rows[i];
        }
        if (f->peer_urls[0]) {
                response.n_members = ELEMENTSOF(members);
                response.members = members;
                send_message(f, stream, &response.base);
        }
        fake_server_end(f->server, stream, f->peer_urls[0] ? "0" : "12", NULL);
}

/* Answers a request by which the client finds out whether the member is of use. */
static void on_proof(Fixture *f, FakeServer *server, int32_t stream) {
        Etcd__StatusResponse response = ETCD__STATUS_RESPONSE__INIT;
        uint8_t bytes[16];

        f->n_proofs++;
        if (f->is_mute)
                return;
        if (f->hides_status) {
                fake_server_end(server, stream, "7", "etcdserver: permission denied");
                return;
        }
        response.is_learner = f->is_learner;
        fake_server_send(server, stream, bytes, etcd__status_response__pack(&response, bytes));
        fake_server_end(server, stream, "0", NULL);
}

static void see_request(Fixture *f, int32_t stream, const char *method,
                        const GrpcMessage *message) {
        const char *token = fake_server_header(f->server, "token");
        Seen *seen;

        ck_assert_uint_lt(f->n_seen, SEEN_MAX);
        seen = &f->seen[f->n_seen++];
        seen->stream = stream;
        (void)snprintf(seen->token, sizeof seen->token, "%s", token ? token : "");
        (void)snprintf(seen->method, sizeof seen->method, "%s", method);
        if (streq(method, "Watch"))
                seen->watch = etcd__watch_request__unpack(NULL, message->n_bytes, message->bytes);
        if (streq(method, "LeaseKeepAlive")) {
                Etcd__LeaseRequest *request = etcd__lease_request__unpack(NULL, message->n_bytes,
                                                                          message->bytes);

                seen->lease = request->id;
                etcd__lease_request__free_unpacked(request, NULL);
        }
        f->has_seen = true;
}

void on_request(FakeServer *server, int32_t stream, const char *path, const GrpcMessage *message,
                void *userdata) {
        const char *method = strrchr(path, '/') + 1;
        Fixture *f = userdata;

        ck_assert_pstr_eq(fake_server_header(server, "hasleader"), "true");
        if (streq(method, "Status") && !f->holds_all)
                on_proof(f, server, stream);
        else if (streq(method, "Authenticate") && !f->holds_logins)
                answer_login(f, stream);
        else if (streq(method, "MemberList") && !f->holds_all)
                on_member_list(f, stream);
        else
                see_request(f, stream, method, message);
}

void set_up(Fixture *f, const char *username) {
        StrList endpoints = { 0 };
        char url[64];
        uint16_t port;

        *f = (Fixture){ 0 };
        test_env_init(&f->env);
        ck_assert_int_eq(loop_new(&f->loop, &f->env.env), 0);
        f->server = fake_server_listen(f->loop, on_request, f, &port);
        f->port = port;
        (void)snprintf(url, sizeof url, "http://127.0.0.1:%u", (unsigned)port);
        ck_assert_int_eq(strlist_add(&endpoints, url), 0);
        ck_assert_int_eq(store_etcd_new(&f->store, f->loop,
                                        &(StoreEtcdOptions){ .endpoints = &endpoints,
                                                             .username = username,
                                                             .password = "secret" },
                                        NULL),
                         0);
        strlist_done(&endpoints);
}

static void on_closed(Store *, void *userdata) {
        ((Fixture *)userdata)->is_closed = true;
}

void tear_down(Fixture *f) {
        const EtcdStore *etcd = etcd_of(f->store);

        store_close(f->store, on_closed, f);
        turn_until(f->loop, &f->is_closed);
        ck_assert_uint_eq(etcd->calls.n_waiting, 0);
        ck_assert_uint_eq(etcd->leases.n_entries, 0);
        ck_assert_uint_eq(etcd->watches.n_items, 0);
        ck_assert(!etcd->link.channel && !timer_is_set(&etcd->login.pause));
        f->store = store_free(f->store);
        f->server = fake_server_free(f->server);
        ck_assert_uint_eq(loop_next_due_us(f->loop), UINT64_MAX);
        f->loop = loop_free(f->loop);
        for (size_t i = 0; i < f->n_seen; i++)
                if (f->seen[i].watch)
                        etcd__watch_request__free_unpacked(f->seen[i].watch, NULL);
}

const Seen *wait_seen(Fixture *f, size_t n) {
        while (f->n_seen < n) {
                f->has_seen = false;
                turn_until(f->loop, &f->has_seen);
        }
        return &f->seen[n - 1];
}

void on_done(StoreRequest *request, int status, const StoreReply *reply) {
        Request *r = container_of(request, Request, request);

        r->has_ended = true;
        r->n_ends++;
        r->status = status;
        if (reply)
                r->reply = *reply;
}

void start_put(Fixture *f, Request *r) {
        StoreOp op = { .kind = STORE_OP_PUT, .key = store_bytes("k"), .value = store_bytes("v") };

        *r = (Request){ 0 };
        ck_assert_int_eq(store_txn(f->store, &r->request, &(StoreTxn){ .ops = &op, .n_ops = 1 },
                                   STORE_CALL_TIMEOUT_US, on_done),
                         0);
}

void start_range(Fixture *f, Request *r) {
        *r = (Request){ 0 };
        ck_assert_int_eq(store_range(f->store, &r->request,
                                     &(StoreRange){ .key = store_bytes("k") },
                                     STORE_CALL_TIMEOUT_US, on_done),
                         0);
}

void start_keep_alive(Fixture *f, Request *r, int64_t lease) {
        *r = (Request){ 0 };
        ck_assert_int_eq(store_lease_keep_alive(f->store, &r->request, lease,
                                                STORE_KEEP_ALIVE_TIMEOUT_US, on_done),
                         0);
}

void answer_keep_alive(Fixture *f, int32_t stream, int64_t lease, int64_t ttl_s) {
        Etcd__LeaseKeepAliveResponse response = ETCD__LEASE_KEEP_ALIVE_RESPONSE__INIT;

        response.id = lease;
        response.ttl = ttl_s;
        send_message(f, stream, &response.base);
}

void pass_ms(Fixture *f, unsigned n_ms) {
        turn_until_idle(f->loop);
        f->env.now_us += (uint64_t)n_ms * US_PER_MS;
        turn_until_idle(f->loop);
}

void pass_backoff(Fixture *f) {
        turn_until_idle(f->loop);
        f->env.now_us += 400 * US_PER_MS;
}

static void on_report(StoreWatch *watch, const StoreWatchReport *report) {
        Watch *w = container_of(watch, Watch, watch);

        w->was_told = true;
        w->n_reports++;
        w->last = *report;
        w->n_events += report->n_events;
}

void start_watch(Fixture *f, Watch *w, const char *key, int64_t revision) {
        *w = (Watch){ 0 };
        ck_assert_int_eq(store_watch_start(f->store, &w->watch, store_bytes(key), store_bytes(""),
                                           revision, on_report),
                         0);
}

void send_created(Fixture *f, int32_t stream, int64_t id) {
        Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;

        response.watch_id = id;
        response.created = true;
        send_message(f, stream, &response.base);
}

void send_events(Fixture *f, int32_t stream, int64_t id, bool is_fragment, const int64_t *revisions,
                 size_t n_value_bytes) {
        Etcd__WatchResponse response = ETCD__WATCH_RESPONSE__INIT;
        Etcd__Event events[8], *list[8];
        Etcd__KeyValue kvs[8];
        uint8_t *value = calloc(1, n_value_bytes + 1);

        for (size_t i = 0; revisions[i] != 0; i++) {
                etcd__key_value__init(&kvs[i]);
                kvs[i].key = (ProtobufCBinaryData){ .len = 1, .data = (uint8_t *)"k" };
                kvs[i].value = (ProtobufCBinaryData){ .len = n_value_bytes, .data = value };
                kvs[i].mod_revision = revisions[i];
                etcd__event__init(&events[i]);
                events[i].kv = &kvs[i];
                list[i] = &events[i];
                response.n_events++;
        }
        response.watch_id = id;
        response.fragment = is_fragment;
        response.events = list;
        send_message(f, stream, &response.base);
        free(value);
}
