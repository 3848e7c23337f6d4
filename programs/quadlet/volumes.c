/* SPDX-License-Identifier: Apache-2.0 */

/* For each VOLUME of an image at whose path nothing is mounted, podman makes a volume without a name,
 * and removes it with the container. A mount above or below that path does not prevent it. */

#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/host/files/data.h"
#include "lib/host/files/generated.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/data/undeclared.h"
#include "programs/quadlet/task.h"

enum { NAMED_MAX = 3, PATH_SHOWN_BYTES = 80 };

/* A container also has the volumes of its pod. */
static bool is_covered(const Task *task, const char *path) {
        for (size_t i = 0; i < task->n_sources; i++)
                if ((i == 0 || task->sources[i].kind == QUADLET_POD) &&
                    image_volume_is_mounted(task->sources[i].file, task->sources[i].section, path))
                        return true;
        return false;
}

/* Takes lines from `*paths` until one is not covered, and returns that, fit for printing; or NULL. */
static char *next_uncovered(const Task *task, char **paths, char room[PATH_MAX]) {
        for (const char *volume; (volume = strsep(paths, "\n"));)
                if (image_volume_path(volume, room) && !is_covered(task, room)) {
                        text_mask(room);
                        return room;
                }
        return NULL;
}

int volumes_require(const Task *task, char *paths, Diag *diag) {
        char room[PATH_MAX];
        const char *path = next_uncovered(task, &paths, room);
        _cleanup_(freep) char *name = NULL;

        if (!path)
                return 0;
        name = image_volume_name(image_volumes_prefix(task->sources->file), path);
        if (!name)
                return -ENOMEM;
        return diag_set(
                diag, -EBADMSG,
                "its image has a VOLUME that each restart would empty: run 'fleetctl lock FOLDER' and apply again, or add Volume=%s:%s",
                name, path);
}

int volumes_describe(const Task *task, char *paths, Buf *out) {
        _cleanup_(buf_done) Buf lines = buf_make(UNIT_FILE_MAX_BYTES);
        const Source *unit = task->sources;
        size_t n_named = 0;
        char room[PATH_MAX], *path;
        int r = 0;

        if (unit->kind != QUADLET_CONTAINER || unit_data_is_disposable(unit->file))
                return 0;
        while (r == 0 && n_named < NAMED_MAX && (path = next_uncovered(task, &paths, room))) {
                char line[VOLUME_LINE_BYTES];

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
                ", which each restart deletes. " UNDECLARED_KEEP_ADVICE
                " Then add %s to [Container]. If it may be lost, add Data=disposable to [X-Fleet]",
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
