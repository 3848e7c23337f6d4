/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps the address and the host name by which the cluster knows this machine up to date.
 * machine/address.h says how the address is chosen.
 *
 * It is looked up when the store connects, since only then is the route to it certain; shortly
 * after the kernel reports a change of this machine's addresses (rtnetlink(7)); when new clients
 * connect to the store that this machine serves, while it knows nothing better than the address of
 * the default route; and, since routes change too, once a minute when something else wakes the
 * loop.
 */

#include <sys/socket.h>
#include <unistd.h>

#include "fleetd/daemon-private.h"
#include "lib/base/system/file.h"
#include "lib/host/systemd/systemd.h"

enum { CLOCK_STEP_S = 60 };
constexpr uint64_t ADDRESS_LOOK_US = 60 * US_PER_S;

/* Delay of the look-up after a change: routes appear after their address does, and a new
 * address after the old one is gone. */
constexpr uint64_t ADDRESS_SETTLE_US = 500 * US_PER_MS;

const char *daemon_address(const Daemon *daemon) {
        return *daemon->address.own.text ? daemon->address.own.text : NULL;
}

/* The address from which this machine reaches the store, or the clients of the one that it
 * serves. */
static void find_route_to_store(const Daemon *daemon, char ret_address[static ADDRESS_BYTES]) {
        const char *network = store_address(daemon->store);
        char client[ADDRESS_BYTES];

        if (daemon->serve && serve_network(daemon->serve, client))
                network = client;
        (void)address_towards(network, ret_address);
}

bool daemon_find_address(Daemon *daemon) {
        char to_store[ADDRESS_BYTES], default_route[ADDRESS_BYTES];
        const OwnAddress known = daemon->address.own;

        find_route_to_store(daemon, to_store);
        (void)address_of_default_route(default_route);
        daemon->address.own = address_choose(&(AddressFacts){
                .configured = daemon->config->public_ip,
                .known = known,
                .has_known = address_is_here(known.text),
                .to_store = to_store,
                .default_route = default_route,
        });
        /* Behind NAT, public_ip is not an address of this machine. */
        if (daemon->address.own.origin != ADDRESS_CONFIGURED ||
            address_is_here(daemon->address.own.text))
                host_systemd_set_address(daemon->host, daemon->address.own.text);
        else
                host_systemd_set_address(daemon->host, *to_store ? to_store : default_route);
        if (daemon->renewal)
                renewal_set_address(daemon->renewal, daemon->address.own.text);
        daemon->address.looked_us = loop_now_us(daemon->loop);
        daemon->address.n_seen_clients = daemon->serve ? serve_connections(daemon->serve) : 0;
        return !streq(known.text, daemon->address.own.text);
}

static void announce(Daemon *daemon, const char *what, const char *value) {
        int r;

        log_line(LOG_NOTICE, "The %s of this machine is %s now", what, value);
        r = daemon_update_member(daemon);
        if (r < 0)
                log_line(LOG_ERR, "Cannot update this machine's record: %s", strerror(-r));
}

void daemon_renew_address(Daemon *daemon) {
        if (daemon->membership && !*daemon->config->public_ip && daemon_find_address(daemon))
                announce(daemon, "address", daemon->address.own.text);
}

/* Needs no timer: each renewal of the lease wakes the loop. */
static void renew_hostname(Daemon *daemon) {
        if (loop_now_us(daemon->loop) - daemon->address.named_us < US_PER_S)
                return;
        daemon->address.named_us = loop_now_us(daemon->loop);
        if (identity_renew_hostname(daemon->identity) > 0)
                announce(daemon, "host name", daemon->identity->hostname);
}

/* Certificates and backups are due by the wall clock, but timers do not follow its steps. */
static void check_clock(Daemon *daemon) {
        const int64_t before_s = daemon->address.clock_s,
                      now_s = ((int64_t)env_wall_us(loop_env(daemon->loop)) -
                               (int64_t)env_now_us(loop_env(daemon->loop))) /
                              US_PER_S;

        if (llabs(now_s - before_s) < CLOCK_STEP_S)
                return;
        daemon->address.clock_s = now_s;
        if (before_s != 0 && daemon->renewal)
                renewal_run_soon(daemon->renewal);
        if (before_s != 0 && daemon->backups)
                daemon_check_backups(daemon);
}

void daemon_check_address(Daemon *daemon) {
        bool has_news = daemon->serve && daemon->address.own.origin < ADDRESS_STORE &&
                        serve_connections(daemon->serve) != daemon->address.n_seen_clients;

        renew_hostname(daemon);
        check_clock(daemon);
        if (has_news || loop_now_us(daemon->loop) - daemon->address.looked_us >= ADDRESS_LOOK_US)
                daemon_renew_address(daemon);
}

/* ---- changes that the kernel reports */

static void on_address_change(LoopTimer *timer) {
        Daemon *daemon = container_of(timer, Daemon, address.settle);

        daemon_renew_address(daemon);
        if (daemon_has_authority(daemon))
                daemon_check_state(daemon, true);
}

/* Discards the netlink messages unread: every change leads to the same look-up. */
static void on_addresses(LoopIo *io) {
        Daemon *daemon = container_of(io, Daemon, address.netlink);
        char news[256];

        while (recv(io->fd, news, sizeof(news), MSG_DONTWAIT) > 0)
                ;
        if (!timer_is_set(&daemon->address.settle))
                timer_set_in(daemon->loop, &daemon->address.settle, ADDRESS_SETTLE_US);
}

void daemon_start_address(Daemon *daemon) {
        const int fd = address_watch();
        int r;

        check_clock(daemon);
        daemon_start_renewal(daemon);
        daemon->address.netlink.fn = on_addresses;
        daemon->address.settle.fn = on_address_change;
        r = fd < 0 ? fd : loop_io_watch(daemon->loop, &daemon->address.netlink, fd, LOOP_READ);
        if (r == 0)
                return;

        log_line(
                LOG_WARNING,
                "Cannot watch this machine's addresses; a change may take a minute to be noticed: %s",
                strerror(-r));
        fd_closep(&fd);
}

void daemon_stop_address(Daemon *daemon) {
        daemon->renewal = renewal_free(daemon->renewal);
        timer_clear(&daemon->address.settle);
        if (!daemon->address.netlink.event)
                return;
        loop_io_stop(&daemon->address.netlink);
        (void)close(daemon->address.netlink.fd);
}
