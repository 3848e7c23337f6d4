/* SPDX-License-Identifier: Apache-2.0 */

/* list-services: a row for each service. The server counts the copies. */

#include <inttypes.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/units/found.h"
#include "fleetctl/update/update.h"
#include "lib/base/collections/foreach.h"

/* Appends "732c82e", or for several versions also their numbers of copies: "732c82e(2),ed34813(1)". */
static void append_versions(Cell *cell, const void *row) {
        const ServiceEntry *entry = row;
        const int n_digits = ((const Options *)cell->context)->full ? UNIT_HASH_BYTES
                                                                    : UNIT_HASH_SHORT;

        for (size_t i = 0; i < entry->n_versions; i++) {
                cell_printf(cell, "%s%.*s", i > 0 ? "," : "", n_digits, entry->versions[i].hash);
                if (entry->n_versions > 1)
                        cell_printf(cell, "(%" PRIu64 ")", entry->versions[i].n_copies);
        }
}

static void append_update(Cell *cell, const void *row) {
        const ServiceEntry *entry = row;

        if (entry->update && entry->release > 0)
                cell_printf(cell, "%s (release %" PRIu64 ")", entry->update, entry->release);
        else
                cell_append(cell, entry->update);
}

static const Column columns[] = {
        { "healthy", COLUMN_NUMBER(ServiceEntry, count.n_healthy) },
        { "running", COLUMN_NUMBER(ServiceEntry, count.n_running) },
        { "service", COLUMN_TEXT(ServiceEntry, name) },
        { "set", COLUMN_TEXT(ServiceEntry, set) },
        { "update", append_update },
        { "version", append_versions },
        { "wanted", COLUMN_NUMBER(ServiceEntry, n_wanted) },
};

/* Does the filter select this service? "web" also selects web@.service and web.container, and an
 * instance selects the service of its template. */
static bool is_named(const Filter *filter, const char *name) {
        const char *end = strchr(name, '@') ?: strrchr(name, '.');
        const size_t n_stem = end ? (size_t)(end - name) : 0;

        FOREACH_IN_ARRAY (const UnitPattern, word, filter->names, filter->n_names)
                if (unit_pattern_matches(word, name) ||
                    streq(service_name(word->service ?: word->glob).text, name) ||
                    (strncmp(word->glob, name, n_stem) == 0 &&
                     (streq(word->glob + n_stem, "") || streq(word->glob + n_stem, "@"))))
                        return true;
        return filter->n_names == 0;
}

static void select_rows(ServiceList *list, const Filter *filter, const char *set) {
        size_t n = 0;

        for (size_t i = 0; i < list->n_items; i++)
                if (is_named(filter, list->items[i].name) &&
                    (!set || streq(list->items[i].set ?: "", set)))
                        list->items[n++] = list->items[i];
                else
                        service_entry_done(&list->items[i]);
        list->n_items = n;
}

static int run(Cli *cli) {
        _cleanup_(service_list_done) ServiceList list = { 0 };
        _cleanup_(filter_done) Filter filter = { 0 };
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        int r = filter_init_units(&filter, &cli->options, &cli->args, &diag)
                        ?: table_init(&table, columns, ELEMENTSOF(columns), cli->options.fields,
                                      &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = client_services(cli->client, &list, &diag);
        if (r < 0)
                return cli_fail_because("Cannot list the services", r, &diag);
        select_rows(&list, &filter, cli->options.set);
        if (list.n_items == 0 && cli->args.n_items == 1 &&
            service_name_is_set(cli->client, *cli->args.items))
                (void)fprintf(stderr, "For the set, give --set=%s\n", *cli->args.items);
        table_print_rows(&table, &cli->options,
                         (TableRows){ &service_entry_schema, list.items, list.n_items,
                                      sizeof(ServiceEntry) });
        FOREACH_IN_ARRAY (const ServiceEntry, entry, list.items, list.n_items)
                xstrlist_add(&names, entry->name);
        update_note_all(cli->client, NULL, &names);
        return EXIT_OK;
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG("service,set,wanted,running,healthy,version,update",
                            "healthy, running, service, set, update, version, wanted"),
        LISTING_FULL_FLAG("Do not shorten hashes"),
        LISTING_NO_LEGEND_FLAG,
        SET_NAME_FLAG("Only services of this set"),
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_services = {
        .name = "list-services",
        .usage = "[--fields=LIST] [-l] [--no-legend] [-o json] [--set=NAME] [SERVICE...]",
        .summary = "List the services, with their copies and versions",
        .description = "Shows a row for each template with its instances, and for each other\n"
                       "unit. Of its copies, wanted are launched, running are up, and healthy\n"
                       "are up without a fault, or are jobs that have succeeded. version has\n"
                       "the hashes of their contents, as 'fleetctl history' shows them.\n"
                       "\n"
                       "update is in progress, canary, interrupted or failed for the last apply\n"
                       "or rollback of the set, and unfinished for another command's update.\n"
                       "A note on stderr says who runs an update, and its last error.\n",
        .examples = { { "See which services run, and whether they are healthy", "" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run,
};
