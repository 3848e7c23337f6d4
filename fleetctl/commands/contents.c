/* SPDX-License-Identifier: Apache-2.0 */

/* The contents of a unit. cat prints the present one, history lists the latest ones with what each
 * changed, and diff shows what differs between two. history also lists the releases of a set. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/client.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/folder/source.h"
#include "fleetctl/plan/difference.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"
#include "fleetctl/release/versions.h"
#include "fleetctl/units/expand.h"
#include "fleetctl/units/found.h"
#include "fleetctl/update/update.h"
#include "lib/base/system/file.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/unit-name.h"

enum { CHANGES_MAX_BYTES = 256 }; /* of the column that says what a version changed */

/* --- the history of a unit --- */

/* A row of the table. Its pointers are borrowed. */
typedef struct Row {
        uint64_t number; /* 0 = the present content */
        UnitVersion version;
        const UnitFile *before; /* the content of the next older version, or NULL */
        const char *result;
} Row;

static void append_hash(Cell *cell, const void *row) {
        cell_printf(cell, "%.*s", UNIT_HASH_SHORT, ((const Row *)row)->version.hash);
}

/* The directives that differ from the version before, as many as fit. */
static void append_changed(Cell *cell, const void *row) {
        const Row *self = row;
        _cleanup_(difference_done) Difference difference = { 0 };
        const UnitOption *last = NULL;

        if (!self->version.options || !self->before)
                return;
        difference_find(self->before, self->version.options, &difference);
        for (size_t i = 0; i < difference.n_lines; i++) {
                const UnitOption *option = difference.lines[i].option;

                if (last && streq(last->name, option->name))
                        continue;
                if (cell->text.n_bytes > CHANGES_MAX_BYTES) {
                        cell_append(cell, ", ...");
                        return;
                }
                cell_printf(cell, "%s%s", last ? ", " : "", option->name);
                last = option;
        }
}

static const Column columns[] = {
        { "version", COLUMN_NUMBER(Row, number) },
        { "when", COLUMN_TIME(Row, version.at_s) },
        { "by", COLUMN_TEXT(Row, version.by) },
        { "hash", append_hash },
        { "changed", append_changed },
        { "result", COLUMN_TEXT(Row, result) }, /* only if a version has failed */
};

static void print_request(const UnitVersions *versions) {
        _cleanup_(buf_done) Buf by = xbuf_make();
        JobState desired;

        if (!versions->asked_by || !*versions->asked_by || !versions->asked_for)
                return;

        desired = job_state_from_string(versions->asked_for);
        text_append(&by, versions->asked_by, strlen(versions->asked_by), "");
        if (desired >= 0)
                (void)printf("\nLast request: %s, by %s\n", job_state_to_string(desired), by.data);
}

static void print_table(const UnitVersions *versions) {
        const size_t n = versions->n_versions;
        _cleanup_(freep) Row *all = xcalloc(n, sizeof(*all));
        bool has_failures = false;

        for (size_t i = 0; i < n; i++) {
                const UnitVersion *version = &versions->versions[i];

                all[i] = (Row){ i, *version, i + 1 < n ? version[1].options : NULL,
                                version->has_failed ? "failed" : NULL };
                has_failures |= version->has_failed;
        }
        table_print_fixed(columns, ELEMENTSOF(columns) - !has_failures,
                          (TableRows){ NULL, all, n, sizeof(Row) }, true);
        print_request(versions);
}

static int show_unit(const Cli *cli, Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        int r = versions_read(cli->client, service_name_drop_star(cli->args.items[0]), &versions,
                              diag);

        if (r == 0 && cli->options.is_json)
                json_print(&unit_versions_schema, &versions);
        else if (r == 0)
                print_table(&versions);
        return r;
}

/* --- the history of a set --- */

static void append_commit(Cell *cell, const void *row) {
        must(release_append_commit(row, &cell->text));
}

static void append_outcome(Cell *cell, const void *row) {
        cell_append(cell, release_outcome_to_string(((const Release *)row)->outcome));
}

static void append_values(Cell *cell, const void *row) {
        _cleanup_(freep) char *values = must_have(
                strlist_join(&((const Release *)row)->variables.values, " "));

        cell_append(cell, values);
}

/* The last column is left out for a set without variables. */
static const Column release_columns[] = {
        { "release", COLUMN_NUMBER(Release, number) },
        { "when", COLUMN_TIME(Release, at_s) },
        { "by", COLUMN_TEXT(Release, by) },
        { "commit", append_commit },
        { "outcome", append_outcome },
        { "variables", append_values },
};

static int show_set(const Cli *cli, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        const char *set = cli->options.set;
        int r = set_name_check(set, diag) ?: releases_get(cli->client, set, 0, &record, diag);

        if (r == 0 && record.n_releases == 0)
                return diag_set(
                        diag, -ENOENT,
                        "the set %s has no releases. An apply that changes it records one; 'fleetctl list-services' shows the sets",
                        set);
        if (r == 0 && cli->options.is_json)
                json_print(&releases_record_schema, &record);
        if (r < 0 || cli->options.is_json)
                return r;
        table_print_fixed(
                release_columns,
                ELEMENTSOF(release_columns) - (record.releases->variables.values.n_items == 0),
                (TableRows){ NULL, record.releases, record.n_releases, sizeof(Release) }, true);
        release_note_unfinished(&record, set);
        update_note_all(cli->client, set, NULL);
        return 0;
}

static int run_history(Cli *cli) {
        Diag diag = { 0 };
        int r;

        if (cli->args.n_items != (cli->options.set ? 0 : 1))
                return cli_fail_arguments(&cmd_history);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = cli->options.set ? show_set(cli, &diag) : show_unit(cli, &diag);
        return r < 0 ? cli_fail_because("Error reading the history", r, &diag) : EXIT_OK;
}

static const Flag history_rows[] = {
        SET_NAME_FLAG("Instead of a unit: list the releases of this set"),
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_history = {
        .name = "history",
        .usage = "[-o json] UNIT|--set=NAME",
        .summary = "List the versions of a unit, or the releases of a set",
        .description = "Version 0 is the present content. The cluster keeps five former ones:\n"
                       "'fleetctl diff' compares them, and 'fleetctl rollback' returns to one.\n"
                       "A version whose update has failed is marked as failed.\n"
                       "With access.conf, a last line says who made the latest request.\n"
                       "\n"
                       "Of a set, the last ten releases are kept, and the newest complete one.\n"
                       "'fleetctl rollback --set=NAME --release=N' returns to one.\n",
        .examples = { { "List the releases of the set shop", "--set=shop" } },
        .flags = FLAG_TABLE(history_rows),
        TAKES_ONE_OR_NONE(COMMAND_ARGS_UNITS,
                          "Name one unit: fleetctl history UNIT; or a set, with --set=NAME",
                          EXIT_FAILED),
        .run = run_history,
};

/* --- diff --- */

static const Flag diff_rows[] = {
        TO_FLAG("Compare with this version of 'fleetctl history'"),
};

/* Reads an attached file from the disk if the option has a local path, or else from the cluster. */
static int read_attached(Client *client, const UnitOption *option, const char *hash,
                         char **ret_text, Diag *diag) {
        _cleanup_(buf_done) Buf content = { 0 };
        size_t n_bytes = 0;
        int r;

        if (option->source) {
                r = file_read(option->source, ATTACHED_MAX_BYTES, ret_text, &n_bytes);
        } else {
                r = attached_fetch(client, hash, &content, diag);
                n_bytes = content.n_bytes;
                *ret_text = xstrndup(content.data ?: "", n_bytes);
        }
        if (r < 0)
                return r;
        return strlen(*ret_text) == n_bytes ? 0 : diag_set(diag, -EILSEQ, "it is not text");
}

/* If both options are File= with the same name, appends what has changed in that file. Not every role
 * may read files, so an error is only a warning, and the user sees just the hashes. */
static void append_attached(Client *client, const UnitOption *before, const UnitOption *after,
                            Buf *out) {
        _cleanup_(freep) char *name = NULL, *old_text = NULL, *new_text = NULL;
        AttachedFile old_file, new_file;
        Diag diag = { 0 };
        int r;

        if (attached_read(before, &old_file, NULL) < 0 ||
            attached_read(after, &new_file, NULL) < 0 ||
            old_file.n_name_bytes != new_file.n_name_bytes ||
            memcmp(old_file.name, new_file.name, old_file.n_name_bytes) != 0)
                return;
        name = xstrndup(new_file.name, new_file.n_name_bytes);
        r = read_attached(client, before, old_file.hash, &old_text, &diag);
        r = r ?: read_attached(client, after, new_file.hash, &new_text, &diag);
        if (r == 0)
                text_difference_print(name, old_text, new_text, out);
        else
                cli_warn("the change in %s is not shown: %s", name, diag_cause(&diag, r));
}

static void print_difference(Client *client, const UnitFile *old_file, const UnitFile *new_file) {
        _cleanup_(difference_done) Difference difference = { 0 };
        _cleanup_(buf_done) Buf text = xbuf_make();

        difference_find(old_file, new_file, &difference);
        difference_print(&difference, "", &text);
        for (size_t i = 0; i < difference.n_lines; i++)
                for (size_t k = i + 1; k < difference.n_lines; k++)
                        if (!difference.lines[i].is_new && difference.lines[k].is_new)
                                append_attached(client, difference.lines[i].option,
                                                difference.lines[k].option, &text);
        if (text.n_bytes > 0)
                (void)fwrite(text.data, 1, text.n_bytes, stdout);
        else if (!unit_file_equals(old_file, new_file))
                (void)puts("The same lines in another order");
}

static int compare_file(Client *client, const char *name, const UnitFile *present, const char *path,
                        Diag *diag) {
        _cleanup_(pins_done) Pins pins = { .client = client };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = beside_read_unit(path, name, &file, diag);

        if (r > 0)
                return diag_set(diag, -ENOENT, "there is no file %s", path);
        if (r == 0)
                r = pins_set(&pins, file, diag);
        if (r == 0)
                print_difference(client, present, file);
        return r;
}

static int compare(const Cli *cli, const UnitVersions *versions, Diag *diag) {
        const UnitFile *present = versions_get(versions, 0, diag), *former;

        if (!present)
                return -ENOENT;
        if (cli->args.n_items > 1)
                return compare_file(cli->client, versions->name, present, cli->args.items[1], diag);
        former = versions_get(versions, cli->options.to.value, diag);
        if (!former)
                return -ENOENT;
        print_difference(cli->client, former, present);
        return 0;
}

static int run_diff(Cli *cli) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = versions_read(cli->client, cli->args.items[0], &versions, &diag);
        if (r == 0)
                r = compare(cli, &versions, &diag);
        return r < 0 ? cli_fail_because("Error comparing", r, &diag) : EXIT_OK;
}

const Command cmd_diff = {
        .name = "diff",
        .usage = "[--to=N] UNIT [FILE]",
        .summary = "Show what differs between two contents of a unit",
        .description = "Shows what the present content changed of the former one, or with FILE\n"
                       "what that file would change: removed lines (-), and added lines\n"
                       "(+). The changes within a File= follow, if you may read it. Prints\n"
                       "nothing if both are the same.\n",
        .examples = { { "Compare the cluster's web.service with a local file",
                        "web.service site/web.service" } },
        .flags = FLAG_TABLE(diff_rows),
        TAKES(COMMAND_ARGS_FILES, 1, 2,
              "Name one unit, and at most one file: fleetctl diff UNIT [FILE]", EXIT_FAILED),
        .run = run_diff,
};

/* --- cat prints the canonical form, whose SHA-1 is the hash (tests/compatibility.md 5.4) --- */

static void print_unit(const Unit *unit) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        if (unit->options)
                must(unit_file_print(unit->options, &text));
        (void)fwrite(text.data ?: "", 1, text.n_bytes, stdout);
}

static int fail_not_found(const Cli *cli) {
        _cleanup_(freep) char *name = NULL;

        if (unit_pattern_is_one(cli->args.items[0]))
                return EXIT_FAILED; /* already reported */
        must(unit_name_mangle(cli->args.items[0], &name));
        return cli_fail("Unit %s not found", name);
}

/* A single unit's file is printed byte for byte; several are separated by comments. */
static int run_cat(Cli *cli) {
        _cleanup_(found_done) Found found = { 0 };

        if (found_look_up(cli, &found) < 0)
                return EXIT_FAILED;
        if (found.n_units == 0)
                return fail_not_found(cli);

        for (size_t i = 0; i < found.n_units; i++) {
                if (found.n_units > 1)
                        (void)printf("%s# %s\n", i > 0 ? "\n" : "", found.units[i].name);
                print_unit(&found.units[i]);
        }
        return EXIT_OK;
}

const Command cmd_cat = {
        .name = "cat",
        .usage = "UNIT",
        .summary = "Print the unit file of a unit",
        .description = "Prints the unit file that the cluster has, in canonical form:\n"
                       "without comments, one line per option. The SHA-1 of the output is\n"
                       "the hash that list-unit-files shows. If a pattern or braces select\n"
                       "several units, each is printed after a comment with its name.\n",
        .examples = { { "Print the cluster's copy of web.service", "web.service" } },
        TAKES_ONE(COMMAND_ARGS_UNITS, "One unit file must be provided", EXIT_FAILED),
        .run = run_cat,
};
