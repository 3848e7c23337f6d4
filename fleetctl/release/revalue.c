/* SPDX-License-Identifier: Apache-2.0 */

/* A release has its contents with the values in them, and apart from these the `uses`: the options as
 * they were written. This puts the two together again. */

#include "fleetctl/release/revalue.h"

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/contents.h"
#include "fleetctl/plan/values.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/unit/options/secret.h"

/* Returns the "OPTION=TEXT" of a use, or NULL if it is damaged. */
static const char *use_line(const char *use) {
        const char *line = strchr(use, ' ') + 1;

        return strchr(line, '=') ? line : NULL;
}

bool revalue_concerns(const Release *release, const char *unit) {
        return variables_uses_of(&release->variables, unit).n_items > 0;
}

static bool is_same(const char *line, const char *text) {
        return streq(line, text);
}

/* The first option that matches `line`, or NULL. */
static UnitOption *find_option(const UnitFile *file, const char *line,
                               bool (*matches)(const char *line, const char *text)) {
        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                _cleanup_(freep) char *own = xformat("%s=%s", option->name, option->value);

                if (matches(line, own))
                        return option;
        }
        return NULL;
}

/* The first option that is `line` with the release's values, or NULL. */
static UnitOption *find_expanded(const UnitFile *file, const char *line, const Release *release) {
        _cleanup_(freep) char *expanded = variables_expand(line, &release->variables.values,
                                                           &(StrList){ 0 });

        return streq(expanded, line) ? NULL : find_option(file, expanded, is_same);
}

static void restore(UnitOption *option, const char *line) {
        free(option->value);
        option->value = xstrdup(strchr(line, '=') + 1);
}

/* A unit that was rolled back alone has older values than its release. But an instance with a file of
 * its own may name a fixed version, so there only the values of other releases count. */
static void restore_older(const ReleasesRecord *record, UnitFile *file, const char *line,
                          bool has_own_file) {
        UnitOption *option = NULL;

        for (size_t i = 0; !option && i < record->n_releases; i++)
                option = find_expanded(file, line, &record->releases[i]);
        if (!option && !has_own_file)
                option = find_option(file, line, values_fit);
        if (option)
                restore(option, line);
}

UnitFile *revalue_pattern(const ReleasesRecord *record, const Release *release,
                          const Folder *contents, const char *unit) {
        const UnitFile *stored = contents_get(contents, unit);
        const UnitFile *template = contents_get(contents, service_name(unit).text);
        const StrList uses = variables_uses_of(&release->variables, unit);
        UnitFile *file = NULL;

        if (!stored)
                return NULL;
        must(unit_file_copy(stored, &file));
        for (size_t i = 0; i < uses.n_items; i++) {
                const char *line = use_line(uses.items[i]);

                for (UnitOption *option; line && (option = find_expanded(file, line, release));)
                        restore(option, line);
        }
        for (size_t i = 0; i < uses.n_items; i++) {
                const char *line = use_line(uses.items[i]);

                if (line && !find_option(file, line, is_same))
                        restore_older(record, file, line,
                                      !strlist_has(&release->variables.behind, unit) &&
                                              !(template && unit_file_equals(template, stored)));
        }
        return file;
}

UnitFile *revalue_expand(const UnitFile *pattern, const Release *release, const StrList *values) {
        _cleanup_(variables_done) Variables variables = { 0 };
        UnitFile *file = NULL;

        must(strlist_copy(&release->variables.values, &variables.values));
        must(strlist_copy(&release->variables.deployable, &variables.deployable));
        variables_take(&variables, values, &(StrList){ 0 });
        must(unit_file_copy(pattern, &file));
        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                _cleanup_(freep) char *text = option->value;

                option->value = variables_expand(text, &variables.values, &(StrList){ 0 });
        }
        return file;
}

bool revalue_matches(const UnitFile *pattern, const UnitFile *file) {
        _cleanup_(unit_file_freep) UnitFile *unpinned = NULL;

        must(unit_file_copy(file, &unpinned));
        secret_unpin(unpinned);
        if (unpinned->n_options != pattern->n_options)
                return false;
        for (size_t i = 0; i < pattern->n_options; i++) {
                const UnitOption *wanted = &pattern->options[i], *option = &unpinned->options[i];

                if (!streq(wanted->section, option->section) ||
                    !streq(wanted->name, option->name) || !values_fit(wanted->value, option->value))
                        return false;
        }
        return true;
}

bool revalue_is_used(const Release *release, const char *unit, const UnitFile *file) {
        const StrList uses = variables_uses_of(&release->variables, unit);

        for (size_t i = 0; i < uses.n_items; i++) {
                const char *line = use_line(uses.items[i]);

                if (line && find_option(file, line, values_fit))
                        return true;
        }
        return false;
}
