/* SPDX-License-Identifier: Apache-2.0 */

/* Plans in passes, so that a thousand units take two rounds of requests instead of two thousand:
 *
 *     names and paths -> units in the cluster -> local files -> templates in the cluster
 *     -> decisions -> checks
 *
 * The content of an instance comes from the first of these that exists:
 *
 *     creating               replacing (--replace)
 *     its own file           its own file
 *     template named, too    template named, too
 *     template in cluster    template beside it
 *     template beside it     template in cluster
 *
 * Drop-ins next to the file belong to it (folder/beside.c). If a template's content comes from
 * elsewhere, only the drop-ins with the instance's full name are added: it has the template's
 * already.
 *
 * So --replace prefers the files that the user has here to what the cluster already has. Templates
 * are decided before instances, so an instance gets its template's new content even if the user
 * names it first.
 *
 * Local files pin the current versions of their secrets. A copy of the cluster's template keeps its
 * pins: the role operate may send nothing else.
 *
 * Messages are those of section 2.6 of tests/compatibility.md. */

#include "fleetctl/units/plan.h"

#include <assert.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/units/args.h"
#include "fleetctl/units/check.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/job-state.h"
#include "lib/unit/needs.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/options/update.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

void plan_done(Plan *plan) {
        FOREACH_IN_ARRAY (PlanEntry, entry, plan->entries, plan->n_entries) {
                unit_done(&entry->current);
                unit_file_free(entry->local);
                unit_file_free(entry->adapted);
                unit_file_free(entry->content);
                free(entry->local_path);
        }
        for (size_t i = 0; plan->cluster_templates && i < plan->templates.n_items; i++)
                unit_done(&plan->cluster_templates[i]);

        page_done(&plan->listed);
        pins_done(&plan->pins);
        free(plan->instances);
        hash_map_done(&plan->by_name);
        free(plan->entries);
        free(plan->cluster_templates);
        resolved_done(&plan->resolved);
        strlist_done(&plan->templates);
        strlist_done(&plan->notes);
        strlist_done(&plan->warnings);
        strlist_done(&plan->differing);
        strlist_done(&plan->spelling);
        *plan = (Plan){ 0 };
}

/* --- gathering --- */

static PlanEntry *find_entry(const Plan *plan, const char *name) {
        return container_of_optional(hash_map_get(&plan->by_name, name), PlanEntry, node);
}

static int gather_names(Plan *plan, Client *client, const StrList *words,
                        const PlanOptions *options, Diag *diag) {
        Resolved *resolved = &plan->resolved;
        int r = resolve_words(client, words, resolved, diag);

        if (r < 0)
                return r;
        if (options->skip_templates)
                resolved_drop_matches(resolved, unit_name_is_template);
        if (resolved->unmatched.n_items > 0)
                return diag_set(diag, -ENOENT, "no unit in the cluster matches %.200s",
                                resolved->unmatched.items[0]);

        for (size_t i = 0; i < resolved->names.n_items; i++) {
                const char *name = resolved->names.items[i];

                r = unit_name_check(name, diag);
                if (r < 0)
                        return name[0] ? diag_wrap(diag, r, "%.64s", name) : r;
        }
        if (resolved->names.n_items <= PLAN_MAX_UNITS)
                return 0;
        return diag_set(
                diag, -E2BIG,
                "%zu units are more than one request can hold, which is %d, and they are changed in one, all or none: name fewer at a time",
                resolved->names.n_items, PLAN_MAX_UNITS);
}

/* With --replace, a damaged record (-ENODATA) is no error: replacing the unit repairs it. */
static int excuse_damage(int error, const PlanOptions *options, Diag *diag) {
        if (error != -ENODATA || !options->replace)
                return error;
        *diag = (Diag){ 0 };
        return 0;
}

static int gather_entries(Plan *plan, const PlanOptions *options, Client *client, Diag *diag) {
        Resolved *resolved = &plan->resolved;
        const int r = resolved_read_units(resolved, client, diag);
        _cleanup_(freep) Unit *units = TAKE(resolved->units);

        plan->n_entries = resolved->names.n_items;
        plan->entries = xcalloc(plan->n_entries, sizeof(*plan->entries));
        for (size_t i = 0; i < plan->n_entries; i++) {
                PlanEntry *entry = &plan->entries[i];

                entry->name = resolved->names.items[i];
                entry->path = resolved->paths.items[i];
                entry->current = units[i];
                entry->is_template = unit_name_is_template(entry->name);
                must(hash_map_put(&plan->by_name, &entry->node, entry->name));
        }
        return excuse_damage(r, options, diag);
}

static int gather_local(PlanEntry *entry, Diag *diag) {
        int r = beside_read_unit(entry->path, entry->name, &entry->local, diag);

        if (r < 0)
                return diag_wrap(diag, r, "failed getting Unit(%s) from file", entry->path);
        if (r == 0)
                entry->local_path = xstrdup(entry->path);
        if (r == 0 || !unit_name_is_instance(entry->name))
                return 0;

        entry->local_path = unit_args_path(entry->path, service_name(entry->name).text);
        entry->is_local_template = true;
        r = beside_read_unit(entry->local_path, entry->name, &entry->local, diag);
        if (r < 0)
                return diag_wrap(diag, r, "failed getting Unit(%s) from template: %s", entry->path,
                                 entry->local_path);
        return 0;
}

/* Does deciding on this entry require its template in the cluster? */
static bool needs_template(const PlanEntry *entry, const PlanOptions *options) {
        bool has_own_file = entry->local && !entry->is_local_template;

        return unit_name_is_instance(entry->name) && !has_own_file &&
               (!entry->current.name || options->replace);
}

/* Appends the templates that systemd will instantiate for the entry, and that are next to its
 * file. */
static void add_needed_beside(const PlanEntry *entry, StrList *ret_names) {
        _cleanup_(strlist_done) StrList names = { 0 };

        if (entry->local)
                must(unit_needs_templates(entry->local, entry->name, &names));
        for (size_t i = 0; i < names.n_items; i++) {
                _cleanup_(freep) char *path = unit_args_path(entry->path, names.items[i]);

                if (access(path, F_OK) >= 0)
                        xstrlist_add(ret_names, names.items[i]);
        }
}

static int gather_templates(Plan *plan, const PlanOptions *options, Client *client, Diag *diag) {
        _cleanup_(strlist_done) StrList wanted = { 0 };
        int r;

        FOREACH_IN_ARRAY (const PlanEntry, entry, plan->entries, plan->n_entries) {
                add_needed_beside(entry, &wanted);
                if (needs_template(entry, options))
                        xstrlist_add(&wanted, service_name(entry->name).text);
        }

        r = unit_args_read(&wanted, &plan->templates, NULL, diag);
        if (r < 0 || plan->templates.n_items == 0)
                return r;

        plan->cluster_templates = xcalloc(plan->templates.n_items, sizeof(Unit));
        r = client_get_units(client, &plan->templates, plan->cluster_templates, diag);
        return excuse_damage(r, options, diag);
}

/* --- deciding --- */

/* The new content of the instance's template, if the command writes that too; else NULL. If both come
 * from the same file, this returns the instance's copy, which has its own drop-ins. */
static const UnitFile *template_in_plan(const Plan *plan, const char *template,
                                        const PlanEntry *instance) {
        const PlanEntry *entry = find_entry(plan, template);

        if (!entry || !entry->content)
                return NULL;
        return instance->local && streq(instance->local_path, entry->local_path) ? instance->local
                                                                                 : entry->content;
}

static const UnitFile *template_in_cluster(const Plan *plan, const char *template) {
        for (size_t i = 0; i < plan->templates.n_items; i++)
                if (streq(plan->templates.items[i], template))
                        return plan->cluster_templates[i].options;
        return NULL;
}

/* Adds the instance's own drop-ins to its template's content, if there are any. */
static int adapt_template(Plan *plan, PlanEntry *entry, const UnitFile **io_file, Diag *diag) {
        int r = 0;

        if (*io_file && *io_file != entry->local)
                r = beside_add_own(entry->path, entry->name, *io_file, &entry->adapted, diag);
        if (r < 0 || !entry->adapted)
                return r;
        *io_file = entry->adapted;
        return pins_set(&plan->pins, entry->adapted, diag);
}

static int find_template(Plan *plan, PlanEntry *entry, bool replace, const UnitFile **ret_file,
                         Diag *diag) {
        const ServiceName template = service_name(entry->name);
        const UnitFile *named = template_in_plan(plan, template.text, entry);
        const UnitFile *elsewhere = named ?: template_in_cluster(plan, template.text);
        int r;

        if (!elsewhere && !entry->local)
                return diag_set(
                        diag, -ENOENT,
                        "failed getting Unit(%s) from template: unable to find template Unit(%s) in Registry or on filesystem\n"
                        "If the template is new, name the instance in the folder of its file: FOLDER/%s",
                        entry->path, template.text, entry->name);

        r = adapt_template(plan, entry, &elsewhere, diag);
        if (r < 0)
                return r;

        if (!named && !replace && elsewhere && entry->local &&
            !unit_file_equals(elsewhere, entry->local))
                xstrlist_addf(
                        &plan->differing,
                        "WARNING: Unit %s in registry differs from local template unit file %s. Add --replace to override.",
                        template.text, entry->local_path);

        *ret_file = elsewhere && (named || !replace || !entry->local) ? elsewhere : entry->local;
        return 0;
}

/* Finds the content for a unit that is to be written. */
static int find_source(Plan *plan, PlanEntry *entry, bool replace, const UnitFile **ret_file,
                       Diag *diag) {
        if (entry->local && !entry->is_local_template) {
                *ret_file = entry->local;
                return 0;
        }
        if (!entry->local && !entry->current.name && beside_check_supported(entry->path, diag) < 0)
                return -ENOENT;
        if (unit_name_is_instance(entry->name))
                return find_template(plan, entry, replace, ret_file, diag);
        if (!entry->current.name)
                return diag_set(diag, -ENOENT,
                                "unable to find Unit(%s) in Registry or on filesystem\n"
                                "If the unit is new, give the path of its file.",
                                entry->name);
        return diag_set(
                diag, -ENOENT,
                "error Unit %s does not seem to be a template unit: --replace needs its file, and there is none at %s",
                entry->name, entry->path);
}

static int decide_keep(Plan *plan, const PlanEntry *entry, Diag *diag) {
        _cleanup_(unit_file_freep) UnitFile *with_drop_ins = NULL;
        int r = 0;

        if (!entry->current.options)
                return 0;
        if (entry->local && !unit_file_equals(entry->local, entry->current.options))
                xstrlist_addf(
                        &plan->differing,
                        "WARNING: Unit %s in registry differs from local %sunit file %s. Add --replace to override.",
                        entry->name, entry->is_local_template ? "template " : "",
                        entry->local_path);

        /* Local drop-ins without the unit's file have no effect on a unit that is kept. */
        if (!entry->local)
                r = beside_add_own(entry->path, entry->name, entry->current.options, &with_drop_ins,
                                   diag);
        if (with_drop_ins)
                xstrlist_addf(
                        &plan->differing,
                        "WARNING: Unit %s in registry lacks what the drop-ins in %s.d say. Add --replace to override.",
                        entry->name, entry->path);
        return r;
}

static bool may_run_unseen(const PlanEntry *entry) {
        return !entry->current.options && !entry->current.desired_state && !entry->is_template &&
               !quadlet_is_resource(quadlet_kind(entry->name));
}

static int decide_replace(Plan *plan, PlanEntry *entry, const UnitFile *source,
                          const PlanOptions *options, Diag *diag) {
        const char *desired = entry->current.desired_state ?: "inactive";
        JobState state = job_state_from_string(desired);

        if (options->only_inactive && may_run_unseen(entry))
                return diag_set(
                        diag, -ENODATA,
                        "%s is damaged in the store, and submit would stop it if it runs: use start --replace, or destroy it first",
                        entry->name);
        /* With `former` set, a global unit has this content on some machines only: replace it. */
        if (entry->current.options && unit_file_equals(source, entry->current.options) &&
            (options->only_inactive || !entry->current.former)) {
                xstrlist_addf(&plan->notes, "Found same Unit(%s) in Registry, nothing to do",
                              entry->name);
                return 0;
        }
        if (options->only_inactive && state > JOB_STATE_INACTIVE) {
                xstrlist_addf(
                        &plan->warnings,
                        "Warning: can not replace Unit(%s) in state '%s', use the appropriate command: fleetctl %s --replace",
                        entry->name, desired, state == JOB_STATE_LAUNCHED ? "start" : "load");
                return 0;
        }

        entry->action = PLAN_REPLACE;
        must(unit_file_copy(source, &entry->content));
        return 0;
}

static int decide(Plan *plan, PlanEntry *entry, const PlanOptions *options, Diag *diag) {
        const UnitFile *source;
        int r;

        if (entry->current.name && !options->replace)
                return decide_keep(plan, entry, diag);

        r = find_source(plan, entry, options->replace, &source, diag);
        if (r < 0)
                return r;
        if (entry->current.name)
                return decide_replace(plan, entry, source, options, diag);
        entry->action = PLAN_CREATE;
        must(unit_file_copy(source, &entry->content));
        return 0;
}

/* Instances come last, since they may get the new content of their template. */
static int decide_all(Plan *plan, const PlanOptions *options, Diag *diag) {
        int r = 0;

        FOREACH_IN_ARRAY (PlanEntry, entry, plan->entries, plan->n_entries)
                if (r == 0 && !unit_name_is_instance(entry->name))
                        r = decide(plan, entry, options, diag);
        FOREACH_IN_ARRAY (PlanEntry, entry, plan->entries, plan->n_entries)
                if (r == 0 && unit_name_is_instance(entry->name))
                        r = decide(plan, entry, options, diag);
        return r;
}

/* --- instances of replaced templates --- */

/* Replacing a template does not change its instances, because each has its own content. Most users
 * want them to follow, so this finds the instances whose content equals what the template had
 * before. Instances that were given different content are left out. */
static int find_instances(Plan *plan, Client *client, Diag *diag) {
        _cleanup_(strlist_done) StrList prefixes = { 0 };
        int r;

        FOREACH_IN_ARRAY (const PlanEntry, entry, plan->entries, plan->n_entries)
                if (entry->is_template && entry->action == PLAN_REPLACE)
                        xstrlist_add_bytes(&prefixes, entry->name,
                                           unit_name_family_bytes(entry->name));
        if (prefixes.n_items == 0)
                return 0;
        r = client_list(client, LIST_UNITS, (ListScope){ .units = &prefixes }, &plan->listed, diag);
        if (r < 0)
                return r;

        FOREACH_IN_ARRAY (const Unit, unit, plan->listed.units, plan->listed.n_units) {
                const PlanEntry *template;

                if (!unit->name || !unit->options || find_entry(plan, unit->name))
                        continue;
                template = find_entry(plan, service_name(unit->name).text);
                if (template && template->action == PLAN_REPLACE && template->current.options &&
                    unit_file_equals(unit->options, template->current.options))
                        *XARRAY_APPEND(plan->instances,
                                       plan->n_instances) = (PlanInstance){ unit, template };
        }
        return 0;
}

/* --- checking --- */

static int check_options(const UnitFile *file, Diag *diag) {
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r;

        /* Without the unit's name, as the server checks it (section 4.6 of
         * tests/compatibility.md). */
        must(requirements_new(&requirements, file, NULL));
        r = requirements_check(requirements, file, diag);
        if (r == 0)
                r = pins_check(file, diag);
        return r < 0 ? r : update_options_read(file, &(UpdateOptions){ 0 }, diag);
}

static void note_needed(Plan *plan, const PlanEntry *entry) {
        _cleanup_(strlist_done) StrList names = { 0 };

        add_needed_beside(entry, &names);
        for (size_t i = 0; i < names.n_items; i++)
                if (!find_entry(plan, names.items[i]) && !template_in_cluster(plan, names.items[i]))
                        xstrlist_addf(
                                &plan->warnings,
                                "WARNING: Unit %s needs the template %s beside it, which the cluster does not have: submit that, too.",
                                entry->name, names.items[i]);
}

/* An instance that only copies its template's stored content is not judged. */
static int check_submitted(Plan *plan, const PlanEntry *entry, Diag *diag) {
        _cleanup_(strlist_done) StrList refusals = { 0 }, warnings = { 0 };
        _cleanup_(freep) char *all = NULL;
        const UnitFile *stored = template_in_cluster(plan, service_name(entry->name).text);

        if (stored && unit_file_equals(stored, entry->content))
                return 0;
        unit_check_submitted(&plan->pins, entry->name, entry->content, &refusals, &warnings);
        for (size_t i = 0; i < warnings.n_items; i++)
                xstrlist_addf(&plan->spelling, "Unit %s: %s", entry->name, warnings.items[i]);
        if (refusals.n_items == 0)
                return 0;
        all = must_have(strlist_join(&refusals, "\n"));
        return diag_set(diag, -EINVAL, "%s", all);
}

static int check(Plan *plan, PlanEntry *entry, Diag *diag) {
        UnitFile *file = entry->content ?: entry->current.options;
        int r;

        if (!file)
                return 0;

        if (entry->content) {
                r = unit_name_check_loadable(entry->name, diag)
                            ?: check_options(entry->content, diag)
                            ?: check_submitted(plan, entry, diag);
                if (r < 0)
                        return diag_wrap(diag, r, "%s", entry->name);
        }
        entry->is_global = found_is_global(&(Unit){ .name = entry->name, .options = file });
        note_needed(plan, entry);
        return 0;
}

int plan_make(Client *client, const StrList *words, const PlanOptions *options, Plan *ret_plan,
              Diag *diag) {
        int r;

        assert(client);
        assert(words->n_items > 0);

        r = gather_names(ret_plan, client, words, options, diag);
        if (r == 0)
                r = gather_entries(ret_plan, options, client, diag);
        for (size_t i = 0; r == 0 && i < ret_plan->n_entries; i++)
                r = gather_local(&ret_plan->entries[i], diag);
        ret_plan->pins.client = client;
        for (size_t i = 0; r == 0 && i < ret_plan->n_entries; i++)
                if (ret_plan->entries[i].local)
                        r = pins_set(&ret_plan->pins, ret_plan->entries[i].local, diag);
        if (r == 0)
                r = gather_templates(ret_plan, options, client, diag);
        if (r == 0)
                r = decide_all(ret_plan, options, diag);
        for (size_t i = 0; r == 0 && i < ret_plan->n_entries; i++)
                r = check(ret_plan, &ret_plan->entries[i], diag);
        return r < 0 ? r : find_instances(ret_plan, client, diag);
}
