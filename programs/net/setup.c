/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/setup.h"

#include <arpa/inet.h>

#include "lib/base/text.h"
#include "lib/model/record/network.h"

/* Both ends keep sending, so no stateful firewall forgets an idle pair. */
enum { KEEPALIVE_S = 25 };

static const char tags[] = "46wn"; /* of the parts, in the text */
static_assert(sizeof(tags) == _NET_PART_MAX + 1);

void net_setup_done(NetSetup *setup) {
        for (NetPart part = 0; part < _NET_PART_MAX; part++)
                strlist_done(&setup->lines[part]);
        setup->error = 0;
}

void net_setup_add(NetSetup *setup, NetPart part, const char *format, ...) {
        _cleanup_(freep) char *line = NULL;
        va_list args;

        va_start(args, format);
        line = text_vformat(format, args);
        va_end(args);
        if (!line || strlist_add(&setup->lines[part], line) < 0)
                setup->error = -ENOMEM;
}

int net_setup_format(const NetSetup *setup, Buf *out) {
        int r = buf_append_string(out, "");

        for (NetPart part = 0; part < _NET_PART_MAX; part++)
                for (size_t i = 0; r == 0 && i < setup->lines[part].n_items; i++)
                        r = buf_printf(out, "%c %s\n", tags[part], setup->lines[part].items[i]);
        return r;
}

int net_setup_parse(NetSetup *setup, char *text) {
        for (const char *line; (line = strsep(&text, "\n"));) {
                const char *tag = *line && line[1] == ' ' ? strchr(tags, *line) : NULL;

                if (tag)
                        net_setup_add(setup, (NetPart)(tag - tags), "%s", line + 2);
        }
        return setup->error;
}

size_t net_setup_count(const NetSetup *setup) {
        size_t n = 0;

        for (NetPart part = NET_IPV4; part <= NET_IPV6; part++)
                for (size_t i = 0; i < setup->lines[part].n_items; i++)
                        n += begins_with(setup->lines[part].items[i], "route ") ||
                             begins_with(setup->lines[part].items[i], "rule ");
        return n;
}

/* Does a line of the list begin with the same `n_bytes`, as whole words? */
static bool has_start(const StrList *list, const char *line, size_t n_bytes) {
        for (size_t i = 0; i < list->n_items; i++)
                if (strncmp(list->items[i], line, n_bytes) == 0 &&
                    strchr(" ", list->items[i][n_bytes]))
                        return true;
        return false;
}

/* ---- ip */

static int append_ip(Buf *out, const char *line, const char *verb) {
        const int n = (int)strcspn(line, " ");

        return buf_printf(out, "%.*s %s%s\n", n, line, verb, line + n);
}

static const char *adding_verb(const char *line) {
        if (begins_with(line, "link "))
                return "set";
        return begins_with(line, "rule ") ? "add" : "replace";
}

/* A link's settings are never deleted, and a route with another source has been replaced. */
static bool is_gone(const char *line, const StrList *next) {
        const char *source = begins_with(line, "route ") ? strstr(line, " src ") : NULL;

        if (source)
                return !has_start(next, line, (size_t)(source - line));
        return !begins_with(line, "link ") && !strlist_has(next, line);
}

int net_ip_commands(const StrList *former, const StrList *next, NetScope scope, Buf *out) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < next->n_items; i++)
                if (scope == NET_ALL || !strlist_has(former, next->items[i]))
                        r = append_ip(out, next->items[i], adding_verb(next->items[i]));
        for (size_t i = former->n_items; r == 0 && i-- > 0;)
                if (is_gone(former->items[i], next))
                        r = append_ip(out, former->items[i], "delete");
        return r;
}

/* ---- wg */

/* The peer's block in every network, so that no machine needs to know which networks exist. */
static int append_blocks(Buf *out, const char *first) {
        struct in_addr block;
        int r = 0;

        if (!first || inet_pton(AF_INET, first, &block) != 1)
                return 0;
        for (uint32_t i = 0; r == 0 && i < NETWORK_NETWORKS; i++)
                r = buf_printf(
                        out, ",%s/%d",
                        network_address_format(network_address(ntohl(block.s_addr), i, 0, 0)).text,
                        32 - NETWORK_HOST_BITS);
        return r;
}

static int append_section(Buf *out, const char *line) {
        _cleanup_(freep) char *copy = strdup(line);
        char *rest = copy;
        const char *key = strsep(&rest, " "), *endpoint = strsep(&rest, " "),
                   *address = strsep(&rest, " ");

        if (!address)
                return -ENOMEM;
        return buf_printf(out,
                          "[Peer]\nPublicKey=%s\nEndpoint=%s\nPersistentKeepalive=%d\nAllowedIPs=%s",
                          key, endpoint, KEEPALIVE_S, address)
                       ?: append_blocks(out, rest) ?: buf_append_string(out, "\n");
}

int net_peer_sections(const StrList *former, const StrList *next, NetScope scope, Buf *out) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < next->n_items; i++)
                if (scope == NET_ALL || !strlist_has(former, next->items[i]))
                        r = append_section(out, next->items[i]);
        return r;
}

bool net_peers_match(const StrList *peers, const char *keys) {
        size_t n_keys = 0;

        for (size_t n; *keys; keys += n + (keys[n] == '\n'), n_keys++) {
                n = strcspn(keys, "\n");
                if (!has_start(peers, keys, n))
                        return false;
        }
        return n_keys == peers->n_items;
}

int net_peer_removals(const StrList *former, const StrList *next, StrList *words) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < former->n_items; i++) {
                const char *line = former->items[i];
                const size_t n_key = strcspn(line, " ");

                if (!has_start(next, line, n_key))
                        r = strlist_add(words, "peer") ?: strlist_add_bytes(words, line, n_key)
                                    ?: strlist_add(words, "remove");
        }
        return r;
}

/* ---- nft */

int net_table_commands(const StrList *next, Buf *out) {
        /* Deleting a table that does not exist would fail the transaction. */
        int r = buf_append_string(out, "add table inet " NET_TABLE_NAME "\n"
                                       "delete table inet " NET_TABLE_NAME "\n"
                                       "table inet " NET_TABLE_NAME " {\n");

        for (size_t i = 0; r == 0 && i < next->n_items; i++)
                r = buf_printf(out, "%s\n", next->items[i]);
        return r ?: buf_append_string(out, "}\n");
}
