/* SPDX-License-Identifier: Apache-2.0 */

/* Stopping.
 *
 * systemd marks a service as failed if its program answers a stop with an exit code other than 0
 * (Java's is 143), or if it is a oneshot service and dies of SIGTERM. But it has done what was asked,
 * so its failed state is reset. Every report then agrees, also after a restart of the daemon.
 *
 * The unit stays failed if the stop itself went wrong: it timed out, ExecStop= or ExecStopPost= failed,
 * or the program dumped core; and whenever systemd's answer is unclear. The request succeeds in any
 * case, since the unit is down. A unit that an earlier stop has left failed is judged in the same way.
 *
 * A unit that is held back from starting (barrier.c) gets a restart job instead, and the request ends
 * when the unit is down. A start cannot cancel that job, and systemd extends it to the units that need
 * this one. If systemd refuses the job, or it ends before the unit is down, a plain stop follows. */

#include "lib/host/systemd/steps.h"

static bool commands_succeeded(sd_bus_message *reply, const char *property) {
        SystemdCommand failed;
        int r = systemd_find_property(reply, property, systemd_commands_type);

        return (r > 0 ? systemd_read_failed_command(reply, &failed) : r) == 0;
}

/* Did the unit fail only by its program's exit code or signal, while the stop itself went well? */
static bool stop_was_orderly(const SystemdOp *op, sd_bus_message *reply) {
        const char *result = "";
        uint64_t limit_us = 0, exited_us = 0, ended_us = 0;
        int32_t status = 0;
        const SystemdProperty wanted[] = {
                { "Result", "s", &result },
                { "ExecMainStatus", "i", &status },
                { "TimeoutStopUSec", "t", &limit_us },
                { "ExecMainExitTimestampMonotonic", "t", &exited_us },
                { "InactiveEnterTimestampMonotonic", "t", &ended_us },
        };

        if (systemd_read_properties(reply, wanted, ELEMENTSOF(wanted)) < 0)
                return false;
        if (!streq(result, "exit-code") && !streq(result, "signal"))
                return false;
        /* A reload since an earlier stop has made systemd forget how the other commands ended. */
        if (!op->was_running && status == 0)
                return false;
        /* Result names only the first failure, so it hides a timeout of the remaining processes. */
        if (exited_us > 0 && ended_us > exited_us && ended_us - exited_us >= limit_us)
                return false;
        return commands_succeeded(reply, "ExecStop") && commands_succeeded(reply, "ExecStopPost");
}

static void on_failure_reset(SystemdOp *op, sd_bus_message *reply) {
        Host *host = op->base.request->host;
        HostEntry *entry = host_entry_find(host, host_op_name(&op->base));

        /* systemd signals the new state only after this reply, too late for the request's result. */
        if (entry && streq(entry->unit.active, "failed") &&
            !sd_bus_message_is_method_error(reply, NULL))
                host_entry_set_states(host, entry, NULL,
                                      intern_word(&systemd_of_op(op)->intern, "inactive"),
                                      intern_word(&systemd_of_op(op)->intern, "dead"));
        host_op_end(&op->base, 0, NULL);
}

static void on_properties(SystemdOp *op, sd_bus_message *reply) {
        if (stop_was_orderly(op, reply))
                systemd_op_ask(op, "ResetFailedUnit", on_failure_reset);
        else
                host_op_end(&op->base, 0, NULL);
}

static void on_job(SystemdOp *op, const char *result) {
        const HostUnit *unit = host_entry_unit(op->base.request->host, host_op_name(&op->base));

        /* Not only "failed": a unit with a time limit may show its failure late (outcome.c). */
        if (!systemd_job_succeeded(result))
                systemd_explain(op, result);
        else if (unit && (op->was_running || unit->was_stopped) && !streq(unit->active, "inactive"))
                systemd_op_get(op, "", NULL, on_properties);
        else
                host_op_end(&op->base, 0, NULL);
}

static void on_restart_ended(SystemdOp *op, const char *) {
        op->stops_by_restart = false;
        systemd_job_credit_return(systemd_of_op(op), op);
        systemd_job_ask(op, on_job);
}

void systemd_stop_on_down(HostSystemd *host, const char *name) {
        SystemdOp *op = systemd_op_find(host, name);

        if (!op || !op->stops_by_restart || op->job_key[0] == '\0')
                return;
        systemd_op_abandon(op);
        on_job(op, "done");
}

static void on_restart_queued(SystemdOp *op) {
        const HostUnit *unit = host_entry_unit(op->base.request->host, host_op_name(&op->base));

        if (!unit || systemd_unit_is_down(unit))
                systemd_stop_on_down(systemd_of_op(op), host_op_name(&op->base));
}

static void on_held_unit(SystemdOp *op, sd_bus_message *reply) {
        if (!systemd_hold_confirm(systemd_of_op(op), host_op_name(&op->base), reply)) {
                systemd_job_ask(op, on_job);
                return;
        }
        op->stops_by_restart = true;
        op->on_queued = on_restart_queued;
        systemd_job_ask(op, on_restart_ended);
}

static void stop(SystemdOp *op) {
        const HostUnit *unit = host_entry_unit(op->base.request->host, host_op_name(&op->base));

        if (!unit) {
                host_op_end(&op->base, 0, NULL);
                return;
        }

        op->was_running = !systemd_unit_is_down(unit);
        (void)systemd_files_keep(op);
        if (systemd_is_held(op->base.request->host, unit->name))
                systemd_op_get(op, systemd_unit_interface, NULL, on_held_unit);
        else
                systemd_job_ask(op, on_job);
}

void systemd_stop_begin(SystemdOp *op) {
        systemd_batch_add(op, stop);
}
