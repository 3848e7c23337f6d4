/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A gRPC server inside the test's own loop, and a clock that the test moves: each test decides what
 * the peer does, and when. The server has one connection at a time, over a socketpair or a port of
 * the loopback. Any failure in it fails the test.
 */

#include <stdint.h>

#include "lib/grpc/frame.h"
#include "lib/loop/loop.h"

typedef struct FakeServer FakeServer;

/* A call's message has arrived completely; from here on the stream takes answers. */
typedef void (*FakeMessageFn)(FakeServer *server, int32_t stream, const char *path,
                              const GrpcMessage *message, void *userdata);

/* The environment of a test: time moves only by test_env_advance(). */
typedef struct TestEnv {
        Env env;
        uint64_t now_us;
        uint64_t random; /* every random number */
} TestEnv;

void test_env_init(TestEnv *env);

/* A server on one end of a socketpair. The other end is the client's. */
FakeServer *fake_server_on_socketpair(Loop *loop, FakeMessageFn fn, void *userdata,
                                      int *ret_client_fd);

/* A server on a free port of 127.0.0.1. */
FakeServer *fake_server_listen(Loop *loop, FakeMessageFn fn, void *userdata, uint16_t *ret_port);

FakeServer *fake_server_free(FakeServer *server);
DEFINE_CLEANUP(FakeServer, fake_server_free)

/* Allow the client at most `n` streams at once. Call this before anything else. */
void fake_server_set_max_streams(FakeServer *server, uint32_t n);

/* Answer with one message. */
void fake_server_send(FakeServer *server, int32_t id, const void *bytes, size_t n_bytes);

/* Answer with bytes that need not be a message. */
void fake_server_send_raw(FakeServer *server, int32_t id, const void *bytes, size_t n_bytes);

/* End the call: with trailers, or with headers alone when nothing was sent. `text` is
 * percent-encoded, or NULL. */
void fake_server_end(FakeServer *server, int32_t id, const char *code, const char *text);

/* Answer like an HTTP server that does not speak gRPC. */
void fake_server_end_http(FakeServer *server, int32_t id, const char *http_status);

/* RST_STREAM. */
void fake_server_reset(FakeServer *server, int32_t id, uint32_t error_code);

/* Send a GOAWAY: streams up to `last_stream` will be served. */
void fake_server_go_away(FakeServer *server, int32_t last_stream);

/* Send a GOAWAY with the code ENHANCE_YOUR_CALM and this text. */
void fake_server_calm_down(FakeServer *server, const char *text);

/* Stop reading, like a process that hangs. */
void fake_server_hang(FakeServer *server);

/* Close the connection; a listening server accepts the next one. */
void fake_server_drop(FakeServer *server);

/* What the client sent. */
unsigned fake_server_n_pings(const FakeServer *server);
unsigned fake_server_n_resets(const FakeServer *server);
unsigned fake_server_n_connections(const FakeServer *server);

/* The value of a header of the latest call, or NULL. */
const char *fake_server_header(const FakeServer *server, const char *name);

/* Run turns of the loop until `*flag` is set; fails the test after 10 s of real time. */
void turn_until(Loop *loop, const bool *flag);

/* Run turns of the loop until nothing has happened for a moment: for asserting that something does
 * not happen. */
void turn_until_idle(Loop *loop);
