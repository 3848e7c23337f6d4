/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/kernel.h"

#include <arpa/inet.h>
#include <linux/fib_rules.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/rtnetlink.h>
#include <stdio.h>
#include <sys/param.h>

#include "lib/base/system/file.h"
#include "lib/model/record/network.h"
#include "programs/net/setup.h"

enum {
        READ_BYTES = 32 * 1024,
        EVENT_BYTES = 8 * 1024, /* the longest datagram of nftables' events */
        PREFIX_BITS_MIN = 8,
        PREFIXES_MAX = 256,
        FLUSH_ROUNDS_MAX = 16,
};

/* Takes a message of a dump. Returns 0 or an error. */
typedef int (*Take)(struct nlmsghdr *message, void *userdata);

static int open_netlink(int protocol, int flags) {
        const int fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC | flags, protocol);

        return fd < 0 ? -errno : fd;
}

/* Returns the message at `*offset` and moves past it; or NULL at the end. */
static struct nlmsghdr *next_message(void *bytes, size_t n_bytes, size_t *offset) {
        struct nlmsghdr *message = (struct nlmsghdr *)((char *)bytes + MIN(*offset, n_bytes));

        if (*offset + sizeof(*message) > n_bytes || message->nlmsg_len < sizeof(*message) ||
            *offset + message->nlmsg_len > n_bytes)
                return NULL;
        *offset += NLMSG_ALIGN(message->nlmsg_len);
        return message;
}

/* Copies up to `n_bytes` of an attribute. `n_head_bytes` is the size of the header before them. */
static void get_attribute(const struct nlmsghdr *message, size_t n_head_bytes, uint16_t type,
                          void *value, size_t n_bytes) {
        for (size_t at = NLMSG_SPACE(n_head_bytes);
             at + sizeof(struct rtattr) <= message->nlmsg_len;) {
                const struct rtattr *found = (const struct rtattr *)((const char *)message + at);

                if (found->rta_len < sizeof(*found) || at + found->rta_len > message->nlmsg_len)
                        return;
                if (found->rta_type == type)
                        memcpy(value, found + 1, MIN(n_bytes, found->rta_len - sizeof(*found)));
                at += RTA_ALIGN(found->rta_len);
        }
}

/* The header of a rule has the size of a route's. */
static uint32_t get_number(const struct nlmsghdr *message, uint16_t type) {
        uint32_t number = 0;

        get_attribute(message, sizeof(struct rtmsg), type, &number, sizeof(number));
        return number;
}

/* Sends a request, and reads the answer to its end. */
static int ask(int protocol, const struct nlmsghdr *request, Take take, void *userdata) {
        _cleanup_(fd_closep) const int fd = open_netlink(protocol, 0);
        _cleanup_(freep) void *bytes = malloc(READ_BYTES);

        if (fd < 0 || !bytes)
                return fd < 0 ? fd : -ENOMEM;
        /* The kernel then leaves out other tables, which on a router may have a million routes. */
        (void)setsockopt(fd, SOL_NETLINK, NETLINK_GET_STRICT_CHK, &(int){ 1 }, sizeof(int));
        if (send(fd, request, request->nlmsg_len, 0) < 0)
                return -errno;
        for (;;) {
                const ssize_t n = recv(fd, bytes, READ_BYTES, 0);
                size_t offset = 0;

                if (n < 0)
                        return -errno;
                for (struct nlmsghdr *message;
                     (message = next_message(bytes, (size_t)n, &offset));) {
                        int r;

                        if (message->nlmsg_type == NLMSG_DONE || message->nlmsg_type == NLMSG_ERROR)
                                return *(const int *)NLMSG_DATA(message);
                        r = take ? take(message, userdata) : 0;
                        if (r < 0)
                                return r;
                }
        }
}

/* `table` is 0 for all. A table or a family that the kernel lacks is empty. */
static int dump(uint16_t type, uint8_t family, uint32_t table, Take take, void *userdata) {
        struct {
                struct nlmsghdr head;
                struct rtmsg body;
                struct rtattr attribute;
                uint32_t table;
        } request = { { sizeof(request), type, NLM_F_REQUEST | NLM_F_DUMP },
                      { family },
                      { RTA_LENGTH(sizeof(table)), RTA_TABLE },
                      table };
        int r;

        if (table == 0)
                request.head.nlmsg_len = NLMSG_LENGTH(sizeof(request.body));
        r = ask(NETLINK_ROUTE, &request.head, take, userdata);
        return r == -ENOENT || r == -EAFNOSUPPORT ? 0 : r;
}

/* ---- fleet's rules and routes */

typedef struct Visit {
        uint8_t family;
        bool deletes;
        int n_found;
} Visit;

static bool is_ours(const struct nlmsghdr *message) {
        uint8_t protocol = 0;

        if (message->nlmsg_type == RTM_NEWROUTE)
                return get_number(message, RTA_TABLE) == NET_ROUTE_TABLE &&
                       !(((const struct rtmsg *)NLMSG_DATA(message))->rtm_flags & RTM_F_CLONED);
        get_attribute(message, sizeof(struct rtmsg), FRA_PROTOCOL, &protocol, sizeof(protocol));
        return protocol == RTPROT_KERNEL && get_number(message, FRA_PRIORITY) >= NET_RULE_FIRST &&
               get_number(message, FRA_PRIORITY) <= NET_RULE_LAST;
}

static int visit_one(struct nlmsghdr *message, void *userdata) {
        Visit *visit = userdata;

        if (((const struct rtmsg *)NLMSG_DATA(message))->rtm_family != visit->family ||
            !is_ours(message))
                return 0;
        visit->n_found++;
        if (!visit->deletes)
                return 0;
        message->nlmsg_type = message->nlmsg_type == RTM_NEWROUTE ? RTM_DELROUTE : RTM_DELRULE;
        message->nlmsg_flags = NLM_F_REQUEST | NLM_F_ACK;
        (void)ask(NETLINK_ROUTE, message, NULL, NULL); /* the next round shows what is left */
        return 0;
}

/* Routes go first: without some of its rules, a table that is still full could catch SSH. */
static int visit_all(bool deletes) {
        static const uint8_t families[] = { AF_INET, AF_INET6 };
        Visit visit = { .deletes = deletes };
        int r = 0;

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(families); i++) {
                visit.family = families[i];
                r = dump(RTM_GETROUTE, visit.family, NET_ROUTE_TABLE, visit_one, &visit)
                            ?: dump(RTM_GETRULE, visit.family, 0, visit_one, &visit);
        }
        return r ?: visit.n_found;
}

int kernel_count(void) {
        return visit_all(false);
}

/* A dump skips entries if earlier ones are deleted meanwhile. */
int kernel_flush(void) {
        int r = 1;

        for (int i = 0; r > 0 && i < FLUSH_ROUNDS_MAX; i++)
                r = visit_all(true);
        return r > 0 ? -EBUSY : r;
}

/* ---- the routes of others */

static int take_prefix(struct nlmsghdr *message, void *userdata) {
        const struct rtmsg *route = NLMSG_DATA(message);
        const int n_bits = MIN(route->rtm_dst_len, NETWORK_RANGE_BITS);
        StrList *prefixes = userdata;
        char text[sizeof(NetworkAddressText) + sizeof("/12")];
        uint32_t first;

        if (n_bits < PREFIX_BITS_MIN || is_ours(message) || prefixes->n_items == PREFIXES_MAX)
                return 0;
        first = ntohl(get_number(message, RTA_DST)) & UINT32_MAX << (32 - n_bits);
        (void)snprintf(text, sizeof(text), "%s/%d", network_address_format(first).text, n_bits);
        return first >> 24 == IN_LOOPBACKNET ? 0 : strlist_add_once(prefixes, text);
}

int kernel_list_routes(StrList *prefixes) {
        return dump(RTM_GETROUTE, AF_INET, 0, take_prefix, prefixes);
}

/* ---- nftables */

bool kernel_has_table(uint8_t family, const char *name) {
        struct {
                struct nlmsghdr head;
                struct nfgenmsg body;
                struct rtattr attribute;
                char name[32];
        } request = { { sizeof(request), NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETTABLE,
                        NLM_F_REQUEST | NLM_F_ACK },
                      { family },
                      { RTA_LENGTH(sizeof(request.name)), NFTA_TABLE_NAME } };

        (void)snprintf(request.name, sizeof(request.name), "%s", name);
        return ask(NETLINK_NETFILTER, &request.head, NULL, NULL) == 0;
}

static int take_generation(struct nlmsghdr *message, void *userdata) {
        get_attribute(message, sizeof(struct nfgenmsg), NFTA_GEN_ID, userdata, sizeof(uint32_t));
        return 0;
}

uint32_t kernel_tables_generation(void) {
        const struct {
                struct nlmsghdr head;
                struct nfgenmsg body;
        } request = { { sizeof(request), NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN,
                        NLM_F_REQUEST | NLM_F_ACK } };
        uint32_t generation = 0;

        (void)ask(NETLINK_NETFILTER, &request.head, take_generation, &generation);
        return ntohl(generation);
}

/* The first attribute of each of these messages names the table. */
static bool is_deletion(const struct nlmsghdr *message) {
        const int type = NFNL_MSG_TYPE(message->nlmsg_type);
        char table[sizeof(NET_TABLE_NAME)] = "";

        get_attribute(message, sizeof(struct nfgenmsg), NFTA_TABLE_NAME, table, sizeof(table) - 1);
        return streq(table, NET_TABLE_NAME) &&
               (type == NFT_MSG_DELTABLE || type == NFT_MSG_DELCHAIN || type == NFT_MSG_DELRULE ||
                type == NFT_MSG_DELSET || type == NFT_MSG_DELSETELEM);
}

bool kernel_read_deletions(int fd) {
        alignas(struct nlmsghdr) char bytes[EVENT_BYTES];
        bool has_deletion = false;

        for (ssize_t n; (n = recv(fd, bytes, sizeof(bytes), 0)) > 0 || errno == ENOBUFS;) {
                size_t offset = 0;

                has_deletion |= n < 0; /* events were lost */
                for (const struct nlmsghdr *message;
                     n > 0 && (message = next_message(bytes, (size_t)n, &offset));)
                        has_deletion |= is_deletion(message);
        }
        return has_deletion;
}

/* ---- events */

static int watch(int protocol, const unsigned *groups, size_t n_groups) {
        struct sockaddr_nl address = { .nl_family = AF_NETLINK };
        const int fd = open_netlink(protocol, SOCK_NONBLOCK);
        int r;

        for (size_t i = 0; i < n_groups; i++)
                address.nl_groups |= 1U << (groups[i] - 1);
        if (fd < 0 || bind(fd, (const struct sockaddr *)&address, sizeof(address)) == 0)
                return fd;
        r = -errno;
        fd_closep(&fd);
        return r;
}

int kernel_watch_routes(void) {
        static const unsigned groups[] = { RTNLGRP_LINK,        RTNLGRP_IPV4_IFADDR,
                                           RTNLGRP_IPV4_ROUTE,  RTNLGRP_IPV4_RULE,
                                           RTNLGRP_IPV6_IFADDR, RTNLGRP_IPV6_ROUTE,
                                           RTNLGRP_IPV6_RULE };

        return watch(NETLINK_ROUTE, groups, ELEMENTSOF(groups));
}

int kernel_watch_tables(void) {
        return watch(NETLINK_NETFILTER, &(unsigned){ NFNLGRP_NFTABLES }, 1);
}
