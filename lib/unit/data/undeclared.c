/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/data/undeclared.h"

#include "lib/base/text.h"
#include "lib/unit/data/backup.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/sandbox.h"

bool unit_data_is_disposable(const UnitFile *file) {
        return streq_optional(unit_file_get_last(file, "X-Fleet", "Data"), "disposable");
}

__attribute__((format(printf, 2, 3))) static int warn(StrList *warnings, const char *format, ...) {
        _cleanup_(freep) char *text = NULL;
        va_list args;

        va_start(args, format);
        text = text_vformat(format, args);
        va_end(args);
        return text ? strlist_add(warnings, text) : -ENOMEM;
}

/* Returns 1 if the source of a mount is an attached file or folder, 0 if not, or -ENOMEM. */
static int is_attached(const UnitFile *file, const char *path) {
        _cleanup_(freep) char *name = NULL;

        if (begins_with(path, "/run/fleet/files/") || begins_with(path, "%t/fleet/files/"))
                return 1;
        if (strchr("/%$", *path))
                return 0;
        name = strdup(path);
        if (!name)
                return -ENOMEM;
        attached_path_to_name(name);
        return attached_find(file, &(const char *){ name }) != NULL;
}

static bool has_other_data(const UnitFile *file) {
        char room[PATH_MAX];

        for (size_t i = 0; i < file->n_options; i++)
                if (image_volume_without_source(&file->options[i], room))
                        return true;
        return unit_data_is_local(file) || unit_data_is_waived(file);
}

static int check_attached(const UnitFile *file, const UnitOption *option, StrList *warnings) {
        _cleanup_(freep) char *value = strdup(option->value);
        const char *colon = streq(option->name, "Volume") ? strrchr(option->value, ':') : NULL;
        char *rest = value;
        const char *path;
        int r;

        if (!value)
                return -ENOMEM;
        path = attached_cut_path(option->name, &rest);
        if (!path || unit_mount_is_read_only(colon ? colon + 1 : option->value))
                return 0;
        r = is_attached(file, path);
        if (r <= 0)
                return r;
        return warn(
                warnings,
                "%s= mounts the attached %s writable, but an update or a move deletes what is written there: add %s, or keep that data in a named volume%s",
                option->name, path, colon ? ":ro" : ",ro",
                has_other_data(file)
                        ? ""
                        : ". If all that the unit writes may be lost, even in a VOLUME of its image, add Data=disposable to [X-Fleet]");
}

/* Only its owner knows whether a folder that the unit may write to has its data. */
static int check_writable(const UnitFile *file, const char *name, StrList *warnings) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(freep) char *folders = NULL;
        int r;

        if (unit_file_has_any(file, "X-Fleet", "Data", "DataPath", NULL))
                return 0;
        r = unit_data_list_writable(file, &names);
        if (r < 0 || names.n_items == 0)
                return r;
        r = requirements_new(&requirements, file, name);
        if (r < 0 || requirements->global)
                return r;
        folders = strlist_join(&names, ", ");
        if (!folders)
                return -ENOMEM;
        return warn(
                warnings,
                "a move would leave behind what ReadWritePaths= or WorkingDirectory= names (%s): add DataPath=FOLDER to [X-Fleet] for each folder with data, or Data=%s if there is none",
                folders,
                unit_data_is_local(file) || quadlet_kind(name) != QUADLET_NONE ? "local"
                                                                               : "disposable");
}

int undeclared_data_find(const UnitFile *file, const char *name, StrList *warnings) {
        static const char keys[][8] = { "Volume", "Mount" };
        const char *section = quadlet_section(quadlet_kind(name));
        int r = 0;

        if (unit_data_is_disposable(file))
                return 0;
        for (size_t i = 0; *section && i < ELEMENTSOF(keys); i++)
                FOREACH_OPTION_IN_FORCE (option, file, section, keys[i])
                        r = r ?: check_attached(file, option, warnings);
        return r ?: check_writable(file, name, warnings);
}

static const char *why_unchecked(const UnitFile *file, const char *data) {
        const char *rest;
        const DataKind kind = unit_data_kind(data, &rest);

        if (strpbrk(begins_with(data, "%h/") ? data + strlen("%h/") : data, "%$*"))
                return "its name has a variable, a pattern or a specifier: spell it out";
        if (kind == DATA_VOLUME && !sandbox_runs_as_root(file))
                return "it is in the storage of another user than root: mount a folder of the machine instead";
        return NULL;
}

/* Why can the machine not look at a container's image before the start? NULL if it can. */
static const char *why_image_unknown(const UnitFile *file) {
        const char *image = unit_file_get_last(file, "Container", "Image");

        if (image && strchr(image, '$'))
                return "Image= has a variable of systemd: write {{NAME}} instead, and declare it in fleet.set";
        if (image && !sandbox_runs_as_root(file))
                return "[Service] has another user than root: set User= in [Container] instead";
        return NULL;
}

bool unchecked_data_is_accepted(const UnitFile *file, const char *name) {
        return unit_file_get_last(file, "X-Fleet", "Data") || quadlet_kind(name) == QUADLET_VOLUME;
}

int unchecked_data_find(const UnitFile *file, const char *name, StrList *warnings) {
        const char *driver = unit_file_get_last(file, "Volume", "Driver");
        const char *unknown = why_image_unknown(file);
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };
        int r;

        if (driver && !STREQ_ANY(driver, "local", "image") && !unit_data_is_waived(file))
                return warn(
                        warnings,
                        "a unit starts even if this volume has lost its data, since fleet cannot check a volume with Driver=%s",
                        driver);
        if (unknown && !unchecked_data_is_accepted(file, name))
                return warn(
                        warnings,
                        "fleet can keep neither its image nor a VOLUME of that, since %s; or add Data=disposable to [X-Fleet] if it has no data",
                        unknown);
        if (!unit_data_is_local(file))
                return 0;
        r = requirements_new(&requirements, file, name);
        if (r < 0 || requirements->global)
                return r;
        r = unit_data_list(file, name, &names);
        /* The backup of a container may be meant for the volumes of its image. */
        if (r == 0 && names.n_items == 0 && !quadlet_is_resource(quadlet_kind(name)) &&
            !(quadlet_kind(name) == QUADLET_CONTAINER && backup_calendar(file)))
                return strlist_add(
                        warnings,
                        "no option names its local data, so fleet cannot check it before a start, or keep another unit off it: add DataPath=FOLDER to [X-Fleet]");
        for (size_t i = 0; r == 0 && i < names.n_items; i++) {
                const char *why = why_unchecked(file, names.items[i]);

                if (why)
                        r = warn(warnings, "the unit starts even if %s is missing, since %s",
                                 names.items[i], why);
        }
        return r;
}
