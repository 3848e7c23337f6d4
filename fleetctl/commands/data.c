/* SPDX-License-Identifier: Apache-2.0 */

/* data: lists, backs up, restores, moves and gives up the local data of units. */

#include "fleetctl/client/data.h"
#include "fleetctl/cli.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"
#include "fleetctl/transfer/stale.h"
#include "fleetctl/transfer/transfer.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/model/record/data/transfer.h"
#include "lib/unit/quadlet.h"

static const Flag flags[] = {
        LISTING_NO_LEGEND_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
        { .name = "to",
          .metavar = "MACHINE",
          .help = "Restore or move to this machine, or list the snapshots from there",
          FLAG_SETS(to_machine) },
        { .name = "from",
          .metavar = "UNIT",
          .help = "Restore from a snapshot of this other unit",
          FLAG_SETS(from_unit) },
};

/* --- list --- */

/* One copy of a unit's data. Everything is borrowed. */
typedef struct Row {
        const char *unit, *machine, *hostname, *state;
        StrList names;
        const DataRecord *record; /* NULL for a stale copy */
} Row;

static void append_machine(Cell *cell, const void *value) {
        const Row *row = value;

        cell_append(cell, machine_name(row->machine, row->hostname, false).text);
}

static void append_backup(Cell *cell, const void *value) {
        const DataRecord *record = ((const Row *)value)->record;
        const BackupAge age = record ? data_backup_age(record, date_now_ms() / 1000)
                                     : (BackupAge){ 0 };

        cell_append(cell, *age.text ? age.text : "-");
}

static const Column columns[] = {
        { "unit", COLUMN_TEXT(Row, unit) },
        { "machine", append_machine },
        { "state", COLUMN_TEXT(Row, state) },
        { "data", COLUMN_OF(cell_of_list, StrList, Row, names) },
        { "backup", append_backup },
};

static const char *state_of(const DataRecord *record) {
        if (record->is_forgotten)
                return "forgotten";
        return record->has_unit && !record->is_dropped ? "current" : "unused";
}

static void print_table(const DataList *list, bool with_header) {
        _cleanup_(freep) Row *rows = NULL;
        size_t n_rows = 0;

        FOREACH_IN_ARRAY (const DataRecord, record, list->items, list->n_items) {
                *XARRAY_APPEND(rows, n_rows) = (Row){ record->unit,     record->machine,
                                                      record->hostname, state_of(record),
                                                      record->names,    record };
                FOREACH_IN_ARRAY (const DataCopy, copy, record->left, record->n_left)
                        *XARRAY_APPEND(rows, n_rows) =
                                (Row){ record->unit, copy->machine, copy->hostname,
                                       copy->is_diverged ? "diverged" : "stale", copy->names };
        }
        table_print_fixed(columns, ELEMENTSOF(columns),
                          (TableRows){ NULL, rows, n_rows, sizeof(Row) }, with_header);
}

/* "stale" invites deleting a copy, but the unit may not have worked on any other. */
static void warn_of_needed_copies(const DataList *list) {
        (void)fflush(stdout);
        FOREACH_IN_ARRAY (const DataRecord, record, list->items, list->n_items) {
                const DataCopy *copy = data_record_way_back(record);

                if (copy)
                        cli_warn(
                                "%s has not been active on machine %s yet. Keep the copy on machine %s, which may be the only one with its data",
                                record->unit,
                                machine_name(record->machine, record->hostname, false).text,
                                machine_name(copy->machine, copy->hostname, false).text);
        }
}

/* --- forget --- */

/* "db" also finds db.container. */
static const DataRecord *find_meant(const DataList *list, const char *name) {
        const DataRecord *found = data_list_find(list, name);

        for (size_t i = 0; !found && quadlet_kind(name) == QUADLET_NONE && i < list->n_items; i++)
                if (quadlet_is_same_service(list->items[i].unit, name))
                        found = &list->items[i];
        return found;
}

static int dismiss(Cli *cli, const DataRecord *record) {
        Diag diag = { 0 };
        const int r = client_dismiss_diverged(cli->client, record->unit, &diag);

        if (r < 0)
                return cli_fail_because("Error forgetting the data", r, &diag);
        FOREACH_IN_ARRAY (const DataCopy, copy, record->left, record->n_left)
                if (copy->is_diverged)
                        text_print_line(
                                stdout,
                                "Forgot the diverged copy on machine %s. Nothing was deleted.",
                                machine_name(copy->machine, copy->hostname, false).text);
        text_print_line(stdout,
                        "%s keeps its data on machine %s. To forget that too, repeat this command.",
                        record->unit, machine_name(record->machine, record->hostname, false).text);
        return EXIT_OK;
}

static int forget(Cli *cli, const DataList *list) {
        _cleanup_(freep) char *name = NULL, *names = NULL;
        const DataRecord *record;
        Diag diag = { 0 };
        int r;

        must(unit_name_mangle(cli->args.items[1], &name));
        record = find_meant(list, name);
        if (!record)
                return cli_fail("The cluster knows no data of %s; see: fleetctl data list", name);
        if (data_record_diverged(record))
                return dismiss(cli, record);
        if (stale_refuse(cli->client, list, record) != EXIT_OK)
                return EXIT_FAILED;
        r = client_forget_data(cli->client, record->unit, &diag);
        if (r < 0)
                return cli_fail_because("Error forgetting the data", r, &diag);

        names = must_have(strlist_join(&record->names, ", "));
        text_print_line(stdout, "%s may now start empty. Nothing was deleted on machine %s%s%s",
                        record->unit, machine_name(record->machine, record->hostname, false).text,
                        *names ? ": " : "", names);
        return EXIT_OK;
}

/* --- the command --- */

static int run_on_records(Cli *cli, Diag *diag) {
        _cleanup_(data_list_done) DataList list = { 0 };
        const int r = client_list_data(cli->client, &list, diag);

        if (r < 0)
                return r;
        if (cli->args.n_items > 1)
                return forget(cli, &list);
        if (cli->options.is_json)
                json_print(&data_list_schema, &list);
        else
                print_table(&list, !cli->options.no_legend);
        warn_of_needed_copies(&list);
        return EXIT_OK;
}

static int run_backup(Cli *cli, Diag *diag) {
        return transfer_backup(cli, cli->args.items[1], diag);
}

static int run_snapshots(Cli *cli, Diag *diag) {
        return transfer_snapshots(cli, cli->args.n_items > 1 ? cli->args.items[1] : NULL,
                                  cli->options.to_machine, diag);
}

static int run_restore(Cli *cli, Diag *diag) {
        const StrList snapshots = { cli->args.items + 2, cli->args.n_items - 2 };

        return transfer_restore(cli, cli->args.items[1], &snapshots, cli->options.from_unit,
                                cli->options.to_machine, diag);
}

static int run_move(Cli *cli, Diag *diag) {
        return transfer_move(cli, cli->args.items[1], cli->options.to_machine, diag);
}

typedef struct Verb {
        const char *name;
        size_t n_min, n_max;              /* arguments after the name */
        int (*run)(Cli *cli, Diag *diag); /* returns the exit code, or an error with a message */
        const char *failure;
        bool takes_machine, lists;
} Verb;

static const Verb verbs[] = {
        { "list", 0, 0, run_on_records, "Error listing the data", .lists = true },
        { "forget", 1, 1, run_on_records, "Error listing the data" },
        { "backup", 1, 1, run_backup, "Error backing up the data" },
        { "snapshots", 0, 1, run_snapshots, "Error listing the snapshots", .takes_machine = true,
          .lists = true },
        { "restore", 1, SIZE_MAX, run_restore, "Error restoring the data", .takes_machine = true },
        { "move", 1, 1, run_move, "Error moving the data", .takes_machine = true },
};

static const char usage_message[] =
        "Use: fleetctl data list, or fleetctl data backup|snapshots|restore|move|forget UNIT";

static int check_usage(const Cli *cli, const Verb *verb, Diag *diag) {
        if (cli->args.n_items - 1 < verb->n_min || cli->args.n_items - 1 > verb->n_max)
                return diag_set(diag, -EINVAL, "%s", usage_message);
        if (cli->options.to_machine && !verb->takes_machine)
                return diag_set(diag, -EINVAL, "'data %s' does not take --to", verb->name);
        if (cli->options.from_unit && verb->run != run_restore)
                return diag_set(diag, -EINVAL, "'data %s' does not take --from", verb->name);
        if (cli->options.is_json && !verb->lists)
                return diag_set(diag, -EINVAL, "'data %s' does not take --output", verb->name);
        return 0;
}

static int run(Cli *cli) {
        Diag diag = { 0 };

        FOREACH_IN_ARRAY (const Verb, verb, verbs, ELEMENTSOF(verbs)) {
                int r;

                if (!streq(verb->name, cli->args.items[0]))
                        continue;
                r = check_usage(cli, verb, &diag);
                if (r < 0)
                        return cli_fail_usage(cli, r, &diag);
                if (cli_connect(cli) < 0)
                        return EXIT_FAILED;
                r = verb->run(cli, &diag);
                return r < 0 ? cli_fail_because(verb->failure, r, &diag) : r;
        }
        return cli_fail_usage(cli, diag_set(&diag, -EINVAL, "%s", usage_message), &diag);
}

const Command cmd_data = {
        .name = "data",
        .usage = "list | snapshots | VERB UNIT [SNAPSHOT...]",
        .summary = "List, back up, restore or move the local data of units",
        .description = "'list' shows each unit's local data and its machine. The state is\n"
                       "'current', 'unused' if no unit has the data any more, 'stale' for what\n"
                       "a unit has left behind, 'diverged' for a copy that a restore of the store\n"
                       "has left behind, or 'forgotten'.\n"
                       "\n"
                       "'backup' makes a backup now, and 'snapshots' lists the backups of a unit,\n"
                       "or all. Both use the repository that the secret backup-repository names.\n"
                       "\n"
                       "'restore' brings back the latest or the named snapshot: on the unit's\n"
                       "machine, or on another if that is gone. What it replaces is set aside.\n"
                       "With --from, it fills the unit from another's snapshot, as a rehearsal.\n"
                       "\n"
                       "'move' copies the data while the unit runs, stops it, copies the rest,\n"
                       "and starts it on the new machine, with the units that belong with it.\n"
                       "These four need an admin, and go on if the command is interrupted.\n"
                       "\n"
                       "'forget' lets a unit start without its data, on any machine. Use it if\n"
                       "the data is lost for good. A running unit stays as it is, and only its\n"
                       "stale entries go; it refuses while another machine still has such a copy\n"
                       "in its place. If a copy has diverged, only that entry goes. It needs an\n"
                       "admin, and deletes no files.\n",
        .examples = { { "See on which machine each unit has its data", "list" },
                      { "Move db and its data to the machine m4", "move db --to=m4" },
                      { "Let db start empty, since its disk has died", "forget db" } },
        .flags = FLAG_TABLE(flags),
        TAKES(COMMAND_ARGS_NONE, 1, 2 + TRANSFER_PARTS_MAX, usage_message, EXIT_USAGE),
        .run = run,
};
