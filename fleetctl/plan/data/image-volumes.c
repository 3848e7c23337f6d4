/* SPDX-License-Identifier: Apache-2.0 */

/* No file of a folder names the volumes that a container has from its image. Only the record of its
 * data shows them. */

#include "lib/unit/data/image-volumes.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/data.h"
#include "fleetctl/folder/images.h"
#include "fleetctl/plan/data/data.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/data/data.h"
#include "lib/unit/data/undeclared.h"
#include "lib/unit/quadlet.h"

void data_add_image_volumes(const Intent *intent, const UnitFile *file, const char *unit,
                            StrList *names) {
        const DataRecord *record = data_list_find(&intent->data, unit);

        if (!file || !record || record->is_forgotten || unit_data_is_disposable(file))
                return;
        FOREACH_IN_ARRAY (char *, volume, record->image_volumes.items,
                          record->image_volumes.n_items)
                if (!image_volume_is_mounted(file, quadlet_section(quadlet_kind(unit)),
                                             image_volume_target(*volume)))
                        must(image_volumes_add_names(&(StrList){ volume, 1 }, names));
}

bool data_keeps_image_volume(const DataRecord *record, const Change *change, const char *path) {
        FOREACH_IN_ARRAY (char *, volume, record->image_volumes.items,
                          record->image_volumes.n_items)
                if (streq(image_volume_target(*volume), path))
                        return !image_volume_is_mounted(change->file, "Container", path);
        return false;
}

/* Will a unit of the folder have this volume? */
static bool is_kept(const Intent *intent, char *volume) {
        _cleanup_(strlist_done) StrList wanted = { 0 };

        must(image_volumes_add_names(&(StrList){ &volume, 1 }, &wanted));
        FOREACH_IN_ARRAY (const FolderUnit, unit, intent->folder.units, intent->folder.n_units) {
                _cleanup_(strlist_done) StrList names = { 0 };

                data_names_after(intent, unit->file, unit->name, &names);
                if (unit_data_overlaps(&names, &wanted))
                        return true;
        }
        return false;
}

static bool have_same_repository(const UnitFile *a, const UnitFile *b) {
        const char *of_a = unit_file_get_last(a, "Container", "Image"),
                   *of_b = unit_file_get_last(b, "Container", "Image");

        return of_a && of_b && image_repository_bytes(of_a) == image_repository_bytes(of_b) &&
               strncmp(of_a, of_b, image_repository_bytes(of_a)) == 0;
}

/* Is the new unit `old` under another name? It may be if `old` has left the set's folder. */
static bool replaces(const Intent *intent, const Change *change, const Unit *old) {
        return intent->set && *intent->set && streq_optional(old->set, intent->set) &&
               intent->saved.n_units == 0 && !folder_find(&intent->folder, old->name) &&
               unit_data_may_be_renamed(old->name, change->name) &&
               have_same_repository(old->options, change->file) &&
               !unit_data_is_disposable(change->file);
}

static void check_rename(const Intent *intent, const DataRecord *record, const Change *change,
                         StrList *ret_faults) {
        /* The next import would replace the unit's own file. */
        _cleanup_(freep) char *place = unit_file_get_last(change->file, "Unit", PROJECT_ID_OPTION)
                                               ? xformat(" in the drop-in %s.d/data.conf",
                                                         change->path)
                                               : NULL;
        const char *at = strchr(record->unit, '@') ? NULL : strchr(change->name, '@');
        /* On another machine, the volume's name would mean an empty one. */
        _cleanup_(freep) char *tie = at ? xformat(" and MachineOf=%.*s@1.container to [X-Fleet]",
                                                  (int)(at - change->name), change->name)
                                        : NULL;

        FOREACH_IN_ARRAY (char *, volume, record->image_volumes.items,
                          record->image_volumes.n_items)
                if (!is_kept(intent, *volume))
                        faults_add(
                                ret_faults, change->path,
                                "it would start without the data that %s has in %s: add Volume=%s to [Container]%s%s. To do without that data, first run: fleetctl destroy %s",
                                record->unit, image_volume_target(*volume), *volume, tie ?: "",
                                place ?: "", record->unit);
}

void data_check_image_volumes(Client *client, const Intent *intent, StrList *ret_faults) {
        _cleanup_(data_list_done) DataList data = { 0 };
        const Page *units = &intent->cluster.units;
        bool is_read = false;
        Diag diag = { 0 };

        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                if (change->kind != CHANGE_CREATE ||
                    quadlet_kind(change->name) != QUADLET_CONTAINER)
                        continue;
                FOREACH_IN_ARRAY (const Unit, old, units->units, units->n_units) {
                        const DataRecord *record;

                        if (!old->options || !replaces(intent, change, old))
                                continue;
                        if (!is_read && client_list_data(client, &data, &diag) < 0) {
                                faults_add(ret_faults, "Error reading the cluster", "%s",
                                           diag.message);
                                return;
                        }
                        is_read = true;
                        record = data_list_find(&data, old->name);
                        if (record && !record->is_forgotten)
                                check_rename(intent, record, change, ret_faults);
                }
        }
}
