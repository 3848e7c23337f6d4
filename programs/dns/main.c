/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-dns serve ASKED ANSWERS RESOLV_CONF: the resolver for fleet.internal (docs/reference/names.md),
 * on the sockets that systemd passes. It has no connection to the store; it talks to fleetd through the
 * two directories (machine/dns-answer.h).
 *
 * fleet-dns add-route|remove-route ADDRESS: lets containers reach it, or no longer (bridge.h).
 *
 * fleet-dns record-port-owner FILE: tells fleetd who else has port 53 (port.h). */

#include <signal.h>
#include <stdio.h>

#include "lib/base/log.h"
#include "lib/base/system/datagram.h"
#include "programs/dns/port.h"
#include "programs/dns/resolver.h"

enum { FIRST_SOCKET = 3 };                     /* sd_listen_fds(3) */
constexpr uint64_t WATCHDOG_US = 5 * US_PER_S; /* a third of WatchdogSec= in fleet-dns.service */

typedef struct Watchdog {
        Loop *loop;
        LoopTimer timer;
} Watchdog;

static void on_watchdog(LoopTimer *timer) {
        datagram_notify("WATCHDOG=1");
        timer_set_in(container_of(timer, Watchdog, timer)->loop, timer, WATCHDOG_US);
}

static int listen_inherited(Resolver *resolver) {
        const long n = strtol(getenv("LISTEN_FDS") ?: "0", NULL, 10);
        int r = n > 0 ? 0 : -ENOTSOCK;

        for (int i = 0; r == 0 && i < n; i++)
                r = resolver_listen(resolver, FIRST_SOCKET + i);
        if (r < 0)
                log_line(LOG_ERR,
                         "Cannot serve the IPv4 sockets that fleet-dns.socket must pass: %s",
                         strerror(-r));
        return r;
}

static void on_end(void *userdata) {
        loop_exit(userdata, 0);
}

static int serve(const char *asked, const char *answers, const char *resolv_conf) {
        _cleanup_(loop_freep) Loop *loop = NULL;
        Resolver resolver;
        void *end;
        int r;

        r = loop_new(&loop, env_system());
        if (r < 0)
                return r;
        end = loop_signal_new(loop, SIGTERM, on_end, loop);
        resolver_start(&resolver, loop, asked, answers, resolv_conf);
        r = listen_inherited(&resolver);
        if (r == 0) {
                Watchdog watchdog = { loop, .timer.fn = on_watchdog };

                datagram_notify("READY=1");
                on_watchdog(&watchdog.timer);
                r = loop_run(loop);
                timer_clear(&watchdog.timer);
        }
        resolver_done(&resolver);
        loop_signal_free(end);
        return r;
}

static int set_route(const char *address, bool is_wanted) {
        const int r = bridge_set_route(address, is_wanted);

        if (r < 0)
                log_line(LOG_ERR, "Cannot %s the route by which containers reach %s: %s",
                         is_wanted ? "add" : "remove", address, strerror(-r));
        return r;
}

int main(int argc, char *argv[]) {
        int r = -EINVAL;

        if (argc == 5 && streq(argv[1], "serve"))
                r = serve(argv[2], argv[3], argv[4]);
        else if (argc == 3 && STREQ_ANY(argv[1], "add-route", "remove-route"))
                r = set_route(argv[2], streq(argv[1], "add-route"));
        else if (argc == 3 && streq(argv[1], "record-port-owner"))
                r = port_record_owner(argv[2]);
        else
                (void)fprintf(
                        stderr,
                        "usage: %s serve ASKED ANSWERS RESOLV_CONF | add-route ADDRESS | remove-route ADDRESS | record-port-owner FILE\n",
                        argv[0]);
        return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
