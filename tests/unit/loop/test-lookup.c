/* SPDX-License-Identifier: Apache-2.0 */

/* Lookups with the test's own name servers. The test runs in a network namespace with only the
 * loopback, and with an /etc that holds only what each test writes there. */

#include "lib/loop/lookup.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <net/if.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include "tests/unit/fault.h"

enum {
        LIMIT_US = 20 * US_PER_S, /* the most that any step may take */
        SKIPPED = 77,             /* exit status that meson takes for a skipped test */
};

/* What a lookup reported. */
typedef struct Outcome {
        Lookup *lookup;
        LookupResult result;
        unsigned n_told;
} Outcome;

static void on_looked_up(const LookupResult *result, void *userdata) {
        Outcome *outcome = userdata;

        outcome->result = *result;
        outcome->n_told++;
        outcome->lookup = lookup_free(outcome->lookup);
}

static void write_file(const char *path, const char *text) {
        int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);

        if (fd < 0 || write(fd, text, strlen(text)) != (ssize_t)strlen(text) || close(fd) < 0)
                abort();
}

/* Starts tests/lab/name-server with up to two names, and waits until it answers. */
static pid_t name_server_start(const char *address, const char *name, const char *other) {
        int fds[2];
        char byte;
        pid_t pid;

        ck_assert_int_eq(pipe(fds), 0);
        pid = fork();
        if (pid == 0) {
                (void)prctl(PR_SET_PDEATHSIG, SIGKILL);
                (void)dup2(fds[1], STDOUT_FILENO);
                (void)close(fds[0]);
                (void)execl(NAME_SERVER, NAME_SERVER, address, name, other, NULL);
                _exit(127);
        }
        (void)close(fds[1]);
        ck_assert_int_eq(read(fds[0], &byte, 1), 1);
        (void)close(fds[0]);
        return pid;
}

static void name_server_stop(pid_t pid) {
        ck_assert_int_eq(kill(pid, SIGKILL), 0);
        ck_assert_int_eq(waitpid(pid, NULL, 0), pid);
}

static Outcome look_up(const char *host, uint64_t timeout_us) {
        _cleanup_(loop_freep) Loop *loop = NULL;
        Outcome outcome = { 0 };
        uint64_t limit_us;

        ck_assert_int_eq(loop_new(&loop, env_system()), 0);
        limit_us = loop_now_us(loop) + LIMIT_US;
        ck_assert_int_eq(
                lookup_new(&outcome.lookup, loop, host, 2379, timeout_us, on_looked_up, &outcome),
                0);
        ck_assert_uint_eq(outcome.n_told, 0);
        while (outcome.n_told == 0) {
                ck_assert_uint_lt(loop_now_us(loop), limit_us);
                ck_assert_int_eq(loop_turn(loop, US_PER_S), 0);
        }
        ck_assert_int_eq(loop_turn(loop, 0), 0);
        ck_assert_uint_eq(outcome.n_told, 1);
        return outcome;
}

static void assert_found(const char *host, const char *const addresses[], size_t n_addresses) {
        const Outcome outcome = look_up(host, LIMIT_US);
        const AddressList *found = &outcome.result.addresses;

        ck_assert_msg(outcome.result.error == 0, "%s", outcome.result.words);
        ck_assert_uint_eq(found->n_items, n_addresses);
        for (size_t i = 0; i < n_addresses; i++) {
                const Address wanted = address_list_parse(addresses[i], 2379).items[0];
                AddressList list = *found;

                address_list_prefer(&list, &wanted);
                ck_assert(address_is_same(&list.items[0], &wanted));
        }
}

static void assert_not_found(const char *host, uint64_t timeout_us, int error, const char *words) {
        const Outcome outcome = look_up(host, timeout_us);

        ck_assert_int_eq(outcome.result.error, error);
        ck_assert_str_eq(outcome.result.words, words);
        ck_assert_uint_eq(outcome.result.addresses.n_items, 0);
}

/* All addresses of a name are found, up to a limit; the hosts file counts, too. */
START_TEST(test_addresses) {
        static const char *const four[] = { "10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.0.4" };
        static const char *const both[] = { "10.0.0.9", "fd00::9" };
        char many[512] = "many.lan=10.1.0.0";
        Outcome outcome;
        pid_t server;

        for (int i = 1; i <= ADDRESSES_MAX; i++)
                (void)snprintf(many + strlen(many), sizeof(many) - strlen(many), ",10.1.0.%d", i);
        server = name_server_start("127.0.0.1", "store.lan=10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4",
                                   many);
        write_file("/etc/resolv.conf", "nameserver 127.0.0.1\n");
        write_file("/etc/host.conf", "multi on\n");
        write_file("/etc/hosts", "10.0.0.9 local.lan\nfd00::9 local.lan\n");
        assert_found("store.lan", four, ELEMENTSOF(four));
        assert_found("local.lan", both, ELEMENTSOF(both));
        outcome = look_up("many.lan", LIMIT_US);
        ck_assert_uint_eq(outcome.result.addresses.n_items, ADDRESSES_MAX);
        name_server_stop(server);
}
END_TEST

/* If a name server is dead, silent or missing, the next one is asked. Each lookup reads resolv.conf
 * again. */
START_TEST(test_dead_name_server) {
        static const char *const address[] = { "10.0.0.1" };
        pid_t servers[] = { name_server_start("127.0.0.1", "store.lan=10.0.0.1", NULL),
                            name_server_start("127.0.0.2", NULL, NULL) };

        write_file("/etc/resolv.conf", "nameserver 127.0.0.2\noptions timeout:1 attempts:1\n");
        assert_not_found("store.lan", LIMIT_US, -EAGAIN,
                         "the name store.lan cannot be looked up: no name server gives an answer");
        write_file("/etc/resolv.conf", "nameserver 127.0.0.2\nnameserver 127.0.0.1\n"
                                       "options timeout:1\n");
        assert_found("store.lan", address, 1);
        write_file("/etc/resolv.conf", "nameserver 127.0.0.3\nnameserver 127.0.0.1\n");
        assert_found("store.lan", address, 1);
        for (size_t i = 0; i < ELEMENTSOF(servers); i++)
                name_server_stop(servers[i]);
}
END_TEST

/* The errors differ for a wrong name, for name servers that do not answer, and for none
 * configured. */
START_TEST(test_lookup_errors) {
        pid_t servers[] = { name_server_start("127.0.0.1", "broken.lan=", NULL),
                            name_server_start("127.0.0.2", NULL, NULL) };
        char label[300];

        write_file("/etc/resolv.conf", "nameserver 127.0.0.1\n");
        assert_not_found("stroe.lan", LIMIT_US, -ENXIO, "the name stroe.lan does not exist");
        assert_not_found("broken.lan", LIMIT_US, -EAGAIN,
                         "the name broken.lan cannot be looked up: no name server gives an answer");
        memset(label, 'a', sizeof(label));
        label[sizeof(label) - 1] = '\0';
        ck_assert_int_lt(look_up(label, LIMIT_US).result.error, 0);

        write_file("/etc/resolv.conf", "nameserver 127.0.0.2\n");
        assert_not_found("store.lan", 100 * US_PER_MS, -EAGAIN,
                         "the name store.lan cannot be looked up: no name server gives an answer");

        name_server_stop(servers[0]); /* the default if none is configured */
        write_file("/etc/resolv.conf", "# nothing\nsearch lan\n");
        assert_not_found("store.lan", LIMIT_US, -EAGAIN,
                         "the name store.lan cannot be looked up: /etc/resolv.conf has no name "
                         "server");
        ck_assert_int_eq(unlink("/etc/resolv.conf"), 0);
        assert_not_found("store.lan", LIMIT_US, -EAGAIN,
                         "the name store.lan cannot be looked up: /etc/resolv.conf has no name "
                         "server");
        name_server_stop(servers[1]);
}
END_TEST

/* A lookup that is cancelled reports nothing. */
START_TEST(test_lookup_freed) {
        pid_t server = name_server_start("127.0.0.2", NULL, NULL);
        _cleanup_(loop_freep) Loop *loop = NULL;
        Outcome outcome = { 0 };

        write_file("/etc/resolv.conf", "nameserver 127.0.0.2\n");
        ck_assert_int_eq(loop_new(&loop, env_system()), 0);
        ck_assert_int_eq(lookup_new(&outcome.lookup, loop, "store.lan", 2379, LIMIT_US,
                                    on_looked_up, &outcome),
                         0);
        ck_assert_int_eq(loop_turn(loop, 10 * US_PER_MS), 0);
        outcome.lookup = lookup_free(outcome.lookup);
        ck_assert_int_eq(loop_turn(loop, 0), 0);
        ck_assert_uint_eq(outcome.n_told, 0);
        name_server_stop(server);
}
END_TEST

/* Enters namespaces with only the loopback and an empty /etc. Returns false if that is not
 * allowed. */
static bool isolate(void) {
        struct ifreq loopback = { .ifr_name = "lo", .ifr_flags = IFF_UP };
        char map[32];
        uid_t user = getuid();
        gid_t group = getgid();
        bool is_up;
        int fd;

        if (unshare(CLONE_NEWUSER | CLONE_NEWNS | CLONE_NEWNET) < 0)
                return false;
        (void)snprintf(map, sizeof(map), "0 %u 1\n", (unsigned)user);
        write_file("/proc/self/uid_map", map);
        (void)snprintf(map, sizeof(map), "0 %u 1\n", (unsigned)group);
        write_file("/proc/self/setgroups", "deny"); /* user_namespaces(7) */
        write_file("/proc/self/gid_map", map);
        if (mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
            mount("tmpfs", "/etc", "tmpfs", 0, NULL) < 0)
                return false;

        fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        is_up = ioctl(fd, SIOCSIFFLAGS, &loopback) == 0;
        (void)close(fd);
        return is_up;
}

int main(void) {
        const TTest *const tests[] = {
                test_addresses,
                test_dead_name_server,
                test_lookup_errors,
                test_lookup_freed,
        };

        if (!isolate())
                return SKIPPED;
        tests_ignore_leaks();
        return tests_run("lookup", tests, ELEMENTSOF(tests));
}
