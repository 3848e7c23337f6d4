/* SPDX-License-Identifier: Apache-2.0 */

/* The resolver's limits and deadlines, with real sockets and a virtual clock. Only names under
 * fleet.internal are asked for; forwarding is tested on lab machines. */

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "programs/dns/resolver.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/fault.h"

/* With its length, for TCP. */
static const char framed[] = "\0\44\0\1\1\0\0\1\0\0\0\0\0\0\3web\5fleet\10internal\0\0\1\0\1";
enum { FRAMED_BYTES = sizeof(framed) - 1, CLOSED = -1, PATIENCE_TURNS = 20000 };

static struct {
        VirtualEnv env;
        Loop *loop;
        Resolver resolver;
        int fds[2]; /* UDP, TCP */
        char asked[64], answered[64];
} f;

static void set_up(void) {
        virtual_env_init(&f.env, 1);
        ck_assert_int_eq(loop_new(&f.loop, &f.env.env), 0);
        (void)snprintf(f.asked, sizeof(f.asked), "/tmp/fleet-asked-XXXXXX");
        (void)snprintf(f.answered, sizeof(f.answered), "/tmp/fleet-names-XXXXXX");
        ck_assert(mkdtemp(f.asked) && mkdtemp(f.answered));
        resolver_start(&f.resolver, f.loop, f.asked, f.answered, "/dev/null/none");
        for (int i = 0; i < 2; i++) {
                const Address any_port = { .v4 = { AF_INET, 0, { htonl(INADDR_LOOPBACK) } } };

                f.fds[i] = socket(AF_INET, i ? SOCK_STREAM : SOCK_DGRAM, 0);
                ck_assert_int_eq(bind(f.fds[i], &any_port.any, address_size(&any_port)), 0);
                ck_assert(i == 0 || listen(f.fds[i], SOMAXCONN) == 0);
                ck_assert_int_eq(resolver_listen(&f.resolver, f.fds[i]), 0);
        }
}

static void remove_directory(const char *path) {
        const int fd = open(path, O_DIRECTORY);

        (void)unlinkat(fd, "web", 0);
        (void)unlinkat(fd, ANSWER_READY_FILE, 0);
        (void)close(fd);
        ck_assert_int_eq(rmdir(path), 0);
}

static void tear_down(void) {
        resolver_done(&f.resolver);
        loop_free(f.loop);
        (void)close(f.fds[0]);
        (void)close(f.fds[1]);
        remove_directory(f.asked);
        remove_directory(f.answered);
}

/* Runs the resolver without moving the clock. */
static void await_count(const size_t *count, size_t expected) {
        for (int i = 0; i < PATIENCE_TURNS && *count != expected; i++) {
                virtual_env_settle(&f.env, f.loop);
                (void)poll(NULL, 0, *count != expected);
        }
        ck_assert_uint_eq(*count, expected);
}

static int dial(bool is_tcp) {
        const Address *server = &f.resolver.upstream.own.items[is_tcp];
        const int fd = socket(AF_INET, is_tcp ? SOCK_STREAM : SOCK_DGRAM, 0);

        ck_assert_int_eq(connect(fd, &server->any, address_size(server)), 0);
        return fd;
}

static void put(int fd, const char *bytes, size_t n) {
        ck_assert_int_eq(send(fd, bytes, n, 0), n);
}

/* The code of the next reply, or CLOSED. */
static int take(int fd, bool is_tcp) {
        uint8_t reply[NS_PACKETSZ];
        size_t n = sizeof(reply);

        for (int i = 0; poll(&(struct pollfd){ fd, POLLIN }, 1, 1) == 0; i++) {
                ck_assert_int_lt(i, PATIENCE_TURNS);
                virtual_env_settle(&f.env, f.loop);
        }
        if (is_tcp && recv(fd, reply, NS_INT16SZ, MSG_WAITALL) <= 0)
                return CLOSED;
        if (is_tcp)
                n = ns_get16(reply);
        ck_assert_int_ge(recv(fd, reply, n, MSG_WAITALL), NS_HFIXEDSZ);
        return reply[3] & 0xf;
}

static void publish(void) {
        static const char text[] = "10.0.0.1 - :80/tcp 1 web.service m\n";
        char path[80];

        (void)snprintf(path, sizeof(path), "%s/web", f.answered);
        ck_assert_int_eq(file_write(path, text, strlen(text), 0644), 0);
}

START_TEST(test_first_query_waits_for_fleetd) {
        set_up();
        const int fd = dial(false);

        put(fd, framed + NS_INT16SZ, FRAMED_BYTES - NS_INT16SZ);
        await_count(&f.resolver.waiting.n, 1);
        virtual_env_run_for(&f.env, f.loop, RESOLVER_WAIT_US);
        ck_assert_int_eq(take(fd, false), ns_r_servfail);

        for (size_t i = 1; i <= RESOLVER_QUERIES_MAX; i++) {
                put(fd, framed + NS_INT16SZ, FRAMED_BYTES - NS_INT16SZ);
                await_count(&f.resolver.waiting.n, i);
        }
        put(fd, framed + NS_INT16SZ, FRAMED_BYTES - NS_INT16SZ);
        ck_assert_int_eq(take(fd, false), ns_r_servfail);

        publish();
        ck_assert_int_eq(take(fd, false), ns_r_noerror);
        await_count(&f.resolver.waiting.n, 0);
        (void)close(fd);
        tear_down();
}
END_TEST

START_TEST(test_queries_on_one_connection) {
        set_up();
        const int fd = dial(true);

        for (size_t i = 0; i < FRAMED_BYTES; i++) {
                put(fd, framed + i, 1);
                virtual_env_settle(&f.env, f.loop);
        }
        put(fd, framed, FRAMED_BYTES);
        await_count(&f.resolver.waiting.n, 1);
        publish();
        ck_assert_int_eq(take(fd, true), ns_r_noerror);
        ck_assert_int_eq(take(fd, true), ns_r_noerror);

        put(fd, "\xff\xff", NS_INT16SZ);
        ck_assert_int_eq(take(fd, true), CLOSED);
        (void)close(fd);
        tear_down();
}
END_TEST

START_TEST(test_idle_dns_connections) {
        int fds[CLIENTS_CONNECTIONS_MAX + 1];

        set_up();
        publish();
        for (size_t i = 0; i < CLIENTS_CONNECTIONS_MAX; i++) {
                fds[i] = dial(true);
                await_count(&f.resolver.clients.n_connections, i + 1);
        }
        fds[CLIENTS_CONNECTIONS_MAX] = dial(true);
        put(fds[CLIENTS_CONNECTIONS_MAX], framed, FRAMED_BYTES);
        ck_assert_int_eq(take(fds[CLIENTS_CONNECTIONS_MAX], true), ns_r_noerror);
        ck_assert_int_eq(take(fds[0], true), CLOSED);

        /* A byte now and then does not keep it open. */
        virtual_env_run_for(&f.env, f.loop, CLIENTS_DEADLINE_US / 2);
        put(fds[1], framed, 1);
        virtual_env_run_for(&f.env, f.loop, CLIENTS_DEADLINE_US / 2);
        ck_assert_uint_eq(f.resolver.clients.n_connections, 0);
        for (size_t i = 0; i < ELEMENTSOF(fds); i++)
                (void)close(fds[i]);
        tear_down();
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_first_query_waits_for_fleetd,
                                       test_queries_on_one_connection, test_idle_dns_connections };

        return tests_run("dns resolver", tests, ELEMENTSOF(tests));
}
