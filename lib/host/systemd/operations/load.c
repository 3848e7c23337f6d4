/* SPDX-License-Identifier: Apache-2.0 */

/* Loading and unloading.
 *
 *   load:    probe (probe.c) ─> (disable what the old file had enabled) ─> write ─> link
 *            ─> (enable) ─> (reload) ─> read the states ─> (check what is loaded: probe.c) ─> done
 *   unload:  (reset the failed state) ─> disable ─> (forget.c) ─> remove link and file ─> done
 *
 * When a unit that systemd does not have loaded is first named, systemd reads its file. So a reload
 * is needed only if systemd has the name loaded with other content. The probe checks that, and only
 * for a file that is new or different, or that still needs a reload. A name loaded as "not-found",
 * because another unit mentions it, does not count: systemd looks again when its folders have
 * changed. An unload that is not forced may leave a unit that systemd keeps because another one refers
 * to it; the next load of the name finds out.
 *
 * From the time such a file is written until the reload, the folder carries a mark
 * (lib/host/files/unit-directory.h) and the unit remembers the change. So neither a crash nor a
 * cancelled or failed request can make the file look like what systemd runs: the next load or start
 * makes sure.
 *
 * If systemd refuses to link a unit, or to reload for it, the previous file is restored, and the old
 * unit can still be started. If systemd can read a file but cannot use it, the file stays, because
 * the unit's LoadState shows the problem to everyone, and the load ends with HOST_E_LOAD. If systemd
 * only refuses to enable the unit, the load continues: the unit can be started.
 */

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/host/files/attached-files.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/files/guard.h"
#include "lib/host/files/secret-files.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/unit-name.h"

/* Another unit's link may change between links_stamp() and systemd's search for a file, and undo the
 * stamp. So systemd is asked again this many times if it does not find the file. */
enum { MISSES_MAX = 8 };

static void load_on_stage(SystemdOp *op, SystemdStageId id, const sd_bus_error *error);
static void load_verify(SystemdOp *op);

static void load_fail(SystemdOp *op, const char *what, int error) {
        host_op_end(&op->base, systemd_errno_is_lack(error) ? HOST_E_LACK : HOST_E_LOAD, "%s: %s",
                    what, strerror(-error));
}

/* Enabling or disabling a template would concern its instances, which are units of their own. */
static bool has_install(const char *name, const UnitFile *file) {
        return file && !unit_name_is_template(name) && unit_file_has_section(file, "Install");
}

/* Checking the result */

static void on_load_error(SystemdOp *op, sd_bus_message *reply) {
        HostSystemd *host = systemd_of_op(op);
        const SystemdUnit *unit = systemd_op_unit(op);
        const char *name = "", *message = "", *load = unit ? unit->base.unit.load : "gone";
        bool is_unfound, lacks;

        if (!sd_bus_message_is_method_error(reply, NULL))
                (void)sd_bus_message_read(reply, "v", "(ss)", &name, &message);
        /* The file is linked, so "not-found" means that systemd lacked descriptors to look for it. It
         * looks again only after the link's folder has changed. So remove the link, and the next load
         * will create it again. */
        is_unfound = streq(load, "not-found");
        if (is_unfound)
                unit_directory_remove_link(&host->directory, host->link_directory,
                                           host_op_name(&op->base));
        lacks = is_unfound || systemd_error_is_lack(&SD_BUS_ERROR_MAKE_CONST(name, message));
        host_op_end(&op->base, lacks ? HOST_E_LACK : HOST_E_LOAD,
                    "systemd cannot use the unit file (%s)%s%s; see: fleetctl journal %s", load,
                    *message ? ": " : "", message, host_op_user_name(&op->base));
}

/* If the file of a running unit had vanished, only a reload makes systemd read it again (systemd
 * 252 tries without, and ends with LoadState=error). Older versions also need one for a unit that
 * another unit mentions. */
static bool reload_may_help(const SystemdOp *op, const HostUnit *unit) {
        if (op->has_reloaded || !STREQ_ANY(unit->load, "not-found", "error"))
                return false;
        return op->was_known || !systemd_unit_is_down(unit);
}

static void load_done(SystemdOp *op) {
        SystemdUnit *unit = systemd_op_unit(op);

        if (unit)
                unit->base.unit.knows_relations = false;
        if (unit && !systemd_unit_is_down(&unit->base.unit))
                systemd_relations_renew(systemd_of_op(op), unit->base.unit.name);
        if (unit && streq(unit->base.unit.active, "active"))
                systemd_data_note(systemd_of_op(op), unit->base.unit.name);
        systemd_reload_unit_close(op);
        if (!systemd_awaits_files(systemd_of_op(op), host_op_name(&op->base)))
                attached_files_tidy(systemd_of_op(op)->files_directory, host_op_name(&op->base));
        secret_files_tidy(systemd_of_op(op)->files_directory, host_op_name(&op->base),
                          op->base.text);
        host_op_end(&op->base, 0, NULL);
}

static void on_refreshed(SystemdOp *op, const sd_bus_error *error) {
        SystemdUnit *unit = systemd_op_unit(op);
        const char *load = unit ? unit->base.unit.load : "";

        if (error)
                systemd_op_end_by_error(op, HOST_E_LOAD, "systemd cannot load the unit", error);
        else if (STREQ_ANY(load, "loaded", "merged") && unit->changed_at > 0)
                systemd_renew(op, load_done, load_on_stage);
        else if (STREQ_ANY(load, "loaded", "merged"))
                load_done(op);
        else if (streq(load, ""))
                host_op_end(&op->base, HOST_E_LOAD, "systemd knows no unit of this name");
        else if (reload_may_help(op, &unit->base.unit))
                systemd_stage_add(op, SYSTEMD_STAGE_RELOAD, load_on_stage);
        else if (streq(load, "not-found") && !op->has_reloaded && op->n_misses++ < MISSES_MAX)
                load_verify(op);
        else
                systemd_op_get(op, systemd_unit_interface, "LoadError", on_load_error);
}

static void load_verify(SystemdOp *op) {
        SystemdUnit *unit = systemd_op_unit(op);

        if (!unit || !systemd_name_can_be_loaded(host_op_name(&op->base))) {
                if (unit)
                        host_entry_changed(op->base.request->host, &unit->base);
                load_done(op);
                return;
        }
        op->on_refreshed = on_refreshed;
        systemd_refresh_unit(systemd_of_op(op), unit);
}

/* Writing, restoring and removing the file */

/* Installs what the unit's content needs beside its file: attached files, secrets and drop-ins.
 * Failures are ignored only for isolation, sub-slices and the oneshot marker, since the unit can run
 * without them. A NULL `text` means that the unit is being removed. */
static int load_bind(SystemdOp *op, const char *text, size_t n_bytes) {
        HostSystemd *host = systemd_of_op(op);
        const char *directory = host->link_directory, *name = host_op_name(&op->base);
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = text ? unit_file_parse(text, n_bytes, &file, NULL) : 0;

        systemd_timer_release(host, name);
        if (r != -ENOMEM)
                r = guard_bind(directory, name, file);
        if (r >= 0)
                r = systemd_checks_bind(host, name, text);
        if (r >= 0)
                r = systemd_data_bind(host, name, text);
        if (r >= 0)
                r = systemd_after_bind(host, name, file);
        if (r >= 0)
                r = systemd_names_bind(host, name, text, file);
        if (r >= 0)
                r = systemd_next_files_bind(host, name, file);
        if (r >= 0)
                r = secret_files_bind(host->files_directory, directory, name, file);
        if (r < 0)
                return r;
        (void)isolation_set(directory, name, file);
        systemd_slices_bind(op, file);
        systemd_outcome_bind(host, name, file);
        return 0;
}

static int load_mark_change(HostSystemd *host, SystemdUnit *unit) {
        int r = unit_directory_set_stale(&host->directory, true);

        if (r >= 0)
                unit->changed_at = ++host->n_changes;
        return r;
}

/* Removes the links made for the new file's [Install], and recreates those of the restored file. */
static void load_undo_install(SystemdOp *op) {
        const UnitLinks links = systemd_links(systemd_of_op(op), host_op_name(&op->base));
        _cleanup_(strlist_done) StrList names = { 0 };

        if (op->has_install && links.link_directory && strlist_add(&names, links.name) == 0)
                (void)links_disable(links.link_directory, &names);
        if (op->had_install)
                unit_links_enable(&links);
}

/* Restores the file from before this operation, if it has written one. */
static void load_undo(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);
        const char *name = host_op_name(&op->base);
        SystemdUnit *unit = systemd_op_unit(op);

        if (!op->is_written || !unit)
                return;

        /* Has systemd read the new file? Yes if there was a reload since the write, whoever asked for
         * it. Otherwise only if it did not have the unit loaded before. */
        unit->changed_at = op->needs_reload ? op->old_changed_at : ++host->n_changes;
        if (host->n_reloads != op->n_reloads || host->stages[SYSTEMD_STAGE_RELOAD].slot)
                (void)load_mark_change(host, unit);
        if (op->old_text && load_bind(op, op->old_text, op->n_old_bytes) >= 0 &&
            unit_directory_write(&host->directory, name, op->old_text, op->n_old_bytes) >= 0) {
                load_undo_install(op);
                unit_text_hash(op->old_text, op->n_old_bytes, unit->base.unit.hash);
                host_entry_changed(&host->base, &unit->base);
                /* Read the states again: this load may have linked the unit meanwhile. */
                systemd_refresh_unit(host, unit);
                return;
        }
        unit_directory_remove_link(&host->directory, host->link_directory, name);
        (void)unit_directory_remove(&host->directory, name);
        (void)load_bind(op, NULL, 0);
        load_undo_install(op);
        host_entry_remove(&host->base, &unit->base);
}

static int load_write(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);
        const char *name = host_op_name(&op->base);
        HostEntry *entry = host_entry_find(&host->base, name);
        const bool is_new = !entry;
        int r = is_new ? host_entry_add(&host->base, name, &entry) : 0;
        SystemdUnit *unit;

        if (r < 0)
                return r;

        unit = container_of(entry, SystemdUnit, base);
        op->old_changed_at = unit->changed_at;
        if (op->needs_reload)
                r = load_mark_change(host, unit);
        else if (op->old_text)
                unit->changed_at = ++host->n_changes;
        if (r >= 0)
                r = load_bind(op, op->base.text, op->base.n_bytes);
        if (r >= 0)
                r = unit_directory_write(&host->directory, name, op->base.text, op->base.n_bytes);
        if (r < 0) {
                /* Restore the drop-ins and attached files of the old file, which is in place. */
                (void)load_bind(op, op->old_text, op->n_old_bytes);
                if (is_new)
                        host_entry_remove(&host->base, &unit->base);
                return r;
        }

        op->is_written = true;
        op->n_reloads = host->n_reloads;
        unit_text_hash(op->base.text, op->base.n_bytes, unit->base.unit.hash);
        /* A new unit is reported once its states are known. */
        if (!is_new)
                host_entry_changed(&host->base, &unit->base);
        return 0;
}

/* The right file is now in place, so forget any changes by others, and link it. */
static void load_link(SystemdOp *op) {
        SystemdUnit *unit = systemd_op_unit(op);

        if (unit)
                free(TAKE(unit->own_hash));
        systemd_stage_add(op, SYSTEMD_STAGE_LINK, load_on_stage);
}

static void load_put(SystemdOp *op) {
        int r = op->is_changing ? load_write(op) : 0;

        if (r == -ENOMEM)
                host_op_end(&op->base, r, "out of memory");
        else if (r < 0)
                load_fail(op, "cannot write the unit file", r);
        else
                load_link(op);
}

/* After the disable: removes link and file, and ends the operation. */
static void unload_finish(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);
        const char *name = host_op_name(&op->base);
        SystemdUnit *unit = systemd_op_unit(op);
        int r;

        unit_directory_remove_link(&host->directory, host->link_directory, name);
        systemd_reload_unit_close(op);
        r = unit_directory_remove(&host->directory, name);
        if (r >= 0)
                r = load_bind(op, NULL, 0);
        if (r < 0) {
                load_fail(op, "cannot remove the unit file", r);
                return;
        }

        if (unit)
                host_entry_remove(&host->base, &unit->base);
        systemd_unload_end(op);
}

/* Should the load be undone after this error? Yes if systemd still uses the old content, as after a
 * refused reload; but a reload that timed out may still happen. After a refused reload, a running unit
 * keeps the new file. */
static bool load_is_void(SystemdOp *op, SystemdStageId id, const sd_bus_error *error) {
        const SystemdUnit *unit = systemd_op_unit(op);

        if (id != SYSTEMD_STAGE_RELOAD)
                return true;
        return !systemd_error_is_timeout(error) && op->old_text && unit &&
               systemd_unit_is_down(&unit->base.unit);
}

/* Is the error a refusal? If not, a retry may succeed: systemd did not answer, or lacked a resource. */
static bool is_refusal(const sd_bus_error *error) {
        return error && !systemd_error_is_timeout(error) && !systemd_error_is_lack(error);
}

/* If this unit is active early, updates the drop-ins (after.c) of units loaded before it that are
 * ordered after it. Its aliases must be linked already. Returns whether systemd has to reload. */
static bool load_bind_later_units(SystemdOp *op) {
        HostSystemd *host = systemd_of_op(op);
        bool is_changed = false;

        if (!systemd_checks_is_active_early(host, host_op_name(&op->base)))
                return false;
        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node)
                if (systemd_after_renew(host, unit->base.unit.name) > 0) {
                        (void)load_mark_change(host, unit);
                        is_changed = true;
                }
        return is_changed;
}

/* Continues a load after a stage that has succeeded. */
static void load_continue(SystemdOp *op, SystemdStageId id) {
        const UnitLinks links = systemd_links(systemd_of_op(op), host_op_name(&op->base));

        op->has_reloaded |= id == SYSTEMD_STAGE_RELOAD;
        if (id == SYSTEMD_STAGE_ENABLE)
                unit_links_fix_aliases(&links);
        if (id == SYSTEMD_STAGE_LINK && op->has_install)
                systemd_stage_add(op, SYSTEMD_STAGE_ENABLE, load_on_stage);
        else if (!op->has_reloaded && (load_bind_later_units(op) || op->needs_reload))
                systemd_stage_add(op, SYSTEMD_STAGE_RELOAD, load_on_stage);
        else
                load_verify(op);
}

static void load_on_stage(SystemdOp *op, SystemdStageId id, const sd_bus_error *error) {
        /* Go on if systemd refuses to disable the unit: its links may be gone already. */
        if (id == SYSTEMD_STAGE_DISABLE && (!error || is_refusal(error))) {
                if (op->base.verb == HOST_VERB_LOAD)
                        load_put(op);
                else
                        systemd_forget(op, unload_finish);
                return;
        }

        /* Go on if systemd refuses to enable the unit: it can still be started, as with systemctl. */
        if (id == SYSTEMD_STAGE_ENABLE && is_refusal(error)) {
                log_unit(LOG_WARNING, host_op_name(&op->base),
                         "Its [Install] section has no effect, because systemd refuses it: %s",
                         error->message);
                error = NULL;
        }

        if (error) {
                if (load_is_void(op, id, error))
                        load_undo(op);
                systemd_stage_fail(op, id, error);
                return;
        }
        load_continue(op, id);
}

/* Beginning a load */

static void load_probed(SystemdOp *op) {
        if (op->had_install)
                systemd_stage_add(op, SYSTEMD_STAGE_DISABLE, load_on_stage);
        else
                load_put(op);
}

void systemd_load_begin(SystemdOp *op) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL, *old_file = NULL;
        const char *name = host_op_name(&op->base);
        SystemdUnit *unit = systemd_op_unit(op);
        char hash[UNIT_HASH_BYTES];
        Diag why = { 0 };
        int r;

        if (unit_name_check_loadable(name, &why) < 0) {
                host_op_end(&op->base, HOST_E_LOAD, "%s", why.message);
                return;
        }
        (void)unit_file_parse(op->base.text, op->base.n_bytes, &file, NULL);
        op->has_install = has_install(name, file);
        r = systemd_probe_admit(op, file, &why);
        if (r == 0)
                r = systemd_checks_admit(name, op->base.text, &why);
        if (r == 0)
                r = systemd_names_admit(systemd_of_op(op), file, &why);
        if (r == 0)
                r = systemd_data_admit(systemd_of_op(op), file, &why);
        if (r != 0) {
                host_op_end(&op->base, r, "%s", why.message);
                return;
        }

        if (unit)
                systemd_keep_guard(systemd_of_op(op), unit);
        unit_text_hash(op->base.text, op->base.n_bytes, hash);
        op->is_changing = !unit || !streq(unit->base.unit.hash, hash) ||
                          unit->base.unit.is_reload_open;
        op->needs_reload = unit && unit->changed_at > 0;
        if (!op->is_changing && !op->needs_reload) {
                load_link(op);
                return;
        }

        /* Keep the old file: it says what must be disabled, and may have to be restored. */
        if (op->is_changing && unit && systemd_files_keep(op) == -ENOMEM) {
                host_op_end(&op->base, -ENOMEM, "out of memory");
                return;
        }
        if (op->old_text)
                (void)unit_file_parse(op->old_text, op->n_old_bytes, &old_file, NULL);
        op->had_install = has_install(name, old_file);
        systemd_probe_begin(op, load_probed);
}

/* Unloading */

static void on_failure_reset(SystemdOp *op, sd_bus_message *) {
        /* Ignore an error: systemd has already unloaded the unit by itself. */
        systemd_stage_add(op, SYSTEMD_STAGE_DISABLE, load_on_stage);
}

void systemd_unload_begin(SystemdOp *op) {
        SystemdUnit *unit = systemd_op_unit(op);

        if (!unit)
                systemd_unload_end(op);
        else if (unit_name_is_template(host_op_name(&op->base)))
                unload_finish(op);
        else if (streq(unit->base.unit.active, "failed"))
                systemd_op_ask(op, "ResetFailedUnit", on_failure_reset);
        else
                systemd_stage_add(op, SYSTEMD_STAGE_DISABLE, load_on_stage);
}
