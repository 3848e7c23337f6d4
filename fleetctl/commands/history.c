/* SPDX-License-Identifier: Apache-2.0 */

/* history: lists the latest contents of a unit, and what each changed; or the releases of a set. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/apply/difference.h"
#include "fleetctl/apply/release.h"
#include "fleetctl/apply/versions.h"
#include "fleetctl/cli.h"
#include "fleetctl/client/sets.h"
#include "fleetctl/folder/set.h"
#include "fleetctl/print/date.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"

enum { CHANGES_MAX_BYTES = 256 }; /* of the column that says what a version changed */

/* --- a unit --- */

/* A row of the table. */
typedef struct Row {
        const UnitVersions *versions; /* borrowed */
        size_t number;                /* 0 = the present content */
} Row;

static const UnitVersion *version_of(const void *row) {
        const Row *self = row;

        return &self->versions->versions[self->number];
}

static void append_version(Cell *cell, const void *row) {
        cell_printf(cell, "%zu", ((const Row *)row)->number);
}

static void append_when(Cell *cell, const void *row) {
        cell_append_time(cell, version_of(row)->at_s);
}

static void append_by(Cell *cell, const void *row) {
        cell_append(cell, version_of(row)->by);
}

static void append_hash(Cell *cell, const void *row) {
        cell_printf(cell, "%.*s", UNIT_HASH_SHORT, version_of(row)->hash);
}

/* The directives that differ from the version before, as many as fit. */
static void append_changed(Cell *cell, const void *row) {
        const Row *self = row;
        const UnitFile *file = version_of(row)->options, *before;
        _cleanup_(difference_done) Difference difference = { 0 };
        const UnitOption *last = NULL;

        if (self->number + 1 == self->versions->n_versions)
                return;
        before = self->versions->versions[self->number + 1].options;
        if (!file || !before)
                return;
        difference_find(before, file, &difference);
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

static void append_result(Cell *cell, const void *row) {
        if (version_of(row)->has_failed)
                cell_append(cell, "failed");
}

static const Column columns[] = {
        { "version", append_version }, { "when", append_when },       { "by", append_by },
        { "hash", append_hash },       { "changed", append_changed }, { "result", append_result },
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

static int print_table(const UnitVersions *versions, Diag *diag) {
        _cleanup_(table_done) Table table = { 0 };
        const char *fields = "version,when,by,hash,changed";
        int r;

        for (size_t i = 0; i < versions->n_versions; i++)
                if (versions->versions[i].has_failed)
                        fields = "version,when,by,hash,changed,result";
        r = table_init(&table, columns, ELEMENTSOF(columns), fields, diag);
        if (r < 0)
                return r;
        for (size_t i = 0; i < versions->n_versions; i++)
                table_add_row(&table, &(Row){ versions, i }, NULL);
        table_print(&table, true, stdout);
        print_request(versions);
        return 0;
}

static int show_unit(const Cli *cli, Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        int r = versions_read(cli->client, cli->args.items[0], &versions, diag);

        if (r == 0 && cli->options.is_json)
                json_print(&unit_versions_schema, &versions);
        return r < 0 || cli->options.is_json ? r : print_table(&versions, diag);
}

/* --- a set --- */

static void append_commit(Cell *cell, const void *row) {
        must(release_append_commit(row, &cell->text));
}

static void append_outcome(Cell *cell, const void *row) {
        cell_append(cell, release_outcome_to_string(((const Release *)row)->outcome));
}

static const Column release_columns[] = {
        { "release", COLUMN_NUMBER(Release, number) },
        { "when", COLUMN_TIME(Release, at_s) },
        { "by", COLUMN_TEXT(Release, by) },
        { "commit", append_commit },
        { "outcome", append_outcome },
};

static int show_set(const Cli *cli, Diag *diag) {
        _cleanup_(releases_record_done) ReleasesRecord record = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        const char *set = cli->options.set;
        int r = set_name_check(set, diag) ?: releases_get(cli->client, set, 0, &record, diag);

        if (r == 0 && record.n_releases == 0)
                return diag_set(
                        diag, -ENOENT,
                        "the set %s has no releases. An apply that changes it records one, once all machines have fleet %s; 'fleetctl list-services' shows the sets",
                        set, feature_release(FEATURE_RELEASES));
        if (r == 0 && cli->options.is_json)
                json_print(&releases_record_schema, &record);
        if (r < 0 || cli->options.is_json)
                return r;
        r = table_init(&table, release_columns, ELEMENTSOF(release_columns),
                       "release,when,by,commit,outcome", diag);
        if (r < 0)
                return r;
        for (size_t i = 0; i < record.n_releases; i++)
                table_add_row(&table, &record.releases[i], NULL);
        table_print(&table, true, stdout);
        release_note_unfinished(&record, set);
        return 0;
}

static int run(Cli *cli) {
        Diag diag = { 0 };
        int r;

        if (cli->args.n_items != (cli->options.set ? 0 : 1))
                return cli_fail("%s", cli->command->args_message);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = cli->options.set ? show_set(cli, &diag) : show_unit(cli, &diag);
        return r < 0 ? cli_fail_because("Error reading the history", r, &diag) : EXIT_OK;
}

static const Flag rows[] = {
        { .name = "set",
          .metavar = "NAME",
          .help = "Instead of a unit: list the releases of this set",
          FLAG_SETS(set) },
        OUTPUT_FLAG(OUTPUT_HELP),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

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
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .max_args = 1,
        .args_message = "Name one unit: fleetctl history UNIT; or a set, with --set=NAME",
        .args_exit = EXIT_FAILED,
        .run = run,
};
