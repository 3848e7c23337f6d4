/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/plan/contents.h"

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/folder/instances.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/activation.h"
#include "lib/unit/options/secret.h"

void contents_add(Folder *contents, const char *name, const UnitFile *file, const char *desired) {
        const JobState state = job_state_from_string(desired ?: "");

        folder_add(contents, name, name, file, state < 0 ? JOB_STATE_INACTIVE : state);
        secret_unpin(contents->units[contents->n_units - 1].file);
        contents->units[contents->n_units - 1].is_state_given = state >= 0;
}

/* Is the unit a numbered instance without a set, with the content of its template in the folder? */
static bool is_scaled(const Folder *folder, const Unit *unit) {
        const FolderUnit *template = folder_find(folder, service_name(unit->name).text);

        return template && !(unit->set && *unit->set) &&
               instances_number(template->name, unit->name) > 0 &&
               secret_equals_unpinned(template->file, unit->options);
}

int contents_read(Client *client, const char *set, uint64_t number, Folder *ret_contents,
                  Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        int r = releases_get(client, set, number, &record, diag);
        bool is_whole = record.of_one.n_contents > 0;

        for (size_t i = 0; r == 0 && is_whole && i < record.of_one.n_contents; i++) {
                const ReleaseContent *content = &record.of_one.contents[i];

                is_whole = content->options;
                for (size_t k = 0; is_whole && k < content->units.n_items; k++)
                        contents_add(ret_contents, content->units.items[k], content->options,
                                     content->desired);
        }
        folder_sort(ret_contents);
        if (r < 0 || is_whole)
                return r;
        return diag_set(diag, -ENOENT,
                        "the cluster lacks contents of release %" PRIu64
                        ": apply the folder of its commit; see: fleetctl history --set=%s",
                        number, set);
}

void contents_of_cluster(const Snapshot *cluster, const char *set, Folder *ret_contents) {
        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (unit->options && streq_optional(unit->set, set))
                        contents_add(ret_contents, unit->name, unit->options, NULL);
}

/* Also adds the set's units that the folder lacks: a saved plan has only the units that change. */
void contents_after(const Intent *intent, Folder *ret_contents) {
        const Page *units = &intent->cluster.units;

        FOREACH_IN_ARRAY (const FolderUnit, unit, intent->folder.units, intent->folder.n_units)
                contents_add(ret_contents, unit->name, unit->file,
                             job_state_to_string(unit->desired));
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units)
                if (unit->options && !changes_get(&intent->changes, unit->name) &&
                    (streq_optional(unit->set, intent->set) || is_scaled(&intent->folder, unit)))
                        contents_add(ret_contents, unit->name, unit->options, unit->desired_state);
        folder_sort(ret_contents);
}

/* Is the unit a numbered instance without a set, which differs from its template in `set`? */
static bool is_odd_instance(const Snapshot *cluster, const char *set, const Unit *unit) {
        const Unit *template = (unit->set && *unit->set) || !unit->options
                                       ? NULL
                                       : snapshot_unit(cluster, service_name(unit->name).text);

        return template && template->options && streq_optional(template->set, set) &&
               instances_number(template->name, unit->name) > 0 &&
               !unit_file_equals(template->options, unit->options);
}

int contents_find_scaled(Client *client, const char *set, const Snapshot *cluster,
                         StrList *ret_names, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        _cleanup_(strlist_done) StrList odd = { 0 };
        int r = 0;

        for (size_t i = 0; *set && i < cluster->units.n_units; i++)
                if (is_odd_instance(cluster, set, &cluster->units.units[i]))
                        xstrlist_add(&odd, cluster->units.units[i].name);
        if (odd.n_items > 0)
                r = releases_get(client, set, 0, &record, diag);
        for (size_t i = 0; r == 0 && i < record.n_releases && ret_names->n_items < odd.n_items;
             i++) {
                _cleanup_(folder_done) Folder release = { 0 };

                r = contents_read(client, set, record.releases[i].number, &release, diag);
                r = r == -ENOENT ? 0 : r;
                for (size_t k = 0; r == 0 && k < odd.n_items; k++) {
                        const UnitFile *file = contents_get(&release, odd.items[k]);

                        if (file && secret_equals_unpinned(
                                            file, snapshot_unit(cluster, odd.items[k])->options))
                                xstrlist_add_once(ret_names, odd.items[k]);
                }
        }
        return r;
}

const UnitFile *contents_get(const Folder *release, const char *name) {
        const FolderUnit *unit = folder_find(release, name)
                                         ?: folder_find(release, service_name(name).text);

        return unit ? unit->file : NULL;
}

bool contents_match(const Folder *release, const Folder *units, bool is_strict) {
        for (size_t i = 0; i < units->n_units; i++) {
                const UnitFile *file = contents_get(release, units->units[i].name);

                if (file ? !unit_file_equals(file, units->units[i].file) : is_strict)
                        return false;
        }
        return true;
}

const UnitFile *contents_get_job(const Folder *release, const char *name) {
        const FolderUnit *unit = folder_find(release, name);

        return unit && unit->desired == JOB_STATE_LAUNCHED && unit_runs_once(unit->file)
                       ? unit->file
                       : NULL;
}

static bool is_changed_job(const Change *change) {
        return change->kind == CHANGE_CONTENT && change->workload == WORKLOAD_JOB &&
               change->current->options &&
               !secret_equals_unpinned(change->current->options, change->file);
}

int contents_spare_jobs(Client *client, Intent *intent, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        _cleanup_(folder_done) Folder contents = { 0 };
        const Changes *changes = &intent->changes;
        bool has_jobs = false, has_failed = false;
        const Release *complete;
        int r = 0;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                has_jobs |= is_changed_job(change);
        if (has_jobs && intent->set && *intent->set)
                r = releases_get(client, intent->set, 0, &record, diag);
        complete = releases_complete(&record, 0);
        for (const Release *later = record.releases; complete && later < complete; later++)
                has_failed |= later->outcome == RELEASE_FAILED;
        if (has_failed)
                r = contents_read(client, intent->set, complete->number, &contents, diag);
        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                const UnitFile *job = contents_get_job(&contents, change->name);

                if (job && is_changed_job(change) && secret_equals_unpinned(job, change->file))
                        change->run = JOB_RUN_WAIVED;
        }
        return r == -ENOENT ? 0 : r;
}
