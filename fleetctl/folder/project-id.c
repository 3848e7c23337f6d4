/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/project-id.h"

#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"
#include "lib/unit/quadlet.h"

static const char *id_of(const UnitFile *file) {
        return file ? unit_file_get_last(file, "Unit", PROJECT_ID_OPTION) : NULL;
}

const char *project_id_of_folder(const Folder *folder) {
        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units)
                if (id_of(unit->file))
                        return id_of(unit->file);
        return NULL;
}

bool project_id_is_in(const char *id, const char *set, const Page *units) {
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (streq_optional(unit->set, set) && streq_optional(id_of(unit->options), id))
                        return true;
        return false;
}

void project_id_check(const char *id, const char *set, const char *take_from, const Page *units,
                      StrList *ret_faults) {
        if (streq_optional(take_from, set) || project_id_is_in(id, set, units))
                return;
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                /* Networks and volumes have no ID, and may outlast the containers. */
                if (!streq_optional(unit->set, set) ||
                    quadlet_is_resource(quadlet_kind(unit->name)))
                        continue;
                faults_add(
                        ret_faults, set,
                        "the cluster has this set from another project, with %s. Import into a folder of another name; or, to take over its units, data and secrets, use --take-from=%s",
                        unit->name, set);
                return;
        }
}
