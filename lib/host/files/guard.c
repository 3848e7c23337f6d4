/* SPDX-License-Identifier: Apache-2.0 */

/* The files of the guard. fleet adds to a unit with a drop-in, so the unit's own file stays byte
 * for byte as its author wrote it. The drop-in also fixes how the unit is stopped. Every machine
 * must be able to tell from the unit file how long a stop may take (lib/unit/options/exclusive.h), so
 * that time cannot depend on the defaults or drop-ins of this machine. */

#include "lib/host/files/guard.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/host/files/drop-in.h"
#include "lib/host/files/unit-directory.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/requirements.h"

static const char drop_in_name[] = "50-fleet-exclusive.conf";

/* systemd applies drop-ins in the order of their names, so a link with this name makes fleet's
 * drop-in override the machine's own. The drop-in itself keeps its old name, because an older
 * fleetd changes and removes it by that name. */
static const char last_name[] = "~fleet-exclusive.conf";

/* `<link_directory>/<this>.d/` has a file for each Exclusive unit, with its stop time in seconds. By
 * these, fleet-guard-unbound knows a unit whose file or drop-in somebody has deleted. systemd ignores
 * them. They are no links, since `systemctl disable` removes those. */
static const char list_name[] = "fleet-exclusive";

/* Overwrites the spare file with `text`, and swaps it with `path`. The spare is not truncated, since
 * guard_read() reads only the first line. */
static bool exchange(const char *path, const char *spare, const char *text) {
        _cleanup_(fd_closep) const int fd = open(spare, O_WRONLY | O_CLOEXEC | O_NOFOLLOW);

        return fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text) &&
               renameat2(AT_FDCWD, spare, AT_FDCWD, path, RENAME_EXCHANGE) == 0;
}

int guard_write(const char *path, uint64_t until_us) {
        char text[32], spare[PATH_MAX];
        int r = path_format(spare, "%s.spare", path);

        if (r < 0)
                return r;
        (void)snprintf(text, sizeof(text), "%" PRIu64 "\n", until_us);
        if (exchange(path, spare, text))
                return 0;

        r = file_write(path, text, strlen(text), 0644);
        if (r == 0)
                (void)file_write(spare, text, strlen(text), 0644);
        return r;
}

int guard_read(const char *path, uint64_t *ret_until_us) {
        char text[32] = "", end;
        _cleanup_(fd_closep) const int fd = open(path, O_RDONLY | O_CLOEXEC);

        if (fd < 0 || read(fd, text, sizeof(text) - 1) < 0)
                return -errno;
        return sscanf(text, "%" SCNu64 "%c", ret_until_us, &end) == 2 && end == '\n' ? 0 : -EBADMSG;
}

/* By default a socket or path is ordered before basic.target, and the guard after it. In a shutdown
 * that is a cycle: the unit's stop waits for fleetd's, and fleetd waits to release the unit's lock. */
static const char *ordering_of(const char *name) {
        return STREQ_ANY(strrchr(name, '.'), ".socket", ".path")
                       ? "DefaultDependencies=no\nConflicts=shutdown.target\nBefore=shutdown.target\n"
                       : "";
}

/* Lets the stop succeed: systemd treats fleetd's stop as manual, and cancels a job that times out. */
static const char stop_job[] = "RefuseManualStop=no\n"
                               "JobTimeoutSec=infinity\nJobRunningTimeoutSec=infinity\n";

/* Appends settings that make a stop kill every process. FinalKillSignal=SIGQUIT could be survived, and
 * with PAMName=, pam_systemd would move the processes to a session's scope, which a stop does not kill.
 */
static int print_stop(const UnitFile *file, const char *section, Buf *out) {
        const char *mode = unit_file_get_last(file, section, "KillMode");
        const char *timeout_key = streq(section, "Service") ? "TimeoutStopSec" : "TimeoutSec";
        const char *timeout = unit_file_get_last(file, section, timeout_key);
        int r;

        if (!unit_file_has_section(file, section))
                return 0;
        r = buf_printf(out,
                       "\n[%s]\nKillMode=%s\nSendSIGKILL=yes\nFinalKillSignal=SIGKILL\nPAMName=\n",
                       section, streq_optional(mode, "mixed") ? mode : "control-group");
        if (r == 0)
                r = timeout ? buf_printf(out, "%s=%s\n", timeout_key, timeout)
                            : buf_printf(out, "%s=%d\n", timeout_key, EXCLUSIVE_STOP_DEFAULT_S);
        if (r < 0 || !streq(section, "Service"))
                return r;
        return buf_printf(out, "TimeoutAbortSec=%s\nTimeoutStopFailureMode=%s\n",
                          unit_file_get_last(file, section, "TimeoutAbortSec") ?: "",
                          unit_file_get_last(file, section, "TimeoutStopFailureMode")
                                  ?: "terminate");
}

static int write_drop_in(const char *link_directory, const char *name, const UnitFile *file) {
        _cleanup_(buf_done) Buf text = buf_make((size_t)2 * UNIT_FILE_MAX_BYTES);
        char path[PATH_MAX];
        int r = buf_printf(&text,
                           "# Written by fleet: the unit is Exclusive (fleet.unit(5)).\n"
                           "[Unit]\nBindsTo=" GUARD_SERVICE "\nAfter=" GUARD_SERVICE "\n%s%s",
                           stop_job, ordering_of(name));

        r = r ?: print_stop(file, "Service", &text);
        r = r ?: print_stop(file, "Socket", &text);
        r = r ?: drop_in_locate(link_directory, name, last_name, path);
        if (r < 0 || file_has_text(path, text.data))
                return r;
        r = drop_in_set(link_directory, name, drop_in_name, text.data);
        r = r ?: drop_in_link(link_directory, name, last_name, drop_in_name);
        return r < 0 ? r : 1;
}

/* See units/exclusive.conf. A user's manager has no such folder, and the unit can run without it. */
static void set_spare_drop_in(const char *link_directory, const char *name, bool is_wanted) {
        char folder[PATH_MAX];

        if (!link_directory || path_format(folder, "%s.attached", link_directory) < 0 ||
            access(folder, F_OK) < 0)
                return;
        if (is_wanted)
                (void)drop_in_link(folder, name, last_name, FLEET_EXCLUSIVE_CONF);
        else
                (void)drop_in_remove(folder, name, last_name);
}

static int add_to_list(const char *link_directory, const char *name, const UnitFile *file) {
        uint32_t stop_s;
        char text[16], path[PATH_MAX];

        if (exclusive_stop_time(file, &stop_s, &(Diag){ 0 }) < 0)
                stop_s = EXCLUSIVE_STOP_MAX_S;
        (void)snprintf(text, sizeof(text), "%" PRIu32 "\n", stop_s);
        if (drop_in_locate(link_directory, list_name, name, path) == 0 && file_has_text(path, text))
                return 0;
        return drop_in_write(link_directory, list_name, name, text);
}

int guard_bind(const char *link_directory, const char *name, const UnitFile *file) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r = file ? requirements_new(&requirements, file, name) : 0;

        if (r < 0)
                return r;
        set_spare_drop_in(link_directory, name, requirements && requirements->exclusive);
        if (requirements && requirements->exclusive)
                return add_to_list(link_directory, name, file)
                               ?: write_drop_in(link_directory, name, file);
        r = drop_in_set(link_directory, name, last_name, NULL);
        r = r ?: drop_in_set(link_directory, name, drop_in_name, NULL);
        return r ?: drop_in_set(link_directory, list_name, name, NULL);
}

bool guard_has_drop_in(const char *link_directory, const char *name) {
        return drop_in_exists(link_directory, name, drop_in_name);
}

bool guard_is_bound(const char *link_directory, const char *name) {
        return guard_has_drop_in(link_directory, name) ||
               drop_in_exists(link_directory, list_name, name);
}

int guard_scan(const char *link_directory, int (*fn)(const char *name, void *userdata),
               void *userdata) {
        _cleanup_(directory_closep) DIR *folder = NULL;
        char path[PATH_MAX];
        int r = 0;

        if (drop_in_locate(link_directory, list_name, "", path) == 0)
                folder = opendir(path);
        for (const struct dirent *entry; r == 0 && folder && (entry = readdir(folder));)
                if (unit_directory_is_unit(entry->d_name))
                        r = fn(entry->d_name, userdata);
        return r;
}
