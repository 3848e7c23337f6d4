/* SPDX-License-Identifier: Apache-2.0 */

/* A container has a search domain for each of its networks, so it gets its names even if it asks
 * through aardvark-dns. Its address also tells its networks, for resolvers without a search list, such
 * as nginx's, and for names with dots, which others first try as they are.
 *
 * The files are small, and are read for each question. */

#include "programs/dns/span.h"

#include <arpa/inet.h>
#include <ctype.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/options/endpoint.h"
#include "machine/span.h"

/* Returns 1 if the lines have the name, and adds its addresses; else 0. Modifies the text. */
static int add_addresses(char *text, const char *name, Reply *reply) {
        const uint16_t type = reply->question->type;
        int r = 0;

        for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
                const char *own = strsep(&line, " "), *address = strsep(&line, " ");
                struct in_addr number;

                if (!line || *line == SPAN_NAME_RESERVED || !streq(own, name) ||
                    inet_pton(AF_INET, address, &number) != 1)
                        continue;
                r = 1;
                if (type == ns_t_a || type == ns_t_any)
                        (void)reply_add(reply, ns_s_an, MESSAGE_NAME_AT, ns_t_a, &number,
                                        sizeof(number));
        }
        return r;
}

/* The same for a network; or a negative errno. */
static int look_up(const char *directory, unsigned network, const char *name, Reply *reply) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];

        (void)path_format(path, "%s/n%u" SPAN_HOSTS_SUFFIX, directory, network);
        return file_read(path, SPAN_HOSTS_MAX_BYTES, &text, NULL)
                       ?: add_addresses(text, name, reply);
}

static size_t end_with(Reply *reply, int found) {
        if (found < 0)
                return reply_end(reply, ns_r_servfail, false);
        return reply_end(reply, found > 0 ? ns_r_noerror : ns_r_nxdomain, true);
}

/* Cuts the search domain of a network off the name. Returns false if it has none. */
static bool cut_domain(char *name, unsigned *ret_network) {
        for (char *dot = name; (dot = strchr(dot, '.')); dot++)
                if (span_parse_number(dot, ".n", SPAN_KEY_SUFFIX "." ENDPOINT_DOMAIN,
                                      ret_network)) {
                        *dot = '\0';
                        return true;
                }
        return false;
}

/* Returns the text of the sender's file, or NULL. A container that fleet has given no address is only
 * in the network of its bridge. */
static char *describe_sender(const char *directory, const Client *client) {
        const SpanBridge *bridge = &client->bridge;
        char path[PATH_MAX], *text;

        if (bridge->kind == SPAN_BRIDGE_NONE)
                return NULL;
        (void)path_format(path, "%s/n%u.%u", directory, bridge->network,
                          ntohl(client->address.v4.sin_addr.s_addr) & SPAN_HOST_MASK);
        if (file_read(path, SPAN_HOSTS_MAX_BYTES, &text, NULL) == 0)
                return text;
        return text_format("%u %s", bridge->network,
                           bridge->kind == SPAN_BRIDGE_INTERNAL ? "" : SPAN_WAY_OUT);
}

static bool is_fleets(const char *name) {
        const size_t n = strlen(name), n_domain = strlen("." ENDPOINT_DOMAIN);

        return n > n_domain && streq(name + n - n_domain, "." ENDPOINT_DOMAIN);
}

/* A container's own names are its own address, as in its /etc/hosts: with br_netfilter, a bridge sends
 * no packet back to where it came from. */
size_t span_reply(const char *directory, const Client *client, Reply *reply) {
        _cleanup_(freep) char *sender = describe_sender(directory, client);
        char name[NS_MAXDNAME], *own_names = sender, *words = strsep(&own_names, "\n");
        unsigned network;
        bool has_domain;
        int found = 0;

        if (ns_name_ntop(reply->question->bytes + MESSAGE_NAME_AT, name, sizeof(name)) < 0)
                *name = '\0';
        for (char *c = name; *c; c++)
                *c = (char)tolower((unsigned char)*c);
        has_domain = cut_domain(name, &network);
        if (add_addresses(own_names, name, reply) > 0)
                return end_with(reply, 1);
        if (has_domain)
                return end_with(reply, look_up(directory, network, name, reply));
        if (client->bridge.kind == SPAN_BRIDGE_NONE || is_fleets(name))
                return 0;

        for (const char *word; found <= 0 && (word = strsep(&words, " "));)
                if (span_parse_number(word, "", "", &network))
                        found = look_up(directory, network, name, reply) ?: found;
                else if (streq(word, SPAN_WAY_OUT))
                        return 0;
        return end_with(reply, sender ? found : -ENOMEM);
}
