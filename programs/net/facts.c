/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/facts.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "machine/address.h"
#include "programs/net/listeners.h"
#include "programs/net/run.h"
#include "programs/net/setup.h"

static uint32_t mtu_of(const char *interface) {
        _cleanup_(fd_closep) const int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        struct ifreq request = { 0 };

        (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", interface);
        return ioctl(fd, SIOCGIFMTU, &request) < 0 ? 0 : (uint32_t)request.ifr_mtu;
}

/* The interface with this address, or NULL. The tunnel has a copy of the machine's address, so it is
 * either the only one that counts, or does not count. */
static const char *find_interface(const struct ifaddrs *all, const char *address, bool is_tunnel) {
        for (const struct ifaddrs *one = all; one; one = one->ifa_next) {
                char text[ADDRESS_BYTES];

                if (one->ifa_addr && address_format(one->ifa_addr, text) && streq(text, address) &&
                    streq(one->ifa_name, NETWORK_LINK) == is_tunnel)
                        return one->ifa_name;
        }
        return NULL;
}

int net_facts_find(const NetworkPlan *plan, NetFacts *facts) {
        const AddressList parsed = address_list_parse(plan->address ?: "", NETWORK_PORT);
        const char *interface;
        struct ifaddrs *all;

        facts->lacks_ipv6 = access("/proc/net/if_inet6", F_OK) < 0;
        if (parsed.n_items == 0)
                return 0;
        if (getifaddrs(&all) < 0)
                return -errno;
        (void)address_format(&parsed.items[0].any, facts->local);
        interface = find_interface(all, facts->local, false);
        if (!interface && address_towards(plan->address, facts->local)) {
                interface = find_interface(all, facts->local, false);
                facts->is_behind_nat = interface != NULL;
        }
        if (interface)
                facts->mtu = mtu_of(interface);
        else
                *facts->local = '\0';
        freeifaddrs(all);
        return 0;
}

bool net_link_has(uint32_t mtu, const char *address) {
        struct ifaddrs *all;
        bool has;

        if (mtu_of(NETWORK_LINK) != mtu || getifaddrs(&all) < 0)
                return false;
        has = !*address || find_interface(all, address, true);
        freeifaddrs(all);
        return has;
}

int net_ports_find(const NetworkPlan *plan, ClearPorts *ports, Diag *diag) {
        _cleanup_(buf_done) Buf sockets = buf_make(NET_TEXT_MAX_BYTES),
                                activated = buf_make(NET_TEXT_MAX_BYTES);
        int r = net_run((const char *[]){ "ss", "-Hltnp", NULL }, NULL, &sockets, diag);

        if (r == 0 && strstr(sockets.data, "((\"systemd\","))
                r = net_run((const char *[]){ "systemctl", "show", "--value", "--property=Listen",
                                              "ssh.socket", "sshd.socket", NULL },
                            NULL, &activated, diag);
        return r ?: listeners_choose(plan, sockets.data, activated.data ?: "", ports);
}
