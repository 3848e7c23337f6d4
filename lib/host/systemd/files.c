/* SPDX-License-Identifier: Apache-2.0 */

/* Unit files changed by others: files found at startup, and files that someone adds, changes or
 * removes later, as reported by the kernel. The unit's hash follows the file, and the listener is
 * notified and decides what to do. Our own changes result in the hash that the unit already has.
 *
 * Only fleet uses this folder. Anything with a unit name that is neither a file nor a folder, such
 * as a link, is removed. Folders are left alone, because systemd ignores them.
 *
 * systemd keeps the configuration of a unit whose file is gone until the next reload. Then it drops
 * the unit's dependencies and closes its sockets. So a reload waits until all such files are back, and
 * until others have left the folder alone for a moment: `rm -r` removes one file after the other. It
 * waits for FILES_WAIT_US at most, and not again for the same files. The listener cannot load a unit
 * that has an operation in progress, so that file is put back here, from the operation's text.
 */

#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/log.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/files/guard.h"
#include "lib/host/systemd/state.h"

constexpr uint64_t FILES_QUIET_US = 200 * US_PER_MS;
constexpr uint64_t FILES_WAIT_US = 10 * US_PER_S;

/* Computes the file's hash; empty if there is no readable file. Returns 0 or -ENOMEM. */
static int file_hash(HostSystemd *host, const char *name, char ret_hash[UNIT_HASH_BYTES]) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        int r = unit_directory_read(&host->directory, name, &text, &n_bytes);

        ret_hash[0] = '\0';
        if (r == -ELOOP || r == -EINVAL) {
                r = unit_directory_remove(&host->directory, name);
                if (r == 0)
                        log_unit(
                                LOG_NOTICE, name,
                                "Removed %s%s, which is not a file: only fleet's unit files belong there",
                                host->directory.path, name);
        } else if (r == 0)
                unit_text_hash(text, n_bytes, ret_hash);
        return r == -ENOMEM ? r : 0;
}

static void note_foreign_change(HostSystemd *host) {
        host->quiet_at_us = loop_now_us(host->base.loop) + FILES_QUIET_US;
}

static void check_unit(HostSystemd *host, HostEntry *entry) {
        SystemdUnit *unit = container_of(entry, SystemdUnit, base);
        char hash[UNIT_HASH_BYTES];

        if (file_hash(host, entry->unit.name, hash) < 0 || streq(hash, entry->unit.hash))
                return;

        note_foreign_change(host);
        if (streq_optional(unit->own_hash, hash))
                free(TAKE(unit->own_hash));
        else if (!unit->own_hash && entry->unit.hash[0] != '\0')
                unit->own_hash = strdup(entry->unit.hash);
        memcpy(entry->unit.hash, hash, sizeof(hash));
        /* If systemd does not have the unit loaded, it will read the new file: LoadState may change. */
        systemd_refresh_unit(host, unit);
        host_entry_changed(&host->base, entry);
}

/* Adds a unit for a file that did not come through fleet. */
static void add_found_unit(HostSystemd *host, const char *name) {
        char hash[UNIT_HASH_BYTES];
        HostEntry *entry;

        if (file_hash(host, name, hash) < 0 || hash[0] == '\0' ||
            host_entry_add(&host->base, name, &entry) < 0)
                return;

        memcpy(entry->unit.hash, hash, sizeof(hash));
        systemd_refresh_unit(host, container_of(entry, SystemdUnit, base));
        host_entry_changed(&host->base, entry);
}

/* Returns the load or unload that is changing this unit's file, or NULL. Changes by others are checked
 * when that operation ends. Starts and stops do not count: they leave the file alone, and may take
 * arbitrarily long. */
static SystemdOp *file_op(const HostSystemd *host, const char *name) {
        SystemdOp *op = systemd_op_find(host, name);

        return op && (op->base.verb == HOST_VERB_LOAD || op->base.verb == HOST_VERB_UNLOAD) ? op
                                                                                            : NULL;
}

/* Does the unit's file differ from what fleet last wrote? */
static bool file_is_foreign(HostSystemd *host, const char *name, const HostEntry *entry) {
        char hash[UNIT_HASH_BYTES];

        return file_hash(host, name, hash) < 0 || !streq(hash, entry ? entry->unit.hash : "");
}

/* Writes `text` as the unit's file if its hash is `wanted`. Returns whether the file was written. */
static bool put_back(HostSystemd *host, const char *name, const char *text, size_t n_bytes,
                     const char *wanted) {
        char hash[UNIT_HASH_BYTES];

        if (!text)
                return false;
        unit_text_hash(text, n_bytes, hash);
        return streq(hash, wanted) &&
               unit_directory_write(&host->directory, name, text, n_bytes) >= 0;
}

/* Is the unit's file as fleet wrote it? First restores the file, if an operation has its text. */
static bool file_restore(HostSystemd *host, SystemdUnit *unit) {
        const char *name = unit->base.unit.name;
        SystemdOp *op = systemd_op_find(host, name);

        if (op && op->has_foreign_file && file_is_foreign(host, name, &unit->base))
                return op->base.verb == HOST_VERB_LOAD &&
                       put_back(host, name, op->base.text, op->base.n_bytes, unit->base.unit.hash);
        if (op && unit->own_hash && !file_op(host, name) &&
            put_back(host, name, op->old_text, op->n_old_bytes, unit->own_hash)) {
                log_unit(LOG_NOTICE, name,
                         "The file of %s was changed or removed by hand: put it back", name);
                systemd_keep_guard(host, unit);
                memcpy(unit->base.unit.hash, unit->own_hash, UNIT_HASH_BYTES);
                free(TAKE(unit->own_hash));
                host_entry_changed(&host->base, &unit->base);
        }
        return !unit->own_hash;
}

static void check_name(HostSystemd *host, const char *name) {
        HostEntry *entry;
        SystemdOp *op;

        if (!unit_directory_is_unit(name))
                return;

        entry = host_entry_find(&host->base, name);
        op = file_op(host, name);
        if (!op && entry) {
                check_unit(host, entry);
                (void)file_restore(host, container_of(entry, SystemdUnit, base));
        } else if (!op)
                add_found_unit(host, name);
        else if (file_is_foreign(host, name, entry)) {
                op->has_foreign_file = true;
                note_foreign_change(host);
        }
}

static int check_found(const char *name, void *userdata) {
        check_name(userdata, name);
        return 0;
}

void systemd_files_scan(HostSystemd *host) {
        (void)unit_directory_scan(&host->directory, check_found, host);
        FOREACH_IN_MAP (HostEntry, entry, &host->base.units, unit.node)
                check_name(host, entry->unit.name);
}

static void on_change(DirectoryWatch *watch, const char *name);

/* Creates the units directory if it is missing, and watches it (again). */
static int files_watch(HostSystemd *host) {
        int r = unit_directory_create(&host->directory);

        if (r < 0)
                return r;
        host->files.reports_writes = true;
        return directory_watch_start(&host->files, host->base.loop, host->directory.path,
                                     on_change);
}

static void on_change(DirectoryWatch *watch, const char *name) {
        HostSystemd *host = container_of(watch, HostSystemd, files);
        int r;

        if (name) {
                check_name(host, name);
                return;
        }
        /* The folder was removed, or events were lost: create it again and check everything. */
        r = files_watch(host);
        if (r < 0)
                log_line(LOG_WARNING, "Cannot watch %s, where fleet keeps its unit files: %s",
                         host->directory.path, strerror(-r));
        systemd_files_scan(host);
}

/* Delaying a reload until the files that others changed are restored */

int systemd_files_keep(SystemdOp *op) {
        return unit_directory_read(&systemd_of_op(op)->directory, host_op_name(&op->base),
                                   &op->old_text, &op->n_old_bytes);
}

/* Returns how many files are not restored yet. With `gives_up`, later reloads do not wait for them. */
static size_t files_restore(HostSystemd *host, bool gives_up) {
        size_t n_missing = 0;

        FOREACH_IN_MAP (SystemdUnit, unit, &host->base.units, base.unit.node) {
                if (file_restore(host, unit))
                        continue;
                n_missing++;
                if (!gives_up)
                        continue;
                log_unit(
                        LOG_WARNING, unit->base.unit.name,
                        "Reloading systemd although the file of %s, which was changed or removed by hand, is not back; if the unit misbehaves, run: fleetctl restart %s",
                        unit->base.unit.name, unit->base.unit.name);
                free(TAKE(unit->own_hash));
        }
        return n_missing;
}

static void on_reload_timer(LoopTimer *timer) {
        HostSystemd *host = container_of(timer, HostSystemd, reload_timer);

        loop_defer(host->base.loop, &host->flush);
}

bool systemd_files_allow_reload(HostSystemd *host) {
        const uint64_t now_us = loop_now_us(host->base.loop);

        if (host->reload_by_us == 0)
                host->reload_by_us = now_us + FILES_WAIT_US;
        if (now_us >= host->reload_by_us) {
                (void)files_restore(host, true);
                return true;
        }
        if (now_us >= host->quiet_at_us && files_restore(host, false) == 0)
                return true;

        host->reload_timer.fn = on_reload_timer;
        timer_set_in(host->base.loop, &host->reload_timer,
                     now_us < host->quiet_at_us ? host->quiet_at_us - now_us : FILES_QUIET_US);
        return false;
}

void systemd_files_clear(HostSystemd *host) {
        host->reload_by_us = 0;
        timer_clear(&host->reload_timer);
}

/* Adopting the files found at startup */

/* Does the unit have a link? Without one, systemd cannot have loaded it. */
static bool is_linked(const HostSystemd *host, const char *name) {
        char path[PATH_MAX];
        struct stat st;

        (void)snprintf(path, sizeof(path), "%s/%s", host->link_directory, name);
        return lstat(path, &st) >= 0;
}

/* The drop-in that marks a unit as fleet's is gone after `systemctl revert`, and after a boot if the
 * unit's file is not in /run. An Exclusive unit gets it back with its next load. */
static void adopt_isolation(HostSystemd *host, const char *name) {
        const char *directory = host->link_directory;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (!directory || isolation_is_set(directory, name) ||
            (guard_is_bound(directory, name) && !guard_has_drop_in(directory, name)))
                return;
        if (unit_directory_parse(&host->directory, name, &file) >= 0 &&
            isolation_set(directory, name, file) > 0 && is_linked(host, name))
                (void)unit_directory_set_stale(&host->directory, true);
}

static int adopt(const char *name, void *userdata) {
        HostSystemd *host = userdata;
        char hash[UNIT_HASH_BYTES];
        HostEntry *entry;
        int r = file_hash(host, name, hash);

        /* Skip an entry that has a unit's name but cannot be read as a file. */
        if (r < 0 || hash[0] == '\0')
                return r;

        r = host_entry_add(&host->base, name, &entry);
        if (r == 0) {
                memcpy(entry->unit.hash, hash, UNIT_HASH_BYTES);
                adopt_isolation(host, name);
                systemd_outcome_adopt(host, name);
        }
        return r;
}

/* An Exclusive unit may run although its file is gone, and must be stopped before its lock is freed. */
static int adopt_exclusive(const char *name, void *userdata) {
        HostSystemd *host = userdata;
        HostEntry *entry;

        return host_entry_unit(&host->base, name) ? 0 : host_entry_add(&host->base, name, &entry);
}

int systemd_files_adopt(HostSystemd *host) {
        int r = files_watch(host);

        /* Go on without the watch: only changes made by hand will go unnoticed. */
        if (r < 0)
                log_line(
                        LOG_NOTICE,
                        "Cannot watch %s: %s; changes by hand are noticed only at the next start of fleet",
                        host->directory.path, strerror(-r));
        return unit_directory_scan(&host->directory, adopt, host)
                       ?: guard_scan(host->link_directory, adopt_exclusive, host);
}
