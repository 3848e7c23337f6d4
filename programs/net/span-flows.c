/* SPDX-License-Identifier: Apache-2.0 */

/* The kernel chooses a container for the first packet of a flow, and keeps to it. A flow of UDP lasts
 * as long as its sender sends, and TCP would repeat its first packet to a lost machine for minutes. So
 * these are deleted from the connection tracking, and their next packet gets a new choice. Established
 * connections stay: a container that is withdrawn finishes its requests. */

#include <arpa/inet.h>
#include <linux/netfilter/nf_conntrack_common.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netfilter/nfnetlink_conntrack.h>
#include <linux/rtnetlink.h>
#include <sys/socket.h>

#include "lib/base/system/file.h"
#include "programs/net/span.h"

enum { REPLY_BYTES = 32 * 1024, TUPLE_MAX_BYTES = 256 };

/* The payload of an attribute or message. Zeroed if that is missing. */
typedef struct Bytes {
        const void *data;
        size_t n_bytes;
} Bytes;

typedef struct Request {
        struct nlmsghdr header;
        struct nfgenmsg family;
        struct rtattr attribute;
        char tuple[TUPLE_MAX_BYTES];
} Request;

static Bytes find(Bytes outer, unsigned type) {
        int n_left = (int)outer.n_bytes;

        for (const struct rtattr *inner = outer.data; RTA_OK(inner, n_left);
             inner = RTA_NEXT(inner, n_left))
                if ((inner->rta_type & NLA_TYPE_MASK) == type)
                        return (Bytes){ RTA_DATA(inner), RTA_PAYLOAD(inner) };
        return (Bytes){ 0 };
}

static uint32_t read_number(Bytes bytes) {
        uint32_t number = 0;

        for (size_t i = 0; i < bytes.n_bytes && i < sizeof(number); i++)
                number = number << 8 | ((const uint8_t *)bytes.data)[i];
        return number;
}

/* Without a tuple, it asks for all flows. */
static int ask(int fd, unsigned verb, Bytes tuple) {
        Request request = {
                { NLMSG_LENGTH(sizeof(request.family)),
                  (uint16_t)(NFNL_SUBSYS_CTNETLINK << 8 | verb),
                  NLM_F_REQUEST | (tuple.data ? 0 : NLM_F_DUMP) },
                { AF_INET, NFNETLINK_V0 },
                { (uint16_t)RTA_LENGTH(tuple.n_bytes), CTA_TUPLE_ORIG | NLA_F_NESTED },
        };

        if (tuple.n_bytes > sizeof(request.tuple))
                return -EMSGSIZE;
        if (tuple.data) {
                memcpy(request.tuple, tuple.data, tuple.n_bytes);
                request.header.nlmsg_len += RTA_SPACE(tuple.n_bytes);
        }
        return send(fd, &request, request.header.nlmsg_len, 0) < 0 ? -errno : 0;
}

static int consider(const Spans *spans, const struct nlmsghdr *reply, int deleter) {
        const size_t n_fixed = NLMSG_SPACE(sizeof(struct nfgenmsg));
        const Bytes flow = { (const char *)reply + n_fixed, reply->nlmsg_len - n_fixed };
        const Bytes there = find(flow, CTA_TUPLE_ORIG), back = find(flow, CTA_TUPLE_REPLY);

        if (read_number(find(find(there, CTA_TUPLE_PROTO), CTA_PROTO_NUM)) == IPPROTO_TCP &&
            read_number(find(flow, CTA_STATUS)) & IPS_SEEN_REPLY)
                return 0;
        if (!spans_is_astray(spans, read_number(find(find(there, CTA_TUPLE_IP), CTA_IP_V4_DST)),
                             read_number(find(find(back, CTA_TUPLE_IP), CTA_IP_V4_SRC))))
                return 0;
        return there.data ? ask(deleter, IPCTNL_MSG_CT_DELETE, there) : 0;
}

/* A deletion is answered only if the flow has ended meanwhile, so nobody reads that socket. */
int spans_end_flows(const Spans *spans) {
        _cleanup_(fd_closep)
                const int lister = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        _cleanup_(fd_closep)
                const int deleter = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
        alignas(struct nlmsghdr) char bytes[REPLY_BYTES];
        int r = lister < 0 || deleter < 0 ? -errno : ask(lister, IPCTNL_MSG_CT_GET, (Bytes){ 0 });

        while (r == 0) {
                ssize_t n = recv(lister, bytes, sizeof(bytes), 0);

                if (n < 0)
                        return -errno;
                for (struct nlmsghdr *reply = (struct nlmsghdr *)bytes;
                     r == 0 && NLMSG_OK(reply, (size_t)n); reply = NLMSG_NEXT(reply, n)) {
                        if (reply->nlmsg_type == NLMSG_DONE || reply->nlmsg_type == NLMSG_ERROR)
                                return *(int *)NLMSG_DATA(reply);
                        r = consider(spans, reply, deleter);
                }
        }
        return r;
}
