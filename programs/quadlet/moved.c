/* SPDX-License-Identifier: Apache-2.0 */

/* Finds an image that has moved its VOLUME, as PostgreSQL 18 has: its container would start empty
 * beside the old data. */

#include <stdio.h>

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/image-volumes.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

/* Sets `ret_name` to a folder, or to podman's name of a volume. */
static int resolve(const Task *task, const char *source, char **ret_name) {
        const int r = specifier_expand(source, task->sources->service.text, ret_name);

        FOREACH_IN_ARRAY (const Source, named, task->sources, task->n_sources)
                if (r == 0 && streq(named->name, *ret_name)) {
                        free(TAKE(*ret_name));
                        return unit_data_resolve_volume(named->file, named->name, ret_name);
                }
        return r;
}

/* Returns 1 if this source of a mount has any entry, 0 if it is empty or missing, or an errno. */
static int is_filled(const Task *task, const char *source) {
        _cleanup_(buf_done) Buf said = buf_make(PATH_MAX);
        _cleanup_(directory_closep) DIR *stream = NULL;
        _cleanup_(freep) char *name = NULL;
        const struct dirent *item;
        int r = resolve(task, source, &name);

        if (r == 0 && *name != '/')
                r = podman_ask((const char *[]){ "podman", "volume", "inspect",
                                                 "--format={{.Mountpoint}}", "--", name, NULL },
                               &said);
        if (r != 0)
                return r < 0 ? r : 0;
        stream = opendir(*name == '/' ? name : text_trim(said.data));
        while (stream && (item = readdir(stream)))
                if (!STREQ_ANY(item->d_name, ".", ".."))
                        return 1;
        return 0;
}

static bool has_path(const StrList *paths, const char *path) {
        char room[PATH_MAX];

        for (size_t i = 0; i < paths->n_items; i++)
                if (streq_optional(image_volume_path(paths->items[i], room), path))
                        return true;
        return false;
}

/* Returns 1 and writes the path of a VOLUME that is new, empty, and not in the unit's file. */
static int find_empty(const Task *task, const Known *known, char ret_path[PATH_MAX]) {
        char source[PATH_MAX];

        FOREACH_IN_ARRAY (char *, volume, task->volumes.items, task->volumes.n_items) {
                const char *path = image_volume_target(*volume);
                int r;

                if (!has_path(&task->paths, path) || has_path(&known->paths, path) ||
                    strlist_has(&known->volumes, *volume) || volumes_are_declared(task, path))
                        continue;
                (void)path_format(source, "%.*s", (int)strcspn(*volume, ":"), *volume);
                r = is_filled(task, source);
                if (r <= 0)
                        return r ?: path_format(ret_path, "%s", path) ?: 1;
        }
        return 0;
}

int task_check_moved_volume(const Task *task, const Known *known, Diag *diag) {
        char old[PATH_MAX], new[PATH_MAX], source[PATH_MAX];

        for (size_t i = 0; i < known->paths.n_items; i++) {
                int r;

                if (!image_volume_path(known->paths.items[i], old) || has_path(&task->paths, old) ||
                    !volumes_find_source(task, old, source))
                        continue;
                r = is_filled(task, source);
                if (r > 0)
                        r = find_empty(task, known, new);
                if (r < 0)
                        return r;
                if (r > 0)
                        return diag_set(
                                diag, -EBADMSG,
                                "it would start empty, since its new image has a VOLUME at %s instead of %s: add Volume=%s:%s to [Container] to have the old data there, or Volume=%s to begin without it",
                                new, old, source, new, new);
        }
        return 0;
}
