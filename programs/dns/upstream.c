/* SPDX-License-Identifier: Apache-2.0 */

/* The file is checked for each query that is forwarded. A watch would miss a change of the target of a
 * symbolic link, and stat(2) costs less than the query's socket. */

#include "programs/dns/upstream.h"

#include <arpa/nameser.h>
#include <net/if.h>

#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/endpoint.h"

enum { FILE_MAX_BYTES = 64 * 1024, TIMEOUT_S = 5, TIMEOUT_MAX_S = 30 /* resolv.conf(5) */ };

static bool parse_address(char *text, Address *ret_address) {
        const char *host = strsep(&text, "%");
        const AddressList list = address_list_parse(host, NS_DEFAULTPORT);
        const Address *found = &list.items[0];

        *ret_address = *found;
        if (found->any.sa_family != AF_INET6)
                return list.n_items > 0;

        /* Convert IPv4-mapped addresses, so that add_server() recognises our own in that form too. */
        if (IN6_IS_ADDR_V4MAPPED(&found->v6.sin6_addr)) {
                *ret_address = (Address){ .v4 = { AF_INET, found->v6.sin6_port } };
                memcpy(&ret_address->v4.sin_addr, &found->v6.sin6_addr.s6_addr[12], NS_INADDRSZ);
        } else if (text)
                ret_address->v6.sin6_scope_id = if_nametoindex(text)
                                                        ?: (uint32_t)strtoul(text, NULL, 10);
        return true;
}

static void add_server(UpstreamServers *servers, const Address *address, const AddressList *own) {
        for (size_t i = 0; i < own->n_items; i++)
                if (address_is_same(address, &own->items[i]))
                        return;
        if (servers->n_items < UPSTREAM_SERVERS_MAX)
                servers->items[servers->n_items++] = *address;
}

static void parse_options(const char *line, UpstreamServers *servers) {
        while ((line = strstr(line, "timeout:"))) {
                const unsigned long n = strtoul(line += strlen("timeout:"), NULL, 10);

                if (n > TIMEOUT_MAX_S)
                        servers->timeout_s = TIMEOUT_MAX_S;
                else
                        servers->timeout_s = (unsigned)n ?: 1;
        }
}

UpstreamServers upstream_parse(char *text, const AddressList *own, const char **ret_search) {
        static const char *const defaults[] = { "127.0.0.1", "127.0.0.53" };
        UpstreamServers servers = { .timeout_s = TIMEOUT_S };
        bool has_any = false;

        *ret_search = NULL;
        while (text) {
                char *line = strsep(&text, "\n");
                const char *keyword = strsep(&line, " \t");
                Address address;

                if (!line)
                        continue;
                line += strspn(line, " \t");
                if (streq(keyword, "search") || streq(keyword, "domain"))
                        *ret_search = line;
                else if (streq(keyword, "options"))
                        parse_options(line, &servers);
                else if (streq(keyword, "nameserver") &&
                         parse_address(strsep(&line, " \t\r#;"), &address)) {
                        has_any = true;
                        add_server(&servers, &address, own);
                }
        }
        for (size_t i = 0; !has_any && i < ELEMENTSOF(defaults); i++) {
                const AddressList local = address_list_parse(defaults[i], NS_DEFAULTPORT);

                add_server(&servers, &local.items[0], own);
        }
        return servers;
}

static bool is_same_file(const struct stat *a, const struct stat *b) {
        return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
               a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

UpstreamServers upstream_servers(Upstream *upstream) {
        _cleanup_(freep) char *text = NULL;
        struct stat now = { 0 };
        const char *search;
        int r;

        (void)stat(upstream->path, &now);
        if (upstream->is_read && is_same_file(&now, &upstream->seen))
                return upstream->servers;

        r = file_read(upstream->path, FILE_MAX_BYTES, &text, NULL);
        if (r < 0 && r != -ENOENT)
                return upstream->servers;

        upstream->seen = now;
        upstream->is_read = true;
        upstream->servers = upstream_parse(text, &upstream->own, &search);
        memset(upstream->silent_until_us, 0, sizeof(upstream->silent_until_us));
        free(upstream->search);
        upstream->search = search ? strdup(search) : NULL;
        if (upstream->servers.n_items == 0)
                log_line(
                        LOG_WARNING,
                        "%s names no server but this resolver, so only names under fleet.internal resolve. Add another nameserver line",
                        upstream->path);
        return upstream->servers;
}

bool upstream_is_search(Upstream *upstream, const Question *question) {
        static const char infix[] = "." ENDPOINT_DOMAIN ".";
        char name[NS_MAXDNAME];
        const char *suffix;

        if (ns_name_ntop(question->bytes + MESSAGE_NAME_AT, name, sizeof(name)) < 0 ||
            !(suffix = strcasestr(name, infix)))
                return false;
        suffix += strlen(infix);
        (void)upstream_servers(upstream);
        for (const char *at = upstream->search; at && *at; at += strspn(at, " \t\r")) {
                const size_t n = strcspn(at, " \t\r");

                if (n > 0 && strlen(suffix) == n - (at[n - 1] == '.') &&
                    strncasecmp(at, suffix, strlen(suffix)) == 0)
                        return true;
                at += n;
        }
        return false;
}

void upstream_done(Upstream *upstream) {
        free(TAKE(upstream->search));
}
