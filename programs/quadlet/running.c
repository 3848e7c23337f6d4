/* SPDX-License-Identifier: Apache-2.0 */

/* Saves the volumes without a name that a running container has: one that 2.4.0 has started, or whose
 * image has changed behind fleet's back. podman cannot rename a volume, and deletes these when the
 * container ends. So their folder is moved into a named volume. The container's mount follows it, and a
 * symbolic link stays behind for podman to use and to delete. */

#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/generated.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/data/undeclared.h"
#include "lib/unit/sandbox.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

enum { UNNAMED_DIGITS = 64 };

int running_hand_over(const char *from, const char *to) {
        char aside[PATH_MAX];
        struct stat info;

        if (lstat(from, &info) < 0)
                return -errno;
        if (S_ISLNK(info.st_mode))
                return 0;
        /* What an earlier container has left in the named volume is older, and is set aside. */
        (void)path_format(aside, "%s.%lld", to, (long long)info.st_mtime);
        if (remove(to) < 0 && errno != ENOENT && rename(to, aside) < 0)
                return -errno;
        if (symlink(to, to) < 0)
                return -errno;
        if (renameat2(AT_FDCWD, from, AT_FDCWD, to, RENAME_EXCHANGE) == 0)
                return 0;

        const int r = -errno;

        (void)unlink(to);
        (void)mkdir(to, 0755);
        return r;
}

static int ask_podman(const char *const *argv, Buf *out) {
        const int r = podman_run(argv, STDOUT_FILENO, out);

        return r > 0 ? -EIO : r;
}

static int save_volume(const char *from, const char *name) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES),
                                folder = buf_make(PATH_MAX);
        int r = ask_podman((const char *[]){ "podman", "volume", "create", "--ignore", name, NULL },
                           &said);

        r = r
                    ?: ask_podman((const char *[]){ "podman", "volume", "inspect",
                                                    "--format={{.Mountpoint}}", name, NULL },
                                  &folder);
        return r ?: running_hand_over(from, text_trim(folder.data));
}

/* Such a volume of a pod or of another container is theirs. */
static bool is_unnamed(const Task *task, const char *loaded, const char *volume, const char *path) {
        for (size_t i = 1; i < task->n_sources; i++)
                if (task->sources[i].kind == QUADLET_POD && strstr(task->sources[i].text, path))
                        return false;
        return strlen(volume) == UNNAMED_DIGITS &&
               strspn(volume, "0123456789abcdef") == UNNAMED_DIGITS && !strstr(loaded, volume) &&
               !strstr(loaded, "--volumes-from");
}

/* `line` is "VOLUME|FOLDER|PATH". */
static int adopt_mount(const Task *task, const char *loaded, char *line, StrList *volumes,
                       Diag *diag) {
        const char *volume = strsep(&line, "|"), *folder = strsep(&line, "|");
        _cleanup_(freep) char *name = NULL;
        char path[PATH_MAX];
        int r;

        if (!line || !image_volume_path(line, path) || !is_unnamed(task, loaded, volume, path))
                return 0;
        name = image_volume_name_in(task->sources->file, task->sources->name, path);
        r = name ? save_volume(folder, name) : -ENOMEM;
        if (r < 0)
                return diag_set(
                        diag, r,
                        "a restart would delete its data in %s, which cannot be moved from %s to the volume %s: %s",
                        path, folder, name, strerror(-r));
        return strlist_addf(volumes, "%s:%s", name, path);
}

static int describe_container(const char *service, Buf *out) {
        static const char format[] =
                "--format={{println .Image}}{{range .Mounts}}{{.Name}}|{{.Source}}|{{println .Destination}}{{end}}";
        _cleanup_(buf_done) Buf ids = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        char filter[PATH_MAX];
        int r = path_format(filter, "--filter=label=PODMAN_SYSTEMD_UNIT=%s", service);

        r = r ?: ask_podman((const char *[]){ "podman", "ps", "--quiet", filter, NULL }, &ids);
        if (r < 0 || ids.n_bytes == 0)
                return r;
        ids.data[strcspn(ids.data, "\n")] = '\0';
        return ask_podman(
                (const char *[]){ "podman", "container", "inspect", format, ids.data, NULL }, out);
}

void running_done(Running *running) {
        strlist_done(&running->kept);
        strlist_done(&running->saved);
}

int running_adopt(const Task *task, Running *ret_running, Diag *diag) {
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        const Source *unit = task->sources;
        _cleanup_(freep) char *loaded = NULL;
        char path[PATH_MAX], *rest, *line;
        int r = file_read(task_join(task->units_directory, ".", unit->service.text, path),
                          UNIT_FILE_MAX_BYTES, &loaded, NULL);

        if (r < 0 || !generated_is_of(loaded, unit->name) || !sandbox_runs_as_root(unit->file))
                return r == -ENOENT ? 0 : r;
        ret_running->is_loaded = true;
        r = generated_list(loaded, generated_volume, &ret_running->kept);
        if (r < 0 || generated_says(loaded, generated_pin) ||
            (unit_data_is_disposable(unit->file) && generated_says(loaded, generated_examined)))
                return r;
        r = describe_container(unit->service.text, &said);
        if (r < 0)
                return diag_set(diag, r, "podman cannot say which volumes its container has");

        rest = said.n_bytes > 0 ? said.data : NULL;
        if ((line = strsep(&rest, "\n")))
                (void)snprintf(ret_running->image, IMAGE_HASH_BYTES, "%s", line);
        while (r == 0 && !unit_data_is_disposable(unit->file) && (line = strsep(&rest, "\n")))
                r = adopt_mount(task, loaded, line, &ret_running->saved, diag);
        return r;
}
