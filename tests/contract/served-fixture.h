/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The served store, and a client for requests that fleet's own client never makes. They have
 * separate loops in this process, on a virtual clock; to make one of them slow, its loop is not run.
 */

#include <check.h>

#include "lib/grpc/channel.h"
#include "lib/store-server/codec.h"
#include "lib/store-server/serve.h"
#include "tests/contract/serve-inside.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/builtin/sqlite-file.h"

enum { CALLS_MAX = 64 };

/* A client's call and what it has received. */
typedef struct Client {
        GrpcCall call;
        List messages; /* GrpcMessage.node: not processed yet */
        size_t n_messages;
        bool has_ended;
        GrpcCode code;
        char words[GRPC_STATUS_MESSAGE_MAX + 1];
} Client;

/* Both sides of a test case. */
typedef struct ServedFixture {
        VirtualEnv env;
        SqliteTestFile file;
        Loop *server, *client;
        Builtin *builtin;
        Store *own; /* a client in the server's process */
        Serve *serve;
        GrpcChannel *channel;
        Client calls[CALLS_MAX];
        size_t n_calls;
        Arena arena;   /* decoded messages */
        bool may_lose; /* the connection may be lost */
        bool is_lost;
} ServedFixture;

extern ServedFixture f;

/* Run the tests, each on a new file with a connected client. Returns the exit status. */
int served_run(const char *name, const TTest *const *tests, size_t n_tests);

/* Turn both loops once; until something holds; or one loop some times. */
void turn(void);
void turn_until(bool (*is_done)(void *userdata), void *userdata);
void turn_some(Loop *loop, size_t n);

/* Advance the clock of both sides. */
void pass_s(unsigned n);

/* For turn_until(): a Store is not connected; a bool is true; a Client's call has ended. */
bool is_disconnected(void *userdata);
bool is_true(void *userdata);
bool has_ended(void *userdata);

/* Of the calls in the fixture. */
extern const GrpcCallVtable client_vtable;

/* Start a call with its first message; and send another one. */
Client *start(const char *path, bool is_unary, const ProtobufCMessage *message);
void send_more(Client *client, const ProtobufCMessage *message);

/* Wait for the end of a call and check it. */
void expect_end(Client *client, GrpcCode code, const char *words);

/* Wait for the next message, which has this type; and for that of a watch stream. It is valid until
 * the end of the case. */
void *next_message(Client *client, const ProtobufCMessageDescriptor *type);
Etcd__WatchResponse *next_event(Client *client);

/* A text as a field of a request. */
ProtobufCBinaryData text(const char *string);

/* A request to watch one key; and ask for it, on a new stream if `*client` is NULL. */
Etcd__WatchCreateRequest watch_of(const char *key);
void ask_watch(Client **client, Etcd__WatchCreateRequest *create);

/* Start a write of this size. */
Client *ask_put(const char *key, size_t n_bytes);

/* A request of the serving process itself, and the callback that notes its end. */
typedef struct Own {
        StoreRequest request;
        bool is_done;
        int status;
} Own;
void own_done(StoreRequest *request, int status, const StoreReply *reply);

/* Write `n_keys` keys of this size in one revision, without running the client's loop. */
void own_put(size_t n_keys, size_t n_bytes);

/* Connect a client; and drop all its calls. */
void connect_client(void);
void drop_calls(void);
