/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/forward/peers.h"

#include <resolv.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/names.h"
#include "machine/dns-answer.h"

constexpr uint64_t REMEMBER_US = 30 * US_PER_S;
constexpr uint64_t LOG_PAUSE_US = 600 * US_PER_S;

static void ask_resolver(void) {
        const AddressList resolver = address_list_parse(NAMES_ADDRESS, NS_DEFAULTPORT);
        _cleanup_(fd_closep) const int fd = address_socket(AF_INET, SOCK_DGRAM);
        unsigned char query[NS_PACKETSZ];
        const int n_bytes = res_mkquery(ns_o_query, ANSWER_ALL_MACHINES "." ENDPOINT_DOMAIN,
                                        ns_c_in, ns_t_a, NULL, 0, NULL, query, sizeof(query));

        if (fd >= 0 && n_bytes > 0)
                (void)sendto(fd, query, (size_t)n_bytes, 0, &resolver.items->any,
                             address_size(resolver.items));
}

bool peers_refresh(Peers *peers) {
        for (size_t i = peers->n_items; i-- > 0;)
                if (peers->items[i].seen_us + REMEMBER_US < loop_now_us(peers->loop))
                        peers->items[i] = peers->items[--peers->n_items];
        ask_resolver();
        return access(peers->path, F_OK) == 0;
}

/* Compares parsed addresses, since one of IPv6 can be written in several ways. */
static bool is_listed(const Peers *peers, const char *address) {
        const AddressList wanted = address_list_parse(address, 1);
        _cleanup_(freep) char *text = NULL;

        (void)file_read(peers->path, ANSWER_FILE_MAX_BYTES, &text, NULL);
        for (char *rest = text; rest && wanted.n_items > 0;) {
                char *line = strsep(&rest, "\n");
                const AddressList listed = address_list_parse(strsep(&line, " "), 1);

                if (listed.n_items > 0 && address_is_same(listed.items, wanted.items))
                        return true;
        }
        return false;
}

static void log_refusal(Peers *peers, const Peer *peer) {
        if (peer->seen_us < peers->quiet_until_us)
                return;
        peers->quiet_until_us = peer->seen_us + LOG_PAUSE_US;
        log_line(LOG_NOTICE, "Refusing %s, which is not among the machines in %s", peer->address,
                 peers->path);
}

bool peers_admit(Peers *peers, const Address *address) {
        Peer peer = { .seen_us = loop_now_us(peers->loop) }, *added;
        Address plain = *address;

        if (address->any.sa_family == AF_INET6 && IN6_IS_ADDR_V4MAPPED(&address->v6.sin6_addr))
                plain = (Address){
                        .v4 = { AF_INET, .sin_addr.s_addr = address->v6.sin6_addr.s6_addr32[3] }
                };
        (void)address_format(&plain.any, peer.address);
        FOREACH_IN_ARRAY (Peer, known, peers->items, peers->n_items)
                if (streq(known->address, peer.address)) {
                        *known = peer;
                        return true;
                }
        if (!is_listed(peers, peer.address)) {
                log_refusal(peers, &peer);
                return false;
        }
        added = ARRAY_APPEND(peers->items, peers->n_items);
        if (added)
                *added = peer;
        return true;
}
