/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/restore/peers.h"

#include <poll.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/socket.h>
#include <unistd.h>

#include "lib/base/collections/array.h"
#include "lib/base/env.h"
#include "lib/pki/channel.h"
#include "lib/pki/client.h"
#include "lib/pki/sign.h"

enum {
        POLL_MS = 100,
        ROUND_MAX = 512, /* each call takes a descriptor */
        REPLY_MAX_BYTES = 4096,
};
constexpr uint64_t CONNECT_US = 2500 * US_PER_MS; /* long enough for TCP to resend a lost SYN */
constexpr uint64_t ANSWER_US = 10 * US_PER_S;     /* systemd may have to start the authority */

typedef enum CallState {
        CALL_OVER,
        CALL_CONNECTS,
        CALL_SENDS,
        CALL_RECEIVES,
} CallState;

typedef struct Call {
        CallState state;
        PkiChannel *channel; /* owned; it owns the descriptor from CALL_SENDS on */
        PkiMessage reply;
} Call;

typedef struct Round {
        PkiSide *side; /* NULL without a pin */
        PkiMessage request;
        Call calls[ROUND_MAX];
        struct pollfd fds[ROUND_MAX];
} Round;

void peers_done(Peers *peers) {
        free(peers->items);
        *peers = (Peers){ 0 };
}

void peers_add(Peers *peers, const char *host, uint16_t port) {
        if (!host || !address_is_reachable(host))
                return;
        for (size_t i = 0; i < peers->n_items; i++)
                if (streq(peers->items[i].host, host) && peers->items[i].port == port)
                        return;
        if (peers->n_items == PEERS_MAX || ARRAY_RESERVE(peers->items, peers->n_items + 1) < 0) {
                peers->n_left_out++;
                return;
        }
        peers->items[peers->n_items] = (Peer){ .port = port };
        (void)snprintf(peers->items[peers->n_items++].host, ADDRESS_BYTES, "%s", host);
}

const Peer *peers_latest(const Peers *peers) {
        const Peer *latest = NULL;

        for (size_t i = 0; i < peers->n_items; i++)
                if (peers->items[i].epoch > (latest ? latest->epoch : 0))
                        latest = &peers->items[i];
        return latest;
}

static void call_end(Call *call, struct pollfd *fd) {
        if (call->state == CALL_CONNECTS)
                (void)close(fd->fd);
        call->channel = pki_channel_free(call->channel);
        pki_message_done(&call->reply);
        call->state = CALL_OVER;
        fd->fd = -1;
}

static void call_begin(Call *call, struct pollfd *fd, Peer *peer) {
        const AddressList parsed = address_list_parse(peer->host, peer->port);
        const Address *to = &parsed.items[0];

        peer->answer = PEER_SILENT;
        peer->epoch = 0;
        *fd = (struct pollfd){ .events = POLLOUT };
        fd->fd = socket(to->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        if (fd->fd < 0)
                return;
        call->state = CALL_CONNECTS;
        if (connect(fd->fd, &to->any, address_size(to)) == 0 || errno == EINPROGRESS)
                return;
        if (errno == ECONNREFUSED)
                peer->answer = PEER_CLOSED;
        call_end(call, fd);
}

/* Records the result of connect(). Returns true if the call continues by asking for the epoch. */
static bool call_connected(const Round *round, Call *call, int fd, Peer *peer) {
        socklen_t size = sizeof(int);
        int error = EIO;

        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
        if (error == 0)
                peer->answer = PEER_OPEN;
        else
                peer->answer = error == ECONNREFUSED ? PEER_CLOSED : PEER_SILENT;
        if (error != 0 || peer->port != PKI_PORT || !round->side)
                return false;
        call->state = CALL_SENDS;
        return pki_channel_new(&call->channel, round->side, fd) == 0;
}

/* Returns the poll events to wait for, or 0 or a negative errno when the call has ended. */
static int call_step(const Round *round, Call *call, int fd, Peer *peer) {
        _cleanup_(strlist_done) StrList addresses = { 0 };
        int r;

        if (call->state == CALL_CONNECTS && !call_connected(round, call, fd, peer))
                return 0;
        if (call->state == CALL_SENDS) {
                r = pki_channel_send(call->channel, &round->request);
                if (r != 0)
                        return r;
                call->state = CALL_RECEIVES;
        }
        r = pki_channel_receive(call->channel, &call->reply, REPLY_MAX_BYTES);
        if (r != 0)
                return r;
        peer->epoch = strtoull(pki_message_get(&call->reply, "epoch") ?: "0", NULL, 10);
        peer->is_same_machine = pki_message_get_all(&call->reply, "address", &addresses) == 0 &&
                                strlist_has(&addresses, peer->host);
        return 0;
}

/* Returns whether any call is still open. */
static bool round_turn(Round *round, Peers *peers, uint64_t began_us) {
        bool goes_on = false;
        uint64_t passed_us;

        (void)poll(round->fds, peers->n_items, POLL_MS);
        passed_us = env_system_us() - began_us;
        for (size_t i = 0; i < peers->n_items; i++) {
                Call *call = &round->calls[i];
                struct pollfd *fd = &round->fds[i];
                int r;

                if (call->state == CALL_OVER)
                        continue;
                r = fd->revents ? call_step(round, call, fd->fd, &peers->items[i]) : fd->events;
                fd->events = (short)r;
                if (r > 0 && passed_us < (call->state == CALL_CONNECTS ? CONNECT_US : ANSWER_US)) {
                        goes_on = true;
                        continue;
                }
                if (r > 0)
                        peers->items[i].answer = PEER_SILENT;
                call_end(call, fd);
        }
        return goes_on;
}

/* An authority tells its epoch to any client, so a throwaway key is enough. */
static int round_prepare(Round *round, const char *pin, const char *machine) {
        _cleanup_(pki_secret_freep) char *key = NULL;
        _cleanup_(freep) char *certificate = NULL;
        int r = pki_key_new(&key);

        pki_message_add(&round->request, "kind", "epoch");
        pki_message_add(&round->request, "machine", machine);
        r = r ?: pki_self_sign(key, &certificate);
        return r ?: pki_side_new(&round->side, key, certificate, pin);
}

static void round_run(Round *round, Peers *part) {
        const uint64_t began_us = env_system_us();

        for (size_t i = 0; i < part->n_items; i++)
                call_begin(&round->calls[i], &round->fds[i], &part->items[i]);
        while (round_turn(round, part, began_us))
                continue;
}

int peers_ask(Peers *peers, const char *pin) {
        Round round = { 0 };
        const int r = pin && peers->n_items > 0 ? round_prepare(&round, pin, peers->machine) : 0;

        if (peers->n_left_out > 0)
                (void)fprintf(
                        stderr,
                        "Warning: %zu more addresses are not asked whether the store was restored there; check that yourself\n",
                        peers->n_left_out);
        for (size_t i = 0; r == 0 && i < peers->n_items; i += ROUND_MAX)
                round_run(&round, &(Peers){ peers->items + i, MIN(peers->n_items - i, ROUND_MAX) });
        (void)pki_side_free(round.side);
        pki_message_done(&round.request);
        return r < 0 ? -ENOMEM : 0;
}
