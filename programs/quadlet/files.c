/* SPDX-License-Identifier: Apache-2.0 */

/* Redirects the paths in a Quadlet file to the files attached by File=, and gives the container access
 * to those that it mounts. A file's mode is not part of the unit, whose hash would otherwise differ
 * between checkouts and versions of fleetctl. So scripts and ELF files count as executable. */

#include <stdio.h>

#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/unit-name.h"
#include "programs/quadlet/task.h"

typedef struct Mounts {
        const Source *source;
        UnitFile *file;
        char folder[PATH_MAX]; /* the folder of the unit's attached files, ending in a slash */
        bool has_program;      /* the current mount contains an executable file */
} Mounts;

/* Adds options that make fleetd open the files within `name` to all users (see attached-files.c). */
static int add_modes(Mounts *mounts, const char *name) {
        const UnitFile *own = mounts->source->file;
        int r = *name ? 0 : unit_file_add(mounts->file, attached_modes_section, "Executable", ".");

        for (size_t i = 0; r == 0 && i < own->n_options; i++) {
                _cleanup_(freep) char *text = NULL;
                char path[PATH_MAX + 1 + UNIT_HASH_BYTES];
                AttachedFile attached;
                bool is_program;

                if (attached_read(&own->options[i], &attached, NULL) < 0 ||
                    !attached_is_within(&attached, name))
                        continue;
                (void)snprintf(path, sizeof(path), "%s.%s", mounts->folder, attached.hash);
                if (file_read(path, ATTACHED_MAX_BYTES, &text, NULL) == -ENOMEM)
                        return -ENOMEM;
                is_program = text && (begins_with(text, "#!") || begins_with(text, "\177ELF"));
                mounts->has_program |= is_program;
                r = unit_file_add(mounts->file, attached_modes_section,
                                  is_program ? "Executable" : "Readable", attached.hash);
        }
        return r;
}

/* Appends `path` to `out`. The path of an attached file is rewritten to "./NAME" for the generator. */
static int add_path(Mounts *mounts, const char *key, const char *path, Buf *out) {
        size_t n_folder = strlen(mounts->folder) - 1;
        _cleanup_(freep) char *expanded = NULL;
        int r = specifier_expand(path, mounts->source->service.text, &expanded);
        const char *name = expanded;

        if (r < 0)
                return r;
        if (*path == '/') {
                if (strncmp(expanded, mounts->folder, n_folder) != 0 ||
                    !strchr("/", expanded[n_folder]) || strstr(expanded, "/.."))
                        return buf_append_string(out, path);
                name += n_folder;
        }
        attached_path_to_name(expanded + (name - expanded));
        if (!attached_find(mounts->source->file, &name))
                return buf_append_string(out, path);

        r = streq(key, "EnvironmentFile") ? 0 : add_modes(mounts, name);
        return r < 0 ? r : buf_printf(out, "./%s", name);
}

/* Adds the option "exec", since a bind mount inherits noexec from /run. Does nothing for an overlay, or
 * if the mount already has "exec" or "noexec", because podman would refuse the option. */
static int allow_exec(const char *key, Buf *value) {
        const bool is_volume = streq(key, "Volume");
        const char *options = is_volume ? strchr(strchr(value->data, ':') + 1, ':') : value->data;

        if (options && (strstr(options, ",exec") || strstr(options, ":exec") ||
                        strstr(options, "noexec") || strchr(options, is_volume ? 'O' : '"')))
                return 0;
        return buf_append_string(value, options ? ",exec" : ":exec");
}

static int adapt_option(Mounts *mounts, size_t i) {
        const char *key = mounts->file->options[i].name, *path;
        _cleanup_(buf_done) Buf out = buf_make(UNIT_FILE_MAX_BYTES);
        _cleanup_(freep) char *value = NULL, *cut = NULL;
        size_t n_done = 0;
        int r = specifier_expand(mounts->file->options[i].value, NULL, &value);

        if (r < 0 || !(cut = strdup(value)))
                return -ENOMEM;
        mounts->has_program = false;
        for (char *rest = cut; r == 0 && (path = attached_cut_path(key, &rest));) {
                r = buf_append(&out, value + n_done, (size_t)(path - cut) - n_done);
                if (r == 0)
                        r = add_path(mounts, key, path, &out);
                n_done = (size_t)(path - cut) + strlen(path);
        }
        if (r < 0 || n_done == 0)
                return r;

        r = buf_append_string(&out, value + n_done);
        if (r == 0 && mounts->has_program)
                r = allow_exec(key, &out);
        if (r < 0)
                return r;
        free(mounts->file->options[i].value);
        mounts->file->options[i].value = buf_take_string(&out);
        return 0;
}

int adapt_files(const Task *task, const Source *source, UnitFile *file) {
        Mounts mounts = { .source = source, .file = file };
        int r = 0;

        if (source != task->sources || !unit_file_get(file, "X-Fleet", "File"))
                return 0;
        (void)task_join(task->files_directory, source->service.text, "", mounts.folder);
        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                if (streq(file->options[i].section, source->section))
                        r = adapt_option(&mounts, i);
        return r;
}
