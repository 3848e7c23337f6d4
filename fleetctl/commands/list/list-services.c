/* SPDX-License-Identifier: Apache-2.0 */

/* list-services: a row for each service. The server adds them up. */

#include <inttypes.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/sets.h"
#include "fleetctl/commands/list/listing.h"
#include "lib/base/collections/foreach.h"

static void append_wanted(Buf *cell, const void *row, const void *context) {
        (void)context;
        xbuf_printf(cell, "%" PRIu64, ((const ServiceEntry *)row)->n_wanted);
}

static void append_running(Buf *cell, const void *row, const void *context) {
        (void)context;
        xbuf_printf(cell, "%" PRIu64, ((const ServiceEntry *)row)->count.n_running);
}

static void append_healthy(Buf *cell, const void *row, const void *context) {
        (void)context;
        xbuf_printf(cell, "%" PRIu64, ((const ServiceEntry *)row)->count.n_healthy);
}

/* "732c82e", or with their copies: "732c82e(2),ed34813(1)". */
static void append_versions(Buf *cell, const void *row, const void *context) {
        const ServiceEntry *entry = row;
        const int n_digits = ((const Options *)context)->full ? UNIT_HASH_BYTES : UNIT_HASH_SHORT;

        for (size_t i = 0; i < entry->n_versions; i++) {
                xbuf_printf(cell, "%s%.*s", i > 0 ? "," : "", n_digits, entry->versions[i].hash);
                if (entry->n_versions > 1)
                        xbuf_printf(cell, "(%" PRIu64 ")", entry->versions[i].n_copies);
        }
}

static void append_update(Buf *cell, const void *row, const void *context) {
        const ServiceEntry *entry = row;

        (void)context;
        if (entry->update && entry->release > 0)
                xbuf_printf(cell, "%s (release %" PRIu64 ")", entry->update, entry->release);
        else
                listing_append_text(cell, entry->update);
}

static const Column columns[] = {
        { "healthy", append_healthy },
        { "running", append_running },
        { "service", .offset = offsetof(ServiceEntry, name) },
        { "set", .offset = offsetof(ServiceEntry, set) },
        { "update", append_update },
        { "version", append_versions },
        { "wanted", append_wanted },
};

/* "web" means web@.service and web.container, too; an instance means its service. */
static bool is_named(const Filter *filter, const char *name) {
        const size_t n_stem = strchr(name, '@') ? strcspn(name, "@")
                                                : (size_t)((strrchr(name, '.') ?: name) - name);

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

static int print(const Options *options, const ServiceList *list, Table *table) {
        _cleanup_(buf_done) Buf text = xbuf_make();
        int r = options->is_json ? service_list_encode_array(list, &text) : 0;

        for (size_t i = 0; r == 0 && !options->is_json && i < list->n_items; i++)
                table_add_row(table, &list->items[i], options);
        if (r == 0 && options->is_json)
                (void)puts(text.data);
        else if (r == 0)
                table_print(table, !options->no_legend, stdout);
        return r;
}

static int run(Cli *cli) {
        _cleanup_(service_list_done) ServiceList list = { 0 };
        _cleanup_(filter_done) Filter filter = { 0 };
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
        select_rows(&list, &filter, cli->options.set);
        r = r ?: print(&cli->options, &list, &table);
        return r < 0 ? cli_fail_because("Cannot list the services", r, &diag) : EXIT_OK;
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG("service,set,wanted,running,healthy,version,update",
                            "healthy, running, service, set, update, version, wanted"),
        LISTING_FULL_FLAG("Do not shorten hashes"),
        LISTING_NO_LEGEND_FLAG,
        { .name = "set", .metavar = "NAME", .help = "Only services of this set", FLAG_SETS(set) },
        OUTPUT_FLAG(OUTPUT_HELP),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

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
                       "or rollback of the set, and unfinished for another command's update.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .max_args = COMMAND_ARGS_ANY,
        .run = run,
};
