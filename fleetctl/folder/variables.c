/* SPDX-License-Identifier: Apache-2.0 */

/* Variables are substituted in two passes. The first runs on each file as it is read, and skips the
 * deployable variables. The second substitutes those, once their values in the cluster are known. */

#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/folder/env-file.h"
#include "fleetctl/folder/folder.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/config-text.h"
#include "lib/base/system/file.h"
#include "lib/model/entity/service.h"
#include "lib/unit/oneshot.h"

enum {
        FILE_MAX_BYTES = 64 * 1024,
        DEPLOYED_MAX_BYTES = 200, /* a tag with a digest: variable_check_deployable() */
};

/* --- declarations and values --- */

/* Returns -ENOENT if the variable is not declared. */
static int assign(Variables *variables, const char *assignment, Diag *diag) {
        const size_t n_name = strcspn(assignment, "=");
        char **entry = variables_find(&variables->values, assignment);

        if (!assignment[n_name])
                return diag_set(diag, -EINVAL, "write NAME=VALUE");
        if (!entry || variable_name_bytes(assignment) != n_name)
                return diag_set(diag, -ENOENT, "fleet.set does not declare %.*s", (int)n_name,
                                assignment);
        if (strpbrk(assignment, "\n\r") || assignment[strlen(assignment) - 1] == '\\')
                return diag_set(diag, -EINVAL,
                                "the value of %.*s has a newline, or ends in a backslash",
                                (int)n_name, assignment);
        if (variables_next_use(assignment))
                return diag_set(diag, -EINVAL, "the value of %.*s cannot use a variable",
                                (int)n_name, assignment);
        free(*entry);
        *entry = xstrdup(assignment);
        return 0;
}

static int assign_value(Variables *variables, const char *name, const char *value, Diag *diag) {
        _cleanup_(freep) char *assignment = xformat("%s=%s", name, value);

        return assign(variables, assignment, diag);
}

static bool is_name(const char *text) {
        return *text && !text[variable_name_bytes(text)];
}

/* Parses a line of fleet.set. The line without '=' is the name of the set, and is skipped. */
static int on_declaration(char *line, unsigned, void *userdata, Diag *diag) {
        _cleanup_(env_entry_done) EnvEntry entry = { 0 };
        Variables *variables = userdata;

        if (!strchr(line, '='))
                return 0;
        if (env_entry_parse_line(line, &entry, diag) < 0)
                return -EINVAL;
        if (!entry.value)
                return diag_set(diag, -EINVAL, "write NAME=VALUE");
        if (streq(entry.name, "Deploy")) {
                for (char *rest = entry.value, *name; (name = strsep(&rest, " \t,"));)
                        if (*name)
                                xstrlist_add_once(&variables->deployable, name);
                return 0;
        }
        if (!is_name(entry.name))
                return diag_set(
                        diag, -EINVAL,
                        "the name of a variable has capitals, digits and \"_\", and begins with a capital");
        if (variables_find(&variables->values, entry.name))
                return diag_set(diag, -EINVAL, "%s is declared twice", entry.name);
        xstrlist_add(&variables->values, entry.name);
        if (!*entry.value && !entry.is_quoted)
                return 0;
        return assign_value(variables, entry.name, entry.value, diag);
}

static int read_text(const char *path, char **ret_text, size_t *ret_n_bytes, Diag *diag) {
        const int r = file_read(path, FILE_MAX_BYTES, ret_text, ret_n_bytes);

        if (r < 0)
                diag_set(diag, r, "%s: %s", path, strerror(-r));
        return r;
}

static int read_declarations(const char *path, Variables *variables, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;

        return read_text(path, &text, &n_bytes, diag)
                       ?: config_text_lines(path, text, n_bytes, on_declaration, variables, diag);
}

/* An undeclared name only warns, since other programs may share the file. As in Compose, a bare name
 * has the value of that environment variable. */
static int take_entry(Folder *folder, const char *path, const EnvEntry *entry, Diag *diag) {
        _cleanup_(freep) char *reference = env_entry_find_reference(entry);
        const char *value = entry->value ?: getenv(entry->name);

        if (!is_name(entry->name) || !variables_find(&folder->variables.values, entry->name)) {
                faults_add(&folder->warnings, path,
                           "line %u is ignored: fleet.set does not declare %s", entry->line,
                           entry->name);
                return 0;
        }
        if (!value) {
                faults_add(&folder->warnings, path,
                           "line %u is ignored: %s has no value there, and none in the environment",
                           entry->line, entry->name);
                return 0;
        }
        if (reference)
                faults_add(
                        &folder->warnings, path,
                        "line %u: %s in the value of %s is not expanded. Write the value out, or put it in single quotes if it is meant as it is",
                        entry->line, reference, entry->name);
        if (assign_value(&folder->variables, entry->name, value, diag) < 0)
                return diag_wrap(diag, -EINVAL, "%s:%u", path, entry->line);
        xstrlist_addf(&folder->given, "%s=%s", entry->name, value);
        return 0;
}

static int read_values(const char *path, Folder *folder, Diag *diag) {
        _cleanup_(env_file_done) EnvFile file = { 0 };
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;
        int r = read_text(path, &text, &n_bytes, diag)
                        ?: env_file_parse(path, text, n_bytes, &file, diag);

        if (r == 0 && file.n_entries == 0)
                faults_add(&folder->warnings, path, "the file sets no variable");
        for (size_t i = 0; r == 0 && i < file.n_entries; i++)
                r = take_entry(folder, path, &file.entries[i], diag);
        return r;
}

int variables_read(const char *path, const StrList *files, const StrList *assignments,
                   Folder *folder, Diag *diag) {
        Variables *variables = &folder->variables;
        int r = path ? read_declarations(path, variables, diag) : 0;

        for (size_t i = 0; r == 0 && i < variables->deployable.n_items; i++)
                if (!variables_find(&variables->values, variables->deployable.items[i]))
                        r = diag_set(diag, -EINVAL,
                                     "%s: Deploy= names %s, which no line NAME=VALUE declares",
                                     path, variables->deployable.items[i]);
        for (size_t i = 0; r == 0 && i < files->n_items; i++)
                r = read_values(files->items[i], folder, diag);
        for (size_t i = 0; r == 0 && i < assignments->n_items; i++) {
                xstrlist_add(&folder->given, assignments->items[i]);
                if (assign(variables, assignments->items[i], diag) < 0)
                        r = diag_wrap(diag, -EINVAL, "--var");
        }
        return r;
}

void variables_take(Variables *variables, const StrList *values, const StrList *except) {
        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items)
                if (variables_find(&variables->deployable, *value) &&
                    !variables_find(except, *value))
                        (void)assign(variables, *value, NULL);
}

/* --- substitution --- */

const char *variables_next_use(const char *text) {
        for (; (text = strstr(text, "{{")); text++)
                if (variable_name_bytes(text + 2) > 0 &&
                    begins_with(text + 2 + variable_name_bytes(text + 2), "}}"))
                        return text + 2;
        return NULL;
}

char *variables_expand(const char *text, const StrList *values, const StrList *except) {
        Buf out = xbuf_make();

        for (const char *name = text; (name = variables_next_use(name));) {
                char **entry = variables_find(values, name);

                if (!entry || !strchr(*entry, '=') || variables_find(except, name))
                        continue;
                xbuf_printf(&out, "%.*s%s", (int)(name - 2 - text), text, strchr(*entry, '=') + 1);
                text = name + variable_name_bytes(name) + 2;
        }
        xbuf_append_string(&out, text);
        return xbuf_take_string(&out);
}

/* The index of the first use that does not sort before `text`. */
static size_t find_use(const StrList *uses, const char *text) {
        size_t low = 0, high = uses->n_items;

        while (low < high) {
                const size_t middle = low + (high - low) / 2;

                if (strcmp(uses->items[middle], text) < 0)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

StrList variables_uses_of(const Variables *variables, const char *unit) {
        _cleanup_(freep) char *prefix = xformat("%s ", service_name(unit).text);
        const StrList *uses = &variables->uses;
        const size_t first = find_use(uses, prefix);
        size_t n = 0;

        while (first + n < uses->n_items && begins_with(uses->items[first + n], prefix))
                n++;
        return (StrList){ n > 0 ? uses->items + first : NULL, n };
}

static void add_use(StrList *uses, const char *unit, const char *option, const char *text) {
        _cleanup_(freep) char *use = xformat("%s %s=%s", service_name(unit).text, option, text);
        const size_t i = find_use(uses, use);

        if (i == uses->n_items || !streq(uses->items[i], use))
                *XARRAY_INSERT(uses->items, uses->n_items, i) = TAKE(use);
}

/* May a deployable variable be used at `place`? It may only be in the tag or digest of Image=, or in
 * the value of a variable in Environment=. */
static bool is_safe(const UnitOption *option, const char *place) {
        const char *c = option->value;
        bool is_in_value = false;

        if (streq(option->name, "Image")) {
                c = strrchr(c, '/') ?: c;
                return c + strcspn(c, ":@") < place;
        }
        for (char quote = '\0'; c < place; c++)
                if (*c == quote || (!quote && strchr("\"'", *c)))
                        quote = quote ? '\0' : *c;
                else
                        is_in_value = *c == '=' || (is_in_value && (quote || !strchr(" \t\n", *c)));
        return is_in_value && streq(option->name, "Environment");
}

/* In Environment=, a value is escaped so that it reaches the process as it is. Quadlet copies such a
 * value into a command line, where systemd also expands '$'. */
static void escape_values(const StrList *values, const char *doubled, StrList *ret_values) {
        FOREACH_IN_ARRAY (char *, value, values->items, values->n_items) {
                _cleanup_(buf_done) Buf text = xbuf_make();

                for (const char *c = *value; *c; c++)
                        if (strchr(" \t\"'\\", *c))
                                xbuf_printf(&text, "\\x%02x", *c);
                        else if (strchr(doubled, *c))
                                xbuf_printf(&text, "%c%c", *c, *c);
                        else
                                xbuf_printf(&text, "%c", *c);
                xstrlist_add(ret_values, text.data);
        }
}

/* Adds the bytes that values bring into `text` to `n_bytes`, until that exceeds the size of a file. A
 * deployable variable counts with the longest value that a deployment can give it. */
static size_t count_values(const char *text, const StrList *values, const StrList *deployable,
                           size_t n_bytes) {
        while (n_bytes <= UNIT_FILE_MAX_BYTES && (text = variables_next_use(text))) {
                char **entry = variables_find(values, text);
                const char *value = entry ? strchr(*entry, '=') : NULL;
                const size_t n_value = value ? strlen(value + 1) : 0;

                n_bytes += variables_find(deployable, text)
                                   ? MAX(n_value, (size_t)DEPLOYED_MAX_BYTES)
                                   : n_value;
        }
        return n_bytes;
}

int variables_substitute(const Variables *variables, UnitFile *file, Diag *diag) {
        _cleanup_(strlist_done) StrList for_systemd = { 0 }, for_quadlet = { 0 };
        size_t n_bytes = 0;

        escape_values(&variables->values, "%", &for_systemd);
        escape_values(&variables->values, "%$", &for_quadlet);
        FOREACH_IN_ARRAY (UnitOption, option, file->options, file->n_options) {
                const StrList *values = &variables->values;
                char *value;

                if (streq(option->name, "Environment"))
                        values = streq(option->section, "Container") ? &for_quadlet : &for_systemd;
                n_bytes = count_values(option->value, values, &variables->deployable, n_bytes);
                if (n_bytes > UNIT_FILE_MAX_BYTES)
                        return diag_set(
                                diag, -EFBIG,
                                "line %u: with the values of its variables, the file is larger than %d bytes",
                                option->line, UNIT_FILE_MAX_BYTES);
                value = variables_expand(option->value, values, &variables->deployable);
                free(option->value);
                option->value = value;
                for (const char *name = value; (name = variables_next_use(name));) {
                        const int n = (int)variable_name_bytes(name);
                        const bool is_deployable = variables_find(&variables->deployable, name);

                        if (is_deployable && !is_safe(option, name))
                                return diag_set(
                                        diag, -EINVAL,
                                        "line %u: %.*s is deployable, so it may stand only in the tag or digest of Image=, or in a value of Environment=",
                                        option->line, n, name);
                        if (!is_deployable && variables_find(&variables->values, name))
                                return diag_set(
                                        diag, -EINVAL,
                                        "line %u: %.*s has no value: give it one with --var or --var-file",
                                        option->line, n, name);
                }
        }
        return 0;
}

void variables_finish_unit(Variables *variables, const StrList *own, FolderUnit *unit) {
        FOREACH_IN_ARRAY (UnitOption, option, unit->file->options, unit->file->n_options) {
                _cleanup_(freep) char *text = NULL, *with_own = NULL;

                if (!variables_next_use(option->value))
                        continue;
                text = option->value;
                with_own = variables_expand(text, own, &(StrList){ 0 });
                option->value = variables_expand(with_own, &variables->values, &(StrList){ 0 });
                if (!streq(option->value, text))
                        add_use(&variables->uses, unit->name, option->name, text);
        }
}

/* Only a warning: such a unit may also install a version, and must then run on the way back. */
static void warn_of_remaining_oneshots(Folder *folder) {
        FOREACH_IN_ARRAY (const FolderUnit, unit, folder->units, folder->n_units) {
                const bool is_deployed = unit_is_oneshot_service(unit->file) &&
                                         variables_uses_of(&folder->variables, unit->name).n_items >
                                                 0;

                if (is_deployed && unit_is_remaining_oneshot(unit->file))
                        faults_add(
                                &folder->warnings, unit->path,
                                "with RemainAfterExit=yes it is no job, so a failed deployment or a rollback runs its former version again: remove that line if it is a migration");
                else if (is_deployed)
                        faults_add(
                                &folder->warnings, unit->path,
                                "a failed deployment runs its former version again, and the units that need it are down while that fails: remove RemainAfterExit= and ExecStop= if it is a migration");
        }
}

void variables_finish(Folder *folder, StrList *ret_faults) {
        Variables *variables = &folder->variables;

        FOREACH_IN_ARRAY (char *, value, variables->values.items, variables->values.n_items) {
                Diag diag;

                if (!variables_find(&variables->deployable, *value))
                        continue;
                if (!strchr(*value, '='))
                        faults_add(ret_faults, "fleet.set",
                                   "%s has no value: give it one with --var or --var-file", *value);
                else if (variable_check_deployable(*value, &diag) < 0)
                        faults_add(ret_faults, "fleet.set", "%s", diag.message);
        }
        for (size_t i = 0; variables->deployable.n_items > 0 && i < folder->n_units; i++)
                variables_finish_unit(variables, &(StrList){ 0 }, &folder->units[i]);
        if (variables->uses.n_items > 0)
                warn_of_remaining_oneshots(folder);
}
