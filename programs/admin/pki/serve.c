/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-admin serve: the authority, on the socket that fleet-authority.socket passes. One process
 * serves all clients, and ends when it is idle. It must not exit with an error because of a client
 * or a damaged file, since systemd would start it again at once. */

#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/log.h"
#include "lib/base/text.h"
#include "lib/pki/channel.h"
#include "programs/admin/commands.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/pki/signer.h"

enum {
        LISTEN_FD = 3, /* sd_listen_fds(3) */
        CLIENTS_MAX = 256,
        ACCEPTS_MAX = 16, /* per poll(), so that a flood leaves time for the other clients */
        TURN_MS = 1000,
        ACCEPT_PAUSE_MS = 100,
};
constexpr uint64_t CLIENT_US = 15 * US_PER_S;
/* Exiting sooner would reset the counts. */
constexpr uint64_t IDLE_US = (GUESSES_PERIOD_S + 1) * US_PER_S;

typedef struct Client {
        PkiChannel *channel; /* owned; NULL once it is to be removed */
        int fd;
        short events; /* what the channel waits for */
        Address from;
        uint64_t until_us;
        PkiMessage request, reply;
} Client;

typedef struct Server {
        Signer signer;
        PkiSide *side;      /* NULL while the authority cannot be loaded */
        uint64_t stamp;     /* digest of the inodes and ctimes of the loaded files */
        uint64_t active_us; /* when there was last a client */
        RateLimit faults;
        Client clients[CLIENTS_MAX]; /* the oldest first */
        size_t n_clients;
} Server;

/* ---- the authority's files */

static uint64_t stamp_files(void) {
        static const StateFile names[] = { STATE_AUTHORITY_MACHINES, STATE_AUTHORITY_PEOPLE,
                                           STATE_AUTHORITY_SETTINGS };
        uint64_t stamp = 0;

        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                struct stat st;

                if (stat(state_path(names[i]).text, &st) < 0)
                        continue;
                stamp = text_digest(stamp, &st.st_ino, sizeof(st.st_ino));
                stamp = text_digest(stamp, &st.st_ctim, sizeof(st.st_ctim));
        }
        return stamp;
}

static void client_close(Client *client) {
        client->channel = pki_channel_free(client->channel);
        pki_message_done(&client->request);
        pki_message_done(&client->reply);
}

static void unload(Server *server) {
        for (size_t i = 0; i < server->n_clients; i++)
                client_close(&server->clients[i]);
        server->n_clients = 0;
        server->side = pki_side_free(server->side);
        authority_done(&server->signer.authority);
}

static void load(Server *server) {
        const Authority *authority = &server->signer.authority;
        uint64_t stamp = stamp_files();
        unsigned n_dropped;
        Diag diag = { 0 };
        int r;

        if (server->side && stamp == server->stamp)
                return;
        unload(server);
        server->stamp = stamp;
        r = authority_load(&server->signer.authority, &diag);
        if (r == 0)
                r = pki_side_new(&server->side, authority->keys[PKI_MACHINE],
                                 authority->certificates[PKI_MACHINE], NULL);
        if (r < 0 && rate_limit_pass(&server->faults, 1, env_system_us(), &n_dropped))
                log_line(LOG_ERR, "Cannot use the authorities: %s", diag_cause(&diag, r));
}

/* ---- clients */

/* Returns as pki_channel_send(). */
static int client_step(Server *server, Client *client) {
        _cleanup_(freep) char *peer = NULL;
        int r;

        if (!client->reply.bytes.data) {
                r = pki_channel_receive(client->channel, &client->request,
                                        APPLICANT_REQUEST_MAX_BYTES);
                r = r ?: pki_channel_peer(client->channel, &peer);
                if (r != 0)
                        return r;
                signer_answer(&server->signer, &client->request, peer, &client->from,
                              &client->reply);
        }
        return pki_channel_send(client->channel, &client->reply);
}

static void sweep(Server *server) {
        size_t n = 0;

        for (size_t i = 0; i < server->n_clients; i++)
                if (server->clients[i].channel)
                        server->clients[n++] = server->clients[i];
        server->n_clients = n;
}

static void make_room(Server *server) {
        Source sources[CLIENTS_MAX];

        for (size_t i = 0; i < CLIENTS_MAX; i++)
                sources[i] = source_of(&server->clients[i].from);
        client_close(&server->clients[source_choose_victim(sources, CLIENTS_MAX)]);
        sweep(server);
}

static void accept_clients(Server *server) {
        load(server);
        for (unsigned i = 0; i < ACCEPTS_MAX; i++) {
                Client client = { .events = POLLIN, .until_us = env_system_us() + CLIENT_US };
                socklen_t size = sizeof(client.from);

                client.fd = accept4(LISTEN_FD, &client.from.any, &size,
                                    SOCK_NONBLOCK | SOCK_CLOEXEC);
                if (client.fd < 0) {
                        if (errno != EAGAIN && errno != ECONNABORTED)
                                (void)poll(NULL, 0, ACCEPT_PAUSE_MS);
                        return;
                }
                if (!server->side) {
                        (void)close(client.fd);
                        continue;
                }
                if (pki_channel_new(&client.channel, server->side, client.fd) < 0)
                        return;
                if (server->n_clients == CLIENTS_MAX)
                        make_room(server);
                server->clients[server->n_clients++] = client;
        }
}

static void turn(Server *server) {
        struct pollfd fds[1 + CLIENTS_MAX] = { { .fd = LISTEN_FD, .events = POLLIN } };
        uint64_t now_us;

        for (size_t i = 0; i < server->n_clients; i++)
                fds[1 + i] = (struct pollfd){ server->clients[i].fd, server->clients[i].events };
        (void)poll(fds, 1 + server->n_clients, TURN_MS);
        now_us = env_system_us();

        for (size_t i = 0; i < server->n_clients; i++) {
                Client *client = &server->clients[i];
                int r = fds[1 + i].revents ? client_step(server, client) : client->events;

                client->events = (short)r;
                if (r <= 0 || now_us >= client->until_us)
                        client_close(client);
        }
        if (server->n_clients > 0 || fds[0].revents)
                server->active_us = env_system_us();
        sweep(server);
        if (fds[0].revents)
                accept_clients(server);
}

/* journald reads the priority from the start of a line (sd-daemon(3)). */
static void log_with_prefix(int priority, const LogSubject *, const char *text) {
        (void)fprintf(stderr, "<%d>%s\n", priority, text);
}

int command_serve(int argc, char **, Diag *diag) {
        _cleanup_(freep) Server *server = calloc(1, sizeof(*server));
        socklen_t size = sizeof(int);
        int is_listening = 0;

        if (!server)
                return -ENOMEM;
        (void)getsockopt(LISTEN_FD, SOL_SOCKET, SO_ACCEPTCONN, &is_listening, &size);
        if (argc > 1 || !streq_optional(getenv("LISTEN_FDS"), "1") || !is_listening ||
            fcntl(LISTEN_FD, F_SETFL, O_NONBLOCK) < 0)
                return diag_set(
                        diag, -EINVAL,
                        "fleet-admin serve takes no arguments, and exactly one socket from fleet-authority.socket");

        log_set_sink(log_with_prefix);
        server->active_us = env_system_us();
        while (env_system_us() - server->active_us < IDLE_US)
                turn(server);
        unload(server);
        return 0;
}
