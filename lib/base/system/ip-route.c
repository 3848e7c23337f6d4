/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/ip-route.h"

#include <arpa/inet.h>
#include <limits.h>
#include <net/if.h>
#include <net/route.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"

enum {
        TABLE_MAX_BYTES = 4 * 1024 * 1024, /* about 28,000 routes */
        UEVENT_MAX_BYTES = 8192,
};

/* It has no padding, so its bytes can be hashed. */
typedef struct IpRoute {
        unsigned char network[sizeof(struct in6_addr)];
        char interface[IF_NAMESIZE];
        unsigned length, flags, metric;
} IpRoute;

/* The columns: Iface Destination Gateway Flags RefCnt Use Metric Mask ... */
static bool parse_v4(const char *line, IpRoute *route) {
        unsigned network, mask;

        if (sscanf(line, "%15s %x %*x %x %*d %*d %u %x", route->interface, &network, &route->flags,
                   &route->metric, &mask) != 5)
                return false;
        memcpy(route->network, &network, sizeof(network));
        route->length = (unsigned)__builtin_popcount(mask);
        return true;
}

/* The columns: Destination Length Source Length Gateway Metric RefCnt Use Flags Iface */
static bool parse_v6(const char *line, IpRoute *route) {
        char digits[2 * sizeof(route->network) + 1] = "";

        if (sscanf(line, "%32s %x %*32s %*x %*32s %x %*x %*x %x %15s", digits, &route->length,
                   &route->metric, &route->flags, route->interface) != 5)
                return false;
        for (size_t i = 0; i < sizeof(route->network); i++)
                if (sscanf(digits + 2 * i, "%2hhx", &route->network[i]) != 1)
                        return false;
        /* Each container brings link-local and multicast routes, which are of no interest. */
        return route->length <= CHAR_BIT * sizeof(route->network) && route->network[0] < 0xfe;
}

typedef struct Table {
        int family;
        const char *path;
        bool (*parse)(const char *line, IpRoute *route);
} Table;

static const Table tables[] = {
        { AF_INET, "/proc/net/route", parse_v4 },
        { AF_INET6, "/proc/net/ipv6_route", parse_v6 },
};

/* Takes the next route from `*rest`. */
static bool next_route(const Table *table, char **rest, IpRoute *ret_route) {
        for (const char *line; (line = strsep(rest, "\n"));) {
                *ret_route = (IpRoute){ 0 };
                if (table->parse(line, ret_route))
                        return true;
        }
        return false;
}

static bool covers(const IpRoute *route, const unsigned char *address) {
        for (unsigned bit = 0; bit < route->length; bit++)
                if ((route->network[bit / CHAR_BIT] ^ address[bit / CHAR_BIT]) &
                    (0x80U >> (bit % CHAR_BIT)))
                        return false;
        return true;
}

/* A container's veth has neither a device, as a network card does, nor a type, as a VLAN or VXLAN. */
static bool is_uplink(const char *port) {
        _cleanup_(freep) char *uevent = NULL;
        char path[PATH_MAX];

        (void)path_format(path, "/sys/class/net/%s/device", port);
        if (access(path, F_OK) == 0)
                return true;
        (void)path_format(path, "/sys/class/net/%s/uevent", port);
        return file_read(path, UEVENT_MAX_BYTES, &uevent, NULL) == 0 && strstr(uevent, "DEVTYPE=");
}

static bool is_to_own_bridge(const IpRoute *route) {
        _cleanup_(directory_closep) DIR *ports = NULL;
        char path[PATH_MAX];

        if (!(route->flags & RTF_UP) || (route->flags & RTF_GATEWAY))
                return false;
        (void)path_format(path, "/sys/class/net/%s/brif", route->interface);
        ports = opendir(path);
        if (!ports)
                return errno != ENOENT;
        for (const struct dirent *port; (port = readdir(ports));)
                if (port->d_type != DT_DIR && is_uplink(port->d_name))
                        return false;
        return true;
}

bool ip_route_ends_here(const char *address) {
        const Table *table = &tables[strchr(address, ':') != NULL];
        unsigned char bytes[sizeof(struct in6_addr)] = { 0 };
        _cleanup_(freep) char *text = NULL;
        IpRoute route, best = { 0 };

        if (inet_pton(table->family, address, bytes) != 1 ||
            file_read(table->path, TABLE_MAX_BYTES, &text, NULL) < 0)
                return true;
        for (char *rest = text; next_route(table, &rest, &route);)
                if (covers(&route, bytes) &&
                    (route.length > best.length ||
                     (route.length == best.length && route.metric < best.metric)))
                        best = route;
        return is_to_own_bridge(&best);
}

uint64_t ip_route_digest(void) {
        uint64_t digest = 0;

        for (size_t i = 0; i < ELEMENTSOF(tables); i++) {
                _cleanup_(freep) char *text = NULL;
                IpRoute route;

                (void)file_read(tables[i].path, TABLE_MAX_BYTES, &text, NULL);
                for (char *rest = text; next_route(&tables[i], &rest, &route);)
                        digest = text_digest(digest, (const char *)&route, sizeof(route));
        }
        return digest ?: 1;
}
