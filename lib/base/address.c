/* SPDX-License-Identifier: Apache-2.0 */

/* Parses, prints and orders IP addresses, and opens sockets for them. */

#include "lib/base/address.h"

#include <arpa/inet.h>
#include <linux/in6.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/number.h"

static_assert(ADDRESS_BYTES == INET6_ADDRSTRLEN, "any address fits");

bool address_format(const struct sockaddr *address, char ret_text[static ADDRESS_BYTES]) {
        struct sockaddr_in6 v6;
        struct sockaddr_in v4;

        *ret_text = '\0';
        if (address->sa_family == AF_INET) {
                memcpy(&v4, address, sizeof(v4));
                return inet_ntop(AF_INET, &v4.sin_addr, ret_text, ADDRESS_BYTES);
        }
        if (address->sa_family != AF_INET6)
                return false;

        memcpy(&v6, address, sizeof(v6));
        if (IN6_IS_ADDR_V4MAPPED(&v6.sin6_addr))
                return inet_ntop(AF_INET, &v6.sin6_addr.s6_addr[12], ret_text, ADDRESS_BYTES);
        return inet_ntop(AF_INET6, &v6.sin6_addr, ret_text, ADDRESS_BYTES);
}

static bool is_reachable_v4(struct in_addr address) {
        uint32_t ip = ntohl(address.s_addr);

        return ip != INADDR_ANY && ip != INADDR_BROADCAST && ip >> 24 != IN_LOOPBACKNET &&
               !IN_MULTICAST(ip) && ip >> 16 != 0xa9fe; /* 169.254/16, link-local (RFC 3927) */
}

HostAndPort address_join_port(const char *host, uint16_t port) {
        HostAndPort joined;

        (void)snprintf(joined.text, sizeof(joined.text), strchr(host, ':') ? "[%s]:%u" : "%s:%u",
                       host, port);
        return joined;
}

bool address_split(const char *text, size_t n_bytes, AddressParts *ret_parts) {
        char copy[sizeof(HostAndPort)], *host = copy, *rest;
        uint64_t port = 0;

        if (n_bytes >= sizeof(copy))
                return false;
        memcpy(copy, text, n_bytes);
        copy[n_bytes] = '\0';
        if (*copy == '[') {
                rest = strchr(++host, ']');
                if (!rest || rest == host)
                        return false;
                *rest++ = '\0';
        } else
                rest = strchr(copy, ':') == strrchr(copy, ':') ? strchrnul(copy, ':')
                                                               : copy + n_bytes;
        if (*rest && (*rest != ':' || number_parse_within(rest + 1, 1, UINT16_MAX, &port) < 0))
                return false;
        *rest = '\0';
        if (strlen(host) >= sizeof(ret_parts->host))
                return false;
        *ret_parts = (AddressParts){ .port = (uint16_t)port, .is_bracketed = host != copy };
        memcpy(ret_parts->host, host, strlen(host));
        return true;
}

bool address_is_numeric(const char *text) {
        return address_list_parse(text, 1).n_items > 0;
}

bool address_is_reachable(const char *text) {
        struct in6_addr v6;
        struct in_addr v4;

        if (inet_pton(AF_INET, text, &v4) == 1)
                return is_reachable_v4(v4);
        return inet_pton(AF_INET6, text, &v6) == 1 && !IN6_IS_ADDR_UNSPECIFIED(&v6) &&
               !IN6_IS_ADDR_LOOPBACK(&v6) && !IN6_IS_ADDR_MULTICAST(&v6) &&
               !IN6_IS_ADDR_LINKLOCAL(&v6);
}

socklen_t address_size(const Address *address) {
        return address->any.sa_family == AF_INET6 ? sizeof(address->v6) : sizeof(address->v4);
}

bool address_is_same(const Address *a, const Address *b) {
        if (a->any.sa_family != b->any.sa_family)
                return false;
        if (a->any.sa_family == AF_INET6)
                return a->v6.sin6_port == b->v6.sin6_port &&
                       a->v6.sin6_scope_id == b->v6.sin6_scope_id &&
                       memcmp(&a->v6.sin6_addr, &b->v6.sin6_addr, sizeof(a->v6.sin6_addr)) == 0;
        return a->v4.sin_port == b->v4.sin_port && a->v4.sin_addr.s_addr == b->v4.sin_addr.s_addr;
}

AddressList address_list_parse(const char *host, uint16_t port) {
        AddressList list = { 0 };
        Address *address = &list.items[0];

        if (port == 0)
                return list;

        if (inet_pton(AF_INET, host, &address->v4.sin_addr) == 1) {
                address->v4.sin_family = AF_INET;
                address->v4.sin_port = htons(port);
                list.n_items = 1;
        } else if (inet_pton(AF_INET6, host, &address->v6.sin6_addr) == 1) {
                address->v6.sin6_family = AF_INET6;
                address->v6.sin6_port = htons(port);
                list.n_items = 1;
        }
        return list;
}

void address_list_prefer(AddressList *list, const Address *address) {
        for (size_t i = 0; i < list->n_items; i++)
                if (address_is_same(&list->items[i], address)) {
                        Address found = list->items[i];

                        memmove(&list->items[1], &list->items[0], i * sizeof(found));
                        list->items[0] = found;
                        return;
                }
}

void address_list_rotate(AddressList *list, size_t n) {
        const AddressList old = *list;

        for (size_t i = 0; i < old.n_items; i++)
                list->items[i] = old.items[(i + n) % old.n_items];
}

int address_socket(int family, int type) {
        const int fd = socket(family, type | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

        if (fd >= 0 && family == AF_INET6)
                (void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES,
                                 &(int){ IPV6_PREFER_SRC_PUBLIC }, sizeof(int));
        return fd;
}

int address_listen(const Address *address, bool is_early) {
        int fd = socket(address->any.sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
        int one = 1, zero = 0, r;

        if (fd < 0 && errno == EAFNOSUPPORT && address->any.sa_family == AF_INET6 &&
            IN6_IS_ADDR_UNSPECIFIED(&address->v6.sin6_addr))
                return address_listen(&(Address){ .v4 = { AF_INET, address->v6.sin6_port } },
                                      is_early);
        if (fd < 0)
                return -errno;

        (void)setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
        if (is_early)
                (void)setsockopt(fd, IPPROTO_IP, IP_FREEBIND, &one, sizeof one);
        if (address->any.sa_family == AF_INET6)
                (void)setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &zero, sizeof zero);
        if (bind(fd, &address->any, address_size(address)) == 0 && listen(fd, SOMAXCONN) == 0)
                return fd;

        r = -errno;
        (void)close(fd);
        return r;
}
