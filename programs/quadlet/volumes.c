/* SPDX-License-Identifier: Apache-2.0 */

/* For each VOLUME of an image at whose path nothing is mounted, podman makes a volume without a name,
 * and removes it with the container. A mount above or below that path does not prevent it. */

#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/data.h"
#include "lib/host/files/generated.h"
#include "lib/unit/data/undeclared.h"
#include "programs/quadlet/task.h"

enum { NAMED_MAX = 3, PATH_SHOWN_BYTES = 80 };

/* Does the value have the path as the target of a mount, in any of podman's notations? */
static bool has_target(const char *value, const char *path) {
        for (const char *found = value; (found = strstr(found, path)); found++) {
                const char *end = found + strlen(path);

                end += strspn(end, "/");
                if ((found == value || strchr(":= \t\"'", found[-1])) &&
                    strchr(":, \t\n\"'", *end) && !begins_with(end, ":/"))
                        return true;
        }
        return false;
}

static bool source_covers(const Source *source, const char *path) {
        static const char keys[][12] = { "Volume", "Mount", "Tmpfs", "PodmanArgs" };

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                FOREACH_OPTION_IN_FORCE (option, source->file, source->section, keys[i])
                        if (has_target(option->value, path) ||
                            strstr(option->value, "--volumes-from"))
                                return true;
        return false;
}

/* A container also has the volumes of its pod. */
static bool is_covered(const Task *task, const char *path) {
        for (size_t i = 0; i < task->n_sources; i++)
                if ((i == 0 || task->sources[i].kind == QUADLET_POD) &&
                    source_covers(&task->sources[i], path))
                        return true;
        return false;
}

int volumes_describe(const Task *task, char *paths, Buf *out) {
        _cleanup_(buf_done) Buf lines = buf_make(UNIT_FILE_MAX_BYTES);
        const Source *unit = task->sources;
        size_t n_named = 0;
        char *path;
        int r = 0;

        if (unit->kind != QUADLET_CONTAINER || unit_data_is_disposable(unit->file))
                return 0;
        while (r == 0 && n_named < NAMED_MAX && (path = strsep(&paths, "\n"))) {
                char line[VOLUME_LINE_BYTES];

                for (size_t n = strlen(path); n > 1 && path[n - 1] == '/'; n--)
                        path[n - 1] = '\0';
                if (*path != '/' || is_covered(task, path))
                        continue;
                text_mask(path);
                r = buf_printf(out, "%s VOLUME %.*s", n_named == 0 ? "its image has" : " and",
                               PATH_SHOWN_BYTES, path);
                if (r == 0)
                        r = buf_printf(&lines, "%s%s", n_named == 0 ? "" : " and ",
                                       undeclared_volume_line(unit->name, path, line));
                n_named++;
        }
        if (r < 0 || n_named == 0)
                return r;
        return buf_printf(
                out,
                ", which each restart deletes: add %s to [Container], or Data=disposable to [X-Fleet]. That restarts it, so first save what is there with podman cp",
                lines.data);
}

int volumes_report(const Task *task, char *paths) {
        _cleanup_(buf_done) Buf text = buf_make(UNIT_FILE_MAX_BYTES);
        char path[PATH_MAX];
        QuadletName room;
        int r = paths ? volumes_describe(task, paths, &text) : 0;

        if (r == 0)
                r = data_file_set(task_join(task->quadlet_directory, "..", "data", path),
                                  quadlet_service(task->name, &room), data_file_image,
                                  text.n_bytes > 0 ? text.data : NULL);
        return r
                       ?: file_write(task_join(task->quadlet_directory, task->name,
                                               generated_inspected, path),
                                     "", 0, 0600);
}
