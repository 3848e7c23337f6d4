/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/hardware.h"

#include <unistd.h>

#include "fleetd/daemon-private.h"

constexpr uint64_t RECHECK_US = 2 * US_PER_S;

/* A copy of a machine that shares its store with nobody takes nothing from its original. */
static bool is_alone(const Daemon *daemon, bool has_builtin) {
        return has_builtin && daemon->config->store_listen.n_items == 0;
}

/* The admin may have removed the note, or a network interface may have appeared late. */
static void on_recheck(LoopTimer *timer) {
        Daemon *daemon = container_of(timer, Daemon, hardware.recheck);

        if (hardware_compare("", daemon->identity->machine) != HARDWARE_SAME) {
                timer_set_in(daemon->loop, timer, RECHECK_US);
                return;
        }
        log_line(LOG_NOTICE, "This machine's hardware is accepted now; restarting to join");
        daemon_close(daemon, DAEMON_EXIT_AGAIN);
}

void daemon_check_hardware(Daemon *daemon, bool has_builtin, StateFacts *facts) {
        /* A version that keeps no note may have joined since the boot, and a restart stops no unit. */
        const bool was_member = access(daemon->runtime->lease_path, F_OK) == 0;
        DaemonHardware *hardware = &daemon->hardware;

        if (was_member || is_alone(daemon, has_builtin))
                return;
        facts->hardware = hardware_compare("", daemon->identity->machine);
        facts->serves_store = state_has(has_builtin ? STATE_STORE : STATE_ETCD_ENVIRONMENT);
        hardware->has_changed = state_is_on_other_hardware(facts);
        hardware->recheck.fn = on_recheck;
        if (hardware->has_changed)
                timer_set_in(daemon->loop, &hardware->recheck, RECHECK_US);
}

/* After a failure, the next lease or run of the daemon tries again. */
static void writer_run(int fd, void *userdata) {
        const Daemon *daemon = userdata;
        int r;

        if (is_alone(daemon, daemon->sqlite))
                r = state_remove(STATE_HARDWARE, NULL);
        else
                r = hardware_note("", daemon->identity->machine, NULL);
        if (r < 0)
                (void)!write(fd, &r, sizeof(r));
}

static void writer_on_end(size_t n_bytes, void *userdata) {
        Daemon *daemon = userdata;

        if (n_bytes == sizeof(daemon->hardware.error))
                log_line(
                        LOG_WARNING,
                        "Cannot update %s, by which a clone of this machine is recognised: %s. To try again, restart fleet",
                        state_path(STATE_HARDWARE).text, strerror(-daemon->hardware.error));
        daemon->hardware.writer = child_free(daemon->hardware.writer);
}

void daemon_note_hardware(Daemon *daemon) {
        if (!daemon->hardware.writer)
                (void)child_new(&daemon->hardware.writer, daemon->loop,
                                &(ChildWork){ writer_run, writer_on_end, daemon,
                                              &daemon->hardware.error,
                                              sizeof(daemon->hardware.error) });
}

void daemon_stop_hardware(Daemon *daemon) {
        timer_clear(&daemon->hardware.recheck);
        daemon->hardware.writer = child_free(daemon->hardware.writer);
}
