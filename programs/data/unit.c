/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/data/unit.h"

#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/host/files/data.h"
#include "lib/host/files/generated.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/unit-name.h"
#include "machine/podman.h"
#include "programs/quadlet/task.h"

__attribute__((format(printf, 2, 3))) static void add_item(DataUnit *unit, const char *format,
                                                           ...) {
        DataItem *item = &unit->items[unit->n_items];
        va_list args;
        int n_bytes;

        va_start(args, format);
        n_bytes = vsnprintf(item->name, sizeof(item->name), format, args);
        va_end(args);
        if (n_bytes < (int)sizeof(item->name) && !strpbrk(item->name, "%$*\n"))
                unit->n_items++;
}

/* Is a volume's device a path of this machine, and not that of a server or a tmpfs? */
static bool is_local_device(const char *device) {
        return device[0] == '/' && device[1] != '/';
}

/* A volume with Device= is made again from its file after a prune, so only the device counts. */
int data_unit_add_volume(DataUnit *unit, const UnitFile *file, const char *name) {
        _cleanup_(freep) char *device = NULL, *volume = NULL;
        int r = quadlet_get(file, "Volume", "Device", &device)
                        ?: unit_data_resolve_volume(file, name, &volume);

        if (r < 0)
                return r;
        if (!device)
                add_item(unit, "volume:%s", volume);
        else if (is_local_device(device))
                add_item(unit, "%s", device);
        return 0;
}

static int add_volume_file(const DataArguments *arguments, DataUnit *unit, const char *name) {
        _cleanup_(freep) char *sources = NULL;
        _cleanup_(task_done) Task task = { 0 };
        char path[PATH_MAX];
        size_t n_bytes;
        int r = file_read(
                task_join(arguments->quadlet_directory, unit->name.text, generated_sources, path),
                UNIT_FILE_MAX_BYTES, &sources, &n_bytes);

        r = r ?: task_parse(&task, sources, n_bytes, NULL);
        for (size_t i = 0; r == 0 && i < task.n_sources; i++)
                if (streq(task.sources[i].name, name))
                        return data_unit_add_volume(unit, task.sources[i].file, name);
        return r;
}

/* %h is the home of the service manager's user, whatever User= says. This program runs as that user. */
static void add_in_home(DataUnit *unit, const char *rest) {
        const struct passwd *user = getpwuid(getuid());

        if (user)
                add_item(unit, "%s/%s", user->pw_dir, rest);
}

int data_unit_add(const DataArguments *arguments, DataUnit *unit, const UnitFile *file,
                  const char *name) {
        const char *rest;
        const DataKind kind = unit_data_kind(name, &rest);

        unit->items[unit->n_items].may_be_private =
                kind == DATA_STATE && unit_file_is_true(file, "Service", "DynamicUser");
        if (kind == DATA_VOLUME && quadlet_kind(rest) == QUADLET_VOLUME)
                return add_volume_file(arguments, unit, rest);
        if (kind == DATA_STATE)
                add_item(unit, "%s/%s", arguments->state_root, rest);
        else if (begins_with(name, "%h/"))
                add_in_home(unit, name + strlen("%h/"));
        else if (kind == DATA_VOLUME || *name == '/')
                add_item(unit, "%s", name);
        return 0;
}

static const char *origin_of(const char *service, const char *text, QuadletName *room) {
        const char *name;

        for (size_t i = 0; (name = quadlet_other_name(service, i, room)); i++)
                if (generated_is_of(text, name))
                        return name;
        return service;
}

int data_unit_read(const DataArguments *arguments, DataUnit *ret_unit) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 }, volumes = { 0 };
        _cleanup_(freep) char *text = NULL;
        char path[PATH_MAX];
        QuadletName room;
        int r = path_format(path, "%s/%s", arguments->units_directory, arguments->service)
                        ?: file_read(path, UNIT_FILE_MAX_BYTES, &text, NULL);

        if (r != 0)
                return r;
        (void)snprintf(ret_unit->name.text, sizeof(ret_unit->name.text), "%s",
                       origin_of(arguments->service, text, &room));
        ret_unit->n_items = 0;
        r = generated_list(text, generated_volume, &volumes);
        (void)generated_unseal(text);
        r = r ?: unit_file_parse(text, strlen(text), &file, NULL);
        ret_unit->has_second_check = r == 0 && data_second_check_prefix(file);
        r = r ?: unit_data_list(file, arguments->service, &names);
        r = r ?: image_volumes_add_names(&volumes, &names);
        for (size_t i = 0; r == 0 && i < names.n_items && i < DATA_NAMES_MAX; i++)
                r = data_unit_add(arguments, ret_unit, file, names.items[i]);
        return r;
}

static Folder examine_volume(const char *volume, char ret_path[PATH_MAX]) {
        static const char format[] =
                "--format={{.Driver}}|{{index .Options \"device\"}}|{{.Mountpoint}}|{{.Name}}";
        const char *const argv[] = { "podman", "volume", "inspect", format, "--", volume, NULL };
        _cleanup_(buf_done) Buf said = buf_make(PODMAN_OUTPUT_MAX_BYTES);
        const char *driver, *device, *mount_point;
        char *rest;

        *ret_path = '\0';
        if (podman_run(argv, STDOUT_FILENO, &said) != 0)
                return (Folder){ FOLDER_MISSING };
        rest = text_trim(said.data);
        driver = strsep(&rest, "|");
        device = strsep(&rest, "|");
        mount_point = strsep(&rest, "|");
        /* podman also answers for another volume whose name only begins like this one's. */
        if (!streq_optional(rest, volume))
                return (Folder){ FOLDER_MISSING };
        if (!streq(driver, "local") || (*device && !is_local_device(device)))
                return (Folder){ FOLDER_UNCHECKED };
        (void)path_format(ret_path, "%s", *device ? device : mount_point);
        return folder_examine(ret_path);
}

void data_item_examine(const DataArguments *arguments, DataItem *item) {
        const char *rest, *root = arguments->state_root;

        if (unit_data_kind(item->name, &rest) == DATA_VOLUME) {
                item->folder = examine_volume(rest, item->path);
                return;
        }
        (void)path_format(item->path, "%s", rest);
        item->folder = folder_examine(item->path);

        /* With DynamicUser= the path is only a link, which systemd makes at the start. */
        if (item->folder.content == FOLDER_MISSING && item->may_be_private) {
                (void)path_format(item->path, "%s/private%s", root, rest + strlen(root));
                item->folder = folder_examine(item->path);
        }
}
