/* SPDX-License-Identifier: Apache-2.0 */

/* Requests to systemd that concern no unit of fleet. */

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/systemd/steps.h"

static const char own_service[] = "fleet.service", leave_drop_in[] = "zz-fleet-leave.conf";

/* Finds out why this process is being terminated, from the type of the job that systemd runs for
 * its service.
 *
 *   GetUnitByPID --> the unit's object --Job--> the job's object --JobType--> "stop", "restart"...
 *
 * After "stop", the manager's SystemState says whether the whole machine goes down. If this process is
 * not a service, or someone sent the signal by hand, there is no job. */

constexpr uint64_t END_TIMEOUT_US = US_PER_S; /* timeout of each call in that chain */

/* Asks for the next property of the chain. The path "/" means no object: the cause is unknown. */
static void end_ask(HostSystemd *host, const char *path, const char *interface,
                    const char *property, SystemdOnAnswer on_answer) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;

        if (streq(path, "/") || systemd_property_call(host, &call, path, interface, property) < 0 ||
            systemd_call_send(host, &host->end_call, call, END_TIMEOUT_US, on_answer) < 0)
                host_end_is(&host->base, HOST_END_UNKNOWN);
}

static void on_system_state(HostSystemd *host, sd_bus_message *reply) {
        const char *state = "";

        (void)systemd_read_value(reply, "s", &state);
        host_end_is(&host->base, streq(state, "stopping") ? HOST_END_SHUTDOWN : HOST_END_STOP);
}

static void on_job_type(HostSystemd *host, sd_bus_message *reply) {
        const char *type = "";

        (void)systemd_read_value(reply, "s", &type);
        if (streq(type, "stop"))
                end_ask(host, systemd_path, systemd_manager_interface, "SystemState",
                        on_system_state);
        else if (STREQ_ANY(type, "restart", "try-restart"))
                host_end_is(&host->base, HOST_END_RESTART);
        else
                host_end_is(&host->base, HOST_END_UNKNOWN);
}

static void on_job(HostSystemd *host, sd_bus_message *reply) {
        const char *path = "/";

        if (!sd_bus_message_is_method_error(reply, NULL))
                (void)sd_bus_message_read(reply, "v", "(uo)", NULL, &path);
        end_ask(host, path, "org.freedesktop.systemd1.Job", "JobType", on_job_type);
}

static void on_own_unit(HostSystemd *host, sd_bus_message *reply) {
        const char *path = "/";

        if (!sd_bus_message_is_method_error(reply, NULL))
                (void)sd_bus_message_read(reply, "o", &path);
        end_ask(host, path, systemd_unit_interface, "Job", on_job);
}

void systemd_end_begin(Host *base) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        HostSystemd *host = systemd_of(base);

        assert(!host->end_call.slot);

        if (systemd_manager_call(host, &call, "GetUnitByPID", "u", (uint32_t)getpid()) < 0 ||
            systemd_call_send(host, &host->end_call, call, END_TIMEOUT_US, on_own_unit) < 0)
                host_end_is(base, HOST_END_UNKNOWN);
}

/* A reload makes systemd forget EXTEND_TIMEOUT_USEC=, so that it kills a daemon which has been stopping
 * for longer than TimeoutStopSec=. But the same reload reads this drop-in. */
int systemd_set_stop_timeout(Host *base, uint64_t timeout_us) {
        const char *directory = systemd_of(base)->link_directory;
        char text[64];

        if (!directory)
                return 0;
        if (timeout_us == 0) {
                systemd_reset_stop_timeout(systemd_of(base));
                return 0;
        }
        (void)snprintf(text, sizeof(text), "[Service]\nTimeoutStopSec=%" PRIu64 "\n",
                       timeout_us / US_PER_S);
        return drop_in_write(directory, own_service, leave_drop_in, text);
}

/* systemd may have read the drop-in, and would then wait minutes for a later run that hangs. The
 * mark comes first, so that a kill in between does not lose the reload. */
void systemd_reset_stop_timeout(HostSystemd *host) {
        if (!drop_in_exists(host->link_directory, own_service, leave_drop_in))
                return;
        (void)unit_directory_set_stale(&host->directory, true);
        (void)drop_in_remove(host->link_directory, own_service, leave_drop_in);
}

/* The stop of a unit that is ordered before fleet.service waits for this daemon's end. In rescue mode
 * that includes all sockets and paths, through basic.target. If no other stop runs, and the same jobs
 * have waited since the last call, that must be the cause. They are then requested again without order,
 * which systemd merges into the jobs that it has. */

static bool awaits_stop(HostSystemd *host, const HostUnit *unit) {
        const SystemdOp *op = systemd_op_find(host, unit->name);

        return op && op->base.verb == HOST_VERB_STOP && op->job_key[0] != '\0';
}

/* fleet's units keep their order among themselves. The machine's own may still use a file system. */
static bool may_stop_next(HostSystemd *host, const HostUnit *unit) {
        if (!awaits_stop(host, unit) ||
            STREQ_ANY(strrchr(unit->name, '.'), ".automount", ".mount", ".swap"))
                return false;
        FOREACH_IN_MAP (const HostEntry, other, &host->base.units, unit.node)
                if (text_has_word(host_unit_related(&other->unit, HOST_AFTER), unit->name) &&
                    awaits_stop(host, &other->unit))
                        return false;
        return true;
}

static void stop_without_order(HostSystemd *host, const char *name) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;

        if (systemd_manager_call(host, &call, "StopUnit", "ss", name, "ignore-dependencies") >= 0)
                (void)sd_bus_send(host->bus, call, NULL);
}

static void on_jobs(HostSystemd *host, sd_bus_message *reply) {
        const uint64_t former = host->waiting_stops;
        const char *name, *type, *state;
        uint64_t waiting = 0;
        uint32_t id;
        int r = sd_bus_message_is_method_error(reply, NULL)
                        ? -EIO
                        : sd_bus_message_enter_container(reply, 'a', "(usssoo)");

        host->waiting_stops = 0;
        while (r > 0 && (r = sd_bus_message_read(reply, "(usssoo)", &id, &name, &type, &state, NULL,
                                                 NULL)) > 0) {
                if (!STREQ_ANY(type, "stop", "restart") || streq(name, own_service))
                        continue;
                if (streq(state, "running"))
                        return;
                waiting += text_digest(0, &id, sizeof(id));
        }
        host->waiting_stops = r < 0 ? 0 : waiting;
        if (former == 0 || host->waiting_stops != former)
                return;
        FOREACH_IN_MAP (const HostEntry, entry, &host->base.units, unit.node)
                if (may_stop_next(host, &entry->unit))
                        stop_without_order(host, entry->unit.name);
}

void systemd_unblock_stops(Host *base) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        HostSystemd *host = systemd_of(base);

        if (host->n_jobs > 0 && !host->jobs_call.slot &&
            systemd_manager_call(host, &call, "ListJobs", "") >= 0)
                (void)systemd_call_send(host, &host->jobs_call, call, SYSTEMD_CALL_TIMEOUT_US,
                                        on_jobs);
}

static void on_ping(HostSystemd *host, sd_bus_message *) {
        host->base.pinged_us = 0;
}

/* Detects a systemd that hangs with its connection still open. The call has no timeout, so it ends only
 * when systemd answers or the connection closes. */
void systemd_ping(Host *base) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        HostSystemd *host = systemd_of(base);

        if (sd_bus_message_new_method_call(host->bus, &call, systemd_service, "/",
                                           "org.freedesktop.DBus.Peer", "Ping") >= 0 &&
            systemd_call_send(host, &host->ping_call, call, UINT64_MAX, on_ping) >= 0)
                base->pinged_us = loop_now_us(base->loop);
}

static void on_reboot(HostSystemd *host, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);

        if (error)
                host->base.reboot_refused(error->message ?: error->name,
                                          host->base.reboot_userdata);
}

/* Reboots by starting reboot.target, which stops all units in order; the manager's method Reboot would
 * kill them. The job is irreversible, since a client of fleet.socket could otherwise cancel it. */
int systemd_reboot(Host *base) {
        _cleanup_(sd_bus_message_unrefp) sd_bus_message *call = NULL;
        HostSystemd *host = systemd_of(base);
        int r;

        systemd_call_drop(&host->reboot_call);
        r = systemd_manager_call(host, &call, "StartUnit", "ss", "reboot.target",
                                 "replace-irreversibly");
        if (r >= 0)
                r = systemd_call_send(host, &host->reboot_call, call, UINT64_MAX, on_reboot);
        if (r < 0)
                return r == -ENOMEM ? r : -ENOTCONN;
        return 0;
}

void systemd_manager_drop(HostSystemd *host) {
        if (host->end_call.slot)
                host_end_is(&host->base, HOST_END_UNKNOWN);
        systemd_call_drop(&host->end_call);
        systemd_call_drop(&host->jobs_call);
        systemd_call_drop(&host->reboot_call);
        systemd_call_drop(&host->ping_call);
        host->base.pinged_us = 0;
}
