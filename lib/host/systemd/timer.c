/* SPDX-License-Identifier: Apache-2.0 */

/* Keeps timers from firing because of a reload, and reads and sets their stamps.
 *
 * When systemd reads its files again, it forgets since when a timer is active (seen on 252). So
 * OnActiveSec= counts from the reload, and fires once more. OnStartupSec= counts from the start of
 * systemd, and a reload changes nothing about that. So before a reload, each active timer gets a
 * drop-in that says the same with OnStartupSec=:
 *
 *   file:     OnActiveSec=5min         drop-in:  OnActiveSec=        (removes all triggers)
 *             OnUnitActiveSec=1d                 OnStartupSec=7200000000us 5min
 *                                                OnUnitActiveSec=1d
 *
 * systemd adds the two times: when the timer became active, and the file's own. It then holds for
 * every later reload, whoever asks for it, and even if this daemon dies.
 *
 * The drop-in is about one activation, and is removed when the timer stops or is started. systemd
 * may still have it loaded then, so a start of a timer checks that (start.c). A restart stops
 * the timer first, or the reload in between would make it fire. If systemd itself starts the timer
 * again (PartOf=), nothing checks: HostUnit.has_old_times then has the agent restart it.
 */

#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/systemd/state.h"

static const char drop_in_name[] = "00-fleet-timer.conf";

enum {
        DROP_IN_MAX_BYTES = 2 * UNIT_FILE_MAX_BYTES, /* enough for the lines of any unit file */
};

bool systemd_name_is_timer(const char *name) {
        return streq_optional(strrchr(name, '.'), ".timer");
}

/* The drop-in */

bool systemd_timer_release(HostSystemd *host, const char *name) {
        return systemd_name_is_timer(name) &&
               drop_in_remove(host->link_directory, name, drop_in_name) > 0;
}

/* Appends the drop-in. Its empty OnActiveSec= removes all triggers, so it repeats them in order. */
static int drop_in_print(const UnitFile *file, uint64_t active_us, Buf *out) {
        int r = buf_append_string(out,
                                  "# Written by fleet: a reload must not make the timer fire.\n"
                                  "[Timer]\nOnActiveSec=\n");

        FOREACH_OPTION (option, file, "Timer", NULL) {
                if (r < 0 || !STREQ_ANY(option->name, "OnActiveSec", "OnBootSec", "OnStartupSec",
                                        "OnUnitActiveSec", "OnUnitInactiveSec", "OnCalendar"))
                        continue;
                if (streq(option->name, "OnActiveSec") && option->value[0] != '\0')
                        r = buf_printf(out, "OnStartupSec=%" PRIu64 "us %s\n", active_us,
                                       option->value);
                else
                        r = buf_printf(out, "%s=%s\n", option->name, option->value);
        }
        return r;
}

/* Writes the drop-in of a timer that became active `active_us` after the start of systemd. */
static int timer_pin(HostSystemd *host, const char *name, uint64_t active_us) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(buf_done) Buf text = buf_make(DROP_IN_MAX_BYTES);
        int r = host_read(&host->base, name, &file);

        if (r >= 0)
                r = drop_in_print(file, active_us, &text);
        return r < 0 ? r : drop_in_write(host->link_directory, name, drop_in_name, text.data);
}

/* Before a reload */

static bool timer_counts(HostSystemd *host, const SystemdUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const char *name = unit->base.unit.name;
        const HostOp *op = host_op_find(&host->base, name);

        /* A timer that is being started reloads to get rid of its drop-in: do not write a new one. */
        if (op && (op->verb == HOST_VERB_START || op->verb == HOST_VERB_RESTART))
                return false;
        return !drop_in_exists(host->link_directory, name, drop_in_name) &&
               host_read(&host->base, name, &file) >= 0 &&
               unit_file_get_last(file, "Timer", "OnActiveSec");
}

static void on_startup_time(HostSystemd *host, sd_bus_message *reply) {
        if (!systemd_read_value(reply, "t", &host->startup_us))
                host->startup_us = UINT64_MAX;
        loop_defer(host->base.loop, &host->flush);
}

static void on_timer(HostSystemd *host, sd_bus_message *reply) {
        _cleanup_(freep) char *name = TAKE(host->timer_name);
        const char *active = "", *sub = "";
        uint64_t since_us = 0;
        const SystemdProperty wanted[] = {
                { "ActiveState", "s", &active },
                { "SubState", "s", &sub },
                { "InactiveExitTimestampMonotonic", "t", &since_us },
        };
        int r = systemd_read_properties(reply, wanted, ELEMENTSOF(wanted));

        /* A timer that has elapsed stays so after a reload, and needs no drop-in. */
        if (r >= 0 && streq(active, "active") && !streq(sub, "elapsed"))
                r = since_us < host->startup_us
                            ? -ENODATA
                            : timer_pin(host, name, since_us - host->startup_us);
        if (r < 0)
                log_unit(LOG_NOTICE, name, "%s may fire when systemd reloads its files: %s", name,
                         strerror(-r));
        loop_defer(host->base.loop, &host->flush);
}

/* Asks when systemd started or, once that is known, when the timer became active. */
static int ask(HostSystemd *host, SystemdUnit *unit) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        int r;

        if (host->startup_us == 0) {
                r = systemd_property_call(host, &call, systemd_path, systemd_manager_interface,
                                          "UserspaceTimestampMonotonic");
                return r < 0 ? r
                             : systemd_call_send(host, &host->timer_call, call, 0, on_startup_time);
        }

        unit->is_timer_kept = true;
        free(host->timer_name);
        host->timer_name = strdup(unit->base.unit.name);
        if (!host->timer_name)
                return -ENOMEM;
        r = systemd_unit_call(host, &call, host->timer_name, systemd_unit_interface, NULL);
        return r < 0 ? r : systemd_call_send(host, &host->timer_call, call, 0, on_timer);
}

bool systemd_timers_keep(HostSystemd *host) {
        if (host->timer_call.slot)
                return false;

        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node) {
                /* Before the states are read, any timer may be active. */
                if (!systemd_name_is_timer(unit->base.unit.name) || unit->is_timer_kept ||
                    !(streq(unit->base.unit.active, "active") ||
                      host->connection == SYSTEMD_CONNECTION_RELOADING))
                        continue;
                if (timer_counts(host, unit) && ask(host, unit) >= 0)
                        return false;
                unit->is_timer_kept = true;
        }
        return true;
}

void systemd_timers_clear(HostSystemd *host) {
        systemd_call_drop(&host->timer_call);
        free(TAKE(host->timer_name));
        host->startup_us = 0;
        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node)
                unit->is_timer_kept = false;
}

/* Stamps: the files whose modification time tells systemd when a persistent timer last fired */

static int stamp_path(const HostSystemd *host, const char *name, char ret_path[PATH_MAX]) {
        const char *data = host->use_user_manager ? getenv("XDG_DATA_HOME") : "/var/lib";
        const char *top = data ? data : getenv("HOME");

        if (!top)
                return -ENOENT;
        return path_format(ret_path, "%s%s/systemd/timers/stamp-%s", top,
                           data ? "" : "/.local/share", name);
}

uint64_t systemd_timer_stamp_us(const Host *base, const char *name) {
        char path[PATH_MAX];
        struct stat status;

        if (stamp_path(systemd_of(base), name, path) < 0 || stat(path, &status) < 0)
                return 0;
        return file_time_to_us(status.st_mtim);
}

/* systemd makes the folder when it loads a persistent timer. */
int systemd_timer_set_stamp(Host *base, const char *name, uint64_t wall_us) {
        const struct timespec at = file_time_from_us(wall_us);
        const struct timespec times[] = { at, at };
        _cleanup_(fd_closep) int fd = -1;
        char path[PATH_MAX];
        int r = stamp_path(systemd_of(base), name, path);

        if (r < 0)
                return r;
        fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0644);
        return fd < 0 || futimens(fd, times) < 0 ? -errno : 0;
}
