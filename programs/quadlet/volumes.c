/* SPDX-License-Identifier: Apache-2.0 */

/* For each VOLUME of an image at whose path nothing is mounted, podman makes a volume without a name,
 * and removes it with the container. A mount above or below that path does not prevent it. So the
 * service gets a named volume there, and keeps it even if a later image lacks that VOLUME. */

#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/data/undeclared.h"
#include "programs/quadlet/task.h"

static const char mount_keys[][8] = { "Volume", "Mount" };

/* Writes the path of a volume without a source, with its specifiers expanded. Returns 1, or 0 for any
 * other option, or -ENOMEM. */
static int path_of(const Source *source, const UnitOption *option, char room[PATH_MAX]) {
        _cleanup_(freep) char *path = NULL;

        if (!image_volume_without_source(option, room))
                return 0;
        return specifier_expand(room, source->service.text, &path)
                       ?: !!image_volume_path(path, room);
}

static bool has_unnamed(const Source *source, const char *path) {
        char room[PATH_MAX];

        for (size_t i = 0; i < ELEMENTSOF(mount_keys); i++)
                FOREACH_OPTION_IN_FORCE (option, source->file, source->section, mount_keys[i])
                        if (path_of(source, option, room) > 0 && streq(room, path))
                                return true;
        return false;
}

/* A container also has the volumes of its pod. */
static bool is_covered(const Task *task, const char *path) {
        const Source *unit = task->sources;

        if (image_volume_is_mounted(unit->file, unit->section, path))
                return true;
        if (has_unnamed(unit, path))
                return false;
        FOREACH_IN_ARRAY (const Source, pod, task->sources, task->n_sources)
                if (pod->kind == QUADLET_POD &&
                    (image_volume_is_mounted(pod->file, "Pod", path) || has_unnamed(pod, path)))
                        return true;
        return false;
}

static const char *find_volume(const Task *task, const char *path) {
        FOREACH_IN_ARRAY (char *, volume, task->volumes.items, task->volumes.n_items)
                if (streq(image_volume_target(*volume), path))
                        return *volume;
        return NULL;
}

bool volumes_are_declared(const Task *task, const char *path) {
        return has_unnamed(task->sources, path);
}

/* Does this value of a Volume= or Mount= have a source, and the path as its target? */
static bool read_source(const char *key, const char *value, const char *path,
                        char ret_source[PATH_MAX]) {
        char fields[PATH_MAX], room[PATH_MAX], *rest = fields;
        const char *source = NULL, *target = NULL;

        (void)path_format(fields, "%s", value);
        if (streq(key, "Volume")) {
                source = strsep(&rest, ":");
                target = strsep(&rest, ":");
        }
        for (char *field; streq(key, "Mount") && (field = strsep(&rest, ","));) {
                const char *name = strsep(&field, "=");

                if (STREQ_ANY(name, "source", "src"))
                        source = field;
                else if (STREQ_ANY(name, "target", "destination", "dest", "dst"))
                        target = field;
        }
        return source && target && streq_optional(image_volume_path(target, room), path) &&
               path_format(ret_source, "%s", source) == 0;
}

bool volumes_find_source(const Task *task, const char *path, char ret_source[PATH_MAX]) {
        const char *volume = find_volume(task, path);

        if (volume)
                return read_source("Volume", volume, path, ret_source);
        FOREACH_IN_ARRAY (const Source, source, task->sources, task->n_sources) {
                if (source != task->sources && source->kind != QUADLET_POD)
                        continue;
                for (size_t i = 0; i < ELEMENTSOF(mount_keys); i++)
                        FOREACH_OPTION_IN_FORCE (option, source->file, source->section,
                                                 mount_keys[i])
                                if (read_source(option->name, option->value, path, ret_source))
                                        return true;
        }
        return false;
}

/* Can the text be part of a Volume= as it is? */
static bool is_plain(const char *text) {
        for (const char *c = text; *c; c++)
                if ((unsigned char)*c < ' ' || strchr("\"$%:\\", *c))
                        return false;
        return true;
}

/* `name` is NULL for the usual one. */
static int keep(Task *task, const char *name, const char *path) {
        _cleanup_(freep) char *usual = NULL;

        if (*path != '/' || !is_plain(path) || find_volume(task, path) || is_covered(task, path))
                return 0;
        name = name
                       ?: (usual = image_volume_name_in(task->sources->file, task->sources->name,
                                                        path));
        return name ? strlist_addf(&task->volumes, "%.*s:%s", (int)strcspn(name, ":"), name, path)
                    : -ENOMEM;
}

/* An older fleet.lock has made a Volume= of each VOLUME, which goes when the lock is written again. */
static int keep_locked(Task *task, const UnitOption *option) {
        const char *path = image_volume_target(option->value);
        const Source *unit = task->sources;
        _cleanup_(freep) char *name = NULL, *volume = NULL;

        if (!image_volumes_prefix(unit->file) || *path != '/' || find_volume(task, path))
                return 0;
        name = image_volume_name_in(unit->file, unit->name, path);
        if (!name || specifier_expand(option->value, unit->name, &volume) < 0)
                return -ENOMEM;
        return is_plain(path) && begins_with(volume, name) && volume[strlen(name)] == ':'
                       ? strlist_add(&task->volumes, volume)
                       : 0;
}

static bool mounts_no_image_volumes(const Source *unit) {
        FOREACH_OPTION_IN_FORCE (option, unit->file, unit->section, "PodmanArgs")
                if (strstr(option->value, "--image-volume") &&
                    (strstr(option->value, "ignore") || strstr(option->value, "tmpfs")))
                        return true;
        return false;
}

int volumes_choose(Task *task, const StrList *former, const StrList *paths) {
        const Source *unit = task->sources;
        char room[PATH_MAX];
        int r = 0;

        if (unit_data_is_disposable(unit->file))
                return 0;
        for (size_t i = 0; r == 0 && i < former->n_items; i++)
                r = keep(task, former->items[i], image_volume_target(former->items[i]));
        for (size_t i = 0; r == 0 && i < paths->n_items && !mounts_no_image_volumes(unit); i++)
                if (image_volume_path(paths->items[i], room))
                        r = keep(task, NULL, room);
        for (size_t i = 0; i < ELEMENTSOF(mount_keys); i++)
                FOREACH_OPTION_IN_FORCE (option, unit->file, unit->section, mount_keys[i]) {
                        r = r ?: path_of(unit, option, room);
                        if (r >= 0)
                                r = r > 0 ? keep(task, NULL, room) : keep_locked(task, option);
                }
        strlist_sort(&task->volumes);
        return r;
}

static int give_source(const Task *task, UnitOption *option) {
        char room[PATH_MAX], *value;
        const int r = path_of(task->sources, option, room);
        const char *volume = r > 0 ? find_volume(task, room) : NULL;

        if (!volume)
                return r < 0 ? r : 0;
        value = streq(option->name, "Volume") ? strdup(volume)
                                              : text_format("%s,source=%.*s", option->value,
                                                            (int)strcspn(volume, ":"), volume);
        if (!value)
                return -ENOMEM;
        free(option->value);
        option->value = value;
        return 0;
}

int adapt_volumes(const Task *task, const Source *source, UnitFile *file) {
        int r = 0;

        if (source != task->sources)
                return 0;
        for (size_t i = 0; r == 0 && i < file->n_options; i++)
                if (streq(file->options[i].section, source->section))
                        r = give_source(task, &file->options[i]);
        for (size_t i = 0; r == 0 && i < task->volumes.n_items; i++) {
                const char *volume = task->volumes.items[i], *path = image_volume_target(volume);

                if (!has_unnamed(source, path) && !is_covered(task, path))
                        r = unit_file_add(file, source->section, "Volume", volume);
        }
        return r;
}
