/* SPDX-License-Identifier: Apache-2.0 */

/* A release has one value for each variable, but after `rollback UNIT` some units have an earlier one.
 * Only their contents say which, so it is read from there. */

#include "fleetctl/plan/values.h"

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/rollout/checks/newer.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"

/* "NAME=VALUE" for the variable with whose name `text` begins, or NULL. `release` may be NULL. */
static const char *value_in(const Release *release, const char *text) {
        char **entry = release ? variables_find(&release->variables.values, text) : NULL;

        return entry ? *entry : NULL;
}

/* --- the values in a content --- */

/* Does `text` come from substituting tags for the variables in `use`? If so, adds the values that
 * `ret_values` lacks. With `known`, they must be among those. */
static bool match(const char *use, const char *text, const StrList *known, StrList *ret_values) {
        const char *name = variables_next_use(use);
        size_t n_before, n_name;

        if (!name)
                return streq(use, text);
        n_before = (size_t)(name - use) - strlen("{{");
        n_name = variable_name_bytes(name);
        if (strncmp(use, text, n_before) != 0)
                return false;
        text += n_before;
        use = name + n_name + strlen("}}");
        if (strncmp(text, name - strlen("{{"), n_name + strlen("{{}}")) == 0) /* not declared */
                return match(use, text + n_name + strlen("{{}}"), known, ret_values);

        for (size_t n = strcspn(text, " \t\n"); n > 0; n--) {
                _cleanup_(freep) char *value = xformat("%.*s=%.*s", (int)n_name, name, (int)n,
                                                       text);

                if (known ? !strlist_has(known, value) : variable_check_deployable(value, NULL) < 0)
                        continue;
                if (!match(use, text + n, known, ret_values))
                        continue;
                if (!variables_find(ret_values, value))
                        xstrlist_add(ret_values, value);
                return true;
        }
        return false;
}

bool values_fit(const char *use, const char *text) {
        _cleanup_(strlist_done) StrList values = { 0 };

        return match(use, text, NULL, &values);
}

static void match_release(const Release *release, const char *unit, const UnitFile *file,
                          const StrList *known, StrList *ret_values) {
        const StrList uses = variables_uses_of(&release->variables, unit);

        FOREACH_IN_ARRAY (char *, use, uses.items, uses.n_items) {
                const char *line = strchr(*use, ' ') + 1;

                FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options)
                        if (begins_with(line, option->name) && line[strlen(option->name)] == '=')
                                (void)match(line + strlen(option->name) + 1, option->value, known,
                                            ret_values);
        }
}

void values_of_content(const ReleasesRecord *releases, const char *unit, const UnitFile *file,
                       StrList *ret_values) {
        FOREACH_IN_ARRAY (const Release, release, releases->releases, releases->n_releases)
                match_release(release, unit, file, &release->variables.values, ret_values);
        /* A unit can keep its value for longer than the cluster keeps the release that had it. */
        FOREACH_IN_ARRAY (const Release, release, releases->releases, releases->n_releases)
                match_release(release, unit, file, NULL, ret_values);
}

/* --- the values of single units --- */

bool values_cannot_return(const ReleasesRecord *releases, const char *unit, const char *value) {
        _cleanup_(freep) char *entry = xformat("%s %s", service_name(unit).text, value);

        return strlist_has(&releases->kept, entry);
}

/* Does a unit keep this value, although the set has another? Not if an update that changes the variable
 * has yet to reach the unit, and not if the value is left over from one that has failed. */
static bool is_kept(const ReleasesRecord *releases, const char *value) {
        const Release *complete = releases_complete(releases, 0);

        if (!complete ||
            !streq_optional(value_in(complete, value), value_in(releases_present(releases), value)))
                return false;
        FOREACH_IN_ARRAY (const Release, release, releases->releases, releases->n_releases)
                if (streq_optional(value_in(release, value), value))
                        return release->outcome == RELEASE_COMPLETE ||
                               release->outcome == RELEASE_ROLLED_BACK;
        /* Unless its release has been dropped, it was never deployed, but set by hand. */
        return releases->n_releases >= RELEASES_KEPT;
}

static bool uses_variable(const UnitFile *file, const char *value) {
        _cleanup_(freep) char *use = xformat("{{%.*s}}", (int)variable_name_bytes(value), value);

        FOREACH_IN_ARRAY (const UnitOption, option, file->options, file->n_options)
                if (strstr(option->value, use))
                        return true;
        return false;
}

/* A new instance follows its template. */
static void keep_own_values(Intent *intent, const ReleasesRecord *releases, FolderUnit *wanted) {
        const Unit *unit = snapshot_unit(&intent->cluster, wanted->name)
                                   ?: snapshot_unit(&intent->cluster,
                                                    service_name(wanted->name).text);
        _cleanup_(strlist_done) StrList found = { 0 }, kept = { 0 };
        Variables *variables = &intent->folder.variables;

        if (unit && unit->options)
                values_of_content(releases, unit->name, unit->options, &found);
        FOREACH_IN_ARRAY (char *, value, found.items, found.n_items) {
                if (strlist_has(&variables->values, *value) ||
                    !variables_find(&variables->deployable, *value) ||
                    variables_find(&intent->folder.given, *value) ||
                    !uses_variable(wanted->file, *value) ||
                    (!is_kept(releases, *value) &&
                     !values_cannot_return(releases, wanted->name, *value)))
                        continue;
                xstrlist_add(&kept, *value);
                xstrlist_add_once(&variables->behind, wanted->name);
                if (!unit_name_is_template(wanted->name))
                        xstrlist_addf(&intent->kept_by_units, "%s keeps %s", wanted->name, *value);
        }
        variables_finish_unit(variables, &kept, wanted);
}

/* Undoes the substitution of the deployable variables. */
static void restore_uses(const Variables *variables, FolderUnit *unit) {
        const StrList uses = variables_uses_of(variables, unit->name);

        FOREACH_IN_ARRAY (UnitOption, option, unit->file->options, unit->file->n_options) {
                _cleanup_(strlist_done) StrList values = { 0 };
                _cleanup_(freep) char *line = xformat("%s %s=%s", service_name(unit->name).text,
                                                      option->name, option->value);

                FOREACH_IN_ARRAY (char *, use, uses.items, uses.n_items)
                        if (match(*use, line, NULL, &values)) {
                                free(option->value);
                                option->value = xstrdup(strchr(*use, '=') + 1);
                                break;
                        }
        }
}

void values_finish_scaled(Intent *intent, const ReleasesRecord *releases) {
        FOREACH_IN_ARRAY (FolderUnit, unit, intent->folder.units, intent->folder.n_units) {
                const Unit *template = snapshot_unit(&intent->cluster,
                                                     service_name(unit->name).text);
                const Unit *instance = snapshot_unit(&intent->cluster, unit->name);

                if (!unit->is_scaled || !instance->options || !template || !template->options ||
                    unit_file_equals(instance->options, template->options))
                        continue;
                restore_uses(&intent->folder.variables, unit);
                keep_own_values(intent, releases, unit);
        }
}

/* --- after a restore --- */

static bool replaces_newer(const Snapshot *cluster, const Change *change) {
        size_t n_states;
        const UnitState *states = states_of_unit(&cluster->states, change->name, &n_states);

        FOREACH_IN_ARRAY (const UnitState, state, states, n_states)
                if (change->differs && change->file && change_needs_request(change) &&
                    unit_state_is_newer(state) && !newer_only_in_secrets(state, change->file))
                        return true;
        return false;
}

/* Returns "NAME=VALUE" of a deployable variable that the unit uses, and that is not given; or NULL. */
static const char *find_not_given(const Variables *variables, const char *unit,
                                  const StrList *given) {
        const StrList uses = variables_uses_of(variables, unit);

        FOREACH_IN_ARRAY (char *, use, uses.items, uses.n_items)
                for (const char *name = *use; (name = variables_next_use(name));)
                        if (variables_find(&variables->deployable, name) &&
                            !variables_find(given, name))
                                return *variables_find(&variables->values, name);
        return NULL;
}

int values_check_restored(const Intent *intent, const StrList *given, Diag *diag) {
        FOREACH_IN_ARRAY (const Change, change, intent->changes.items, intent->changes.n_items) {
                const char *value = replaces_newer(&intent->cluster, change)
                                            ? find_not_given(&intent->folder.variables,
                                                             change->name, given)
                                            : NULL;

                if (value)
                        return diag_set(
                                diag, -ESTALE,
                                "%s runs a version that the restored store lacks, so %s may be older than its value. Name the value that it is to have: %s%.*s=VALUE",
                                change->name, value, intent->is_partial ? "" : "--var ",
                                (int)variable_name_bytes(value), value);
        }
        return 0;
}

/* --- defaults --- */

/* Where the values come from does not by itself make a new release. */
static void note_defaulted(Folder *folder, const Release *present) {
        Variables *variables = &folder->variables;

        if (present && strlist_equals(&variables->values, &present->variables.values)) {
                must(strlist_copy(&present->variables.defaulted, &variables->defaulted));
                return;
        }
        FOREACH_IN_ARRAY (char *, value, variables->values.items, variables->values.n_items)
                if (!variables_find(&folder->given, *value) &&
                    !variables_find(&variables->deployable, *value))
                        xstrlist_add_bytes(&variables->defaulted, *value,
                                           variable_name_bytes(*value));
}

static bool was_given_another(const Release *release, const char *value) {
        const char *former = value_in(release, value);

        return former && strchr(former, '=') && !streq(former, value) &&
               (!variables_find(&release->variables.defaulted, value) ||
                variables_find(&release->variables.deployable, value));
}

void values_reset(Intent *intent, const StrList *names, StrList *ret_faults) {
        Folder *folder = &intent->folder;

        FOREACH_IN_ARRAY (char *, name, names->items, names->n_items) {
                char **value = variables_find(&folder->variables.values, *name);

                if (strlist_has(&intent->resets, *name))
                        continue;
                xstrlist_add(&intent->resets, *name);
                if (!value || (*name)[variable_name_bytes(*name)] || !strchr(*value, '='))
                        faults_add(ret_faults, "--reset-var", "fleet.set has no default for %s",
                                   *name);
                else if (variables_find(&folder->given, *name))
                        faults_add(ret_faults, "--reset-var", "%s is also given a value", *name);
                else if (variables_find(&folder->variables.deployable, *name))
                        xstrlist_add(&folder->given, *value);
        }
}

static void check_forgotten(const Intent *intent, const ReleasesRecord *releases,
                            StrList *ret_faults) {
        const Folder *folder = &intent->folder;
        const Variables *variables = &folder->variables;

        FOREACH_IN_ARRAY (char *, value, variables->values.items, variables->values.n_items) {
                const Release *release = releases_present(releases);
                const int n_name = (int)variable_name_bytes(*value);

                if (!strchr(*value, '=') || variables_find(&folder->given, *value) ||
                    variables_find(&intent->resets, *value) ||
                    variables_find(&variables->deployable, *value))
                        continue;
                /* After an apply that has failed, some services may have its values. */
                if (!was_given_another(release, *value))
                        release = releases_find(releases, releases->to);
                if (was_given_another(release, *value))
                        faults_add(
                                ret_faults, "fleet.set",
                                "%.*s would return to its default \"%s\", but release %" PRIu64
                                "%s has %s. Name the value with --var or --var-file, or add --reset-var=%.*s",
                                n_name, *value, strchr(*value, '=') + 1, release->number,
                                release->outcome == RELEASE_FAILED ? ", which has failed," : "",
                                value_in(release, *value), n_name, *value);
        }
}

void values_finish(Intent *intent, const ReleasesRecord *releases, StrList *ret_faults) {
        _cleanup_(strlist_done) StrList before = { 0 };
        const Release *present = releases_present(releases);
        Folder *folder = &intent->folder;

        if (present && folder->variables.deployable.n_items > 0) {
                must(strlist_copy(&folder->variables.values, &before));
                variables_take(&folder->variables, &present->variables.values, &folder->given);
                if (!strlist_equals(&before, &folder->variables.values))
                        intent->kept_from = present->number;
                FOREACH_IN_ARRAY (FolderUnit, unit, folder->units, folder->n_units)
                        keep_own_values(intent, releases, unit);
        }
        check_forgotten(intent, releases, ret_faults);
        note_defaulted(folder, present);
        variables_finish(folder, ret_faults);
}
