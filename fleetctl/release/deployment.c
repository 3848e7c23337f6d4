/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/release/deployment.h"

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/contents.h"
#include "fleetctl/plan/values.h"
#include "fleetctl/release/revalue.h"
#include "fleetctl/rollout/checks/newer.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/activation.h"
#include "lib/unit/needs.h"
#include "lib/unit/oneshot.h"
#include "lib/unit/options/secret.h"

void deployment_done(Deployment *deployment) {
        folder_done(&deployment->contents);
        strlist_done(&deployment->timed);
        releases_record_done(&deployment->releases);
}

/* --- the units --- */

static bool has_set(const Unit *unit) {
        return unit->set && *unit->set;
}

/* Does the unit belong to the set, and use a variable in the base or since? An instance that `scale`
 * has added follows its template. */
static bool is_concerned(const Deployment *deployment, const Unit *unit) {
        const Unit *member = has_set(unit) ? unit
                                           : snapshot_unit(&deployment->intent->cluster,
                                                           service_name(unit->name).text);

        if (!unit->options || !member || !streq_optional(member->set, deployment->update->set))
                return false;
        for (const Release *release = deployment->releases.releases; release <= deployment->base;
             release++)
                if (has_set(unit) ? revalue_concerns(release, unit->name)
                                  : revalue_is_used(release, unit->name, unit->options))
                        return true;
        return false;
}

/* As revalue_pattern(), but NULL if the unit differs from the base in more than values. */
static UnitFile *pattern_of(const Deployment *deployment, const Unit *unit) {
        _cleanup_(unit_file_freep) UnitFile *pattern = revalue_pattern(
                &deployment->releases, deployment->base, &deployment->contents, unit->name);

        return pattern && revalue_matches(pattern, unit->options) ? TAKE(pattern) : NULL;
}

static bool is_as_in_base(const Deployment *deployment, const char *name, const UnitFile *file) {
        const UnitFile *stored = contents_get(&deployment->contents, name);

        return stored && secret_equals_unpinned(stored, file);
}

static uint64_t find_pinned(const char *name, void *userdata) {
        return secret_pinned(userdata, name);
}

static void list_timed(Deployment *deployment) {
        const Page *units = &deployment->intent->cluster.units;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                _cleanup_(freep) char *service = NULL;

                if (unit->options && streq(strrchr(unit->name, '.'), ".timer"))
                        must(unit_activates(unit->options, unit->name, &service));
                if (service)
                        xstrlist_add(&deployment->timed, service);
        }
}

static bool is_up(const Deployment *deployment, const Unit *unit) {
        const UnitState *state = states_find(&deployment->intent->cluster.states, unit->name, NULL);

        return state && health_is_up(unit_state_health(state, EXPECT_START).health);
}

/* A start or stop by hand has asked for, or ended, only one run. So the release says which jobs are
 * part of a deployment, and a timer's job never is. */
static JobState desired_of(const Deployment *deployment, const Unit *unit) {
        const FolderUnit *stored = folder_find(&deployment->contents, unit->name);
        const bool is_timed = unit_is_among(&deployment->timed, unit->name);

        if (!is_timed && contents_get_job(&deployment->contents, unit->name))
                return JOB_STATE_LAUNCHED;
        if (unit_desired(unit) != JOB_STATE_LAUNCHED)
                return unit_desired(unit);
        if (unit_runs_once(unit->options))
                return is_timed || (stored && stored->is_state_given) ? JOB_STATE_LOADED
                                                                      : JOB_STATE_LAUNCHED;
        return is_timed && stored && stored->desired == JOB_STATE_LOADED && !is_up(deployment, unit)
                       ? JOB_STATE_LOADED
                       : JOB_STATE_LAUNCHED;
}

/* Adds the unit to the folder. */
static void want(Deployment *deployment, const Unit *unit, const UnitFile *file) {
        Folder *folder = &deployment->intent->folder;

        /* The leader takes the update from an owner that is silent, however busy it is. */
        client_tick(deployment->client);
        folder_add(folder, unit->name, unit->name, file, desired_of(deployment, unit));
        folder->units[folder->n_units - 1].keeps_set = !has_set(unit);
        must(secret_pin(folder->units[folder->n_units - 1].file, find_pinned, unit->options));
}

/* --- the beginning --- */

/* The unit's values that differ from the base's. */
static void list_other_values(const Deployment *deployment, const char *unit, const UnitFile *file,
                              StrList *ret_values) {
        const StrList *base = &deployment->base->variables.values;

        values_of_content(&deployment->releases, unit, file, ret_values);
        for (size_t i = 0; i < base->n_items; i++)
                strlist_remove(ret_values, base->items[i]);
}

bool deployment_has_kept_value(const Deployment *deployment, const Unit *unit) {
        _cleanup_(strlist_done) StrList own = { 0 };

        if (deployment->releases.kept.n_items > 0)
                list_other_values(deployment, unit->name, unit->options, &own);
        FOREACH_IN_ARRAY (char *, value, own.items, own.n_items)
                if (values_cannot_return(&deployment->releases, unit->name, *value))
                        return true;
        return false;
}

/* Notes the units that have passed with other values than the base's, as after their own rollback. A
 * kept value counts even if it has failed since, as while its database was down. One that an earlier
 * way back has yet to replace does not. */
static void note_formers(const Deployment *deployment) {
        const Page *units = &deployment->intent->cluster.units;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                const bool has_passed = !unit->has_failed && unit->healthy_ms == 0 &&
                                        !strlist_has(&deployment->update->progress.pending,
                                                     service_name(unit->name).text);
                char hash[UNIT_HASH_BYTES];

                if (!is_concerned(deployment, unit) ||
                    is_as_in_base(deployment, unit->name, unit->options) ||
                    (!has_passed && !deployment_has_kept_value(deployment, unit)))
                        continue;
                must(unit_file_hash(unit->options, hash));
                xstrlist_addf(&deployment->update->progress.formers, "%s %s", unit->name, hash);
        }
}

/* Has the latest update left nothing behind? A failed deployment of 2.3.0 was not taken back. */
static bool is_at_rest(const ReleasesRecord *releases) {
        if (releases->outcome == RELEASE_FAILED && releases_is_deployed(releases))
                return releases->update > 0;
        return !release_is_unfinished(releases->outcome);
}

int deployment_read(Deployment *deployment, Diag *diag) {
        UpdateProgress *progress = &deployment->update->progress;
        const ReleasesRecord *releases = &deployment->releases;
        const char *set = deployment->update->set;
        Intent *intent = deployment->intent;
        int r = releases_get(deployment->client, set, 0, &deployment->releases, diag);

        deployment->base = releases_find(releases, progress->base)
                                   ?: releases_complete(releases, 0);
        if (r < 0 || !deployment->base)
                return r
                               ?: diag_set(
                                          diag, -ENOENT,
                                          "the set %s has no complete release: an admin must apply its folder",
                                          set);
        r = contents_read(deployment->client, set, deployment->base->number, &deployment->contents,
                          diag);
        r = r
                    ?: scope_read(deployment->client, &deployment->contents, &intent->gone, set,
                                  &intent->cluster, diag);
        if (r < 0)
                return r;

        list_timed(deployment);
        if (progress->base == 0 && is_at_rest(releases))
                note_formers(deployment);
        progress->base = deployment->base->number;
        intent->set = set;
        intent->is_partial = true;
        intent->commit = xstrdup_optional(deployment->base->commit);
        must(variables_copy(&deployment->base->variables, &intent->folder.variables));
        return 0;
}

/* --- the way back --- */

/* Has this content of the unit a value from a later release, which the base lacks? */
static bool has_value_of(const Deployment *deployment, const char *unit, const UnitFile *file,
                         const Release *later) {
        _cleanup_(strlist_done) StrList own = { 0 };

        list_other_values(deployment, unit, file, &own);
        FOREACH_IN_ARRAY (char *, value, own.items, own.n_items)
                if (strlist_has(&later->variables.values, *value))
                        return true;
        return false;
}

bool deployment_has_rejected_value(const Deployment *deployment, const Unit *unit) {
        for (const Release *later = deployment->releases.releases; later < deployment->base;
             later++)
                if ((later->outcome == RELEASE_FAILED || release_is_unfinished(later->outcome)) &&
                    has_value_of(deployment, unit->name, unit->options, later))
                        return true;
        return false;
}

/* What somebody has given a unit between two retries is that person's choice. */
static bool is_rejected(const Deployment *deployment, const Unit *unit) {
        const UpdateRecord *update = deployment->update;

        if (update_is_retried(update) && (unit->update == 0 || unit->update > update->number))
                return false;
        return unit->update == update->number || deployment_has_rejected_value(deployment, unit);
}

/* Appends the values of the entries "NAME VARIABLE=VALUE" that have this name. */
static void list_values_for(const StrList *entries, const char *name, StrList *ret_values) {
        _cleanup_(freep) char *prefix = xformat("%s ", name);

        FOREACH_IN_ARRAY (char *, entry, entries->items, entries->n_items)
                if (begins_with(*entry, prefix) && strchr(*entry, '='))
                        xstrlist_add(ret_values, *entry + strlen(prefix));
}

/* The content to which the way back leads the unit. The caller frees it. */
static int find_former(const Deployment *deployment, const Unit *unit, const UnitFile *pattern,
                       UnitFile **ret_file, Diag *diag) {
        _cleanup_(strlist_done) StrList newer = { 0 };
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        _cleanup_(freep) char *prefix = xformat("%s ", unit->name);
        const StrList *formers = &deployment->update->progress.formers;
        const UnitFile *file = contents_get(&deployment->contents, unit->name);
        const char *hash = NULL;
        int r = 0;

        list_values_for(formers, unit->name, &newer);
        if (newer.n_items > 0) {
                *ret_file = revalue_expand(pattern, deployment->base, &newer);
                return 0;
        }
        if (!is_rejected(deployment, unit))
                return unit_file_copy(unit->options, ret_file);
        for (size_t i = 0; i < formers->n_items; i++)
                if (begins_with(formers->items[i], prefix))
                        hash = formers->items[i] + strlen(prefix);
        if (hash)
                r = client_get_versions(deployment->client, unit->name, &versions, diag);
        FOREACH_IN_ARRAY (const UnitVersion, version, versions.versions, versions.n_versions)
                if (streq_optional(version->hash, hash) && version->options)
                        file = version->options;
        return r ?: unit_file_copy(file, ret_file);
}

/* Adds the finished jobs that use no variable, and that the folder's units would pull in. They stay as
 * they are, but only a job of the update can be kept from running. */
static void want_required_jobs(Deployment *deployment) {
        _cleanup_(strlist_done) StrList pulled = { 0 };
        const Snapshot *cluster = &deployment->intent->cluster;
        const Folder *folder = &deployment->intent->folder;

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units)
                must(unit_read_named(unit->file, DIRECTIVE_PULLS, unit->name, &pulled));
        FOREACH_IN_ARRAY (const Unit, job, cluster->units.units, cluster->units.n_units) {
                const UnitState *state = states_find(&cluster->states, job->name, NULL);

                if (state && job->options && unit_desired(job) == JOB_STATE_LAUNCHED &&
                    contents_get_job(&deployment->contents, job->name) &&
                    unit_is_among(&pulled, job->name) && !is_concerned(deployment, job) &&
                    unit_state_health(state, EXPECT_FINISH).health == HEALTH_FINISHED)
                        want(deployment, job, job->options);
        }
}

int deployment_find_way_back(Deployment *deployment, Diag *diag) {
        const Page *units = &deployment->intent->cluster.units;
        int r = 0;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                _cleanup_(unit_file_freep) UnitFile *pattern = NULL, *former = NULL;

                if (r < 0 || !is_concerned(deployment, unit) ||
                    strlist_has(&deployment->update->taken, service_name(unit->name).text))
                        continue;
                pattern = pattern_of(deployment, unit);
                if (pattern)
                        r = find_former(deployment, unit, pattern, &former, diag);
                if (former)
                        want(deployment, unit, former);
        }
        want_required_jobs(deployment);
        folder_sort(&deployment->intent->folder);
        return r;
}

/* --- services that cannot go back --- */

/* Is it a content of this deployment, or of an unfinished one that it has replaced, and has not failed
 * by itself? The marks of versions do not tell: the way back has set them all. */
static bool is_blameless(const Deployment *deployment, const char *unit, const UnitFile *file) {
        _cleanup_(strlist_done) StrList own = { 0 }, newer = { 0 };
        const UpdateRecord *update = deployment->update;
        const ServiceName service = service_name(unit);
        bool is_listed = false;

        list_other_values(deployment, unit, file, &own);
        list_values_for(&update->progress.newer, service.text, &newer);
        FOREACH_IN_ARRAY (char *, value, own.items, own.n_items) {
                if (strlist_has(&newer, *value))
                        is_listed = true;
                else if (update_is_active(update) && strlist_has(&update->values, *value))
                        return !update_blames(update, service.text);
        }
        return is_listed;
}

/* Has it returned, and runs? */
static bool is_back(const Deployment *deployment, const Unit *unit) {
        const UnitState *state = states_find(&deployment->intent->cluster.states, unit->name, NULL);

        return state && unit->machine_id && !unit->has_failed &&
               !deployment_has_rejected_value(deployment, unit) &&
               unit_state_health(state, EXPECT_START).health == HEALTH_UP;
}

/* Fills an empty list with the values of the unit's newer content, if it has had one. */
static int find_newer(const Deployment *deployment, const Unit *unit, StrList *ret_values,
                      Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *pattern = pattern_of(deployment, unit);
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        const int r = pattern ? client_get_versions(deployment->client, unit->name, &versions, diag)
                              : 0;

        FOREACH_IN_ARRAY (const UnitVersion, version, versions.versions, versions.n_versions)
                if (version->options && revalue_matches(pattern, version->options) &&
                    is_blameless(deployment, unit->name, version->options)) {
                        list_other_values(deployment, unit->name, version->options, ret_values);
                        break;
                }
        return r;
}

static void add_values_for(StrList *entries, const char *name, const StrList *values) {
        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items)
                xstrlist_addf(entries, "%s %s", name, *value);
}

/* Removes the values for the service or its instances. Returns whether there were any. */
static bool remove_values_for(StrList *entries, const char *service) {
        const size_t n_before = entries->n_items;

        for (size_t i = n_before; i-- > 0;) {
                char *entry = entries->items[i];
                _cleanup_(freep) char *name = xstrndup(entry, strcspn(entry, " "));

                if (!strchr(entry, '=') || !streq(service_name(name).text, service))
                        continue;
                free(entry);
                ARRAY_REMOVE(entries->items, entries->n_items, i);
        }
        return entries->n_items < n_before;
}

/* Not a oneshot, since its users run without it (agent/units/job-former.c). */
static bool may_get_newer(const Deployment *deployment, const Unit *unit, const char *service) {
        return streq(service_name(unit->name).text, service) && is_concerned(deployment, unit) &&
               !unit_runs_once(unit->options) && !unit_is_remaining_oneshot(unit->options);
}

/* Instances that the deployment has not reached may share the upgraded data, and would then fail at
 * their next start. So they follow, unless the former version has started in another instance. */
int deployment_lead_to_newer(const Deployment *deployment, const char *service, Diag *diag) {
        _cleanup_(strlist_done) StrList unreached = { 0 }, chosen = { 0 };
        const Page *units = &deployment->intent->cluster.units;
        UpdateProgress *progress = &deployment->update->progress;
        bool is_any_back = false;

        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                _cleanup_(strlist_done) StrList values = { 0 };
                int r;

                if (!may_get_newer(deployment, unit, service))
                        continue;
                r = find_newer(deployment, unit, &values, diag);
                if (r < 0)
                        return r;
                if (values.n_items == 0)
                        xstrlist_add(&unreached, unit->name);
                else if (is_back(deployment, unit))
                        is_any_back = true;
                else {
                        add_values_for(&progress->formers, unit->name, &values);
                        strlist_done(&chosen);
                        must(strlist_copy(&values, &chosen));
                }
        }
        if (chosen.n_items == 0)
                return 0;

        for (size_t i = 0; !is_any_back && i < unreached.n_items; i++)
                add_values_for(&progress->formers, unreached.items[i], &chosen);
        deployment_forget_newer(deployment->update, service);
        add_values_for(&progress->newer, service, &chosen);
        return 1;
}

bool deployment_lead_to_former(UpdateRecord *update, const char *service) {
        return remove_values_for(&update->progress.formers, service);
}

bool deployment_leads_to_newer(const UpdateRecord *update, const char *unit) {
        _cleanup_(strlist_done) StrList values = { 0 };

        list_values_for(&update->progress.formers, unit, &values);
        return values.n_items > 0;
}

void deployment_forget_newer(UpdateRecord *update, const char *service) {
        (void)remove_values_for(&update->progress.newer, service);
}

void deployment_list_kept(const Deployment *deployment, StrList *ret_entries) {
        const Folder *folder = &deployment->intent->folder;

        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                _cleanup_(strlist_done) StrList own = { 0 };

                list_other_values(deployment, unit->name, unit->file, &own);
                FOREACH_IN_ARRAY (char *, value, own.items, own.n_items) {
                        _cleanup_(freep) char *entry = xformat(
                                "%s %s", service_name(unit->name).text, *value);

                        if (values_cannot_return(&deployment->releases, unit->name, *value) ||
                            is_blameless(deployment, unit->name, unit->file))
                                xstrlist_add_once(ret_entries, entry);
                }
        }
}

/* --- the goal --- */

static int refuse(const Deployment *deployment, const char *unit, const char *fault,
                  bool needs_exact, Diag *diag) {
        const uint64_t base = deployment->base->number;

        return diag_set(
                diag, -EBUSY,
                "%s %s release %" PRIu64
                ", the last complete one. An admin must apply the set's folder, or run: fleetctl rollback --set=%s --release=%" PRIu64
                "%s",
                unit, fault, base, deployment->update->set, base, needs_exact ? " --exact" : "");
}

/* Does each unit that runs with a variable have a content in the base, and does each job exist? */
static int check_members(const Deployment *deployment, Diag *diag) {
        const Snapshot *cluster = &deployment->intent->cluster;
        const Folder *contents = &deployment->contents;

        FOREACH_IN_ARRAY (const Unit, unit, cluster->units.units, cluster->units.n_units)
                if (unit_desired(unit) != JOB_STATE_INACTIVE &&
                    !contents_get(contents, unit->name) && is_concerned(deployment, unit))
                        return refuse(deployment, unit->name, "is not part of", true, diag);
        /* A missing instance was scaled away if its template exists. */
        FOREACH_IN_ARRAY (const FolderUnit, unit, contents->units, contents->n_units)
                if (contents_get_job(contents, unit->name) &&
                    revalue_concerns(deployment->base, unit->name) &&
                    !snapshot_unit(cluster, unit->name) &&
                    !snapshot_unit(cluster, service_name(unit->name).text))
                        return refuse(deployment, unit->name, "has been destroyed, but is a job of",
                                      true, diag);
        return 0;
}

/* The variables that the deployment does not name keep the unit's own values. */
static int want_revalued(Deployment *deployment, const Unit *unit, const UnitFile *pattern,
                         Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *former = NULL, *file = NULL;
        _cleanup_(strlist_done) StrList values = { 0 };
        Variables *variables = &deployment->intent->folder.variables;
        const int r = find_former(deployment, unit, pattern, &former, diag);

        if (r != 0)
                return r;
        must(strlist_copy(&deployment->update->values, &values));
        values_of_content(&deployment->releases, unit->name, former, &values);
        for (size_t i = 0; i < values.n_items; i++)
                if (!strlist_has(&variables->values, values.items[i]))
                        xstrlist_add_once(&variables->behind, unit->name);
        file = revalue_expand(pattern, deployment->base, &values);
        want(deployment, unit, file);
        return 0;
}

static int want_values(Deployment *deployment, Diag *diag) {
        const Page *units = &deployment->intent->cluster.units;
        const StrList *values = &deployment->update->values;
        const char *odd = NULL;

        variables_take(&deployment->intent->folder.variables, values, &(StrList){ 0 });
        strlist_done(&deployment->intent->folder.variables.behind);
        FOREACH_IN_ARRAY (const Unit, unit, units->units, units->n_units) {
                _cleanup_(unit_file_freep) UnitFile *pattern = NULL;
                int r;

                if (!is_concerned(deployment, unit) ||
                    !contents_get(&deployment->contents, unit->name))
                        continue;
                pattern = pattern_of(deployment, unit);
                if (!pattern && has_set(unit))
                        return refuse(deployment, unit->name, "differs from", false, diag);
                if (!pattern) {
                        odd = unit->name;
                        continue;
                }
                r = want_revalued(deployment, unit, pattern, diag);
                if (r < 0)
                        return r;
        }
        if (odd)
                return diag_set(
                        diag, -EBUSY,
                        "%s differs from its template, and is in no release. An admin must add it to the set's folder and apply that, or run: fleetctl destroy %s",
                        odd, odd);
        if (deployment->update->is_rollback)
                want_required_jobs(deployment);
        folder_sort(&deployment->intent->folder);
        return 0;
}

/* Waives the runs of the jobs that have succeeded before. Refuses to repeat a run that was stopped. */
static int decide_jobs(const Deployment *deployment, Diag *diag) {
        const Changes *changes = &deployment->intent->changes;
        const UpdateRecord *update = deployment->update;

        FOREACH_IN_ARRAY (Change, change, changes->items, changes->n_items) {
                if (change->workload != WORKLOAD_JOB ||
                    (change->kind != CHANGE_STATE && change->kind != CHANGE_CONTENT))
                        continue;
                if (update->is_rollback || is_as_in_base(deployment, change->name, change->file))
                        change->run = JOB_RUN_LIMITED;
                if (!change_has_run(change) && update->progress.release > 0 &&
                    change->kind == CHANGE_STATE && change->former_workload != WORKLOAD_JOB)
                        return diag_set(diag, -EBUSY, "somebody has stopped %s meanwhile",
                                        change->name);
        }
        return 0;
}

static void warn_if_untried(Intent *intent) {
        bool has_services = false, runs_service = false, runs_job = false;

        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                has_services |= change->workload == WORKLOAD_SERVICE;
                runs_service |= change->workload == WORKLOAD_SERVICE &&
                                change->desired == JOB_STATE_LAUNCHED;
                runs_job |= change->workload == WORKLOAD_JOB;
                if (change->workload == WORKLOAD_ON_DEMAND &&
                    (change->is_tried || change->health != HEALTH_IDLE ||
                     change->presence == PRESENCE_EXCLUDED))
                        return;
        }
        if (has_services ? !runs_service : !runs_job)
                xstrlist_add(&intent->folder.warnings,
                             "nothing tries the new version: no service of it is launched");
}

int deployment_find_goal(Deployment *deployment, Diag *diag) {
        const UpdateRecord *update = deployment->update;
        Intent *intent = deployment->intent;
        int r;

        if (update->values.n_items == 0)
                r = deployment_find_way_back(deployment, diag);
        else
                r = check_members(deployment, diag) ?: want_values(deployment, diag);
        r = r
                    ?: intent_find_changes(
                               intent, (ChangesOptions){ .has_gates = !update->is_rollback }, diag);
        r = r ?: decide_jobs(deployment, diag);
        if (r == 0 && update->values.n_items > 0)
                r = values_check_restored(intent, &update->values, diag);
        if (r < 0)
                return r;

        intent->name = "the deployment";
        FOREACH_IN_ARRAY (Change, change, intent->changes.items, intent->changes.n_items)
                change->seen_generation = change->current->generation;
        warn_if_untried(intent);
        return newer_check(deployment->client, &intent->changes, &intent->cluster, diag);
}
