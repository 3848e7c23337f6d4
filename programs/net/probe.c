/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/probe.h"

#include <netinet/icmp6.h>
#include <netinet/ip.h>
#include <netinet/ip6.h>
#include <netinet/ip_icmp.h>
#include <poll.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "programs/net/run.h"
#include "programs/net/tunnel.h"

enum {
        ROUNDS = 8,
        PACKET_MAX_BYTES = 1500,
        SESSION_MAX_S = 180, /* WireGuard's keys expire after this */
        RECEIVE_BUFFER_BYTES = 1024 * 1024,
};
constexpr uint64_t ROUND_US = 250 * US_PER_MS;

/* The largest ping that a peer has answered. */
typedef enum Answer {
        ANSWER_NONE,
        ANSWER_SMALL,
        ANSWER_FULL,
} Answer;

/* An echo request or reply of either family. */
typedef struct Echo {
        uint8_t type, code;
        uint16_t checksum, id;
        uint8_t number; /* of the peer */
        uint8_t size;   /* an Answer */
} Echo;

typedef struct Probe {
        const NetworkPlan *plan;
        int fd;
        bool is_v6;
        uint16_t id;
        size_t n_full_bytes; /* of an echo that fills the MTU */
        size_t n_missing;    /* peers without ANSWER_FULL */
        Answer answers[UINT8_MAX + 1];
} Probe;

/* The rest of the packet is zeros. For IPv6, the kernel replaces the sum. */
static uint16_t checksum(const Echo *echo) {
        uint16_t words[sizeof(*echo) / 2];
        uint32_t sum = 0;

        memcpy(words, echo, sizeof(words));
        for (size_t i = 0; i < ELEMENTSOF(words); i++)
                sum += words[i];
        sum = (sum >> 16) + (sum & UINT16_MAX);
        return (uint16_t) ~(sum + (sum >> 16));
}

static void send_echo(const Probe *probe, const PeerRecord *peer, Answer size) {
        AddressList to = address_list_parse(peer->address, NETWORK_PORT);
        Echo echo = { probe->is_v6 ? ICMP6_ECHO_REQUEST : ICMP_ECHO, .id = probe->id,
                      .number = (uint8_t)peer->number, .size = (uint8_t)size };
        char packet[PACKET_MAX_BYTES] = { 0 };

        echo.checksum = checksum(&echo);
        memcpy(packet, &echo, sizeof(echo));
        to.items[0].v4.sin_port = 0; /* in both families; a raw socket takes it for a protocol */
        (void)sendto(probe->fd, packet, size == ANSWER_FULL ? probe->n_full_bytes : sizeof(echo),
                     MSG_DONTWAIT, &to.items[0].any, address_size(&to.items[0]));
}

static void read_replies(Probe *probe) {
        uint8_t packet[PACKET_MAX_BYTES];

        for (ssize_t n; (n = recv(probe->fd, packet, sizeof(packet), MSG_DONTWAIT)) > 0;) {
                const size_t n_head = probe->is_v6 ? 0 : (size_t)(packet[0] & 0xf) * 4;
                Echo echo;

                if ((size_t)n < n_head + sizeof(echo))
                        continue;
                memcpy(&echo, packet + n_head, sizeof(echo));
                if (echo.type != (probe->is_v6 ? ICMP6_ECHO_REPLY : ICMP_ECHOREPLY) ||
                    echo.id != probe->id || echo.size > ANSWER_FULL ||
                    echo.size <= probe->answers[echo.number])
                        continue;
                probe->answers[echo.number] = echo.size;
                probe->n_missing -= echo.size == ANSWER_FULL;
        }
}

static void play_round(Probe *probe) {
        const NetworkPlan *plan = probe->plan;
        const uint64_t end_us = env_system_us() + ROUND_US;

        probe->n_missing = 0;
        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers) {
                if (probe->answers[peer->number] == ANSWER_FULL || !tunnel_leads_to(plan, peer))
                        continue;
                probe->n_missing++;
                send_echo(probe, peer, ANSWER_SMALL);
                send_echo(probe, peer, ANSWER_FULL);
        }
        for (uint64_t now_us; probe->n_missing > 0 && (now_us = env_system_us()) < end_us;) {
                (void)poll(&(struct pollfd){ probe->fd, POLLIN }, 1,
                           (int)((end_us - now_us) / US_PER_MS) + 1);
                read_replies(probe);
        }
}

/* `handshakes` has a line "KEY\tSECONDS" for each peer. */
static bool has_session(const char *handshakes, const char *key) {
        const char *line = handshakes ? strstr(handshakes, key) : NULL;

        return line && strtoull(line + strlen(key), NULL, 10) + SESSION_MAX_S > env_system_wall_s();
}

static int conclude(const Probe *probe, TunnelRecord *survey) {
        _cleanup_(buf_done) Buf handshakes = buf_make(NET_TEXT_MAX_BYTES);
        const NetworkPlan *plan = probe->plan;
        int n_answers = 0, r = 0;

        if (probe->n_missing > 0)
                (void)net_run(
                        (const char *[]){ "wg", "show", NETWORK_LINK, "latest-handshakes", NULL },
                        NULL, &handshakes, NULL);
        FOREACH_IN_ARRAY (const PeerRecord, peer, plan->peers, plan->n_peers) {
                const Answer answer = probe->answers[peer->number];

                if (r < 0 || peer->is_removed || streq(peer->machine, plan->machine))
                        continue;
                n_answers += answer != ANSWER_NONE;
                if (answer != ANSWER_FULL)
                        r = strlist_add(answer == ANSWER_NONE ? &survey->silent : &survey->narrow,
                                        peer->machine);
                if (answer == ANSWER_NONE &&
                    !(peer->key && has_session(handshakes.data, peer->key)))
                        r = r ?: strlist_add(&survey->unshaken, peer->machine);
        }
        return r ?: n_answers;
}

int net_probe(const NetworkPlan *plan, const NetFacts *facts, TunnelRecord *survey) {
        const bool is_v6 = strchr(facts->local, ':');
        _cleanup_(fd_closep)
                const int fd = socket(is_v6 ? AF_INET6 : AF_INET, SOCK_RAW | SOCK_CLOEXEC,
                                      is_v6 ? IPPROTO_ICMPV6 : IPPROTO_ICMP);
        Probe probe = { plan,
                        fd,
                        is_v6,
                        (uint16_t)env_random_below(env_system(), UINT16_MAX),
                        network_plan_mtu(plan) -
                                (is_v6 ? sizeof(struct ip6_hdr) : sizeof(struct iphdr)),
                        .n_missing = 1 };

        /* Bound to the tunnel, it does not hear an answer that comes in the clear. */
        if (fd < 0 ||
            setsockopt(fd, SOL_SOCKET, SO_BINDTODEVICE, NETWORK_LINK, sizeof(NETWORK_LINK)) < 0)
                return -errno;
        (void)setsockopt(fd, SOL_SOCKET, SO_RCVBUFFORCE, &(int){ RECEIVE_BUFFER_BYTES },
                         sizeof(int));
        for (int i = 0; i < ROUNDS && probe.n_missing > 0; i++)
                play_round(&probe);
        return conclude(&probe, survey);
}
