/* SPDX-License-Identifier: Apache-2.0 */

/* There are no reference counts: the loaded and the prepared services of the machine's units list what
 * they use. So each run also removes what a crash or a power cut has left. Volumes and images are never
 * removed. */

#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/host/files/generated.h"
#include "lib/unit/options/attached.h"
#include "machine/podman.h"
#include "programs/quadlet/span.h"

static int list_folder(const char *path, const char *prefix, StrList *ret_names) {
        _cleanup_(directory_closep) DIR *stream = opendir(path);
        const struct dirent *item;
        int r = 0;

        if (!stream)
                return errno == ENOENT ? 0 : -errno;
        while (r == 0 && (item = readdir(stream)))
                if (begins_with(item->d_name, prefix) && item->d_type != DT_LNK &&
                    unit_name_check(item->d_name, NULL) == 0)
                        r = strlist_add(ret_names, item->d_name);
        return r;
}

static int read_uses(const char *path, StrList *used) {
        _cleanup_(freep) char *text = NULL;
        int r = file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL);

        for (char *rest = text, *line; r == 0 && (line = strsep(&rest, "\n"));)
                if (begins_with(line, task_uses))
                        r = strlist_add(used, line + strlen(task_uses));
        return r == -ENOENT ? 0 : r;
}

int task_list_uses(const Task *task, const char *unit, StrList *used) {
        char path[PATH_MAX];
        QuadletName room;

        return read_uses(task_join(task->quadlet_directory, unit, generated_service, path), used)
                       ?: read_uses(task_join(task->units_directory, ".",
                                              quadlet_service(unit, &room), path),
                                    used);
}

static int list_used(const Task *task, StrList *ret_used) {
        _cleanup_(strlist_done) StrList units = { 0 };
        int r = list_folder(task->quadlet_directory, NULL, &units);

        for (size_t i = 0; r == 0 && i < units.n_items; i++)
                r = task_list_uses(task, units.items[i], ret_used);
        return r;
}

/* The program's error output goes to the journal. */
static bool succeeds(const char *const *argv) {
        _cleanup_(buf_done) Buf output = buf_make(PODMAN_OUTPUT_MAX_BYTES);

        return podman_run(argv, STDOUT_FILENO, &output) == 0;
}

static bool remove_service(const Task *task, const char *name) {
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];

        return file_read(task_join(task->link_directory, ".", name, path), UNIT_FILE_MAX_BYTES,
                         &text, NULL) == 0 &&
               generated_is_of(text, NULL) &&
               succeeds((const char *[]){ "systemctl", task->manager, "stop", name, NULL }) &&
               unlink(path) == 0;
}

/* podman refuses to remove a network that some other container has joined, so failures are ignored. */
static int remove_networks(const StrList *used) {
        _cleanup_(buf_done) Buf lines = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        char format[128];
        int r;

        (void)snprintf(format, sizeof(format),
                       "--format={{.Name}} {{index .Network.Labels \"%s\"}}", task_label);
        r = podman_run((const char *[]){ "podman", "network", "ls", format, NULL }, STDOUT_FILENO,
                       &lines);
        for (char *rest = lines.data, *unit; r == 0 && (unit = strsep(&rest, "\n"));) {
                const char *network = strsep(&unit, " ");

                if (unit && quadlet_kind(unit) == QUADLET_NETWORK && !strlist_has(used, unit))
                        (void)succeeds(
                                (const char *[]){ "podman", "network", "rm", network, NULL });
        }
        return r > 0 ? -EIO : r;
}

/* Removes the unit's attached files, since fleetd cannot empty a directory that a container has given
 * to another user. Files named by a hash stay: they belong to another unit with the same service, which
 * is about to be loaded. */
static void remove_files(const Task *task) {
        char folder[PATH_MAX], path[PATH_MAX];
        QuadletName room;
        const char *service = quadlet_service(task->name, &room);
        const struct dirent *item;
        _cleanup_(directory_closep) DIR *stream = NULL;

        if (access(task_join(task->units_directory, ".", service, path), F_OK) == 0 ||
            !(stream = opendir(task_join(task->files_directory, service, "", folder))))
                return;
        while ((item = readdir(stream)))
                if (attached_name_is_valid(item->d_name, strcspn(item->d_name, "~")))
                        (void)file_remove_tree(task_join(folder, ".", item->d_name, path));
        (void)rmdir(folder);
}

int task_tidy(const Task *task, bool is_thorough) {
        _cleanup_(strlist_done) StrList used = { 0 }, services = { 0 };
        int r = list_used(task, &used);

        if (is_thorough)
                remove_files(task);
        if (r == 0 && streq(task->manager, "--system"))
                spans_leave(&used);
        if (r == 0)
                r = list_folder(task->link_directory, task_service_prefix, &services);
        for (size_t i = 0; r == 0 && i < services.n_items; i++)
                if (!strlist_has(&used, services.items[i]))
                        is_thorough |= remove_service(task, services.items[i]);
        return r == 0 && is_thorough ? remove_networks(&used) : r;
}
