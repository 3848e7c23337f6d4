/* SPDX-License-Identifier: Apache-2.0 */

/* What is there under a unit's name before a load, and is it still current afterwards?
 *
 * The files come first: an operator's file that takes precedence over ours, or that our link would
 * replace, a mask, and aliases. Then GetUnit, which loads nothing, says whether systemd has the name
 * loaded. If not, the load continues, unless the machine has a file that may be enabled.
 *
 * A unit that systemd has loaded although fleet has no file for it is one of these:
 *
 *   - another unit of fleet mentions it, so it is "not-found", or systemd kept it after an unload;
 *   - a slice that came into being because units of fleet name it in Slice=;
 *   - the machine's own, whatever made it: a file, a generator (/etc/fstab, Quadlet), an instance of
 *     a template, systemd-run, mount(8). fleet does not replace one that runs, is enabled, or that
 *     a running unit of the machine starts, such as its timer, directly or not. Any other is
 *     replaced.
 */

#include <assert.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/systemd/steps.h"
#include "lib/unit/unit-name.h"

/* Files of an operator here take precedence over runtime links (systemd.unit(5)). */
static const char administrator_directory[] = "/etc/systemd/system";

/* A loaded unit without a file of fleet. The strings belong to systemd's reply. */
typedef struct FoundUnit {
        const char *load;       /* LoadState */
        const char *active;     /* ActiveState */
        const char *path;       /* FragmentPath; "" = it has no file */
        const char *source;     /* SourcePath: what a generator made it from, or "" */
        const char *file_state; /* UnitFileState */
} FoundUnit;

/* Files and aliases that prevent a load */

static bool folder_has(const char *folder, const char *name) {
        char path[PATH_MAX];

        return path_format(path, "%s/%s", folder, name) == 0 && access(path, F_OK) >= 0;
}

/* Where packages and generators put units. A runtime link takes precedence over these. */
static const char *const package_folders[] = { "/usr/local/lib/systemd/system",
                                               "/usr/lib/systemd/system", "/lib/systemd/system" };
static const char *const generator_folders[] = { "/run/systemd/generator",
                                                 "/run/systemd/generator.late" };

static const char *find_in(const char *const *folders, size_t n_folders, const char *name) {
        for (size_t i = 0; i < n_folders; i++)
                if (folder_has(folders[i], name))
                        return folders[i];
        return NULL;
}

/* Does the machine have a file for the unit, or for its template, that may be enabled? */
static bool may_be_enabled(const HostSystemd *host, const char *name) {
        _cleanup_(freep) char *template = NULL;

        if (host->use_user_manager || host->is_given)
                return false;
        if (find_in(package_folders, ELEMENTSOF(package_folders), name))
                return true;
        return unit_name_is_instance(name) && unit_name_template(name, &template) >= 0 &&
               (folder_has(administrator_directory, template) ||
                find_in(package_folders, ELEMENTSOF(package_folders), template));
}

/* Returns the folder of an operator's file that would override our link, or of a template that our link
 * would hide; or NULL. Templates are looked for on disk because systemd cannot be asked about them, and
 * the machine may need its own template at any time. */
static const char *find_own_file(const HostSystemd *host, const char *name) {
        if (host->use_user_manager || host->is_given)
                return NULL;
        if (folder_has(administrator_directory, name))
                return administrator_directory;
        if (!unit_name_is_template(name))
                return NULL;
        return find_in(package_folders, ELEMENTSOF(package_folders), name)
                       ?: find_in(generator_folders, ELEMENTSOF(generator_folders), name);
}

/* Does a load in progress give its unit this alias? */
static bool alias_is_pending(SystemdOp *op, const char *name) {
        FOREACH_IN_LIST (const SystemdOp, other, &systemd_of_op(op)->alias_loads, alias_node)
                if (other->base.queue && strlist_has(&other->aliases, name))
                        return true;
        return false;
}

/* Is the alias the name of another unit? Sharing an alias is allowed, since a new unit is loaded while
 * the unit that it replaces is still here. */
static bool alias_is_taken(SystemdOp *op, const char *alias) {
        const HostSystemd *host = systemd_of_op(op);
        const HostOp *other = host_op_find(&host->base, alias);

        if (streq(alias, host_op_name(&op->base)))
                return false;
        return host_entry_find(&host->base, alias) || (other && other->verb == HOST_VERB_LOAD);
}

static bool name_is_alias(SystemdOp *op) {
        const HostSystemd *host = systemd_of_op(op);
        const char *name = host_op_name(&op->base);
        _cleanup_(freep) char *owner = NULL;

        if (systemd_op_unit(op))
                return false;
        owner = links_resolve_alias(host->link_directory, name);
        return (owner && host_entry_find(&host->base, owner)) || alias_is_pending(op, name);
}

/* A unit and an alias of the same name would share one link. The later one would replace the link, and
 * systemd could no longer stop the earlier one. So the later one is refused. */
static int admit_aliases(SystemdOp *op, const UnitFile *file, Diag *why) {
        const char *name = host_op_name(&op->base);
        int r;

        if (name_is_alias(op))
                return diag_set(
                        why, HOST_E_TAKEN,
                        "another unit has the name %s on this machine, by Alias= or ServiceName=: rename one of them",
                        name);
        r = op->has_install ? links_list_aliases(file, name, &op->aliases) : 0;
        if (r < 0)
                return diag_set(why, r, "out of memory");

        for (size_t i = 0; i < op->aliases.n_items; i++)
                if (alias_is_taken(op, op->aliases.items[i]))
                        return diag_set(
                                why, HOST_E_TAKEN,
                                "another unit has the name %s on this machine: choose a different Alias= or ServiceName=",
                                op->aliases.items[i]);
        if (op->aliases.n_items > 0)
                list_append(&systemd_of_op(op)->alias_loads, &op->alias_node);
        return 0;
}

int systemd_probe_admit(SystemdOp *op, const UnitFile *file, Diag *why) {
        const HostSystemd *host = systemd_of_op(op);
        const char *name = host_op_name(&op->base);
        const char *folder = find_own_file(host, name);
        char path[PATH_MAX], target[sizeof("/dev/null")];
        ssize_t n_target;
        int r;

        if (folder)
                return diag_set(
                        why, HOST_E_TAKEN,
                        "%s/%s of this machine takes precedence: remove it, or rename the unit",
                        folder, name);
        r = admit_aliases(op, file, why);
        if (r != 0 || !host->link_directory)
                return r;

        (void)snprintf(path, sizeof(path), "%s/%s", host->link_directory, name);
        n_target = readlink(path, target, sizeof(target));
        if (n_target < 0 && errno == EINVAL && !host_entry_unit(&host->base, name))
                return diag_set(
                        why, HOST_E_TAKEN,
                        "this machine has a unit of its own of this name, %s: remove it, or rename the unit",
                        path);
        if (n_target == sizeof(target) - 1 && memcmp(target, "/dev/null", (size_t)n_target) == 0)
                return diag_set(
                        why, HOST_E_LOAD,
                        "it is masked on this machine; systemctl unmask --runtime %s undoes that",
                        name);
        return 0;
}

/* Did systemd load the unit from a link of fleet? The link may be gone after an unload, or point into
 * an earlier units_directory. */
static bool file_is_fleets(const HostSystemd *host, const char *name, const char *path) {
        char target[PATH_MAX];

        if (begins_with(path, host->directory.path))
                return true;
        if (!host->link_directory)
                return false;
        if (isolation_is_set(host->link_directory, name))
                return true;
        if (!begins_with(path, host->link_directory))
                return false;

        if (!file_read_link(AT_FDCWD, path, target))
                return errno == ENOENT;
        return begins_with(target, host->directory.path);
}

/* The machine's own units */

static void probe_end(SystemdOp *op) {
        systemd_op_stop_probing(op);
        op->then(op);
}

static void refuse(SystemdOp *op, const char *where) {
        systemd_op_abandon(op);
        host_op_end(
                &op->base, HOST_E_TAKEN,
                "this machine runs a unit of its own of this name (%s): rename the unit, or stop and disable the machine's and run 'fleetctl start'",
                where);
}

/* Fails the load because the unit's owner is unknown. `error` is NULL if the answer was unreadable. */
static void give_up(SystemdOp *op, const sd_bus_error *error) {
        if (error) {
                systemd_op_end_by_error(op,
                                        systemd_error_is_lack(error) ? HOST_E_LACK : HOST_E_LOAD,
                                        "cannot check whose unit this is", error);
                return;
        }
        systemd_op_abandon(op);
        host_op_end(&op->base, HOST_E_LACK, "cannot read systemd's answer");
}

/* That includes an instance which systemd has made of fleet's template, as for a connection. */
static bool unit_is_fleets(const HostSystemd *host, const char *name) {
        _cleanup_(freep) char *template = NULL;

        return host_entry_unit(&host->base, name) ||
               (unit_name_is_instance(name) && unit_name_template(name, &template) >= 0 &&
                host_entry_unit(&host->base, template));
}

/* Does a process in this control group, below a slice, belong to a unit of fleet? The unit is the
 * first part of the path that is not a slice. */
static bool process_is_fleets(const HostSystemd *host, const char *group) {
        while (*group) {
                char name[UNIT_NAME_MAX_BYTES + 1];
                size_t n;

                group += strspn(group, "/");
                n = strcspn(group, "/");
                if (n >= sizeof(name))
                        return false;
                memcpy(name, group, n);
                name[n] = '\0';
                group += n;
                if (n < sizeof(".slice") || !streq(name + n - strlen(".slice"), ".slice"))
                        /* systemd puts '_' before names that the kernel uses itself. */
                        return unit_is_fleets(host, name[0] == '_' ? name + 1 : name);
        }
        return false;
}

static void on_processes(SystemdOp *op, sd_bus_message *reply) {
        const char *group;
        bool is_fleets = true;
        int r;

        r = sd_bus_message_is_method_error(reply, NULL)
                    ? -EIO
                    : sd_bus_message_enter_container(reply, 'a', "(sus)");
        while (r > 0 && is_fleets &&
               (r = sd_bus_message_read(reply, "(sus)", &group, NULL, NULL)) > 0)
                is_fleets = process_is_fleets(systemd_of_op(op), group);

        if (r < 0)
                give_up(op, sd_bus_message_get_error(reply));
        else if (!is_fleets)
                refuse(op, "a slice with services of the machine");
        else
                probe_end(op);
}

/* Does the machine run or enable the unit? "generated" units cannot be enabled, but systemd has one
 * loaded only if something wants it. */
static bool found_is_used(const FoundUnit *found) {
        if (STREQ_ANY(found->file_state, "enabled", "enabled-runtime", "generated"))
                return true;
        return !streq(found->active, "inactive") && !streq(found->active, "failed");
}

static int compose_starter(SystemdOp *op, sd_bus_message **ret_call) {
        return systemd_unit_call(systemd_of_op(op), ret_call, op->starters.items[op->i_starter],
                                 systemd_unit_interface, NULL);
}

/* Adds the machine's units that start the one with these properties. An old systemd lacks some of the
 * keys. Returns 0 or -ENOMEM. */
static int add_starters(SystemdOp *op, sd_bus_message *properties) {
        static const char *const keys[] = { "TriggeredBy", "WantedBy",    "RequiredBy", "BoundBy",
                                            "UpheldBy",    "OnFailureOf", "OnSuccessOf" };
        const char *name;

        for (size_t i = 0; i < ELEMENTSOF(keys); i++) {
                if (systemd_find_property(properties, keys[i], "as") <= 0 ||
                    sd_bus_message_enter_container(properties, 'a', "s") <= 0)
                        continue;
                while (sd_bus_message_read_basic(properties, 's', &name) > 0)
                        if (!unit_is_fleets(systemd_of_op(op), name) &&
                            !streq(name, host_op_name(&op->base)) &&
                            strlist_add_once(&op->starters, name) < 0)
                                return -ENOMEM;
        }
        return 0;
}

/* Asks about the next starter. One that is down may be loaded only because some unit mentions it, so it
 * counts only through its own starters. */
static void check_starters(SystemdOp *op, sd_bus_message *properties, SystemdOnReply on_next) {
        if (add_starters(op, properties) < 0) {
                systemd_op_abandon(op);
                host_op_end(&op->base, -ENOMEM, "out of memory");
        } else if (op->i_starter < op->starters.n_items)
                systemd_op_call(op, compose_starter, on_next);
        else
                probe_end(op);
}

static void on_starter(SystemdOp *op, sd_bus_message *reply) {
        char where[UNIT_NAME_MAX_BYTES + sizeof(" starts it")];
        const char *name = op->starters.items[op->i_starter++], *active = "";
        const SystemdProperty wanted[] = { { "ActiveState", "s", &active } };

        if (systemd_read_properties(reply, wanted, ELEMENTSOF(wanted)) < 0) {
                give_up(op, sd_bus_message_get_error(reply));
                return;
        }
        if (systemd_read_job(reply) == 0 && STREQ_ANY(active, "inactive", "failed")) {
                check_starters(op, reply, on_starter);
                return;
        }
        (void)snprintf(where, sizeof(where), "%s starts it", name);
        refuse(op, where);
}

static void decide(SystemdOp *op, const FoundUnit *found, sd_bus_message *properties) {
        const char *name = host_op_name(&op->base);
        bool has_file = found->path[0] != '\0';

        op->needs_reload = !streq(found->load, "not-found");
        /* A unit whose file was removed is not the machine's any more, even if it still runs. */
        if ((!has_file && !found_is_used(found)) || streq(found->load, "not-found") ||
            file_is_fleets(systemd_of_op(op), name, found->path))
                probe_end(op);
        else if (!found_is_used(found))
                check_starters(op, properties, on_starter);
        else if (!has_file && streq_optional(strrchr(name, '.'), ".slice"))
                systemd_op_ask(op, "GetUnitProcesses", on_processes);
        else if (!has_file)
                refuse(op, "it has no file");
        else
                refuse(op, found->source[0] != '\0' ? found->source : found->path);
}

static void on_found(SystemdOp *op, sd_bus_message *reply) {
        FoundUnit found = { "", "", "", "", "" };
        const SystemdProperty wanted[] = {
                { "LoadState", "s", &found.load },           { "ActiveState", "s", &found.active },
                { "FragmentPath", "s", &found.path },        { "SourcePath", "s", &found.source },
                { "UnitFileState", "s", &found.file_state },
        };

        if (systemd_read_properties(reply, wanted, ELEMENTSOF(wanted)) < 0)
                give_up(op, sd_bus_message_get_error(reply));
        else
                decide(op, &found, reply);
}

/* Is the name loaded? */

static void on_load_state(SystemdOp *op, sd_bus_message *reply) {
        const char *load = "";

        (void)systemd_read_value(reply, "s", &load);
        op->needs_reload = !streq(load, "not-found");
        probe_end(op);
}

static void on_unit_got(SystemdOp *op, sd_bus_message *reply) {
        const sd_bus_error *error = sd_bus_message_get_error(reply);
        SystemdUnit *unit = systemd_op_unit(op);
        const bool is_unloaded = sd_bus_error_has_name(error,
                                                       "org.freedesktop.systemd1.NoSuchUnit");

        op->was_known = !error;
        if (systemd_error_is_timeout(error))
                systemd_op_end_by_error(op, HOST_E_LOAD, "cannot load the unit", error);
        else if (is_unloaded &&
                 (unit || !may_be_enabled(systemd_of_op(op), host_op_name(&op->base)))) {
                /* systemd does not have the unit, and will read the file on its next use. After any
                 * other error, we cannot tell whether it has the unit. */
                op->needs_reload = false;
                if (unit)
                        unit->changed_at = 0;
                probe_end(op);
        } else if (unit)
                systemd_op_get(op, systemd_unit_interface, "LoadState", on_load_state);
        else
                systemd_op_get(op, systemd_unit_interface, NULL, on_found);
}

void systemd_probe_begin(SystemdOp *op, SystemdThen then) {
        assert(op->base.verb == HOST_VERB_LOAD && !op->is_probing);

        op->then = then;
        /* Always reload for a template: instances may be loaded, even from an older file. */
        if (unit_name_is_template(host_op_name(&op->base))) {
                op->needs_reload = true;
                probe_end(op);
                return;
        }
        op->is_probing = true;
        systemd_of_op(op)->n_probing++;
        systemd_op_ask(op, "GetUnit", on_unit_got);
}

/* Makes sure that systemd has the present file of a unit loaded.
 *
 * A unit that systemd did not have loaded when its file was replaced needs no reload, unless systemd
 * loaded the old file just before, for another unit that refers to it. And a load can end between
 * writing the file and the reload. In both cases, systemd is asked whether the loaded unit is older
 * than its file (NeedDaemonReload). If it does not have the unit loaded, it reads the file in order
 * to answer.
 */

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
