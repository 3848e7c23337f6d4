/* SPDX-License-Identifier: Apache-2.0 */

#include "tests/contract/served-fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>

enum { TURNS_MAX = 200000 }; /* time limit for anything */

ServedFixture f;

/* ---- running the loops */

void turn(void) {
        ck_assert_int_eq(loop_turn(f.server, 0), 0);
        ck_assert_int_eq(loop_turn(f.client, 0), 0);
}

void turn_until(bool (*is_done)(void *userdata), void *userdata) {
        for (size_t i = 0; !is_done(userdata); i++) {
                ck_assert_msg(i < TURNS_MAX, "what is waited for does not happen");
                turn();
        }
}

void turn_some(Loop *loop, size_t n) {
        while (n-- > 0)
                ck_assert_int_eq(loop_turn(loop, 0), 0);
}

/* Advances the clock of both sides. */
void pass_s(unsigned n) {
        while (n-- > 0) {
                virtual_env_run_until(&f.env, f.server, f.env.now_us + US_PER_S);
                for (size_t i = 0; i < 10; i++)
                        turn();
        }
}

static bool is_connected(void *userdata) {
        return store_is_connected(userdata);
}

bool is_disconnected(void *userdata) {
        return !store_is_connected(userdata);
}

bool is_true(void *userdata) {
        return *(bool *)userdata;
}

/* ---- calls */

static void on_message(GrpcCall *call, GrpcMessage *message) {
        Client *client = container_of(call, Client, call);

        list_append(&client->messages, &message->node);
        client->n_messages++;
}

static void on_ended(GrpcCall *call, const GrpcStatus *status) {
        Client *client = container_of(call, Client, call);

        client->has_ended = true;
        client->code = status->code;
        (void)snprintf(client->words, sizeof(client->words), "%s", status->message);
}

const GrpcCallVtable client_vtable = { .message = on_message, .ended = on_ended };

static void add(Client *client, const ProtobufCMessage *message) {
        uint8_t *bytes;

        ck_assert_int_eq(grpc_call_add_message(&client->call,
                                               protobuf_c_message_get_packed_size(message), &bytes),
                         0);
        (void)protobuf_c_message_pack(message, bytes);
}

Client *start(const char *path, bool is_unary, const ProtobufCMessage *message) {
        Client *client = &f.calls[f.n_calls++];

        ck_assert_uint_le(f.n_calls, CALLS_MAX);
        grpc_call_init(&client->call, &client_vtable, path, is_unary);
        add(client, message);
        ck_assert_int_eq(grpc_call_start(f.channel, &client->call, 0), 0);
        return client;
}

void send_more(Client *client, const ProtobufCMessage *message) {
        add(client, message);
        grpc_call_send(&client->call);
}

bool has_ended(void *userdata) {
        const Client *client = userdata;

        return client->has_ended;
}

/* Waits for the end of a call and checks it. */
void expect_end(Client *client, GrpcCode code, const char *words) {
        turn_until(has_ended, client);
        ck_assert_int_eq(client->code, code);
        ck_assert_str_eq(client->words, words);
}

static bool has_message(void *userdata) {
        const Client *client = userdata;

        return !list_is_empty(&client->messages);
}

/* The next message. It is valid until the end of the case. */
void *next_message(Client *client, const ProtobufCMessageDescriptor *type) {
        ProtobufCMessage *decoded;
        GrpcMessage *message;

        turn_until(has_message, client);
        message = container_of(list_pop(&client->messages), GrpcMessage, node);
        ck_assert_int_eq(etcd_message_decode(type, message, &f.arena, &decoded), 0);
        free(message);
        return decoded;
}

Etcd__WatchResponse *next_event(Client *client) {
        return next_message(client, &etcd__watch_response__descriptor);
}

/* ---- requests */

ProtobufCBinaryData text(const char *string) {
        return (ProtobufCBinaryData){ .len = strlen(string), .data = (uint8_t *)string };
}

Etcd__WatchCreateRequest watch_of(const char *key) {
        Etcd__WatchCreateRequest create = ETCD__WATCH_CREATE_REQUEST__INIT;

        create.key = text(key);
        return create;
}

void ask_watch(Client **client, Etcd__WatchCreateRequest *create) {
        Etcd__WatchRequest request = ETCD__WATCH_REQUEST__INIT;

        request.request_case = ETCD__WATCH_REQUEST__REQUEST_CREATE;
        request.create = create;
        if (*client)
                send_more(*client, &request.base);
        else
                *client = start("/etcdserverpb.Watch/Watch", false, &request.base);
}

Client *ask_put(const char *key, size_t n_bytes) {
        _cleanup_(freep) char *value = malloc(n_bytes + 1);
        Etcd__PutRequest put = ETCD__PUT_REQUEST__INIT;

        memset(value, 'x', n_bytes);
        put.key = text(key);
        put.value = (ProtobufCBinaryData){ .len = n_bytes, .data = (uint8_t *)value };
        return start("/etcdserverpb.KV/Put", true, &put.base);
}

void own_done(StoreRequest *request, int status, const StoreReply *) {
        Own *own = container_of(request, Own, request);

        own->is_done = true;
        own->status = status;
}

/* Writes `n_keys` keys of this size in one revision, without running the client's loop. */
void own_put(size_t n_keys, size_t n_bytes) {
        _cleanup_(freep) char *value = malloc(n_bytes + 1);
        StoreOp ops[STORE_TXN_OPS_MAX];
        char keys[STORE_TXN_OPS_MAX][16];
        const StoreTxn txn = { .ops = ops, .n_ops = n_keys };
        Own own = { 0 };

        memset(value, 'v', n_bytes);
        for (size_t i = 0; i < n_keys; i++) {
                (void)snprintf(keys[i], sizeof(keys[i]), "k%03zu", i);
                ops[i] = (StoreOp){ .kind = STORE_OP_PUT,
                                    .key = store_bytes(keys[i]),
                                    .value = { .data = value, .n_bytes = n_bytes } };
        }
        ck_assert_int_eq(store_txn(f.own, &own.request, &txn, US_PER_S, own_done), 0);
        while (!own.is_done)
                turn_some(f.server, 1);
        ck_assert_int_eq(own.status, 0);
}

/* ---- the case */

static void on_lost(GrpcChannel *, const char *reason, void *) {
        if (!f.may_lose) {
                (void)fprintf(stderr, "the connection was lost: %s\n", reason);
                abort();
        }
        f.is_lost = true;
}

void connect_client(void) {
        int fds[2];

        f.is_lost = false;
        ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, fds),
                         0);
        ck_assert_int_eq(serve_add_fd(f.serve, fds[0]), 0);
        ck_assert_int_eq(grpc_channel_from_fd(&f.channel, f.client, fds[1], on_lost, NULL), 0);
}

static void set_up(void) {
        const StrList nowhere = { 0 };
        const ServeOptions options = { .addresses = &nowhere };
        Diag diag = { 0 };

        memset(&f, 0, sizeof(f));
        virtual_env_init(&f.env, 7);
        ck_assert_int_eq(sqlite_test_file_make(&f.file), 0);
        ck_assert_int_eq(loop_new(&f.server, &f.env.env), 0);
        ck_assert_int_eq(loop_new(&f.client, &f.env.env), 0);
        ck_assert_int_eq(sqlite_test_file_open(&f.file, &f.builtin, f.server), 0);
        ck_assert_int_eq(builtin_client_new(&f.own, f.builtin), 0);
        ck_assert_int_eq(serve_new(&f.serve, f.server, f.builtin, &options, &diag), 0);
        connect_client();
        turn_until(is_connected, f.own);
}

static void on_store_closed(Store *, void *userdata) {
        *(bool *)userdata = true;
}

static void on_serve_closed(Serve *, void *userdata) {
        *(bool *)userdata = true;
}

void drop_calls(void) {
        for (size_t i = 0; i < f.n_calls; i++) {
                grpc_call_done(&f.calls[i].call);
                while (!list_is_empty(&f.calls[i].messages))
                        free(container_of(list_pop(&f.calls[i].messages), GrpcMessage, node));
        }
        memset(f.calls, 0, f.n_calls * sizeof(*f.calls));
        f.n_calls = 0;
}

static void tear_down(void) {
        bool is_serve_closed = false, is_store_closed = false;

        sqlite_test_file_set_fault((SqliteFault){ 0 });
        drop_calls();
        f.channel = grpc_channel_free(f.channel);
        serve_close(f.serve, on_serve_closed, &is_serve_closed);
        turn_until(is_true, &is_serve_closed);
        f.serve = serve_free(f.serve);
        store_close(f.own, on_store_closed, &is_store_closed);
        turn_until(is_true, &is_store_closed);
        f.own = store_free(f.own);
        f.builtin = builtin_free(f.builtin);
        f.server = loop_free(f.server);
        f.client = loop_free(f.client);
        arena_done(&f.arena);
        sqlite_test_file_done(&f.file);
}

int served_run(const char *name, const TTest *const *tests, size_t n_tests) {
        Suite *suite = suite_create(name);
        TCase *cases = tcase_create("all");
        SRunner *runner = srunner_create(suite);
        int n_failed;

        tcase_add_checked_fixture(cases, set_up, tear_down);
        tcase_set_timeout(cases, 60);
        for (size_t i = 0; i < n_tests; i++)
                tcase_add_test(cases, tests[i]);
        suite_add_tcase(suite, cases);
        srunner_set_fork_status(runner, CK_NOFORK);
        srunner_run_all(runner, CK_NORMAL);
        n_failed = srunner_ntests_failed(runner);
        srunner_free(runner);
        return n_failed > 0;
}
