/* SPDX-License-Identifier: Apache-2.0 */

/* A locked image reaches the cluster as IMAGE:TAG@DIGEST. So a new digest is new content of the unit,
 * which is rolled out and reverted like any other, and the daemon needs to know nothing of locks. */

#include <ctype.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/images.h"
#include "fleetctl/folder/source.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/config-text.h"
#include "lib/base/system/file.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/image-volumes.h"
#include "lib/unit/quadlet.h"

enum { LOCK_MAX_BYTES = 1024 * 1024 };

static const char lock_name[] = "fleet.lock";

/* The rest of a line about this image; else "". */
static const char *value_for(const char *line, const char *image) {
        return begins_with(line, image) && line[strlen(image)] == ' ' ? line + strlen(image) + 1
                                                                      : "";
}

const char *lock_find(const StrList *lock, const char *image) {
        FOREACH_IN_ARRAY (char *, line, lock->items, lock->n_items)
                if (image_digest_is_valid(value_for(*line, image)))
                        return value_for(*line, image);
        return NULL;
}

/* Brackets and commas come from a list in a Dockerfile that was not valid JSON. */
static bool volume_is_valid(const char *path) {
        for (const char *c = path; *c; c++)
                if (!isalnum((unsigned char)*c) && !strchr("/-_.+@ [],", *c))
                        return false;
        return *path == '/' && !strchr("/ ", path[strlen(path) - 1]);
}

bool lock_is_possible(const char *image) {
        return image && image_is_valid(image) && !strchr(image, '@') &&
               !*image_missing_prefix(image);
}

static int on_line(char *line, unsigned, void *userdata, Diag *diag) {
        const char *image = strsep(&line, " \t"), *value = line ? text_trim(line) : "";
        StrList *lock = userdata;

        if (image_is_valid(image) && volume_is_valid(value)) {
                xstrlist_addf(lock, "%s %s", image, value);
                return 0;
        }
        if (!lock_is_possible(image) || !image_digest_is_valid(value))
                return diag_set(diag, -EINVAL,
                                "write IMAGE sha256:DIGEST, or run 'fleetctl lock' again");
        if (lock_find(lock, image))
                return diag_set(diag, -EINVAL, "an earlier line has the same image: remove one");
        xstrlist_addf(lock, "%s %s", image, value);
        return 0;
}

bool lock_read(const char *path, StrList *ret_lock, StrList *ret_faults) {
        _cleanup_(freep) char *file = source_join(path, lock_name), *text = NULL;
        Diag diag = { 0 };
        size_t n_bytes;
        const int r = file_read(file, LOCK_MAX_BYTES, &text, &n_bytes);

        if (r == -ENOENT || r == -ENOTDIR)
                return false;
        if (r < 0)
                faults_add(ret_faults, file, "%s", strerror(-r));
        else if (config_text_lines(file, text, n_bytes, on_line, ret_lock, &diag) < 0)
                faults_add(ret_faults, "Cannot read the lock", "%s", diag.message);
        return true;
}

int lock_write(const char *path, StrList *lock) {
        _cleanup_(freep) char *file = xformat("%s/%s", path, lock_name);
        _cleanup_(buf_done) Buf text = xbuf_make();

        strlist_sort(lock);
        xbuf_append_string(
                &text,
                "# The images that plan and apply use. 'fleetctl lock' looks for newer ones.\n");
        for (size_t i = 0; i < lock->n_items; i++)
                xbuf_printf(&text, "%s\n", lock->items[i]);
        return durable_write(file, text.data, text.n_bytes, 0644);
}

static void set_image(const FolderUnit *unit, const char *image, const char *digest) {
        const char *section = quadlet_section(quadlet_kind(unit->name));

        for (size_t i = unit->file->n_options; i > 0; i--) {
                UnitOption *option = &unit->file->options[i - 1];

                if (unit_option_is(option, section, "Image")) {
                        free(option->value);
                        option->value = xformat("%s@%s", image, digest);
                        return;
                }
        }
}

/* The unit in MachineOf= chooses the machine for this one, so it must return to its data, too. */
static void keep_peers_local(const Folder *folder, const FolderUnit *unit) {
        FOREACH_OPTION_IN_FORCE (option, unit->file, "X-Fleet", "MachineOf") {
                const FolderUnit *peer = folder_find(folder, option->value);

                if (peer && peer->file != unit->file && !unit_data_is_local(peer->file) &&
                    !unit_data_is_waived(peer->file))
                        must(unit_file_add(peer->file, "X-Fleet", "Data", "local"));
        }
}

/* A lock of 2.4.0 also lists volumes. They stay in the content, or an apply would restart the unit. */
static void add_volumes(const Folder *folder, const FolderUnit *unit, const char *image,
                        const StrList *lock) {
        const FolderUnit *pod = folder_find(
                folder, unit_file_get_last(unit->file, "Container", "Pod") ?: "");

        FOREACH_IN_ARRAY (char *, line, lock->items, lock->n_items) {
                _cleanup_(freep) char *name = NULL, *value = NULL;
                const char *path = value_for(*line, image);

                if (*path != '/' || image_volume_is_mounted(unit->file, "Container", path) ||
                    (pod && image_volume_is_mounted(pod->file, "Pod", path)))
                        continue;
                name = must_have(image_volume_name(image_volumes_prefix(unit->file), path));
                value = xformat("%s:%s", name, path);
                must(unit_file_add(unit->file, "Container", "Volume", value));
        }
}

void lock_apply(const char *path, Folder *folder, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList lock = { 0 };
        const bool has_lock = lock_read(path, &lock, ret_faults);

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                _cleanup_(freep) char *image = image_of_unit(unit->name, unit->file);

                if (image && image_volumes_prefix(unit->file))
                        add_volumes(folder, unit, image, &lock);
                /* Also without a lock: a drop-in may name the volume. */
                if (image_volumes_prefix(unit->file) && unit_data_is_local(unit->file))
                        keep_peers_local(folder, unit);
                if (!has_lock || !lock_is_possible(image))
                        continue;
                if (lock_find(&lock, image))
                        set_image(unit, image, lock_find(&lock, image));
                else
                        faults_add(&folder->warnings, unit->path,
                                   "fleet.lock lacks its Image=: run 'fleetctl lock %s'", path);
        }
        faults_sort(&folder->warnings);
}
