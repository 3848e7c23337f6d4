/* SPDX-License-Identifier: Apache-2.0 */

/* A run keeps the attached files with which it began. If a unit gets others while it runs, they get
 * their names when it is down. A timer may begin the next run at that very moment, so a barrier
 * (barrier.c) delays that start until then. The barrier is also the only record for the next fleetd.
 *
 * Names that are new are linked at once: systemd takes the remaining commands of the run from the new
 * unit file, and its EnvironmentFile= must exist. */

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/host/files/attached-files.h"
#include "lib/host/systemd/steps.h"

static bool is_in_run(const HostUnit *unit) {
        return *unit->active && !systemd_unit_is_down(unit) && !host_unit_is_restarting(unit);
}

/* Does `file` replace or remove an attached file of the unit's installed content? */
static bool replaces_files(const HostSystemd *host, const char *name, const UnitFile *file) {
        _cleanup_(unit_file_freep) UnitFile *installed = NULL;

        if (unit_directory_parse(&host->directory, name, &installed) < 0)
                return false;
        FOREACH_OPTION (option, installed, "X-Fleet", "File") {
                bool stays = false;

                FOREACH_OPTION (other, file, "X-Fleet", "File")
                        stays |= streq(option->value, other->value);
                if (!stays)
                        return true;
        }
        return false;
}

int systemd_next_files_bind(HostSystemd *host, const char *name, const UnitFile *file) {
        const HostUnit *unit = host_entry_unit(&host->base, name);
        int r;

        /* In a reload, the service has the new files already (reload-unit.c). */
        if (file && unit && is_in_run(unit) && !unit->is_reload_open &&
            (systemd_awaits_files(host, name) || replaces_files(host, name, file)))
                return attached_files_add(host->files_directory, name, file)
                               ?: systemd_await_files(host, name);
        r = attached_files_set(host->files_directory, name, file);
        if (r == 0 || !file)
                systemd_release_files(host, name);
        return r;
}

/* The former contents stay until the next load: one that has begun may have stored its own by now. */
static void follow(HostSystemd *host, const HostUnit *unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r;

        if (!systemd_awaits_files(host, unit->name) || !*unit->active || is_in_run(unit))
                return;
        r = unit_directory_parse(&host->directory, unit->name, &file)
                    ?: attached_files_set(host->files_directory, unit->name, file);
        if (r < 0)
                log_unit(LOG_WARNING, unit->name,
                         "Cannot give %s its new attached files: %s; it runs with the former ones",
                         unit->name, strerror(-r));
        systemd_release_files(host, unit->name);
}

void systemd_next_files_flush(HostSystemd *host) {
        if (host->file_holds.n_nodes == 0)
                return;
        FOREACH_IN_MAP (const HostUnit, unit, &host->base.units, node)
                follow(host, unit);
}
