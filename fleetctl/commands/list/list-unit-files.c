/* SPDX-License-Identifier: Apache-2.0 */

/* list-unit-files: lists the cluster's units with their desired state, current state and machine. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/rollout/snapshot.h"
#include "fleetctl/units/found.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/job-state.h"

/* The unit's active state; for a global unit, every distinct state that its machines report. */
static void append_active(Cell *cell, const void *row) {
        const Page *page = &((const ListContext *)cell->context)->states;
        size_t n_states;
        const UnitState *states = states_of_unit(page, ((const Unit *)row)->name, &n_states);
        _cleanup_(strlist_done) StrList words = { 0 };

        for (size_t i = 0; i < n_states; i++)
                if (states[i].active)
                        xstrlist_add_once(&words, states[i].active);
        cell_of_list(cell, &words);
}

static void append_desc(Cell *cell, const void *row) {
        const Unit *unit = row;

        if (unit->options)
                cell_append(cell, unit_file_get_last(unit->options, "Unit", "Description"));
}

static void append_global(Cell *cell, const void *row) {
        cell_append(cell, found_is_global(row) ? "true" : "false");
}

static void append_hash(Cell *cell, const void *row) {
        const Unit *unit = row;
        char hash[UNIT_HASH_BYTES];

        if (!unit->options)
                return;
        must(unit_file_hash(unit->options, hash));
        listing_append_hash(cell, hash);
}

static void append_state(Cell *cell, const void *row) {
        if (!found_is_global(row))
                cell_append(cell, ((const Unit *)row)->current_state);
}

static void append_target(Cell *cell, const void *row) {
        if (found_is_global(row))
                cell_append(cell, "global");
        else
                listing_append_machine(cell, ((const Unit *)row)->machine_id);
}

static const Column columns[] = {
        { "active", append_active, .needs = NEEDS_STATES },
        { "desc", append_desc },
        { "dstate", COLUMN_TEXT(Unit, desired_state) },
        { "ended", listing_append_ended, .needs = NEEDS_FACTS },
        { "exit", listing_append_exit, .needs = NEEDS_FACTS },
        { "global", append_global },
        { "hash", append_hash },
        { "reserved", listing_append_reserved, .needs = NEEDS_USAGES },
        { "restarts", listing_append_restarts, .needs = NEEDS_FACTS },
        { "result", listing_append_result, .needs = NEEDS_FACTS },
        { "set", COLUMN_TEXT(Unit, set), NEEDS_SETS },
        { "since", listing_append_since, .needs = NEEDS_FACTS },
        { "state", append_state },
        { "target", append_target, .needs = NEEDS_MACHINES },
        { "tmachine", append_target, .needs = NEEDS_MACHINES },
        { "unit", COLUMN_TEXT(Unit, name) },
        { "used", listing_append_used, .needs = NEEDS_USAGES },
        { "why", COLUMN_TEXT(Unit, why) },
};

/* Rejects unknown states, because a typing error would otherwise just produce an empty list. */
static int check_states(const StrList *states, Diag *diag) {
        for (size_t i = 0; i < states->n_items; i++)
                if (job_state_from_string(states->items[i]) < 0)
                        return diag_set(
                                diag, -EINVAL,
                                "%.100s is not a unit state: expected inactive, loaded or launched",
                                states->items[i]);
        return 0;
}

static int init_filter(Filter *filter, const Options *options, const StrList *words, Diag *diag) {
        int r = filter_init_units(filter, options, words, diag)
                        ?: check_states(&filter->states, diag);

        return r < 0 ? r : check_states(&filter->desired, diag);
}

static void explain_copies(Unit *unit, const Page *page) {
        size_t n_states, n_differing = 0;
        const UnitState *states = states_of_unit(page, unit->name, &n_states);

        for (size_t i = 0; i < n_states; i++)
                n_differing += states[i].is_differing;
        if (n_differing > 0)
                unit->why = xformat("on %zu of %zu machines, %s", n_differing, n_states,
                                    health_why_differs);
}

/* Adds the reasons of global units. The server gives none, because they have no single machine. */
static int explain_globals(Client *client, Page *page, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        int r;

        FOREACH_IN_ARRAY (const Unit, unit, page->units, page->n_units)
                if (!unit->why && !unit->machine_id && unit_desired(unit) != JOB_STATE_INACTIVE &&
                    found_is_global(unit))
                        xstrlist_add(&names, unit->name);
        if (names.n_items == 0)
                return 0;

        r = client_list(client, LIST_STATES, (ListScope){ .units = &names }, &states, diag);
        for (size_t i = 0; r == 0 && i < page->n_units; i++)
                if (!page->units[i].why && !page->units[i].machine_id)
                        explain_copies(&page->units[i], &states);
        return r;
}

static int run(Cli *cli) {
        static const Listing listing = {
                .kind = LIST_UNITS,
                .columns = columns,
                .n_columns = ELEMENTSOF(columns),
                .init_filter = init_filter,
                .explain = explain_globals,
        };

        /* A substring search is enough: no other field's name contains "tmachine". */
        if (strstr(cli->options.fields, "tmachine"))
                (void)cli_fail(
                        "WARNING: The \"tmachine\" field is deprecated. Use \"target\" instead");
        return listing_run(cli, &listing);
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG(
                "unit,hash,dstate,state,target",
                "active, desc, dstate, ended, exit, global, hash, reserved, restarts, result, set, since, state, target, unit, used, why"),
        LISTING_FULL_FLAG("Do not shorten machine IDs and hashes"),
        LISTING_NO_LEGEND_FLAG,
        { .name = "state",
          .metavar = "LIST",
          .help = "Only units whose current state is one of these: inactive, loaded, launched; never global units",
          FLAG_SETS(state) },
        { .name = "dstate",
          .metavar = "LIST",
          .help = "Only units whose desired state is one of these: inactive, loaded, launched",
          FLAG_SETS(dstate) },
        LISTING_MACHINE_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_unit_files = {
        .name = "list-unit-files",
        .usage =
                "[--fields=LIST] [-l] [--no-legend] [-o json] [--state=LIST] [--dstate=LIST] [--machine=LIST] [UNIT...]",
        .summary = "List the units of the cluster",
        .description = "Shows a row for each unit: its desired state (DSTATE), its current\n"
                       "state (STATE), and its machine (TARGET).\n"
                       "--fields=unit,dstate,active,why shows what systemd says of a unit,\n"
                       "and why it is not where it should be. UNIT restricts the list to\n"
                       "units of that name, or that match a pattern like 'web@*'.\n",
        .examples = { { "See why units are not where they should be",
                        "--fields=unit,dstate,active,why" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run,
};
