/* SPDX-License-Identifier: Apache-2.0 */

/* systemd keeps a unit in memory while another unit refers to it, and can start it even without its
 * file. With Upholds=, it does so as soon as the unit has stopped. Only a daemon-reload prevents
 * that. So if systemd keeps the unit, an unload includes a reload: if it is forced, if the unit is
 * running again, or if the unit is Exclusive, since nothing may start that without its lock.
 *
 *   read its state ─> GetUnit ─> remove the link ─> reload ─> read its state ─> (stop)
 *                  ─> reset the failed state
 *
 * The file is removed afterwards, so that the next daemon still knows the unit if this one dies. */

#include "lib/base/log.h"
#include "lib/host/files/guard.h"
#include "lib/host/systemd/steps.h"

static void on_failure_reset(SystemdOp *op, sd_bus_message *) {
        op->then(op);
}

static void on_stopped(SystemdOp *op, const char *result) {
        if (systemd_job_succeeded(result))
                systemd_op_ask(op, "ResetFailedUnit", on_failure_reset);
        else
                host_op_end(&op->base, HOST_E_JOB,
                            "another unit has started it again, and its stop job ended as \"%s\"",
                            result);
}

static void on_stop_asked(SystemdOp *op, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);

        if (!error)
                systemd_job_await(op, reply);
        else if (sd_bus_error_has_name(error, "org.freedesktop.systemd1.NoSuchUnit"))
                op->then(op);
        else
                systemd_op_end_by_error(op, HOST_E_JOB, "systemd does not stop the unit", error);
}

static bool is_running_again(const HostUnit *unit) {
        return unit->has_job || STREQ_ANY(unit->active, "activating", "active");
}

/* The stop of a unit that is down would still reach the units that require it. */
static void on_refreshed_again(SystemdOp *op, const sd_bus_error *error) {
        const HostUnit *unit = host_entry_unit(op->base.request->host, host_op_name(&op->base));

        if (!error && !unit->has_job && systemd_unit_is_down(unit)) {
                systemd_op_ask(op, "ResetFailedUnit", on_failure_reset);
                return;
        }
        op->on_job = on_stopped;
        op->is_job_asked = true;
        systemd_op_call(op, systemd_job_compose_stop, on_stop_asked);
}

/* Go on even if the reload fails: a full /run must not keep the unit on this machine for ever. */
static void on_reloaded(SystemdOp *op, SystemdStageId, const sd_bus_error *error) {
        if (error) {
                log_unit(
                        LOG_WARNING, host_op_user_name(&op->base),
                        "Other units can start %s here until systemd has reloaded; fleet keeps trying: %s",
                        host_op_user_name(&op->base), error->message);
                systemd_reload_later(systemd_of_op(op));
        }
        if (!systemd_op_unit(op)) {
                op->then(op);
                return;
        }
        op->on_refreshed = on_refreshed_again;
        systemd_refresh_unit(systemd_of_op(op), systemd_op_unit(op));
}

static void on_unit(SystemdOp *op, sd_bus_message *reply) {
        HostSystemd *host = systemd_of_op(op);

        if (sd_bus_error_has_name(sd_bus_message_get_error(reply),
                                  "org.freedesktop.systemd1.NoSuchUnit")) {
                op->then(op);
                return;
        }
        unit_directory_remove_link(&host->directory, host->link_directory, host_op_name(&op->base));
        systemd_stage_add(op, SYSTEMD_STAGE_RELOAD, on_reloaded);
}

static void on_refreshed(SystemdOp *op, const sd_bus_error *error) {
        const HostUnit *unit = host_entry_unit(op->base.request->host, host_op_name(&op->base));

        (void)error; /* after an error, use the last known state */
        if (op->base.is_forced || is_running_again(unit) ||
            guard_is_bound(systemd_of_op(op)->link_directory, unit->name))
                systemd_op_ask(op, "GetUnit", on_unit);
        else
                op->then(op);
}

void systemd_forget(SystemdOp *op, SystemdThen then) {
        SystemdUnit *unit = systemd_op_unit(op);

        if (!unit || !systemd_name_can_be_loaded(host_op_name(&op->base))) {
                then(op);
                return;
        }
        /* Read the state first: the signals of a start by Upholds= may not have arrived yet. */
        op->then = then;
        op->on_refreshed = on_refreshed;
        systemd_refresh_unit(systemd_of_op(op), unit);
}
