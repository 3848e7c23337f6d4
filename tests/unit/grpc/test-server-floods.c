/* SPDX-License-Identifier: Apache-2.0 */

/* How the server treats peers that cancel, ping or fail too often. */

#include "tests/unit/fault.h"
#include "tests/unit/grpc/hostile.h"

/* A client that keeps asking without reading the answers is disconnected. */
START_TEST(test_ping_flood) {
        Hostile h;

        set_up(&h);
        for (int i = 0; i < 100000 && !raw_is_cut(&h.client); i++) {
                [[gnu::nonstring]] static const char ping[17] = "\0\0\10\6\0\0\0\0\0pingping";

                if (raw_try(&h.client, ping, sizeof ping) < sizeof ping)
                        ck_assert_int_eq(loop_turn(h.f.loop, 0), 0);
        }
        turn_until_idle(h.f.loop);
        ck_assert_uint_eq(grpc_server_connections(h.f.server), 0);
        ck_assert_uint_eq(h.f.n_troubles, 1);
        tear_down(&h);
}
END_TEST

/* A client that opens and resets calls without end is disconnected; a few hundred do no harm. */
START_TEST(test_reset_flood) {
        uint32_t stream = 1;
        Hostile h;

        set_up(&h);
        for (int i = 0; i < 400; i++, stream += 2) {
                raw_request(&h.client, stream, 0, PATH_STREAM, NULL);
                raw_frame(&h.client, RAW_RST_STREAM, 0, stream, "\0\0\0\10", 4);
                if (i % 16 == 0)
                        turn_until_idle(h.f.loop);
        }
        assert_served(&h, stream);
        for (int i = 0; i < 200 && !raw_is_closed(&h.client); i++) {
                stream += 2;
                raw_request(&h.client, stream, 0, PATH_STREAM, NULL);
                raw_frame(&h.client, RAW_RST_STREAM, 0, stream, "\0\0\0\10", 4);
                turn_until_idle(h.f.loop);
        }
        ck_assert(raw_is_closed(&h.client));
        ck_assert_uint_eq(grpc_server_connections(h.f.server), 0);
        ck_assert_ptr_nonnull(strstr(h.f.trouble, "reset too many calls"));
        tear_down(&h);
}
END_TEST

/* The same for calls that the client makes us reset, by granting more credit than is allowed. */
START_TEST(test_forced_reset_flood) {
        uint32_t stream = 1;
        Hostile h;

        set_up(&h);
        for (int i = 0; i < 600 && !raw_is_closed(&h.client); i++, stream += 2) {
                raw_request(&h.client, stream, 0, PATH_STREAM, NULL);
                raw_frame(&h.client, RAW_WINDOW_UPDATE, 0, stream, "\x7f\xff\xff\xff", 4);
                turn_until_idle(h.f.loop);
        }
        ck_assert(raw_is_closed(&h.client));
        ck_assert_uint_ge(stream, 1000);
        ck_assert_uint_eq(grpc_server_connections(h.f.server), 0);
        ck_assert_ptr_nonnull(strstr(h.f.trouble, "reset too many calls"));
        tear_down(&h);
}
END_TEST

/* A client that resets calls now and then may do so for as long as it likes. */
START_TEST(test_resets_now_and_then) {
        uint32_t stream = 1;
        Hostile h;

        set_up(&h);
        for (int i = 0; i < 30; i++, stream += 2) {
                for (int k = 0; k < 30; k++, stream += 2) {
                        raw_request(&h.client, stream, 0, PATH_STREAM, NULL);
                        raw_frame(&h.client, RAW_RST_STREAM, 0, stream, "\0\0\0\10", 4);
                }
                assert_served(&h, stream);
                h.f.env.now_us += 11 * US_PER_S;
        }
        tear_down(&h);
}
END_TEST

/* Every refused stream has to be answered: a client that does not read the answers is
 * disconnected. */
START_TEST(test_refusal_flood) {
        uint32_t stream = 1;
        Hostile h;

        set_up(&h);
        while (stream < 400000 && !raw_is_cut(&h.client)) {
                /* A call that must be refused, in ten bytes. */
                static const char block[] = { '\x83' };
                uint8_t frame[10] = { 0,
                                      0,
                                      1,
                                      RAW_HEADERS,
                                      RAW_END_STREAM | RAW_END_HEADERS,
                                      (uint8_t)(stream >> 24),
                                      (uint8_t)(stream >> 16),
                                      (uint8_t)(stream >> 8),
                                      (uint8_t)stream,
                                      (uint8_t)block[0] };

                if (raw_try(&h.client, frame, sizeof frame) == sizeof frame)
                        stream += 2;
                else
                        ck_assert_int_eq(loop_turn(h.f.loop, 0), 0);
        }
        turn_until_idle(h.f.loop);
        ck_assert_uint_eq(grpc_server_connections(h.f.server), 0);
        tear_down(&h);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_ping_flood,          test_reset_flood,   test_forced_reset_flood,
                test_resets_now_and_then, test_refusal_flood,
        };

        return tests_run("grpc-server-floods", tests, ELEMENTSOF(tests));
}
