/* SPDX-License-Identifier: Apache-2.0 */

/* Makes sure that systemd has the present file of a unit loaded.
 *
 * A unit that systemd did not have loaded when its file was replaced needs no reload, unless systemd
 * loaded the old file just before, for another unit that refers to it. And a load can end between
 * writing the file and the reload. In both cases, systemd is asked whether the loaded unit is older
 * than its file (NeedDaemonReload). If it does not have the unit loaded, it reads the file in order
 * to answer.
 */

#include "lib/host/systemd/steps.h"

static void on_need_reload(SystemdOp *op, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        SystemdUnit *unit = systemd_op_unit(op);
        int is_needed;

        if (systemd_error_is_timeout(error)) {
                systemd_op_end_by_error(op, HOST_E_LOAD, "cannot check what is loaded", error);
                return;
        }
        if (!systemd_read_value(reply, "b", &is_needed) || is_needed) {
                systemd_stage_add(op, SYSTEMD_STAGE_RELOAD, op->on_stage);
                return;
        }

        if (unit)
                unit->changed_at = 0;
        op->then(op);
}

void systemd_renew(SystemdOp *op, SystemdThen if_current, SystemdOnStage on_reloaded) {
        op->then = if_current;
        op->on_stage = on_reloaded;
        systemd_op_get(op, systemd_unit_interface, "NeedDaemonReload", on_need_reload);
}
