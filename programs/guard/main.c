/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-guard FILE: runs until the time in FILE has passed, then exits.
 *
 * The Exclusive units of this machine are bound to this service (lib/host/files/guard.h): if it ends
 * for any reason, systemd stops them, and they cannot start unless it does. fleetd writes a later time
 * to the file whenever it renews the machine's lease. The guard reads the file again only when the
 * last time it read has passed, so it wakes up about once per lease. It does not depend on fleetd,
 * etcd, the message bus or a disk: its code and data are locked in memory.
 *
 * After the time has passed, anything may hang: logging to a journal that does not read, or loading
 * code for the first time from a disk that does not answer. So the kernel kills this process if it
 * has not ended within END_US. Whatever happens before the first sleep may take as long as it
 * needs, since no unit starts before this service has reported that it is ready.
 */

#include <stdio.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>

#include "lib/base/env.h"
#include "lib/base/system/datagram.h"
#include "lib/host/files/guard.h"

constexpr uint64_t END_US = 100 * US_PER_MS;

/* Returns early on a signal. This clock also runs while the machine is suspended. */
static void sleep_until(uint64_t us) {
        const struct timespec when = { .tv_sec = (time_t)(us / US_PER_S),
                                       .tv_nsec = (long)(us % US_PER_S) * 1000 };

        (void)clock_nanosleep(CLOCK_BOOTTIME, TIMER_ABSTIME, &when, NULL);
}

/* Makes the kernel kill this process after `us` microseconds (SIGALRM); 0 = cancel. */
static void end_in(long us) {
        const struct itimerval when = { .it_value.tv_usec = us };

        (void)setitimer(ITIMER_REAL, &when, NULL);
}

/* Returns when the time in the file, which fleetd keeps advancing, has passed or cannot be read. */
static void stand_guard(const char *path, uint64_t until_us) {
        while (env_system_us() < until_us) {
                sleep_until(until_us);
                if (guard_read(path, &until_us) < 0)
                        break;
        }
}

int main(int argc, char *argv[]) {
        uint64_t until_us = 0;
        int r;

        if (argc != 2) {
                (void)fprintf(stderr, "usage: %s FILE\n", argv[0]);
                return EXIT_FAILURE;
        }

        r = guard_read(argv[1], &until_us);
        if (r < 0 || env_system_us() >= until_us) {
                (void)fprintf(
                        stderr,
                        "Exclusive units cannot run here: this machine is not, or may not be, a member of the cluster%s%s\n",
                        r < 0 ? ": " : "", r < 0 ? strerror(-r) : "");
                return EXIT_FAILURE;
        }

        datagram_notify("READY=1");
        (void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
        end_in(0); /* only to page in the code of end_in() while the disk works */
        stand_guard(argv[1], until_us);

        end_in(END_US);
        (void)fprintf(
                stderr,
                "fleetd has not renewed the time of this machine: its Exclusive units are stopped, since others may start them soon\n");
        return EXIT_FAILURE;
}
