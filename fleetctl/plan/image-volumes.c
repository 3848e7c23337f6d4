/* SPDX-License-Identifier: Apache-2.0 */

/* No file of a folder names the volumes that ImageVolumes= gives a container. So a new image or name
 * can take one away without anybody's asking for it, and only the cluster shows that. Pure. */

#include "lib/unit/data/image-volumes.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/undeclared.h"

/* The path in this value of Volume=, if the volume is named as by ImageVolumes=; else NULL. */
static const char *path_of_image_volume(const UnitFile *file, const char *value) {
        const char *colon = strchr(value, ':');
        _cleanup_(freep) char *name = NULL;

        if (!colon)
                return NULL;
        name = must_have(image_volume_name(image_volumes_prefix(file), colon + 1));
        return begins_with(value, name) && value + strlen(name) == colon ? colon + 1 : NULL;
}

/* Will a unit of the folder have the volume that `old` has by this value of Volume=? */
static bool is_kept(const Intent *intent, const Unit *old, const char *value) {
        _cleanup_(freep) char *pattern = xformat("volume:%.*s", (int)strcspn(value, ":"), value);
        _cleanup_(strlist_done) StrList volume = { 0 };

        must(unit_data_expand(&(StrList){ &pattern, 1 }, old->name, &volume));
        FOREACH_IN_ARRAY (const FolderUnit, unit, intent->folder.units, intent->folder.n_units) {
                _cleanup_(strlist_done) StrList names = { 0 };

                data_names_after(intent, unit->file, unit->name, &names);
                if (unit_data_overlaps(&names, &volume))
                        return true;
        }
        return false;
}

/* Does the change replace `old`? A new unit may, if it mounts the same path and `old` has left
 * the set's folder. */
static bool replaces(const Intent *intent, const Change *change, const Unit *old,
                     const char *path) {
        if (change->kind == CHANGE_CONTENT)
                return streq(change->name, old->name);
        return change->kind == CHANGE_CREATE && intent->set && *intent->set &&
               streq_optional(old->set, intent->set) && intent->saved.n_units == 0 &&
               !folder_find(&intent->folder, old->name) &&
               unit_data_may_be_renamed(old->name, change->name) &&
               image_volume_is_mounted(change->file, "Container", path);
}

static void check_volume(const Intent *intent, const Unit *old, const char *value,
                         const char *advice, StrList *ret_faults) {
        const char *path = path_of_image_volume(old->options, value);

        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items)
                if (path && replaces(intent, change, old, path) &&
                    !unit_data_is_disposable(change->file) && !is_kept(intent, old, value))
                        faults_add(
                                ret_faults, change->path,
                                "it would start without the data that %s has in %s. %s Volume=%s in a drop-in, as the only mount there. To copy that data or to do without it, first run: fleetctl destroy %s",
                                old->name, path, advice, value, old->name);
}

static void check_units(const Intent *intent, const char *advice, StrList *ret_faults) {
        const Page *units = &intent->cluster.units;

        FOREACH_IN_ARRAY (const Unit, old, units->units, units->n_units) {
                if (!old->options || !image_volumes_prefix(old->options))
                        continue;
                FOREACH_OPTION_IN_FORCE (option, old->options, "Container", "Volume")
                        check_volume(intent, old, option->value, advice, ret_faults);
        }
}

void data_check_image_volumes(const Intent *intent, StrList *ret_faults) {
        check_units(intent, "After a new tag, run 'fleetctl lock FOLDER'; otherwise add",
                    ret_faults);
}

int data_check_earlier_image_volumes(const Intent *intent, Diag *diag) {
        _cleanup_(strlist_done) StrList faults = { 0 };

        check_units(intent, "Apply the earlier folder instead, with", &faults);
        return faults.n_items > 0 ? diag_set(diag, -EBUSY, "%s", faults.items[0]) : 0;
}
