/* SPDX-License-Identifier: Apache-2.0 */

/* When instances get their sub-slices (lib/host/files/sub-slice.h).
 *
 * The drop-in changes only while the unit is down, and only if systemd reads it before the next start.
 * Otherwise a later reload would give a running unit another slice than the one that its control group
 * is in. A sub-slice is never worth a reload of its own.
 *
 * Most instances get theirs in the load, when the link directory changes anyway. The start catches up
 * for those that an earlier version has loaded, and after the number of instances has changed. */

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/host/files/sub-slice.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/unit-name.h"

/* Counts the other instances of its template that have no sub-slice, up to the threshold. */
static size_t count_outside(const HostSystemd *host, const SystemdUnit *unit) {
        const char *name = unit->base.unit.name;
        const size_t n_prefix = unit_name_family_bytes(name);
        size_t n = 0;

        FOREACH_IN_MAP (const SystemdUnit, other, &host->base.units, base.unit.node) {
                if (n == SUB_SLICE_THRESHOLD)
                        break;
                n += !other->has_sub_slice && other != unit && other->base.unit.hash[0] != '\0' &&
                     strncmp(other->base.unit.name, name, n_prefix) == 0 &&
                     sub_slice_applies(other->base.unit.name);
        }
        return n;
}

static bool is_concerned(const HostSystemd *host, const SystemdUnit *unit) {
        return unit && host->link_directory && sub_slice_applies(unit->base.unit.name) &&
               (unit->has_sub_slice || host->base.units.n_nodes > SUB_SLICE_THRESHOLD);
}

static bool is_wanted(const HostSystemd *host, const SystemdUnit *unit, const UnitFile *file,
                      bool is_fixed) {
        return sub_slice_is_wanted(&(SubSliceSituation){
                .name = unit->base.unit.name,
                .file = file,
                .n_outside = file && !is_fixed ? count_outside(host, unit) : 0,
                .has_sub_slice = unit->has_sub_slice,
                .is_fixed = is_fixed,
        });
}

static void set(const HostSystemd *host, SystemdUnit *unit, const UnitFile *file, bool has_one) {
        const char *name = unit->base.unit.name;
        const int r = has_one ? sub_slice_join(host->link_directory, host->use_user_manager, name,
                                               file)
                              : sub_slice_leave(host->link_directory, name);

        if (r < 0)
                log_unit(LOG_DEBUG, name, "Cannot change the unit's sub-slice: %s", strerror(-r));
        else
                unit->has_sub_slice = has_one;
}

void systemd_slices_bind(SystemdOp *op, const UnitFile *file) {
        const HostSystemd *host = systemd_of_op(op);
        SystemdUnit *unit = systemd_op_unit(op);
        bool is_fixed, has_one;

        if (!unit || !host->link_directory || !sub_slice_applies(unit->base.unit.name))
                return;
        /* Check the disk: the drop-in may be left over from a unit whose unit file had vanished. */
        unit->has_sub_slice = sub_slice_is_joined(host->link_directory, unit->base.unit.name);
        if (!is_concerned(host, unit))
                return;

        /* If the state is unknown, assume that the unit runs if systemd has it loaded. */
        is_fixed = unit->base.unit.active[0] != '\0' ? !systemd_unit_is_down(&unit->base.unit)
                                                     : op->needs_reload;
        has_one = is_wanted(host, unit, file, is_fixed);
        if (has_one != unit->has_sub_slice)
                set(host, unit, file, has_one);
}

/* Reads the unit's file, and returns whether the drop-in has to be added or removed. */
static bool is_due(const HostSystemd *host, const SystemdUnit *unit, UnitFile **ret_file) {
        return is_concerned(host, unit) && streq(unit->base.unit.active, "inactive") &&
               host_read(&host->base, unit->base.unit.name, ret_file) == 0 &&
               is_wanted(host, unit, *ret_file, false) != unit->has_sub_slice;
}

static void on_unit_got(SystemdOp *op, sd_bus_message *reply) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        SystemdUnit *unit = systemd_op_unit(op);

        if (systemd_error_is_timeout(error)) {
                systemd_op_end_by_error(op, HOST_E_JOB, "cannot start the unit", error);
                return;
        }
        /* Check again: other instances may have changed their slices during the call. */
        if (sd_bus_error_has_name(error, "org.freedesktop.systemd1.NoSuchUnit") &&
            is_due(systemd_of_op(op), unit, &file))
                set(systemd_of_op(op), unit, file, !unit->has_sub_slice);
        op->then(op);
}

void systemd_slices_renew(SystemdOp *op, SystemdThen then) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        op->then = then;
        if (is_due(systemd_of_op(op), systemd_op_unit(op), &file))
                systemd_op_ask(op, "GetUnit", on_unit_got);
        else
                then(op);
}

static bool adopt(const char *name, void *userdata) {
        HostEntry *entry = host_entry_find(userdata, name);

        if (entry)
                container_of(entry, SystemdUnit, base)->has_sub_slice = true;
        return entry;
}

void systemd_slices_adopt(HostSystemd *host) {
        if (host->link_directory)
                sub_slice_scan(host->link_directory, adopt, &host->base);
}
