/* SPDX-License-Identifier: Apache-2.0 */

/* list-endpoints: lists the healthy copies of units with Port=, as DNS knows them. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/options/endpoint.h"
#include "lib/unit/unit-name.h"

#define DEFAULT_FIELDS "name,unit,address,ports"

/* If options.fields still points to this array, --fields was not given. */
static const char default_fields[] = DEFAULT_FIELDS;

static void append_name(Cell *cell, const void *row) {
        cell_printf(cell, "%s." ENDPOINT_DOMAIN, ((const EndpointEntry *)row)->name);
}

static void append_machine(Cell *cell, const void *row) {
        label_append_id(&cell->text, ((const EndpointEntry *)row)->machine_id,
                        ((const Options *)cell->context)->full);
}

/* Appends the ports in the syntax of Port=. */
static void append_ports(Cell *cell, const void *row) {
        const EndpointRecord *record = &((const EndpointEntry *)row)->record;

        for (size_t i = 0; i < record->n_ports; i++) {
                const PortRecord *port = &record->ports[i];

                cell_printf(cell, "%s%s%s%u%s", i > 0 ? "," : "", port->name ?: "",
                            port->name ? ":" : "", port->number, port->is_udp ? "/udp" : "");
        }
}

static const Column columns[] = {
        { "address", COLUMN_TEXT(EndpointEntry, record.address) },
        { "domains", COLUMN_OF(cell_of_list, StrList, EndpointEntry, domains) },
        { "hostname", COLUMN_TEXT(EndpointEntry, record.hostname) },
        { "machine", append_machine },
        { "name", append_name },
        { "ports", append_ports },
        { "unit", COLUMN_TEXT(EndpointEntry, unit) },
};

static bool matches(const UnitPattern *pattern, const EndpointEntry *entry) {
        char name[ENDPOINT_LABEL_BYTES + sizeof("." ENDPOINT_DOMAIN)];

        (void)snprintf(name, sizeof(name), "%s." ENDPOINT_DOMAIN, entry->name);
        return unit_pattern_matches(pattern, entry->unit) ||
               unit_glob_matches(pattern->glob, entry->name) || streq(pattern->glob, name);
}

static bool keeps(const EndpointEntry *entry, const void *userdata) {
        const Filter *filter = userdata;
        bool is_named = filter->n_names == 0;

        for (size_t i = 0; !is_named && i < filter->n_names; i++)
                is_named = matches(&filter->names[i], entry);
        return is_named && machines_include(&filter->machines, entry->machine_id);
}

static int compare_entries(const void *a, const void *b) {
        const EndpointEntry *x = a, *y = b;
        const int order = strcmp(x->name, y->name) ?: strcmp(x->unit, y->unit);

        return order ?: strcmp(x->machine_id, y->machine_id);
}

static void print(const Cli *cli, const Filter *filter, const EndpointList *list, Table *table) {
        _cleanup_(buf_done) Buf text = xbuf_make();

        if (cli->options.is_json) {
                must(endpoint_list_encode_array(list, keeps, filter, &text));
                (void)puts(text.data);
                return;
        }
        for (size_t i = 0; i < list->n_items; i++)
                if (keeps(&list->items[i], filter))
                        table_add_row(table, &list->items[i], &cli->options);
        table_print(table, !cli->options.no_legend, stdout);
}

/* Gives each entry its unit's domains. Returns how many the cluster has, or a negative errno. */
static int add_domains(Client *client, EndpointList *list, Diag *diag) {
        _cleanup_(domains_record_done) DomainsRecord all = { 0 };
        const int r = client_domains(client, &all, diag);

        if (r < 0)
                return r;
        FOREACH_IN_ARRAY (const DomainClaim, claim, all.claims.items, all.claims.n_items)
                FOREACH_IN_ARRAY (EndpointEntry, entry, list->items, list->n_items)
                        if (streq(entry->unit, claim->unit))
                                xstrlist_add_once(&entry->domains, claim->domain);
        return (int)all.claims.n_items;
}

static int run(Cli *cli) {
        _cleanup_(endpoint_list_done) EndpointList list = { 0 };
        _cleanup_(filter_done) Filter filter = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        int r;

        r = filter_init_units(&filter, &cli->options, &cli->args, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        r = table_init(&table, columns, ELEMENTSOF(columns), cli->options.fields, &diag);
        if (r < 0)
                return cli_fail("%s", diag.message);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        r = machines_look_up(cli->client, &filter.machines, &diag);
        if (r == -ENXIO)
                return cli_fail_usage(cli, r, &diag);
        if (r == 0)
                r = client_announced(cli->client, &list, &diag);
        if (r == 0)
                r = add_domains(cli->client, &list, &diag);
        if (r < 0)
                return cli_fail_because("Cannot list the endpoints", r, &diag);
        if (r > 0 && cli->options.fields == default_fields) {
                table_done(&table);
                must(table_init(&table, columns, ELEMENTSOF(columns), DEFAULT_FIELDS ",domains",
                                &diag));
        }
        ARRAY_SORT(list.items, list.n_items, compare_entries);
        print(cli, &filter, &list, &table);
        return EXIT_OK;
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG(default_fields,
                            "address, domains, hostname, machine, name, ports, unit"),
        LISTING_FULL_FLAG("Do not shorten machine IDs"),
        LISTING_NO_LEGEND_FLAG,
        LISTING_MACHINE_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_endpoints = {
        .name = "list-endpoints",
        .usage = "[--fields=LIST] [-l] [--no-legend] [-o json] [--machine=LIST] [NAME|UNIT...]",
        .summary = "List the addresses and ports of healthy units",
        .description = "Shows a row for each copy of a unit with Port= that is announced:\n"
                       "it is active, its health check is not failing, and it is not about\n"
                       "to be stopped. Arguments restrict the list to names like web, to\n"
                       "units, or to patterns like 'web@*'. If any unit has Domain=, a column\n"
                       "shows the domains.\n",
        .examples = { { "List the addresses at which web answers", "web" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run,
};
