/* SPDX-License-Identifier: Apache-2.0 */

/* A deployment edits the units as they are in the cluster, and only those options in which the present
 * release has deployable variables. So it changes nothing else, even after an apply that has failed. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/values.h"
#include "fleetctl/release/release.h"
#include "fleetctl/rollout/newer.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

/* The first option that matches `use` ("OPTION=TEXT") expanded with the unit's values, or NULL. */
static UnitOption *find_option(const StrList *own, const char *use, const UnitFile *file) {
        _cleanup_(freep) char *then = variables_expand(use, own, &(StrList){ 0 });

        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                _cleanup_(freep) char *line = xformat("%s=%s", option->name, option->value);

                if (streq(then, line))
                        return option;
        }
        return NULL;
}

/* Adds the unit to the folder, with the new values, if its service uses any. */
static void want(const ReleasesRecord *record, const Unit *unit, Folder *folder) {
        _cleanup_(freep) char *prefix = xformat("%s ", service_name(unit->name).text);
        const Variables *variables = &folder->variables;
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList own = { 0 };

        values_of_content(record, unit->name, unit->options, &own);
        FOREACH_IN_ARRAY (char *, use, variables->uses.items, variables->uses.n_items) {
                UnitOption *option;

                if (!begins_with(*use, prefix) || !strchr(*use, '='))
                        continue;
                if (!file)
                        must(unit_file_copy(unit->options, &file));
                option = find_option(&own, *use + strlen(prefix), file);
                if (!option) {
                        xstrlist_addf(&folder->warnings,
                                      "%s no longer has %s, and keeps what it has", unit->name,
                                      *use + strlen(prefix));
                        continue;
                }
                free(option->value);
                option->value = variables_expand(strchr(*use, '=') + 1, &variables->values,
                                                 &(StrList){ 0 });
        }
        if (!file)
                return;
        folder_add(folder, unit->name, unit->name, file, unit_desired(unit));
        folder->units[folder->n_units - 1].keeps_set = !(unit->set && *unit->set);
}

int deployment_find(Client *client, const char *set, const StrList *values, Intent *intent,
                    Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        _cleanup_(folder_done) Folder contents = { 0 };
        const Snapshot *cluster = &intent->cluster;
        int r = releases_get(client, set, 0, &record, diag);
        const Release *present = releases_present(&record);
        bool is_tried = false;

        if (r < 0 || !present)
                return r ?: diag_set(diag, -ENOENT, "the set %s has no release", set);
        r = contents_read(client, set, present->number, &contents, diag)
                    ?: scope_read(client, &contents, &intent->gone, set, &intent->cluster, diag);
        if (r < 0)
                return r;

        intent->set = set;
        intent->name = "the deployment";
        intent->is_partial = true;
        intent->commit = xstrdup_optional(present->commit);
        must(variables_copy(&present->variables, &intent->folder.variables));
        variables_take(&intent->folder.variables, values, &(StrList){ 0 });
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units) {
                /* An instance that `scale` has added follows its template. */
                const Unit *template = snapshot_unit(cluster, service_name(unit->name).text);
                const Unit *member = unit->set && *unit->set ? unit : template;

                if (unit->options && member && streq_optional(member->set, set))
                        want(&record, unit, &intent->folder);
        }
        folder_sort(&intent->folder);
        r = intent_find_changes(intent, (ChangesOptions){ .has_gates = true }, diag);
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items) {
                change->seen_generation = change->current->generation;
                is_tried |= change->desired == JOB_STATE_LAUNCHED;
        }
        if (r == 0 && !is_tried)
                xstrlist_add(&intent->folder.warnings,
                             "nothing tries the new version: no unit of it is launched");
        return r ?: newer_check(client, &intent->changes, cluster, diag);
}
