/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/net/firewall.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/ip.h>
#include <netinet/udp.h>
#include <poll.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"

#define PROBE_LINK "fleet-n-probe" /* matches the patterns of packaging/firewall */

/* 169.254.255.160/29, which no host may choose for itself (RFC 3927). */
constexpr uint32_t MASK = 0xfffffff8;
constexpr uint32_t HERE = 0xa9feffa1;
constexpr uint32_t SENDER = HERE + 1;
constexpr uint32_t RECEIVER = HERE + 2;
enum { WAIT_MS = 100 }; /* the kernel usually handles the packet before the write returns */

typedef struct Probe {
        int tun, udp;
        uint16_t port; /* of `udp`, in network order. Chosen by the kernel, so no rule expects it */
} Probe;

/* A datagram without data. */
typedef struct Datagram {
        struct iphdr ip;
        struct udphdr udp;
} Datagram;

static void probe_done(Probe *probe) {
        fd_closep(&probe->udp);
        fd_closep(&probe->tun); /* the device goes with it */
}

static struct sockaddr_in socket_address(uint32_t address, uint16_t port) {
        return (struct sockaddr_in){ AF_INET, port, { htonl(address) } };
}

static int set_address(const Probe *probe, unsigned long request, uint32_t address) {
        const struct sockaddr_in value = socket_address(address, 0);
        struct ifreq link = { .ifr_name = PROBE_LINK };

        memcpy(&link.ifr_addr, &value, sizeof(value));
        return ioctl(probe->udp, request, &link);
}

/* For this device only: podman turns forwarding on for the others when it needs it. */
static int allow_forwarding(void) {
        _cleanup_(fd_closep) const int fd = open(
                "/proc/sys/net/ipv4/conf/" PROBE_LINK "/forwarding", O_WRONLY | O_CLOEXEC);

        return fd < 0 ? -errno : file_write_all(fd, "1", 1);
}

static int probe_open(Probe *probe) {
        struct ifreq tun = { .ifr_name = PROBE_LINK, .ifr_flags = IFF_TUN | IFF_NO_PI },
                     up = { .ifr_name = PROBE_LINK, .ifr_flags = IFF_UP };
        struct sockaddr_in here = socket_address(HERE, 0);
        socklen_t n_bytes = sizeof(here);

        probe->tun = open("/dev/net/tun", O_RDWR | O_CLOEXEC);
        if (probe->tun < 0 || ioctl(probe->tun, TUNSETIFF, &tun) < 0)
                return -errno;

        probe->udp = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (probe->udp < 0 || set_address(probe, SIOCSIFADDR, HERE) < 0 ||
            set_address(probe, SIOCSIFNETMASK, MASK) < 0 ||
            ioctl(probe->udp, SIOCSIFFLAGS, &up) < 0 ||
            bind(probe->udp, (struct sockaddr *)&here, sizeof(here)) < 0 ||
            getsockname(probe->udp, (struct sockaddr *)&here, &n_bytes) < 0)
                return -errno;

        probe->port = here.sin_port;
        return allow_forwarding();
}

/* Let a datagram from SENDER arrive on the device. */
static bool inject(const Probe *probe, uint32_t to) {
        Datagram datagram = {
                .ip = { .version = IPVERSION,
                        .ihl = sizeof(struct iphdr) / 4,
                        .tot_len = htons(sizeof(Datagram)),
                        .ttl = IPDEFTTL,
                        .protocol = IPPROTO_UDP,
                        .saddr = htonl(SENDER),
                        .daddr = htonl(to) },
                .udp = { .source = probe->port,
                         .dest = probe->port,
                         .len = htons(sizeof(struct udphdr)) },
        };
        uint16_t words[sizeof(struct iphdr) / 2];
        uint32_t sum = 0;

        memcpy(words, &datagram.ip, sizeof(words));
        for (size_t i = 0; i < ELEMENTSOF(words); i++)
                sum += words[i];
        sum = (sum & UINT16_MAX) + (sum >> 16);
        datagram.ip.check = (uint16_t) ~(sum + (sum >> 16));
        return write(probe->tun, &datagram, sizeof(datagram)) == sizeof(datagram);
}

static bool is_readable(int fd) {
        return poll(&(struct pollfd){ .fd = fd, .events = POLLIN }, 1, WAIT_MS) > 0;
}

/* Does a datagram for RECEIVER leave by the device? So may a firewall's refusal, or IPv6's. */
static bool leaves(const Probe *probe) {
        Datagram datagram;

        while (is_readable(probe->tun) && read(probe->tun, &datagram, sizeof(datagram)) > 0)
                if (datagram.ip.version == IPVERSION && datagram.ip.protocol == IPPROTO_UDP &&
                    datagram.ip.daddr == htonl(RECEIVER))
                        return true;
        return false;
}

static bool passes_input(const Probe *probe) {
        return inject(probe, HERE) && is_readable(probe->udp);
}

static bool passes_forwarding(const Probe *probe) {
        return inject(probe, RECEIVER) && leaves(probe);
}

/* Not to SENDER, for which it would count as a reply. */
static bool passes_output(const Probe *probe) {
        const struct sockaddr_in to = socket_address(RECEIVER, probe->port);

        return sendto(probe->udp, "", 0, 0, (const struct sockaddr *)&to, sizeof(to)) == 0 &&
               leaves(probe);
}

int firewall_check(Diag *diag) {
        static const struct {
                bool (*passes)(const Probe *probe);
                const char *name, *ufw;
        } directions[] = {
                { passes_input, "input", "ufw allow in on fleet+" },
                { passes_output, "output", "ufw allow out on fleet+" },
                { passes_forwarding, "forwarding",
                  "ufw route allow in on fleet+; ufw route allow out on fleet+" },
        };
        _cleanup_(probe_done) Probe probe = { .tun = -1, .udp = -1 };
        char names[64], ufw[192], *names_end = names, *ufw_end = ufw;
        const int r = probe_open(&probe);

        if (r < 0)
                return diag_set(diag, r,
                                "cannot check the firewall by a device of /dev/net/tun: %s",
                                strerror(-r));

        for (size_t i = 0; i < ELEMENTSOF(directions); i++) {
                if (directions[i].passes(&probe))
                        continue;
                names_end = stpcpy(stpcpy(names_end, names_end > names ? " and " : ""),
                                   directions[i].name);
                ufw_end = stpcpy(stpcpy(ufw_end, "; "), directions[i].ufw);
        }
        if (names_end == names)
                return 0;
        return diag_set(
                diag, -EPERM,
                "its firewall blocks %s on the interfaces fleet0 and fleet-n*. With ufw, run 'ufw allow fleet-network%s'. With firewalld, run 'firewall-cmd --permanent --add-service=fleet-network; firewall-cmd --reload; podman network reload --all'",
                names, ufw);
}
