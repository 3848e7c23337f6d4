/* SPDX-License-Identifier: Apache-2.0 */

/* Connections that say nothing, are too many, or come when the server lacks something. */

#include <fcntl.h>
#include <netinet/in.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/unit/fault.h"
#include "tests/unit/grpc/hostile.h"

/* A client that never completes the HTTP/2 preface is disconnected after ten seconds. */
START_TEST(test_no_hello) {
        RawClient client;
        ServerFixture f;

        server_fixture_init(&f);
        ck_assert_int_eq(grpc_server_add_fd(f.server, raw_client_open(&client)), 0);
        turn_until_idle(f.loop);
        raw_send(&client, "PRI * HTTP/2.0\r\n", 16);
        f.env.now_us += 9900 * US_PER_MS;
        turn_until_idle(f.loop);
        ck_assert_uint_eq(grpc_server_connections(f.server), 1);
        f.env.now_us += 100 * US_PER_MS;
        ck_assert(server_fixture_await_close(&f, &client));
        ck_assert_uint_eq(grpc_server_connections(f.server), 0);
        ck_assert_ptr_nonnull(strstr(f.trouble, "did not start to speak HTTP/2 in time"));
        raw_client_done(&client);
        server_fixture_done(&f);
}
END_TEST

/* A silent client is sent a PING. Any answer will do; without one, its calls are gone. */
START_TEST(test_server_connections_silence) {
        Hostile h;

        set_up(&h);
        h.f.echoes = false;
        raw_request(&h.client, 1, 0, PATH_STREAM, NULL);
        raw_message(&h.client, 1, 0, "watch");
        turn_until(h.f.loop, &h.f.has_message);
        for (int i = 0; i < 3; i++) {
                h.f.env.now_us += 30 * US_PER_S;
                ck_assert(server_fixture_await(&h.f, &h.client, RAW_PING, 0, &h.frame));
                h.f.env.now_us += 19 * US_PER_S;
                raw_frame(&h.client, RAW_PING, RAW_ACK, 0, h.frame.bytes, 8);
                turn_until_idle(h.f.loop);
        }
        h.f.env.now_us += 30 * US_PER_S;
        ck_assert(server_fixture_await(&h.f, &h.client, RAW_PING, 0, &h.frame));
        ck_assert_uint_eq(h.f.n_gone, 0);
        h.f.env.now_us += 20 * US_PER_S;
        turn_until(h.f.loop, &h.f.is_gone);
        ck_assert_uint_eq(grpc_server_connections(h.f.server), 0);
        ck_assert_str_eq(h.f.trouble, "a local socket: it no longer answers");
        tear_down(&h);
}
END_TEST

/* A client may send PINGs as fast as it reads the answers. */
START_TEST(test_pings) {
        Hostile h;

        set_up(&h);
        for (int i = 0; i < 3000; i++) {
                raw_frame(&h.client, RAW_PING, 0, 0, "12345678", 8);
                ck_assert(server_fixture_await(&h.f, &h.client, RAW_PING, 0, &h.frame));
                ck_assert_int_eq(h.frame.flags, RAW_ACK);
        }
        assert_served(&h, 1);
        tear_down(&h);
}
END_TEST

static int connect_to(uint16_t port) {
        struct sockaddr_in address = { .sin_family = AF_INET, .sin_port = htons(port) };
        int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        ck_assert_int_ge(fd, 0);
        ck_assert_int_eq(connect(fd, (struct sockaddr *)&address, sizeof address), 0);
        ck_assert_int_ge(fcntl(fd, F_SETFL, O_NONBLOCK), 0);
        return fd;
}

/* A connection beyond the limit is told so and closed; once another has ended, the next is served.
 * This is reported a few times, not every time. */
START_TEST(test_many_connections) {
        enum { N = GRPC_SERVER_CONNECTIONS_MAX };
        int fds[N];
        Hostile h;

        server_fixture_init(&h.f);
        ck_assert_int_eq(grpc_server_listen(h.f.server, "127.0.0.1", 0, NULL, NULL), 0);
        for (size_t i = 0; i < N; i++) {
                fds[i] = connect_to(grpc_server_port(h.f.server));
                ck_assert_int_eq(loop_turn(h.f.loop, 0), 0);
        }
        turn_until_idle(h.f.loop);
        ck_assert_uint_eq(grpc_server_connections(h.f.server), N);

        for (unsigned i = 0; i < 20; i++) {
                raw_client_take(&h.client, connect_to(grpc_server_port(h.f.server)));
                ck_assert(server_fixture_await(&h.f, &h.client, RAW_GOAWAY, 0, &h.frame));
                ck_assert_int_eq(memcmp(h.frame.bytes + 4, "\0\0\0\13too many connections", 24), 0);
                ck_assert(server_fixture_await_close(&h.f, &h.client));
                raw_client_done(&h.client);
        }
        ck_assert_uint_eq(h.f.n_troubles, 5);
        ck_assert_ptr_nonnull(strstr(h.f.trouble, "256 clients are connected"));
        h.f.env.now_us += 5 * US_PER_S; /* within the time for the HTTP/2 preface */

        (void)close(fds[0]);
        turn_until_idle(h.f.loop);
        fds[0] = connect_to(grpc_server_port(h.f.server));
        turn_until_idle(h.f.loop);
        ck_assert_uint_eq(grpc_server_connections(h.f.server), N);
        ck_assert_uint_eq(h.f.n_troubles, 5);
        for (size_t i = 0; i < N; i++)
                (void)close(fds[i]);
        server_fixture_done(&h.f);
}
END_TEST

/* Without descriptors no client is accepted, and the server does not spin. Half a second after some
 * are free again, waiting clients are accepted. */
START_TEST(test_accepting_without_descriptors) {
        struct rlimit before, low;
        ServerFixture f;
        int fd;

        server_fixture_init(&f);
        ck_assert_int_eq(grpc_server_listen(f.server, "127.0.0.1", 0, NULL, NULL), 0);
        turn_until_idle(f.loop);
        ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &before), 0);
        fd = connect_to(grpc_server_port(f.server));
        low = (struct rlimit){ .rlim_cur = (rlim_t)fd + 1, .rlim_max = before.rlim_max };
        ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &low), 0);
        turn_until_idle(f.loop);
        ck_assert_uint_eq(grpc_server_connections(f.server), 0);
        ck_assert_uint_eq(f.n_troubles, 1);
        ck_assert_ptr_nonnull(strstr(f.trouble, "cannot accept a client: Too many open files"));

        ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &before), 0);
        turn_until_idle(f.loop);
        ck_assert_uint_eq(grpc_server_connections(f.server), 0);
        f.env.now_us += 500 * US_PER_MS;
        turn_until_idle(f.loop);
        ck_assert_uint_eq(grpc_server_connections(f.server), 1);
        (void)close(fd);
        server_fixture_done(&f);
}
END_TEST

/* Troubles beyond five in a minute are counted, and the next report gives their number. */
START_TEST(test_troubles_are_counted) {
        RawClient client;
        ServerFixture f;

        server_fixture_init(&f);
        for (int i = 0; i < 12; i++) {
                if (i == 11)
                        f.env.now_us += 60 * US_PER_S;
                ck_assert_int_eq(grpc_server_add_fd(f.server, raw_client_open(&client)), 0);
                raw_send(&client, "nonsense", 8);
                ck_assert(server_fixture_await_close(&f, &client));
                raw_client_done(&client);
                ck_assert_uint_eq(f.n_troubles, i < 5 ? i + 1U : i < 11 ? 5 : 6);
        }
        ck_assert_ptr_nonnull(strstr(f.trouble, "(and 6 more problems"));
        server_fixture_done(&f);
}
END_TEST

/* Runs turns without Check's assertions, which would take the fault. */
static void turn(ServerFixture *f) {
        for (int i = 0; i < 20; i++)
                (void)loop_turn(f->loop, 0);
}

/* Makes an allocation fail while a client's calls are answered. Returns whether one did. */
static bool converse(size_t n_good) {
        RawClient client;
        ServerFixture f;
        int fd;
        bool has_failed;

        server_fixture_init(&f);
        f.echoes = f.is_short = true;
        fd = raw_client_open(&client);
        raw_hello(&client);
        raw_request(&client, 1, 0, PATH_UNARY, NULL);
        raw_message(&client, 1, RAW_END_STREAM, "question");
        raw_request(&client, 3, 0, PATH_STREAM, NULL);
        raw_message(&client, 3, 0, "one");
        raw_request(&client, 5, RAW_END_STREAM, "/nothing", NULL);
        raw_request(&client, 7, RAW_END_STREAM, PATH_STREAM, NULL);

        fault_arm(n_good);
        (void)grpc_server_add_fd(f.server, fd);
        turn(&f);
        has_failed = fault_disarm();

        if (!has_failed) {
                ck_assert_uint_eq(f.n_messages, 2);
                ck_assert_uint_eq(f.n_finished, 1);
        }
        raw_client_done(&client);
        turn(&f);
        ck_assert_uint_eq(grpc_server_connections(f.server), 0);
        ck_assert_uint_eq(grpc_server_calls(f.server), 0);
        server_fixture_done(&f);
        return has_failed;
}

/* Whichever allocation fails, the server continues, and nothing leaks. */
START_TEST(test_server_connections_out_of_memory) {
        size_t n = 0;

        while (converse(n))
                n++;
        ck_assert_uint_gt(n, 8);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_no_hello,
                test_server_connections_silence,
                test_pings,
                test_many_connections,
                test_accepting_without_descriptors,
                test_troubles_are_counted,
                test_server_connections_out_of_memory,
        };

        return tests_run("grpc-server-connections", tests, ELEMENTSOF(tests));
}
