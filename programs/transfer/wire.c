/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/transfer/wire.h"

#include <fcntl.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/address.h"
#include "lib/base/retry.h"
#include "lib/base/system/spawn.h"
#include "lib/base/system/state.h"
#include "lib/pki/relay.h"
#include "machine/config/config.h"
#include "programs/transfer/job.h"

#define CONFIG_PATH WORK_DIRECTORY "/rsyncd.conf"

enum {
        CONNECTIONS_MAX = 16,
        HANDSHAKE_S = 10,
        KEEPALIVE_S = 5,
        KEEPALIVE_PROBES = 4,
        PORT_POLL_MS = 100,
};
constexpr uint64_t PORT_WAIT_US = 10 * US_PER_S;

static int load_relay(PkiRelay **ret_relay, Diag *diag) {
        _cleanup_(config_done) Config config = { 0 };
        int r;

        if (state_has(STATE_MACHINE_CERTIFICATE))
                return pki_relay_new(ret_relay, state_path(STATE_MACHINE_CERTIFICATE).text,
                                     state_path(STATE_MACHINE_KEY).text, diag);
        r = config_load(&config, NULL, (char *[]){ NULL }, NULL, diag);
        if (r < 0)
                return r;
        if (*config.etcd_certfile)
                return pki_relay_new(ret_relay, config.etcd_certfile, config.etcd_keyfile, diag);
        if (*config.store_certfile)
                return pki_relay_new(ret_relay, config.store_certfile, config.store_keyfile, diag);
        return diag_set(
                diag, -ENOKEY,
                "it has no certificate, and data moves only over TLS; secure the cluster with 'fleetd init' and 'fleetd join', or stop the unit and use 'data backup' and 'data restore --to'");
}

int wire_own_key(const char **ret_key, Diag *diag) {
        _cleanup_(pki_relay_freep) PkiRelay *relay = NULL;

        return load_relay(&relay, diag) ?: text_copy(pki_relay_digest(relay), ret_key);
}

/* The timeouts apply only while the socket blocks, which is up to the end of the handshake. */
static void tune(int fd) {
        const struct timeval timeout = { HANDSHAKE_S };

        (void)setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &timeout, sizeof(timeout));
        (void)setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &(int){ 1 }, sizeof(int));
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &(int){ KEEPALIVE_S }, sizeof(int));
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &(int){ KEEPALIVE_S }, sizeof(int));
        (void)setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &(int){ KEEPALIVE_PROBES }, sizeof(int));
        (void)setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){ 1 }, sizeof(int));
}

/* The source */

static int serve_one(PkiRelay *relay, int fd, const char *peer_key) {
        static const char config_flag[] = "--config=" CONFIG_PATH;
        const char *const argv[] = { "rsync", "--server", "--daemon", config_flag, ".", NULL };
        int pair[2];

        tune(fd);
        (void)alarm(HANDSHAKE_S);
        if (pki_relay_open(relay, fd, true, peer_key) < 0)
                return EXIT_FAILURE;
        (void)alarm(0);
        if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) < 0 ||
            spawn_program(&(Spawn){ { pair[1], pair[1], -1 }, SIGKILL }, (char *const *)argv,
                          NULL) < 0)
                return EXIT_FAILURE;
        (void)close(pair[1]);
        return pki_relay_run(relay, pair[0], pair[0]) < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}

[[noreturn]] static void serve(PkiRelay *relay, int listener, const char *peer_key) {
        for (unsigned n_children = 0;;) {
                _cleanup_(fd_closep) int fd = -1;

                (void)poll(&(struct pollfd){ listener, POLLIN }, 1, -1);
                while (waitpid(-1, NULL, n_children < CONNECTIONS_MAX ? WNOHANG : 0) > 0)
                        n_children--;
                fd = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
                if (fd < 0)
                        continue;
                if (run_fork() == 0) {
                        (void)close(listener);
                        _exit(serve_one(relay, fd, peer_key));
                }
                n_children++;
        }
}

/* On every address, since the machine's own may be behind NAT. Returns -1 with errno on failure. */
static int listen_everywhere(int family) {
        const Address address =
                address_list_parse(family == AF_INET6 ? "::" : "0.0.0.0", TRANSFER_PORT).items[0];
        const int fd = socket(family, SOCK_STREAM | SOCK_CLOEXEC, 0);

        if (fd < 0)
                return -1;
        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){ 1 }, sizeof(int));
        (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){ 0 }, sizeof(int));
        if (bind(fd, &address.any, address_size(&address)) == 0 && listen(fd, CONNECTIONS_MAX) == 0)
                return fd;
        (void)close(fd);
        return -1;
}

/* The job of a move that its target has just refused may still have the port. */
static int listen_when_free(void) {
        const Retry retry = retry_for(PORT_WAIT_US, PORT_POLL_MS);

        for (;;) {
                int fd = listen_everywhere(AF_INET6);

                if (fd < 0 && errno != EADDRINUSE)
                        fd = listen_everywhere(AF_INET);
                if (fd >= 0 || errno != EADDRINUSE || !retry_pause(&retry))
                        return fd;
        }
}

/* rsync opens a file by its path, long after it has listed it. By then, the running unit may have
 * replaced a folder on that path by a link to root's files. In the chroot, that leads nowhere. */
static void write_config(void) {
        static const char config[] = "reverse lookup = no\n"
                                     "use chroot = yes\n"
                                     "munge symlinks = no\n"
                                     "uid = 0\n"
                                     "gid = 0\n"
                                     "[" WIRE_MODULE "]\n"
                                     "path = " SOURCE_DIRECTORY "\n"
                                     "read only = yes\n"
                                     "[" WIRE_INBOX "]\n"
                                     "path = " INBOX_DIRECTORY "\n"
                                     "read only = no\n"
                                     "write only = yes\n";

        need(file_write(CONFIG_PATH, config, strlen(config), 0600));
}

const char *wire_serve_locally(void) {
        write_config();
        return "--rsh=sh -c 'exec rsync --server --daemon --config=" CONFIG_PATH " .'";
}

int wire_serve(const char *peer_key, pid_t *ret_pid, Diag *diag) {
        _cleanup_(pki_relay_freep) PkiRelay *relay = NULL;
        _cleanup_(fd_closep) int listener = listen_when_free();
        int r;

        if (listener < 0)
                return fail_errno(diag, "listen on", path_of("port %d", TRANSFER_PORT).text);
        write_config();
        r = run_words(NULL, diag, "rsync", "--version", NULL) ?: load_relay(&relay, diag);
        if (r < 0)
                return r;
        *ret_pid = run_fork();
        if (*ret_pid == 0)
                serve(relay, listener, peer_key);
        return 0;
}

/* The target */

static int connect_to(const char *host, Diag *diag) {
        struct addrinfo *addresses;
        int fd = -1,
            error = getaddrinfo(host, path_of("%d", TRANSFER_PORT).text,
                                &(struct addrinfo){ .ai_socktype = SOCK_STREAM }, &addresses);

        if (error != 0)
                return diag_set(diag, -EHOSTUNREACH, "cannot find %s: %s", host,
                                gai_strerror(error));
        for (const struct addrinfo *address = addresses; fd < 0 && address;
             address = address->ai_next) {
                fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
                if (fd < 0)
                        continue;
                tune(fd);
                if (connect(fd, address->ai_addr, address->ai_addrlen) < 0) {
                        error = errno == EINPROGRESS ? ETIMEDOUT : errno;
                        (void)close(fd);
                        fd = -1;
                }
        }
        freeaddrinfo(addresses);
        if (fd < 0)
                return diag_set(diag, -EHOSTUNREACH,
                                "cannot connect to %s: %s; open this port to the other machines",
                                address_join_port(host, TRANSFER_PORT).text, strerror(error));
        return fd;
}

int wire_connect(const char *address, const char *peer_key, Diag *diag) {
        _cleanup_(pki_relay_freep) PkiRelay *relay = NULL;
        _cleanup_(fd_closep) const int fd = load_relay(&relay, diag) ?: connect_to(address, diag);

        if (fd < 0)
                return fd;
        if (pki_relay_open(relay, fd, false, peer_key) < 0)
                return diag_set(diag, -EKEYREJECTED,
                                "%s does not answer with the key of the machine that has the data",
                                address);
        if (pki_relay_run(relay, STDIN_FILENO, STDOUT_FILENO) < 0)
                return diag_set(diag, -EIO, "the connection to %s has broken", address);
        return 0;
}
