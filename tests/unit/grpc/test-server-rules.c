/* SPDX-License-Identifier: Apache-2.0 */

/* How the server treats peers that break the rules of gRPC or HTTP/2. */

#include <errno.h>

#include "tests/unit/fault.h"
#include "tests/unit/grpc/hostile.h"

/* Requests that are not gRPC, or ask for unknown methods, get one answer each, and the client is
 * told to stop sending. */
START_TEST(test_no_grpc) {
        static const struct {
                const char *extra[3];
                const char *path, *http_status, *grpc_status;
        } rows[] = {
                { { "content-type", "application/json", NULL }, PATH_UNARY, "415", "2" },
                { { "content-type", "application/grpcx", NULL }, PATH_UNARY, "415", "2" },
                { { ":method", "GET", NULL }, PATH_UNARY, "405", "12" },
                { { NULL }, "/test.Test/Nothing", "200", "12" },
                { { NULL }, "/", "200", "12" },
                { { "grpc-encoding", "gzip", NULL }, PATH_UNARY, "200", "12" },
                { { "grpc-timeout", "soon", NULL }, PATH_UNARY, "200", "13" },
        };
        uint32_t stream = 1;
        Hostile h;

        set_up(&h);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++, stream += 2) {
                raw_request(&h.client, stream, 0, rows[i].path, rows[i].extra);
                assert_refused(&h, stream, rows[i].http_status, rows[i].grpc_status);
                ck_assert_int_eq(streq_optional(rows[i].extra[0], "grpc-encoding"),
                                 raw_has_header(&h.client, "grpc-accept-encoding", "identity"));
                ck_assert(server_fixture_await(&h.f, &h.client, RAW_RST_STREAM, stream, &h.frame));
                ck_assert_int_eq(memcmp(h.frame.bytes, "\0\0\0\0", 4), 0);
        }
        ck_assert_uint_eq(grpc_server_calls(h.f.server), 0);
        raw_request(&h.client, stream, 0, PATH_UNARY,
                    (const char *[]){ "content-type", "application/grpc+proto", "grpc-encoding",
                                      "identity", NULL });
        raw_message(&h.client, stream, RAW_END_STREAM, "right");
        ck_assert(server_fixture_await(&h.f, &h.client, RAW_DATA, stream, &h.frame));
        ck_assert_uint_eq(h.f.n_gone, 0);
        tear_down(&h);
}
END_TEST

/* A method that takes one message gets exactly one, or does not hear of the call. */
START_TEST(test_wrong_bodies) {
        static const struct {
                const char *bytes;
                size_t n_bytes;
                const char *grpc_status;
        } rows[] = {
                { "", 0, "12" },                        /* none */
                { "\0\0\0\0\1a\0\0\0\0\1b", 12, "12" }, /* two */
                { "\0\0\0\0\5abc", 8, "13" },           /* a part of one */
                { "\0\0\0", 3, "13" },                  /* a part of its header */
                { "\1\0\0\0\1a", 6, "12" },             /* a compressed one */
                { "\0\0\x20\0\1", 5, "8" },             /* one byte too large */
                { "\0\xff\xff\xff\xff", 5, "8" },       /* the largest length that can be written */
        };
        Hostile h;

        set_up(&h);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                uint32_t stream = (uint32_t)(2 * i + 1);

                raw_request(&h.client, stream, 0, PATH_UNARY, NULL);
                raw_frame(&h.client, RAW_DATA, RAW_END_STREAM, stream, rows[i].bytes,
                          rows[i].n_bytes);
                assert_refused(&h, stream, "200", rows[i].grpc_status);
        }
        ck_assert_uint_eq(grpc_server_calls(h.f.server), 0);
        assert_served(&h, 101);
        tear_down(&h);
}
END_TEST

/* A client may end a stream without a message, and the service hears of that. */
START_TEST(test_finished_stream) {
        Hostile h;

        set_up(&h);
        raw_request(&h.client, 1, RAW_END_STREAM, PATH_STREAM, NULL);
        turn_until(h.f.loop, &h.f.is_finished);
        ck_assert_uint_eq(h.f.n_messages, 0);
        grpc_server_call_end(h.f.call, GRPC_OK, "");
        ck_assert(server_fixture_await(&h.f, &h.client, RAW_HEADERS, 1, &h.frame));
        ck_assert(raw_has_header(&h.client, "grpc-status", "0"));
        turn_until_idle(h.f.loop);
        ck_assert_uint_eq(h.f.n_finished, 1);
        ck_assert_uint_eq(h.f.n_gone, 0);
        tear_down(&h);
}
END_TEST

/* A client that does not speak HTTP/2 is disconnected, and the report says what it seems to
 * speak. */
START_TEST(test_no_http2) {
        static const struct {
                const char *bytes, *trouble;
        } rows[] = {
                { "GET / HTTP/1.1\r\nHost: x\r\n\r\n", "a local socket: it does not speak HTTP/2" },
                { "\x16\3\1\2\0\1\0\1\xfc\3\3",
                  "a local socket: it does not speak HTTP/2; is it https:// in place of http://?" },
        };
        RawClient client;
        ServerFixture f;

        server_fixture_init(&f);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                ck_assert_int_eq(grpc_server_add_fd(f.server, raw_client_open(&client)), 0);
                raw_send(&client, rows[i].bytes, i == 0 ? strlen(rows[i].bytes) : 11);
                ck_assert(server_fixture_await_close(&f, &client));
                ck_assert_str_eq(f.trouble, rows[i].trouble);
                ck_assert_uint_eq(grpc_server_connections(f.server), 0);
                raw_client_done(&client);
        }
        server_fixture_done(&f);
}
END_TEST

/* A client that breaks the rules later on gets a GOAWAY, and is disconnected. */
START_TEST(test_server_meets_broken_rules) {
        static const struct {
                uint8_t type, flags;
                uint32_t stream;
                const char *bytes;
                size_t n_bytes;
        } rows[] = {
                { RAW_DATA, 0, 0, "x", 1 },                     /* data without a stream */
                { RAW_HEADERS, RAW_END_HEADERS, 2, "\x83", 1 }, /* a stream of ours */
                { RAW_SETTINGS, 0, 0, "x", 1 },                 /* half a setting */
                { RAW_PING, 0, 0, "x", 1 },                     /* a short ping */
                { RAW_CONTINUATION, 0, 1, "x", 1 },             /* without headers before it */
                { RAW_WINDOW_UPDATE, 0, 0, "\0\0\0\0", 4 },     /* no credit */
                { RAW_HEADERS, RAW_END_HEADERS, 1, "\xff\xff\xff\xff\xff\xff\xff", 7 },
        };
        Hostile h;

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                set_up(&h);
                raw_frame(&h.client, rows[i].type, rows[i].flags, rows[i].stream, rows[i].bytes,
                          rows[i].n_bytes);
                ck_assert(server_fixture_await(&h.f, &h.client, RAW_GOAWAY, 0, &h.frame));
                ck_assert(server_fixture_await_close(&h.f, &h.client));
                ck_assert_uint_eq(grpc_server_connections(h.f.server), 0);
                tear_down(&h);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_no_grpc,
                test_wrong_bodies,
                test_finished_stream,
                test_no_http2,
                test_server_meets_broken_rules,
        };

        return tests_run("grpc-server-rules", tests, ELEMENTSOF(tests));
}
