/* SPDX-License-Identifier: Apache-2.0 */

/* Starts the services, by systemctl, and asks fleetd. */

#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/system/spawn.h"
#include "lib/model/record/record.h"
#include "programs/admin/join/ports.h"

enum {
        POLL_MS = 100,
        SYSTEMCTL_MAX_S = 600, /* long, since a stop of fleetd first moves its units away */
        PROPERTY_MAX_BYTES = 64 * 1024,
};
constexpr uint64_t CALL_US = 10 * US_PER_S;
/* After this time, say what the command is waiting for. */
constexpr uint64_t QUIET_US = 10 * US_PER_S;

static const char fleet[] = "fleet.service";

/* Exists while fleetd needs a restart. It is in /run, since a reboot also restarts fleetd. */
static const char restart_path[] = "/run/fleet-setup.restart";

/* Returns whether systemctl succeeded. It writes its errors to our standard error. */
static bool systemctl(const char *option, const char *verb, const char *unit, Buf *out) {
        const char *argv[] = { "systemctl", "--no-ask-password", option, verb, unit, NULL };

        return spawn_run((char *const *)argv, NULL, out, (uint64_t)SYSTEMCTL_MAX_S * US_PER_S) == 0;
}

/* The value of a unit's property, borrowed from `out`; empty if it is not known. */
static const char *property(const char *unit, const char *option, Buf *out) {
        char *equals;

        buf_clear(out);
        equals = systemctl(option, "show", unit, out) && out->data ? strchr(out->data, '=') : NULL;
        return equals ? text_trim(equals + 1) : "";
}

/* systemd does not sync the links of `enable`, so a power cut would undo them. */
static int sync_links(Diag *diag) {
        static const char *const paths[] = { "/etc/systemd/system/multi-user.target.wants/link",
                                             "/etc/systemd/system/sockets.target.wants/link",
                                             "/etc/systemd/system/folder" };

        for (size_t i = 0; i < ELEMENTSOF(paths); i++) {
                const int r = durable_sync_parent(paths[i]);

                if (r < 0 && r != -ENOENT)
                        return diag_set(diag, -EIO, "cannot sync /etc/systemd/system: %s",
                                        strerror(-r));
        }
        return 0;
}

int service_do(const char *verb, const char *unit, Diag *diag) {
        if (!systemctl("--quiet", verb, unit, NULL))
                return diag_set(diag, -EIO, "'systemctl %s %s' has failed; see: journalctl -u %s",
                                verb, unit, unit);
        return streq(verb, "enable") || streq(verb, "disable") ? sync_links(diag) : 0;
}

bool service_is_active(const char *unit) {
        return systemctl("--quiet", "is-active", unit, NULL);
}

int service_check_environment(Diag *diag) {
        static const char *const prefixes[] = { "FLEET_STORE",         "FLEET_ETCD_SERVERS",
                                                "FLEET_ETCD_KEY",      "FLEET_ETCD_CAFILE",
                                                "FLEET_ETCD_CERTFILE", "FLEET_API_" };
        _cleanup_(buf_done) Buf out = buf_make(PROPERTY_MAX_BYTES);
        const char *variables = property(fleet, "--property=Environment", &out);

        for (size_t i = 0; i < ELEMENTSOF(prefixes); i++) {
                const char *found = strstr(variables, prefixes[i]);

                if (found)
                        return diag_set(
                                diag, -EIO,
                                "fleet.service sets %.*s, which overrides " CONFIG_DEFAULT_PATH
                                ": move it to that file (systemctl cat fleet)",
                                (int)strcspn(found, "="), found);
        }
        return 0;
}

int64_t service_number(const char *unit, const char *assignment) {
        _cleanup_(buf_done) Buf out = buf_make(PROPERTY_MAX_BYTES);
        const char *found = strstr(property(unit, "--property=Environment", &out), assignment);

        return found ? strtoll(found + strlen(assignment), NULL, 10) : 0;
}

/* Enables or starts the unit, unless `systemctl QUESTION` succeeds, and reports that as `done`. */
static int ensure(Setup *setup, const char *unit, const char *question, const char *verb,
                  const char *done, Diag *diag) {
        int r;

        if (systemctl("--quiet", question, unit, NULL))
                return 0;

        r = service_do(verb, unit, diag);
        if (r == 0)
                setup_report(setup, "%s %s", done, unit);
        return r;
}

int service_enable(Setup *setup, const char *unit, Diag *diag) {
        const int r = ensure(setup, unit, "is-enabled", "enable", "enabled", diag);

        return r ?: ensure(setup, unit, "is-active", "start", "started", diag);
}

int service_stop_authority(Diag *diag) {
        int r = service_do("disable", "fleet-authority.socket", diag);

        r = r ?: service_do("stop", "fleet-authority.socket", diag);
        return r ?: service_do("stop", "fleet-authority.service", diag);
}

int service_note_restart(Diag *diag) {
        int r = file_write(restart_path, "", 0, 0600);

        return r < 0 ? diag_set(diag, -EIO, "cannot write %s: %s", restart_path, strerror(-r)) : 0;
}

int service_restart_fleet(Setup *setup, Diag *diag) {
        const char *listen = setup->config.api_listen;
        const bool was_active = service_is_active(fleet);
        int r = ensure(setup, fleet, "is-enabled", "enable", "enabled", diag);

        if (r == 0 &&
            (!was_active || access(restart_path, F_OK) == 0 || !service_is_active("fleet.socket") ||
             (*listen && !configure_port_is_taken(listen)))) {
                r = service_do("restart", fleet, diag);
                if (r < 0)
                        return r;
                (void)unlink(restart_path);
                setup_report(setup, was_active ? "restarted %s" : "started %s", fleet);
        }
        return r;
}

int service_start_fleet(Setup *setup, Diag *diag) {
        const char *listen = setup->config.api_listen;
        int r = service_restart_fleet(setup, diag);

        r = r ?: service_await_member(setup, diag);
        if (r == 0 && *listen && !configure_port_is_taken(listen))
                return diag_set(diag, -EIO,
                                "fleetd does not listen at api_listen=%s; see: journalctl -u fleet",
                                listen);
        return r;
}

/* The errno that fleetd has last reported to systemd (fleetd/status/status.c). */
static long status_errno(void) {
        _cleanup_(buf_done) Buf out = buf_make(PROPERTY_MAX_BYTES);

        return strtol(property(fleet, "--property=StatusErrno", &out), NULL, 10);
}

bool service_has_lost_store(void) {
        return status_errno() == ENODATA;
}

int service_await_member(const Setup *setup, Diag *diag) {
        const uint64_t deadline_us = env_system_us() + setup->options.timeout_us;
        uint64_t explain_us = env_system_us() + QUIET_US;
        _cleanup_(buf_done) Buf out = buf_make(PROPERTY_MAX_BYTES);

        for (unsigned n = 1; local_call("GET", "machines", NULL, CALL_US, NULL, diag) != 200; n++) {
                const bool is_late = env_system_us() >= deadline_us;
                const long error = is_late || n % 5 == 0 ? status_errno() : 0;
                const char *status = is_late || error
                                             ? property(fleet, "--property=StatusText", &out)
                                             : "";

                if (error == ENODATA)
                        return diag_set(diag, -ENODATA,
                                        "fleetd does not use its store. Its status: %s", status);
                if (error == ENOTUNIQ)
                        return diag_set(
                                diag, -ENOTUNIQ,
                                "a member of the cluster has this machine's ID, %s. If both were made from one image, give this one an ID of its own: " MACHINE_NEW_ID_COMMAND
                                ". Then run this command again",
                                setup->identity.machine);
                if (is_late || env_system_us() >= explain_us) {
                        ports_print_closed(setup, is_late ? "Error" : "Waiting");
                        explain_us = UINT64_MAX;
                }
                if (is_late)
                        return diag_set(
                                diag, -ETIMEDOUT,
                                "this machine is not a member yet; fleetd keeps trying. Check that the store runs, that no firewall blocks its port, and the clocks; see: journalctl -u fleet. Its status: %s",
                                *status ? status : "none");
                (void)poll(NULL, 0, POLL_MS);
        }
        return 0;
}

/* Check this before a request: socket activation would start fleetd, and with it the units. */
static int check_active(Diag *diag) {
        return service_is_active(fleet) ? 0 : diag_set(diag, -EAGAIN, "fleetd does not run");
}

int service_get(const char *path, const Schema *schema, void *ret_value, Diag *diag) {
        const int r = check_active(diag) ?: local_get(path, schema, ret_value, 0, diag);

        return r == -EREMOTEIO ? -EAGAIN : r;
}

MachineWalk service_walk_machines(Diag *diag) {
        return (MachineWalk){ .error = check_active(diag) };
}
