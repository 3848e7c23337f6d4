/* SPDX-License-Identifier: Apache-2.0 */

/* Reads the part of a list that the filter may match, applies the filter, and prints. The machines are
 * read only if a column shows addresses; they are then found by binary search. Everything is read
 * before anything is printed, so a list is either complete or missing. */

#include "fleetctl/commands/list/listing.h"
#include "fleetctl/alloc/alloc.h"
#include "fleetctl/print/text.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "fleetctl/client/machines.h"
#include "fleetctl/client/operations.h"
#include "fleetctl/print/label.h"
#include "fleetctl/units/service-name.h"
#include "lib/unit/unit-file.h"

enum {
        REASONS_MAX = 10, /* reasons printed after a table */
        FEW_MACHINES = 4, /* worth a request each */
};

static const Machine *find_machine(const Page *machines, const char *machine_id) {
        const Machine key = { .id = machine_id };

        if (!machine_id || machines->n_machines == 0)
                return NULL;
        return bsearch(&key, machines->machines, machines->n_machines, sizeof(key), sort_machines);
}

void listing_append_machine(Cell *cell, const char *machine_id) {
        const ListContext *context = cell->context;
        const Machine *machine = find_machine(context->machines, machine_id);

        if (machine_id)
                label_append(&cell->text, machine_id, machine ? machine->primary_ip : NULL,
                             context->full);
}

void listing_append_place(Cell *cell, const void *row) {
        listing_append_machine(cell, ((const UnitState *)row)->machine_id);
}

void listing_append_hostname(Cell *cell, const void *row) {
        const ListContext *context = cell->context;
        const Machine *machine = find_machine(context->machines,
                                              ((const UnitState *)row)->machine_id);

        cell_append(cell, machine ? machine_hostname(machine) : NULL);
}

void listing_append_hash(Cell *cell, const char *hash) {
        const ListContext *context = cell->context;

        if (hash)
                cell_printf(cell, "%.*s", context->full ? UNIT_HASH_BYTES - 1 : UNIT_HASH_SHORT,
                            hash);
}

static Usages usages_of(const void *row, const ListContext *context) {
        const UnitState *state = row;

        if (context->kind == LIST_MACHINES)
                return usages_find(context->usages, NULL, ((const Machine *)row)->id);
        if (context->kind == LIST_UNITS)
                return usages_find(context->usages, ((const Unit *)row)->name, NULL);
        return usages_find(context->usages, state->name, state->machine_id);
}

/* Always in MiB, so that columns can be compared and sorted. */
void listing_append_reserved(Cell *cell, const void *row) {
        const Usages usages = usages_of(row, cell->context);
        uint64_t mib = 0;

        for (size_t i = 0; i < usages.n_items; i++)
                mib += usages.items[i].reserved_mib;
        if (usages.n_items > 0)
                cell_printf(cell, "%" PRIu64 "M", mib);
}

void listing_append_used(Cell *cell, const void *row) {
        const Usages usages = usages_of(row, cell->context);
        uint64_t mib = 0;

        for (size_t i = 0; i < usages.n_items; i++)
                mib += usages.items[i].used_mib;
        if (mib > 0)
                cell_printf(cell, "%" PRIu64 "M", mib);
}

int listing_report_units_error(int error, const Diag *diag) {
        return cli_fail_because("Error retrieving list of units from repository", error, diag);
}

/* The rows of one kind in a page. */
typedef struct Rows {
        char *bytes;
        size_t *n_rows;
        size_t row_bytes;
} Rows;

static Rows page_rows(Page *page, ListKind kind) {
        if (kind == LIST_UNITS)
                return (Rows){ (char *)page->units, &page->n_units, sizeof(Unit) };
        if (kind == LIST_STATES)
                return (Rows){ (char *)page->states, &page->n_states, sizeof(UnitState) };
        return (Rows){ (char *)page->machines, &page->n_machines, sizeof(Machine) };
}

/* --- selecting rows --- */

static bool row_matches(ListKind kind, const Filter *filter, const void *row) {
        if (kind == LIST_UNITS)
                return filter_keeps_unit(filter, row);
        return kind == LIST_STATES ? filter_keeps_state(filter, row)
                                   : filter_keeps_machine(filter, row);
}

/* Drops the rows that do not match the filter. */
static void page_select(ListKind kind, const Filter *filter, Page *page) {
        const Rows rows = page_rows(page, kind);
        size_t n_kept = 0;

        for (size_t i = 0; i < *rows.n_rows; i++) {
                void *row = rows.bytes + i * rows.row_bytes;

                if (row_matches(kind, filter, row))
                        memmove(rows.bytes + n_kept++ * rows.row_bytes, row, rows.row_bytes);
                else if (kind == LIST_UNITS)
                        unit_done(row);
                else if (kind == LIST_STATES)
                        unit_state_done(row);
                else
                        machine_done(row);
        }
        *rows.n_rows = n_kept;
}

/* One invocation of a list command. */
typedef struct ListRun {
        const Cli *cli;         /* borrowed */
        const Listing *listing; /* borrowed */
        Filter filter;
        bool is_complete; /* also show rows that the server's list lacks */
        bool has_reasons; /* they are shown: in JSON, in a column, or after the table */
        bool has_facts;   /* a column shows facts of states */
        ListKind fetched; /* what to ask for: the listing's kind, or that with sets or facts */
} ListRun;

static void run_done(ListRun *run) {
        filter_done(&run->filter);
}

static ListScope run_scope(const ListRun *run) {
        return (ListScope){ .units = &run->filter.prefixes, .machines = &run->filter.machines };
}

static ListKind kind_to_fetch(const ListRun *run, const Table *table) {
        ListKind kind = run->listing->kind;

        if (kind == LIST_UNITS && (run->cli->options.is_json || (table->needs & NEEDS_SETS)))
                return LIST_UNITS_AND_SETS;
        if (kind == LIST_MACHINES &&
            (run->filter.metadata.n_entries > 0 || (table->needs & NEEDS_MACHINE_FACTS)))
                return LIST_MACHINES_AND_FACTS;
        return kind;
}

static int fetch(const ListRun *run, Page *page, Diag *diag) {
        int r;

        r = client_list(run->cli->client, run->fetched, run_scope(run), page, diag);
        if (r == 0 && run->is_complete && run->listing->complete)
                r = run->listing->complete(run->cli->client, page, diag);
        if (r == 0)
                page_select(run->listing->kind, &run->filter, page);
        if (r == 0 && run->listing->join)
                r = run->listing->join(run->cli->client, page, diag);
        if (r == 0 && run->has_reasons && run->listing->explain)
                r = run->listing->explain(run->cli->client, page, diag);
        return r;
}

/* --- as JSON --- */

static int print_json(const ListRun *run, Diag *diag) {
        const bool has_states = run->has_facts && run->listing->kind == LIST_UNITS;
        _cleanup_(page_done) Page page = { 0 }, states = { 0 };
        _cleanup_(buf_done) Buf text = xbuf_make();
        int r;

        r = fetch(run, &page, diag);
        if (r == 0 && has_states)
                r = client_list(run->cli->client, LIST_STATES, run_scope(run), &states, diag);
        if (r < 0)
                return r;

        if (has_states)
                listing_encode_with_states(&page, &states, &text);
        else
                must(page_encode_array(&page, &text));
        (void)puts(text.data);
        return 0;
}

/* --- as a table --- */

static void fill(const ListContext *context, const ListRun *run, Page *page, Table *table) {
        const Rows rows = page_rows(page, run->listing->kind);

        for (size_t i = 0; i < *rows.n_rows; i++)
                table_add_row(table, rows.bytes + i * rows.row_bytes, context);
}

/* At a terminal, explains units that are not where they should be. Programs can select the column
 * instead. */
static void print_reasons(const ListRun *run, Page *page) {
        const Rows rows = page_rows(page, run->listing->kind);
        size_t n_printed = 0, n_more = 0;

        for (size_t i = 0; i < *rows.n_rows; i++) {
                const char *name;
                const char *why = run->listing->reason(rows.bytes + i * rows.row_bytes, &name);

                if (why && n_printed == 0)
                        (void)putchar('\n');
                if (why && n_printed++ >= REASONS_MAX)
                        n_more++;
                else if (why)
                        text_print_line(stdout, "%s: %s", name, why);
        }
        if (n_more > 0)
                (void)printf("... and %zu more: --fields=%s\n", n_more,
                             run->listing->kind == LIST_MACHINES ? "machine,state" : "unit,why");
}

/* Reads the machines that the rows name, or all if these are many. */
static int fetch_machines(const ListRun *run, ListKind kind, const Page *page, Page *machines,
                          Diag *diag) {
        _cleanup_(strlist_done) StrList ids = { 0 };

        for (size_t i = 0; ids.n_items <= FEW_MACHINES && i < page->n_units + page->n_states; i++) {
                const char *id = i < page->n_units ? page->units[i].machine_id
                                                   : page->states[i - page->n_units].machine_id;

                if (id)
                        xstrlist_add_once(&ids, id);
        }
        if (ids.n_items == 0)
                return 0;
        return client_list(run->cli->client, kind,
                           (ListScope){ .machines = ids.n_items > FEW_MACHINES ? NULL : &ids },
                           machines, diag);
}

/* Reads what the columns show besides the rows. */
static int fetch_context(const ListRun *run, const Table *table, const Page *page, Page *machines,
                         Page *states, Diag *diag) {
        int r = 0;

        if (table->needs & NEEDS_MACHINES)
                r = fetch_machines(run,
                                   table->needs & NEEDS_MACHINE_FACTS ? LIST_MACHINES_AND_FACTS
                                                                      : LIST_MACHINES,
                                   page, machines, diag);
        if (r == 0 &&
            ((table->needs & NEEDS_STATES) || (run->listing->kind == LIST_UNITS && run->has_facts)))
                r = client_list(run->cli->client, LIST_STATES, run_scope(run), states, diag);
        if (run->listing->kind == LIST_MACHINES && states->n_states > 0)
                qsort(states->states, states->n_states, sizeof(UnitState), sort_states_by_machine);
        return r;
}

static int print_table(const ListRun *run, Table *table, Diag *diag) {
        static Page page; /* left to exit(): freeing 150,000 rows takes as long as sorting them */
        _cleanup_(page_done) Page machines = { 0 }, states = { 0 };
        _cleanup_(usages_done) Usages usages = { 0 };
        _cleanup_(quorum_done) Quorum quorum = { 0 };
        const ListContext context = { .machines = &machines,
                                      .states = &states,
                                      .kind = run->listing->kind,
                                      .usages = &usages,
                                      .quorum = &quorum,
                                      .full = run->cli->options.full };
        const bool legend = !run->cli->options.no_legend;
        int r;

        r = fetch(run, &page, diag);
        if (r == 0)
                r = fetch_context(run, table, &page, &machines, &states, diag);
        if (r == 0 && run->has_reasons)
                listing_explain_failures(&page, &states);
        if (r == 0 && (table->needs & NEEDS_USAGES))
                r = client_memory(run->cli->client, &usages, diag);
        if (r == 0 && (table->needs & NEEDS_QUORUM))
                r = operations_get_members(&(OperationsClient){ run->cli->client }, &quorum, diag);
        if (r < 0)
                return r;
        fill(&context, run, &page, table);

        if (table->n_cells == 0 && run->listing->kind != LIST_MACHINES &&
            run->cli->args.n_items == 1)
                service_name_note_miss(run->cli->client, run->cli->args.items[0]);
        table_print(table, legend, stdout);
        if (run->has_reasons && !table_has_column(table, "why"))
                print_reasons(run, &page);
        if (run->listing->remark && legend && !run->is_complete)
                run->listing->remark(run->cli->client, &page, run->cli->options.full);
        return 0;
}

int listing_run(Cli *cli, const Listing *listing) {
        _cleanup_(table_done) Table table = { 0 };
        _cleanup_(run_done) ListRun run = { .cli = cli, .listing = listing };
        Diag diag = { 0 };
        int r;

        assert(listing->kind == LIST_UNITS || listing->kind == LIST_STATES ||
               listing->kind == LIST_MACHINES);

        r = listing->init_filter(&run.filter, &cli->options, &cli->args, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);

        r = table_init(&table, listing->columns, listing->n_columns, cli->options.fields, &diag);
        if (r < 0)
                return cli_fail("%s", diag.message);

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        run.is_complete = cli->options.is_json || table_has_column(&table, "state");
        run.has_reasons = cli->options.is_json || table_has_column(&table, "why") ||
                          (!cli->options.no_legend && isatty(STDOUT_FILENO));
        run.has_facts = listing->join || (table.needs & NEEDS_FACTS);
        if (run.has_facts)
                client_want_facts(cli->client);
        run.fetched = kind_to_fetch(&run, &table);

        r = cli->options.local ? client_go_local(cli->client, &diag) : 0;
        if (r < 0)
                return cli_fail_because("Error retrieving the units of the machine", r, &diag);
        r = machines_look_up(cli->client, &run.filter.machines, &diag);
        if (r == -ENXIO)
                return cli_fail_usage(cli, r, &diag);
        if (r == 0)
                r = cli->options.is_json ? print_json(&run, &diag)
                                         : print_table(&run, &table, &diag);
        if (r == -EOPNOTSUPP)
                return cli_fail("%s", diag.message);
        return r < 0 ? listing->report_error(r, &diag) : EXIT_OK;
}
