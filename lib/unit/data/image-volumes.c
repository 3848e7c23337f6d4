/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/data/image-volumes.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>

#include "lib/base/text.h"
#include "lib/unit/data/undeclared.h"
#include "lib/unit/unit-name.h"

static bool is_name_character(char c) {
        return isalnum((unsigned char)c) || c == '-' || c == '_' || c == '.';
}

const char *image_volumes_prefix(const UnitFile *file) {
        if (unit_data_is_disposable(file))
                return NULL;
        return unit_file_get_last(file, "X-Fleet", "ImageVolumes");
}

int image_volumes_check(const UnitFile *file, Diag *diag) {
        const char *prefix = unit_file_get_last(file, "X-Fleet", "ImageVolumes"), *end = prefix;

        if (!prefix)
                return 0;
        while (is_name_character(*end) || *end == '%')
                end++;
        if (!*end && isalnum((unsigned char)*prefix))
                return 0;
        return diag_set(
                diag, -EINVAL,
                "ImageVolumes= must have only letters, digits and \"-_.\", and begin with a letter or digit");
}

const char *image_volume_path(const char *volume, char room[PATH_MAX]) {
        char *end = room;

        if (!*volume || strlen(volume) + 2 > PATH_MAX)
                return NULL;
        for (const char *part = volume; *part; part += strspn(part, "/")) {
                const size_t n_bytes = strcspn(part, "/");

                if (n_bytes == 2 && begins_with(part, "..")) {
                        end = memrchr(room, '/', (size_t)(end - room)) ?: room;
                } else if (n_bytes > 1 || (n_bytes == 1 && *part != '.')) {
                        *end++ = '/';
                        end = mempcpy(end, part, n_bytes);
                }
                part += n_bytes;
        }
        if (end == room)
                *end++ = '/';
        *end = '\0';
        return room;
}

char *image_volume_name(const char *prefix, const char *path) {
        char *name = text_format("%s%s", prefix, path), *last;

        if (!name)
                return NULL;
        for (char *c = name + strlen(prefix); *c; c++)
                if (!is_name_character(*c))
                        *c = *c == '/' ? '.' : '_';
        /* Quadlet would take such a name for that of a file. */
        last = strrchr(name, '.');
        if (last && STREQ_ANY(last, ".volume", ".image", ".artifact"))
                *last = '_';
        return name;
}

char *image_volume_name_in(const UnitFile *file, const char *unit, const char *path) {
        const char *usual = unit_name_is_instance(unit) ? "systemd-%p_%i" : "systemd-%N";
        _cleanup_(freep) char *prefix = NULL;

        if (specifier_expand(image_volumes_prefix(file) ?: usual, unit, &prefix) < 0)
                return NULL;
        for (char *c = prefix; *c; c++)
                if (!is_name_character(*c))
                        *c = '_';
        return image_volume_name(prefix, path);
}

const char *image_volume_target(const char *volume) {
        const char *colon = strchr(volume, ':');

        return colon ? colon + 1 : "";
}

int image_volumes_add_names(const StrList *volumes, StrList *names) {
        int r = 0;

        for (size_t i = 0; r == 0 && i < volumes->n_items; i++) {
                const char *volume = volumes->items[i];
                _cleanup_(freep) char *name = text_format("volume:%.*s", (int)strcspn(volume, ":"),
                                                          volume);

                r = name ? strlist_add_once(names, name) : -ENOMEM;
        }
        strlist_sort(names);
        return r;
}

const char *image_volume_without_source(const UnitOption *option, char room[PATH_MAX]) {
        char fields[PATH_MAX], *rest = fields;
        const char *target = NULL;
        bool is_volume = false;

        if (streq(option->name, "Volume"))
                return *option->value == '/' && !strchr(option->value, ':')
                               ? image_volume_path(option->value, room)
                               : NULL;
        if (!streq(option->name, "Mount"))
                return NULL;
        (void)snprintf(fields, sizeof(fields), "%s", option->value);
        for (char *value; (value = strsep(&rest, ","));) {
                const char *key = strsep(&value, "=");

                if (STREQ_ANY(key, "source", "src"))
                        return NULL;
                if (STREQ_ANY(key, "target", "destination", "dest", "dst"))
                        target = value;
                is_volume |= streq(key, "type") && streq_optional(value, "volume");
        }
        return is_volume && target ? image_volume_path(target, room) : NULL;
}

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

bool image_volume_is_mounted(const UnitFile *file, const char *section, const char *path) {
        static const char keys[][12] = { "Volume", "Mount", "Tmpfs", "PodmanArgs" };
        char room[PATH_MAX];

        for (size_t i = 0; i < ELEMENTSOF(keys); i++)
                FOREACH_OPTION_IN_FORCE (option, file, section, keys[i])
                        if ((has_target(option->value, path) &&
                             !image_volume_without_source(option, room)) ||
                            strstr(option->value, "--volumes-from"))
                                return true;
        return false;
}
