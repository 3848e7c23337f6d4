/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A service for tests: two methods, and a record of what arrived. */

#include <check.h>

#include "lib/grpc/server.h"
#include "tests/unit/grpc/fake-server.h"
#include "tests/unit/grpc/inside.h"
#include "tests/unit/grpc/raw-client.h"

#define PATH_UNARY  "/test.Test/Unary"
#define PATH_STREAM "/test.Test/Stream"

/* The server under test, and what it reported to its service. */
typedef struct ServerFixture {
        TestEnv env;
        Loop *loop;
        GrpcServer *server;
        bool echoes;           /* answer every message with itself; end unary calls */
        bool is_short;         /* memory may run out: end a call that cannot be answered */
        bool pauses;           /* pause the call on every message */
        bool ends_other;       /* end `other` on the next message */
        GrpcServerCall *call;  /* of the last message; may be gone */
        GrpcServerCall *other; /* set by the test; NULL once it has ended, or is gone */
        bool has_message, is_gone, is_finished, is_drained, is_closed, has_trouble;
        unsigned n_messages, n_gone, n_finished, n_drained, n_troubles;
        char text[64];     /* the last message, as far as it fits */
        char trouble[512]; /* the last */
} ServerFixture;

void server_fixture_init(ServerFixture *f);
void server_fixture_done(ServerFixture *f);

/* Two connected sockets. */
void server_fixture_pair(int fds[static 2]);

/* Connect a raw client, up to the server's SETTINGS. */
void server_fixture_connect(ServerFixture *f, RawClient *client);

/* Queue a message on `f->call`. */
void server_fixture_answer(ServerFixture *f, const char *text);

/* The callback for grpc_server_close(). */
void server_fixture_on_closed(GrpcServer *server, void *service);

/* Run turns of the loop until such a frame arrives; false if nothing more arrives. */
bool server_fixture_await(ServerFixture *f, RawClient *client, uint8_t type, uint32_t stream,
                          RawFrame *ret_frame);

/* Run turns of the loop until the server has closed the connection; false if nothing more
 * happens. */
bool server_fixture_await_close(ServerFixture *f, RawClient *client);
