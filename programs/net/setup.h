/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the kernel is to have, as lines of text; and the commands that lead from one such setup to
 * another. Pure functions. They return 0, -ENOMEM or -ENOBUFS. */

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"

#define NET_TABLE_NAME "fleet" /* of nftables, in the family inet */

/* What fleet takes of the kernel's routing, and the limit on a command's input or output. */
enum {
        NET_ROUTE_TABLE = 4446,
        NET_RULE_FIRST = 4400, /* the priorities of the rules */
        NET_RULE_LAST = 4420,
        NET_TEXT_MAX_BYTES = 4 * 1024 * 1024,
};

/* The parts of a setup. */
typedef enum NetPart {
        /* For ip(8), without the verb, in the order in which they can be added: "link ..",
         * "address ..", "route ..", "rule ..". A route's `src` comes last. */
        NET_IPV4,
        NET_IPV6,
        /* "KEY ENDPOINT ADDRESS/LENGTH", and perhaps the first address of its block in network 0. */
        NET_PEERS,
        NET_TABLE, /* the body of the table, for nft(8) */
        _NET_PART_MAX,
} NetPart;

/* A setup; zeroed, it is empty. */
typedef struct NetSetup {
        StrList lines[_NET_PART_MAX];
        int error; /* of the first net_setup_add() that has failed */
} NetSetup;

/* Free everything. */
void net_setup_done(NetSetup *setup);

/* Add a line. A failure is kept in `error`. */
void net_setup_add(NetSetup *setup, NetPart part, const char *format, ...)
        __attribute__((format(printf, 3, 4)));

/* Write a setup as text, and add the lines of such a text, which is modified. */
[[nodiscard]] int net_setup_format(const NetSetup *setup, Buf *out);
[[nodiscard]] int net_setup_parse(NetSetup *setup, char *text);

/* The number of its rules and routes. */
size_t net_setup_count(const NetSetup *setup);

/* Which lines the commands add. */
typedef enum NetScope {
        NET_CHANGES, /* those that the former setup lacks */
        NET_ALL,     /* all, since the kernel may have lost some */
} NetScope;

/* Append the input of `ip -batch` for one family. It adds before it deletes, so that no packet finds
 * itself without a rule. */
[[nodiscard]] int net_ip_commands(const StrList *former, const StrList *next, NetScope scope,
                                  Buf *out);

/* Append the [Peer] sections of wg(8) for the peers that are new or changed. */
[[nodiscard]] int net_peer_sections(const StrList *former, const StrList *next, NetScope scope,
                                    Buf *out);

/* Does `keys`, which has one on each line, have those of these peers and no other? */
bool net_peers_match(const StrList *peers, const char *keys);

/* Append the arguments of `wg set` that remove the peers which are gone. */
[[nodiscard]] int net_peer_removals(const StrList *former, const StrList *next, StrList *words);

/* Append the input of `nft -f` that replaces the table in one transaction. */
[[nodiscard]] int net_table_commands(const StrList *next, Buf *out);
