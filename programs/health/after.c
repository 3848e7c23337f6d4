/* SPDX-License-Identifier: Apache-2.0 */

/* fleet-after@NAME.service: waits until NAME has passed its health check, and fails if the start of
 * NAME fails first (lib/host/systemd/after.c). It is a process of its own, so it may block. */

#include <poll.h>

#include "lib/base/log.h"
#include "lib/unit/active-state.h"
#include "programs/health/private.h"

enum {
        POLL_MS = 50,
        /* Not 1, because the status 1 lets the later unit start (lib/host/systemd/after.c). */
        AFTER_EXIT_FAILED = 3,
};

typedef struct Start {
        enum { START_NONE, START_UP, START_FAILED } state;
        uint64_t active_us; /* when the unit became active, on the monotonic clock */
        uint64_t timeout_us;
} Start;

/* Makes a new connection for each read, because systemd sends all its signals to clients of its
 * private socket, and drops them when it re-executes itself. */
static int read_start(const char *runtime, const char *name, Start *ret_start) {
        _cleanup_(sd_bus_close_unrefp) sd_bus *bus = NULL;
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *reply = NULL;
        _cleanup_(freep) char *path = NULL;
        const char *active = "";
        const SystemdProperty wanted[] = {
                { "ActiveState", "s", &active },
                { "ActiveEnterTimestampMonotonic", "t", &ret_start->active_us },
                { "TimeoutStartUSec", "t", &ret_start->timeout_us },
        };
        int r = checker_connect(runtime, &bus);

        if (r >= 0)
                r = sd_bus_path_encode(systemd_unit_path, name, &path);
        if (r >= 0)
                r = sd_bus_call_method(bus, systemd_service, path,
                                       "org.freedesktop.DBus.Properties", "GetAll", NULL, &reply,
                                       "s", "");
        if (r >= 0)
                r = systemd_read_properties(reply, wanted, ELEMENTSOF(wanted));
        if (active_state_is_up(active))
                ret_start->state = START_UP;
        else
                ret_start->state = streq(active, "inactive") ? START_NONE : START_FAILED;
        return r;
}

static bool needs_wait(const Checker *checker, const char *name) {
        _cleanup_(check_spec_done) CheckSpec spec = { 0 };

        return check_spec_read(checker->link_directory, name, &spec) == 0 && spec.is_active_early &&
               !check_has_passed(checker->directory, checker->link_directory, name);
}

int after_run(const Checker *checker, const char *runtime, const char *name) {
        uint64_t active_us = 0;

        for (unsigned i = 0; needs_wait(checker, name); i++, (void)poll(NULL, 0, POLL_MS)) {
                Start start = { 0 };

                /* Ask systemd only in every tenth round, twice a second. */
                if (i % 10 != 0 || read_start(runtime, name, &start) < 0)
                        continue;
                /* Nobody has started the unit, or one of its conditions has skipped the start. */
                if (start.state == START_NONE && active_us == 0)
                        break;
                active_us = active_us ?: start.active_us;
                if (start.state != START_UP || start.active_us != active_us ||
                    env_monotonic_us() - active_us >= start.timeout_us) {
                        log_unit(LOG_ERR, name,
                                 "Its start has failed before its health check passed");
                        return AFTER_EXIT_FAILED;
                }
        }
        return EXIT_SUCCESS;
}
