/* SPDX-License-Identifier: Apache-2.0 */

/* data: lists where the local data of units is, and lets a unit begin without it. */

#include "fleetctl/client/data.h"
#include "fleetctl/cli.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/print/table.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"
#include "lib/unit/quadlet.h"

static const Flag flags[] = { LISTING_NO_LEGEND_FLAG, OUTPUT_FLAG(OUTPUT_HELP) };

/* --- list --- */

/* One copy of a unit's data. Everything is borrowed. */
typedef struct Row {
        const char *unit, *machine, *hostname, *state;
        StrList names;
} Row;

static void append_machine(Cell *cell, const void *value) {
        const Row *row = value;

        cell_append(cell, machine_name(row->machine, row->hostname, false).text);
}

static const Column columns[] = {
        { "unit", COLUMN_TEXT(Row, unit) },
        { "machine", append_machine },
        { "state", COLUMN_TEXT(Row, state) },
        { "data", COLUMN_OF(cell_of_list, StrList, Row, names) },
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
                *XARRAY_APPEND(rows, n_rows) = (Row){ record->unit, record->machine,
                                                      record->hostname, state_of(record),
                                                      record->names };
                FOREACH_IN_ARRAY (const DataCopy, copy, record->left, record->n_left)
                        *XARRAY_APPEND(rows, n_rows) = (Row){ record->unit, copy->machine,
                                                              copy->hostname, "stale",
                                                              copy->names };
        }
        table_print_fixed(columns, ELEMENTSOF(columns),
                          (TableRows){ NULL, rows, n_rows, sizeof(Row) }, with_header);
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

static int forget(Cli *cli, const DataList *list) {
        _cleanup_(freep) char *name = NULL, *names = NULL;
        const DataRecord *record;
        Diag diag = { 0 };
        int r;

        must(unit_name_mangle(cli->args.items[1], &name));
        record = find_meant(list, name);
        if (!record)
                return cli_fail("The cluster knows no data of %s; see: fleetctl data list", name);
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

static const char usage_message[] = "Use: fleetctl data list, or fleetctl data forget UNIT";

static int run(Cli *cli) {
        _cleanup_(data_list_done) DataList list = { 0 };
        const bool is_list = cli->args.n_items == 1;
        Diag diag = { 0 };
        int r;

        if (!streq(cli->args.items[0], is_list ? "list" : "forget"))
                return cli_fail_usage(cli, diag_set(&diag, -EINVAL, "%s", usage_message), &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_list_data(cli->client, &list, &diag);
        if (r < 0)
                return cli_fail_because("Error listing the data", r, &diag);

        if (!is_list)
                return forget(cli, &list);
        if (cli->options.is_json)
                json_print(&data_list_schema, &list);
        else
                print_table(&list, !cli->options.no_legend);
        return EXIT_OK;
}

const Command cmd_data = {
        .name = "data",
        .usage = "list | forget UNIT",
        .summary = "Show where units have local data, or give it up",
        .description = "'list' shows each unit's local data and its machine. The state is\n"
                       "'current', 'unused' if no unit has the data any more, 'stale' for what\n"
                       "a unit has left behind, or 'forgotten'.\n"
                       "\n"
                       "'forget' lets a unit start without its data, on any machine. Use it if\n"
                       "the data is lost for good. A running unit stays as it is, and only its\n"
                       "stale entries go. It needs an admin, and deletes no files.\n",
        .examples = { { "See on which machine each unit has its data", "list" },
                      { "Let db start empty, since its disk has died", "forget db" } },
        .flags = FLAG_TABLE(flags),
        TAKES(COMMAND_ARGS_NONE, 1, 2, usage_message, EXIT_USAGE),
        .run = run,
};
