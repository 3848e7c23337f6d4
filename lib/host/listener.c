/* SPDX-License-Identifier: Apache-2.0 */

/* Finds the sockets that listen on a port, by sock_diag(7). In another network namespace, which the
 * daemon may not enter, it reads the tables in /proc. Nothing connects to them. */

#include <limits.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/rtnetlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lib/base/system/file.h"
#include "lib/host/backend.h"

enum { REPLY_BYTES = 8192 /* the least that a dump needs (netlink(7)) */ };

static bool is_v6_only(const struct nlmsghdr *reply) {
        const size_t n_fixed = NLMSG_SPACE(sizeof(struct inet_diag_msg));
        int n_left = (int)(reply->nlmsg_len - n_fixed);

        for (const struct rtattr *attribute = (const void *)((const char *)reply + n_fixed);
             RTA_OK(attribute, n_left); attribute = RTA_NEXT(attribute, n_left))
                if (attribute->rta_type == INET_DIAG_SKV6ONLY)
                        return *(const uint8_t *)RTA_DATA(attribute);
        return false;
}

static bool is_loopback(const struct in6_addr *address, bool is_v4) {
        if (is_v4)
                return address->s6_addr[0] == IN_LOOPBACKNET;
        return IN6_IS_ADDR_LOOPBACK(address) ||
               (IN6_IS_ADDR_V4MAPPED(address) && address->s6_addr[12] == IN_LOOPBACKNET);
}

/* Classifies one listening socket from the view of a client of this address family. */
static HostListening judge(const struct nlmsghdr *reply, int family) {
        const struct inet_diag_msg *socket = NLMSG_DATA(reply);
        struct in6_addr address;
        bool is_v4 = socket->idiag_family == AF_INET;

        memcpy(&address, socket->id.idiag_src, sizeof(address));
        if (is_loopback(&address, is_v4))
                return HOST_LISTENING_LOOPBACK;
        if (!is_v4 && IN6_IS_ADDR_UNSPECIFIED(&address) && !is_v6_only(reply))
                return HOST_LISTENING_OUTSIDE;
        is_v4 |= IN6_IS_ADDR_V4MAPPED(&address);
        return is_v4 == (family == AF_INET) ? HOST_LISTENING_OUTSIDE : HOST_LISTENING_OTHER_FAMILY;
}

/* Returns the best result among the sockets in the reply and `found`, the result so far. */
static HostListening read_replies(int fd, int family, uint16_t port, HostListening found) {
        alignas(struct nlmsghdr) char bytes[REPLY_BYTES];
        ssize_t n;

        while ((n = recv(fd, bytes, sizeof(bytes), 0)) > 0)
                for (struct nlmsghdr *reply = (struct nlmsghdr *)bytes; NLMSG_OK(reply, (size_t)n);
                     reply = NLMSG_NEXT(reply, n)) {
                        const struct inet_diag_msg *socket = NLMSG_DATA(reply);

                        /* The dump ends with an error if the kernel lacks the protocol's module. */
                        if (reply->nlmsg_type != SOCK_DIAG_BY_FAMILY)
                                return reply->nlmsg_type == NLMSG_DONE &&
                                                       *(int *)NLMSG_DATA(reply) == 0
                                               ? found
                                               : HOST_LISTENING_UNKNOWN;
                        if (ntohs(socket->id.idiag_sport) == port && judge(reply, family) > found)
                                found = judge(reply, family);
                        if (found == HOST_LISTENING_OUTSIDE)
                                return found;
                }
        return HOST_LISTENING_UNKNOWN;
}

HostListening listener_find(const Host *, int family, uint16_t port, bool is_udp) {
        static const uint8_t families[] = { AF_INET, AF_INET6 };
        _cleanup_(fd_closep) const int fd = socket(
                AF_NETLINK, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, NETLINK_SOCK_DIAG);
        struct {
                struct nlmsghdr header;
                struct inet_diag_req_v2 body;
        } request = {
                { sizeof(request), SOCK_DIAG_BY_FAMILY, NLM_F_REQUEST | NLM_F_DUMP },
                { .sdiag_protocol = is_udp ? IPPROTO_UDP : IPPROTO_TCP,
                  /* An unconnected UDP socket has the state TCP_CLOSE. */
                  .idiag_states = 1U << (is_udp ? TCP_CLOSE : TCP_LISTEN),
                  .id.idiag_sport = htons(port) },
        };
        HostListening found = HOST_LISTENING_NOWHERE;

        if (fd < 0)
                return HOST_LISTENING_UNKNOWN;
        for (size_t i = 0; i < ELEMENTSOF(families) && found != HOST_LISTENING_UNKNOWN &&
                           found != HOST_LISTENING_OUTSIDE;
             i++) {
                request.body.sdiag_family = families[i];
                found = send(fd, &request, sizeof(request), 0) < 0
                                ? HOST_LISTENING_UNKNOWN
                                : read_replies(fd, family, port, found);
        }
        return found;
}

/* A line begins "  0: ADDRESS:PORT ADDRESS:PORT STATE", in hexadecimal. An address is one or four words
 * in the machine's byte order. Returns the state, or 0 for another line. */
static unsigned parse_socket(const char *line, struct in6_addr *ret_address, uint16_t *ret_port) {
        char local[33], word[9] = "", *rest;
        int n_read = 0;

        if (sscanf(line, "%*s %32[0-9A-F]:%n", local, &n_read) != 1 || n_read == 0)
                return 0;
        *ret_address = (struct in6_addr){ 0 };
        for (size_t i = 0; i < strlen(local) / 8; i++) {
                memcpy(word, local + 8 * i, 8);
                ret_address->s6_addr32[i] = (uint32_t)strtoul(word, NULL, 16);
        }
        *ret_port = (uint16_t)strtoul(line + n_read, &rest, 16);
        rest = *rest ? strchr(rest + 1, ' ') : NULL;
        return rest ? (unsigned)strtoul(rest, NULL, 16) : 0;
}

/* The kernel lists the listening sockets first, so the connections are not read. A table is missing
 * if the process has ended, or the kernel lacks IPv6. */
static HostListening read_table(const char *directory, bool is_v4, uint16_t port) {
        HostListening found = HOST_LISTENING_NOWHERE;
        char path[PATH_MAX], line[256];
        FILE *table;

        (void)snprintf(path, sizeof(path), "%s/%s", directory, is_v4 ? "tcp" : "tcp6");
        table = fopen(path, "re");
        if (!table)
                return errno == ENOENT || errno == ESRCH ? found : HOST_LISTENING_UNKNOWN;
        while (found != HOST_LISTENING_OUTSIDE && fgets(line, sizeof(line), table)) {
                struct in6_addr address;
                uint16_t local_port;
                const unsigned state = parse_socket(line, &address, &local_port);

                if (state != 0 && state != TCP_LISTEN)
                        break;
                if (state != 0 && (local_port == port || port == 0))
                        found = is_loopback(&address, is_v4) ? HOST_LISTENING_LOOPBACK
                                                             : HOST_LISTENING_OUTSIDE;
        }
        (void)fclose(table);
        return found;
}

/* The tables do not say whether a socket of IPv6 also takes IPv4, so either family counts. */
HostListening listener_find_in(const char *directory, uint16_t port) {
        const HostListening v4 = read_table(directory, true, port);
        HostListening v6;

        if (v4 == HOST_LISTENING_OUTSIDE || v4 == HOST_LISTENING_UNKNOWN)
                return v4;
        v6 = read_table(directory, false, port);
        return v6 == HOST_LISTENING_NOWHERE ? v4 : v6;
}
