/* SPDX-License-Identifier: Apache-2.0 */

/* Reads the part of a list that the filter may match, applies the filter, and prints. The machines are
 * read only if a column shows addresses; they are then found by binary search. Everything is read
 * before anything is printed, so a list is either complete or missing. */

#include "fleetctl/commands/list/listing.h"

#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/client/operations.h"
#include "fleetctl/print/text.h"
#include "fleetctl/rollout/snapshot.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/unit/unit-file.h"

enum {
        REASONS_MAX = 10, /* at most this many reasons are printed after a table */
        FEW_MACHINES = 4, /* up to this many machines are read one by one */
};

/* --- columns --- */

void listing_append_machine(Cell *cell, const char *machine_id) {
        const ListContext *context = cell->context;
        const Machine *machine = page_find_machine(&context->machines, machine_id);

        if (machine_id)
                label_append(&cell->text, machine_id, machine ? machine->primary_ip : NULL,
                             context->full);
}

void listing_append_place(Cell *cell, const void *row) {
        listing_append_machine(cell, ((const UnitState *)row)->machine_id);
}

void listing_append_hostname(Cell *cell, const void *row) {
        const ListContext *context = cell->context;
        const Machine *machine = page_find_machine(&context->machines,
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
                return usages_find(&context->usages, NULL, ((const Machine *)row)->id);
        if (context->kind == LIST_UNITS)
                return usages_find(&context->usages, ((const Unit *)row)->name, NULL);
        return usages_find(&context->usages, state->name, state->machine_id);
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

/* --- the facts of states --- */

/* A unit that has just moved may still have a state on its former machine. */
static bool is_copy_of(const UnitState *state, const Unit *unit) {
        return !unit->machine_id || streq_optional(state->machine_id, unit->machine_id);
}

static bool is_of_more_interest(const UnitFacts *a, const UnitFacts *b) {
        if (unit_result_is_failure(a->result) != unit_result_is_failure(b->result))
                return unit_result_is_failure(a->result);
        return a->ended_s > b->ended_s;
}

static UnitFacts facts_of(const void *row, const ListContext *context) {
        const Unit *unit = row;
        const UnitState *states;
        UnitFacts facts = { 0 };
        uint32_t since_s = 0, n_restarts = 0;
        size_t n_states;

        if (context->kind == LIST_STATES)
                return ((const UnitState *)row)->facts;

        states = states_of_unit(&context->states, unit->name, &n_states);
        for (size_t i = 0; i < n_states; i++) {
                if (!is_copy_of(&states[i], unit))
                        continue;
                if (is_of_more_interest(&states[i].facts, &facts))
                        facts = states[i].facts;
                if (states[i].facts.since_s > since_s)
                        since_s = states[i].facts.since_s;
                n_restarts += states[i].facts.n_restarts;
        }
        facts.since_s = since_s;
        facts.n_restarts = n_restarts;
        return facts;
}

void listing_append_ended(Cell *cell, const void *row) {
        cell_append_time(cell, facts_of(row, cell->context).ended_s);
}

void listing_append_since(Cell *cell, const void *row) {
        cell_append_time(cell, facts_of(row, cell->context).since_s);
}

void listing_append_result(Cell *cell, const void *row) {
        cell_append(cell, unit_result_to_string(facts_of(row, cell->context).result));
}

void listing_append_exit(Cell *cell, const void *row) {
        const UnitFacts facts = facts_of(row, cell->context);
        const char *name = facts.signal <= UINT8_MAX ? sigabbrev_np((int)facts.signal) : NULL;

        if (facts.signal > 0 && name)
                cell_printf(cell, "SIG%s", name);
        else if (facts.signal > 0)
                cell_printf(cell, "SIG%" PRIu32, facts.signal);
        else if (facts.exit_status > 0 || facts.result == UNIT_RESULT_SUCCESS)
                cell_printf(cell, "%" PRIu32, facts.exit_status);
}

/* Shows nothing if the state has no time either, as then nothing is known. */
void listing_append_restarts(Cell *cell, const void *row) {
        const UnitFacts facts = facts_of(row, cell->context);

        if (facts.since_s > 0 || facts.n_restarts > 0)
                cell_printf(cell, "%" PRIu32, facts.n_restarts);
}

static void add_reason(const char **why, const char *failure) {
        const char *both;

        if (!failure)
                return;
        both = *why ? xformat("%s; %s", *why, failure) : xstrdup(failure);
        free_text(*why);
        *why = both;
}

static void explain_unit(Unit *unit, const Page *page) {
        size_t n_states, n_failed = 0;
        const UnitState *states = states_of_unit(page, unit->name, &n_states);
        _cleanup_(freep) char *counted = NULL;
        const char *failure = NULL;

        for (size_t i = 0; i < n_states; i++)
                if (states[i].fell && is_copy_of(&states[i], unit)) {
                        failure = failure ?: states[i].fell;
                        n_failed++;
                }
        if (!failure || unit->machine_id) {
                add_reason(&unit->why, failure);
                return;
        }
        counted = xformat("on %zu of %zu machines, %s%s", n_failed, n_states,
                          n_failed > 1 ? "for example, " : "", failure);
        add_reason(&unit->why, counted);
}

/* If a unit has stopped unexpectedly, adds the cause to the `why` of its row. For a list of units, the
 * cause comes from `states`, which must be sorted. */
static void explain_failures(Page *page, const Page *states) {
        for (size_t i = 0; i < page->n_states; i++)
                add_reason(&page->states[i].why, page->states[i].fell);
        for (size_t i = 0; i < page->n_units; i++)
                explain_unit(&page->units[i], states);
}

static void encode_unit(const Unit *unit, const Page *page, Buf *out) {
        _cleanup_(buf_done) Buf object = xbuf_make();
        Page own = { 0 };

        must(unit_encode(unit, &object));
        own.states = (UnitState *)states_of_unit(page, unit->name, &own.n_states);
        xbuf_append_string(out, "{\"states\":");
        must(page_encode_array(&own, out));
        /* Append the unit's members without the '{'. The comma is safe: there is always a name. */
        xbuf_printf(out, ",%s", object.data + 1);
}

/* Appends a list of units as a JSON array, each with its `states`. */
static void encode_with_states(const Page *page, const Page *states, Buf *out) {
        xbuf_append_string(out, "[");
        for (size_t i = 0; i < page->n_units; i++) {
                xbuf_append_string(out, i > 0 ? "," : "");
                encode_unit(&page->units[i], states, out);
        }
        xbuf_append_string(out, "]");
}

/* --- selecting rows --- */

/* The rows of one kind in a page. */
typedef struct Rows {
        char *bytes;
        size_t *n_rows;
        size_t row_bytes;
        const Schema *schema;
} Rows;

static Rows page_rows(Page *page, ListKind kind) {
        if (kind == LIST_UNITS)
                return (Rows){ (char *)page->units, &page->n_units, sizeof(Unit), &unit_schema };
        if (kind == LIST_STATES)
                return (Rows){ (char *)page->states, &page->n_states, sizeof(UnitState),
                               &unit_state_schema };
        return (Rows){ (char *)page->machines, &page->n_machines, sizeof(Machine),
                       &machine_schema };
}

static bool row_matches(ListKind kind, const Filter *filter, const void *row) {
        if (kind == LIST_UNITS)
                return filter_keeps_unit(filter, row);
        return kind == LIST_STATES ? filter_keeps_state(filter, row)
                                   : filter_keeps_machine(filter, row);
}

static void page_select(ListKind kind, const Filter *filter, Page *page) {
        const Rows rows = page_rows(page, kind);
        size_t n_kept = 0;

        for (size_t i = 0; i < *rows.n_rows; i++) {
                void *row = rows.bytes + i * rows.row_bytes;

                if (row_matches(kind, filter, row))
                        memmove(rows.bytes + n_kept++ * rows.row_bytes, row, rows.row_bytes);
                else
                        schema_done(rows.schema, row);
        }
        *rows.n_rows = n_kept;
}

typedef struct ListRun {
        const Cli *cli;         /* borrowed */
        const Listing *listing; /* borrowed */
        Filter filter;
        bool is_complete; /* also show rows that the server's list lacks */
        bool has_reasons; /* `why` is shown: in JSON, in a column, or after the table */
        bool has_facts;   /* a column shows facts of states */
        Table table;
        ListContext context;
} ListRun;

static void run_done(ListRun *run) {
        filter_done(&run->filter);
        table_done(&run->table);
        page_done(&run->context.machines);
        page_done(&run->context.states);
        usages_done(&run->context.usages);
        quorum_done(&run->context.quorum);
}

static ListScope run_scope(const ListRun *run) {
        return (ListScope){ .units = &run->filter.prefixes, .machines = &run->filter.machines };
}

/* Returns the listing's kind, or its variant with sets or machine facts if those are needed. */
static ListKind kind_to_fetch(const ListRun *run) {
        ListKind kind = run->listing->kind;

        if (kind == LIST_UNITS && (run->cli->options.is_json || (run->table.needs & NEEDS_SETS)))
                return LIST_UNITS_AND_SETS;
        if (kind == LIST_MACHINES &&
            (run->filter.metadata.n_entries > 0 || (run->table.needs & NEEDS_MACHINE_FACTS)))
                return LIST_MACHINES_AND_FACTS;
        return kind;
}

static int fetch(const ListRun *run, Page *page, Diag *diag) {
        int r = client_list(run->cli->client, kind_to_fetch(run), run_scope(run), page, diag);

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
                encode_with_states(&page, &states, &text);
        else
                must(page_encode_array(&page, &text));
        (void)puts(text.data);
        return 0;
}

/* --- as a table --- */

static void print_reason(const char *name, const char *why, size_t *n_reasons) {
        if (why && *n_reasons == 0)
                (void)putchar('\n');
        if (why && (*n_reasons)++ < REASONS_MAX)
                text_print_line(stdout, "%s: %s", name, why);
}

/* At a terminal, explains units that are not where they should be. Programs can select the column
 * instead. */
static void print_reasons(const Page *page) {
        size_t n = 0;

        FOREACH_IN_ARRAY (const Unit, unit, page->units, page->n_units)
                print_reason(unit->name, unit->why, &n);
        FOREACH_IN_ARRAY (const UnitState, state, page->states, page->n_states)
                print_reason(state->name, state->why, &n);
        FOREACH_IN_ARRAY (const Machine, machine, page->machines, page->n_machines)
                if (machine->is_leaving)
                        print_reason(machine->id,
                                     "leaves the cluster; its units move to other machines", &n);
        if (n > REASONS_MAX)
                (void)printf("... and %zu more: --fields=%s\n", n - REASONS_MAX,
                             page->n_machines > 0 ? "machine,state" : "unit,why");
}

/* Reads the machines that the rows name, or all machines if the rows name more than FEW_MACHINES. */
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
static int fetch_context(ListRun *run, const Page *page, Diag *diag) {
        const unsigned needs = run->table.needs;
        ListContext *context = &run->context;
        Client *client = run->cli->client;
        Page *states = &context->states;
        int r = 0;

        if (needs & NEEDS_MACHINES)
                r = fetch_machines(
                        run, needs & NEEDS_MACHINE_FACTS ? LIST_MACHINES_AND_FACTS : LIST_MACHINES,
                        page, &context->machines, diag);
        if (r == 0 && ((needs & NEEDS_STATES) || (context->kind == LIST_UNITS && run->has_facts)))
                r = client_list(client, LIST_STATES, run_scope(run), states, diag);
        if (context->kind == LIST_MACHINES)
                ARRAY_SORT(states->states, states->n_states, sort_states_by_machine);
        if (r == 0 && (needs & NEEDS_USAGES))
                r = client_memory(client, &context->usages, diag);
        if (r == 0 && (needs & NEEDS_QUORUM))
                r = operations_get_members(&(OperationsClient){ client }, &context->quorum, diag);
        return r;
}

static int print_table(ListRun *run, Diag *diag) {
        static Page page; /* never freed: for 150,000 rows, that takes as long as sorting them */
        const bool legend = !run->cli->options.no_legend;
        int r = fetch(run, &page, diag) ?: fetch_context(run, &page, diag);
        const Rows rows = page_rows(&page, run->listing->kind);

        if (r < 0)
                return r;
        if (run->has_reasons)
                explain_failures(&page, &run->context.states);
        for (size_t i = 0; i < *rows.n_rows; i++)
                table_add_row(&run->table, rows.bytes + i * rows.row_bytes, &run->context);

        if (*rows.n_rows == 0 && run->listing->kind != LIST_MACHINES && run->cli->args.n_items == 1)
                service_name_note_miss(run->cli->client, run->cli->args.items[0]);
        table_print(&run->table, legend, stdout);
        if (run->has_reasons && !table_has_column(&run->table, "why"))
                print_reasons(&page);
        if (run->listing->remark && legend && !run->is_complete)
                run->listing->remark(run->cli->client, &page, run->cli->options.full);
        return 0;
}

static int report_error(const ListRun *run, int error, const Diag *diag) {
        if (run->listing->kind != LIST_MACHINES) {
                (void)cli_fail_because("Error retrieving list of units from repository", error,
                                       diag);
                if (run->listing->has_local && client_may_lack_store(error))
                        (void)cli_fail(
                                "Without the store, 'fleetctl list-units --local' shows the units of one machine.");
                return EXIT_FAILED;
        }
        (void)cli_fail("Error retrieving list of active machines from fleet API (%s)",
                       diag_cause(diag, error));
        /* fleet 1.0 adds these lines to every error; here only for scripts, if the store is away. */
        if (!client_lacks_store(run->cli->client) || isatty(STDERR_FILENO))
                return EXIT_FAILED;
        return cli_fail("Possible issues:\n"
                        "  etcd is unhealthy and/or lost quorum\n"
                        "  connection cannot be established to any etcd servers");
}

int listing_run(Cli *cli, const Listing *listing) {
        _cleanup_(run_done)
                ListRun run = { cli, listing, .context = { listing->kind, cli->options.full } };
        Diag diag = { 0 };
        int r;

        assert(listing->kind == LIST_UNITS || listing->kind == LIST_STATES ||
               listing->kind == LIST_MACHINES);

        r = listing->init_filter(&run.filter, &cli->options, &cli->args, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);

        r = table_init(&run.table, listing->columns, listing->n_columns, cli->options.fields,
                       &diag);
        if (r < 0)
                return cli_fail("%s", diag.message);

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        run.is_complete = cli->options.is_json || table_has_column(&run.table, "state");
        run.has_reasons = cli->options.is_json || table_has_column(&run.table, "why") ||
                          (!cli->options.no_legend && isatty(STDOUT_FILENO));
        run.has_facts = listing->join || (run.table.needs & NEEDS_FACTS);
        if (run.has_facts)
                client_want_facts(cli->client);

        r = cli->options.local ? client_go_local(cli->client, &diag) : 0;
        if (r < 0)
                return cli_fail_because("Error retrieving the units of the machine", r, &diag);
        r = machines_look_up(cli->client, &run.filter.machines, &diag);
        if (r == -ENXIO)
                return cli_fail_usage(cli, r, &diag);
        if (r == 0)
                r = cli->options.is_json ? print_json(&run, &diag) : print_table(&run, &diag);
        return r < 0 ? report_error(&run, r, &diag) : EXIT_OK;
}
