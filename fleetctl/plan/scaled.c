/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/instances.h"
#include "fleetctl/plan/changes.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-name.h"

static size_t count_wanted(const Folder *folder, const char *template) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units)
                n += !unit->keeps_set && instances_number(template, unit->name) > 0;
        return n;
}

/* Is the instance updated with the folder? One without a set (the role `operate` cannot assign sets) is
 * updated only if its template changes, and it has the template's old content or, after an interrupted
 * apply, the new one. */
static bool is_adopted(const Unit *instance, const Unit *template, const UnitFile *wanted,
                       const char *set) {
        if (instance->set && instance->set[0])
                return streq(instance->set, set);
        return template && template->options && instance->options &&
               !unit_file_equals(template->options, wanted) &&
               (unit_file_equals(instance->options, template->options) ||
                unit_file_equals(instance->options, wanted));
}

/* Adds the cluster's numbered instances of a template to the folder. If the folder says how many there
 * are, the extra ones get the content but do not join the set. The first `n_listed` units are sorted.
 */
static void adopt_instances(Folder *folder, size_t n_listed, size_t i_template,
                            const Snapshot *cluster, const char *set, const StrList *scaled) {
        const FolderUnit wanted = folder->units[i_template]; /* a copy: the array may move */
        const Unit *template = snapshot_unit(cluster, wanted.name);
        const bool has_number = strlist_has(&folder->counted, wanted.name) ||
                                count_wanted(folder, wanted.name) > 0;

        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                const Folder listed = { .units = folder->units, .n_units = n_listed };

                if (instances_number(wanted.name, unit->name) == 0 ||
                    (has_number &&
                     ((unit->set && unit->set[0]) || folder_find(&listed, unit->name))) ||
                    (!is_adopted(unit, template, wanted.file, set) &&
                     !strlist_has(scaled, unit->name)))
                        continue;
                folder_add(folder, unit->name, wanted.path, wanted.file, unit_desired(unit));
                folder->units[folder->n_units - 1].keeps_set = has_number;
                folder->units[folder->n_units - 1].is_scaled = true;
        }
}

void scaled_adopt(Folder *folder, const Snapshot *cluster, const char *set, const StrList *scaled) {
        for (size_t i = 0, n = folder->n_units; i < n; i++)
                if (unit_name_is_template(folder->units[i].name))
                        adopt_instances(folder, n, i, cluster, set, scaled);
        folder_sort(folder);
}

void scaled_print(const Folder *folder, const Snapshot *cluster, const char *source, Buf *out) {
        for (size_t i = 0; i < folder->counted.n_items; i++) {
                const char *template = folder->counted.items[i];
                size_t n_wanted = count_wanted(folder, template), n = 0;

                for (size_t k = 0; k < cluster->units.n_units; k++)
                        n += instances_number(template, cluster->units.units[k].name) > 0;
                if (n != n_wanted && snapshot_unit(cluster, template))
                        xbuf_printf(out, "%s is scaled to %zu, and %s says %zu.\n", template, n,
                                    source, n_wanted);
        }
}
