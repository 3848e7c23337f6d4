/* SPDX-License-Identifier: Apache-2.0 */

/* The resolver's address is added as a local route, and not as an address of the loopback interface, so
 * that no program mistakes it for one of the machine's addresses. */

#include "programs/dns/bridge.h"

#include <arpa/inet.h>
#include <linux/ethtool.h>
#include <linux/rtnetlink.h>
#include <linux/sockios.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "machine/span.h"

enum { LOOPBACK_INDEX = 1 /* in every network namespace */, CACHE_US = US_PER_S };

int bridge_set_route(const char *address, bool is_wanted) {
        struct {
                struct nlmsghdr header;
                struct rtmsg route;
                struct rtattr destination_type;
                struct in_addr destination;
                struct rtattr interface_type;
                int interface;
        } request = {
                .header = { sizeof(request), is_wanted ? RTM_NEWROUTE : RTM_DELROUTE,
                            NLM_F_REQUEST | NLM_F_ACK | (is_wanted ? NLM_F_CREATE : 0) },
                .route = { .rtm_family = AF_INET,
                           .rtm_dst_len = 32,
                           .rtm_table = RT_TABLE_LOCAL,
                           .rtm_protocol = RTPROT_STATIC,
                           .rtm_scope = RT_SCOPE_HOST,
                           .rtm_type = RTN_LOCAL },
                .destination_type = { RTA_LENGTH(sizeof(struct in_addr)), RTA_DST },
                .interface_type = { RTA_LENGTH(sizeof(int)), RTA_OIF },
                .interface = LOOPBACK_INDEX,
        };
        struct {
                struct nlmsghdr header;
                struct nlmsgerr result;
        } reply = { .result.error = -EPROTO };
        _cleanup_(fd_closep) int fd = -1;

        if (inet_pton(AF_INET, address, &request.destination) != 1)
                return -EINVAL;
        fd = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
        if (fd < 0 || send(fd, &request, sizeof(request), 0) < 0 ||
            recv(fd, &reply, sizeof(reply), 0) < 0)
                return -errno;
        if (reply.result.error == (is_wanted ? -EEXIST : -ESRCH))
                return 0;
        return reply.result.error;
}

/* Is the interface a veth, or gone? A container may stop while its bridge is being examined. */
static bool is_veth_or_gone(int fd, const char *name) {
        struct ethtool_drvinfo info = { .cmd = ETHTOOL_GDRVINFO };
        struct ifreq request = { .ifr_data = (char *)&info };

        memcpy(request.ifr_name, name, strnlen(name, IF_NAMESIZE - 1));
        return ioctl(fd, SIOCETHTOOL, &request) < 0 ? errno == ENODEV : streq(info.driver, "veth");
}

static SpanBridge parse_name(const char *name) {
        unsigned network;

        if (span_parse_number(name, SPAN_BRIDGE, "", &network))
                return (SpanBridge){ SPAN_BRIDGE_OPEN, (uint8_t)network };
        if (span_parse_number(name, SPAN_INTERNAL_BRIDGE, "", &network))
                return (SpanBridge){ SPAN_BRIDGE_INTERNAL, (uint8_t)network };
        return (SpanBridge){ SPAN_BRIDGE_NONE };
}

static bool is_container_bridge(int fd, int index, SpanBridge *ret_span) {
        struct ifreq request = { .ifr_ifindex = index };
        char path[sizeof("/sys/class/net//brif") + IF_NAMESIZE];
        const struct dirent *port;
        _cleanup_(directory_closep) DIR *ports = NULL;

        if (ioctl(fd, SIOCGIFNAME, &request) < 0)
                return false;
        *ret_span = parse_name(request.ifr_name);
        (void)snprintf(path, sizeof(path), "/sys/class/net/%s/brif", request.ifr_name);
        ports = opendir(path);
        if (!ports)
                return false;
        while ((port = readdir(ports)))
                if (port->d_type != DT_DIR && !is_veth_or_gone(fd, port->d_name))
                        return false;
        return true;
}

bool bridge_admits(BridgeCache *cache, int fd, int index, uint64_t now_us, SpanBridge *ret_span) {
        typeof(&cache->items[0]) item = &cache->items[(size_t)index % ELEMENTSOF(cache->items)];

        *ret_span = (SpanBridge){ SPAN_BRIDGE_NONE };
        if (index == LOOPBACK_INDEX)
                return true;
        if (item->index != index || now_us >= item->until_us) {
                item->index = index;
                item->until_us = now_us + CACHE_US;
                item->is_admitted = is_container_bridge(fd, index, &item->span);
        }
        *ret_span = item->span;
        return item->is_admitted;
}
