/* SPDX-License-Identifier: Apache-2.0 */

/* list-unit-files: lists the units in the cluster, with their desired state, current state and
 * machine. */

#include <errno.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/rollout/snapshot.h"
#include "fleetctl/units/found.h"
#include "lib/model/job-state.h"

static int compare_unit(const void *name, const void *state) {
        return strcmp(name, ((const UnitState *)state)->name);
}

/* The unit's active state; for a global unit, every distinct state that its machines report. */
static void append_active(Buf *cell, const void *row, const void *context) {
        const Page *page = ((const ListContext *)context)->states;
        const char *name = ((const Unit *)row)->name;
        const UnitState *end = page->states + page->n_states;
        const UnitState *state = page->n_states == 0 ? NULL
                                                     : bsearch(name, page->states, page->n_states,
                                                               sizeof(*state), compare_unit);
        StrList words = { 0 };

        while (state && state > page->states && streq(state[-1].name, name))
                state--;
        for (; state && state < end && streq(state->name, name); state++) {
                if (!state->active || strlist_has(&words, state->active))
                        continue;
                xstrlist_add(&words, state->active);
                xbuf_printf(cell, "%s%s", words.n_items > 1 ? "," : "", state->active);
        }
        strlist_done(&words);
}

static void append_desc(Buf *cell, const void *row, const void *context) {
        const Unit *unit = row;

        (void)context;
        if (unit->options)
                listing_append_text(cell, unit_file_get(unit->options, "Unit", "Description"));
}

static void append_global(Buf *cell, const void *row, const void *context) {
        (void)context;
        xbuf_append_string(cell, found_is_global(row) ? "true" : "false");
}

static void append_hash(Buf *cell, const void *row, const void *context) {
        const Unit *unit = row;
        char hash[UNIT_HASH_BYTES];

        if (!unit->options)
                return;
        must(unit_file_hash(unit->options, hash));
        listing_append_hash(cell, hash, context);
}

static void append_state(Buf *cell, const void *row, const void *context) {
        (void)context;
        if (!found_is_global(row))
                listing_append_text(cell, ((const Unit *)row)->current_state);
}

static void append_target(Buf *cell, const void *row, const void *context) {
        if (found_is_global(row))
                xbuf_append_string(cell, "global");
        else
                listing_append_machine(cell, ((const Unit *)row)->machine_id, context);
}

static const Column columns[] = {
        { "active", append_active },
        { "desc", append_desc },
        { "dstate", .offset = offsetof(Unit, desired_state) },
        { "ended", listing_append_ended },
        { "exit", listing_append_exit },
        { "global", append_global },
        { "hash", append_hash },
        { "reserved", listing_append_reserved },
        { "restarts", listing_append_restarts },
        { "result", listing_append_result },
        { "set", .offset = offsetof(Unit, set) },
        { "since", listing_append_since },
        { "state", append_state },
        { "target", append_target },
        { "tmachine", append_target },
        { "unit", .offset = offsetof(Unit, name) },
        { "used", listing_append_used },
        { "why", .offset = offsetof(Unit, why) },
};

/* A substring search is enough: no other field's name contains "tmachine". */
static void warn_deprecated(const char *fields) {
        if (strstr(fields, "tmachine"))
                (void)cli_fail(
                        "WARNING: The \"tmachine\" field is deprecated. Use \"target\" instead");
}

/* Rejects unknown states, because a typing error would otherwise just produce an empty list. */
static int check_states(const StrList *states, Diag *diag) {
        for (size_t i = 0; i < states->n_items; i++)
                if (job_state_from_string(states->items[i]) < 0)
                        return diag_set(diag, -EINVAL,
                                        "%.100s is not a unit state: expected inactive, loaded "
                                        "or launched",
                                        states->items[i]);
        return 0;
}

static int init_filter(Filter *filter, const Options *options, const StrList *words, Diag *diag) {
        int r;

        r = filter_init_units(filter, options, words, diag);
        if (r == 0)
                r = check_states(&filter->states, diag);
        return r < 0 ? r : check_states(&filter->desired, diag);
}

static const char *reason(const void *row, const char **ret_name) {
        *ret_name = ((const Unit *)row)->name;
        return ((const Unit *)row)->why;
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

/* The server's reason comes from the state on the unit's machine, and a global unit names none. */
static int explain_globals(Client *client, Page *page, Diag *diag) {
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(page_done) Page states = { 0 };
        int r;

        for (size_t i = 0; i < page->n_units; i++) {
                const Unit *unit = &page->units[i];

                if (!unit->why && !unit->machine_id && unit_desired(unit) != JOB_STATE_INACTIVE &&
                    found_is_global(unit))
                        xstrlist_add(&names, unit->name);
        }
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
                .machine_columns = { "target", "tmachine" },
                .states_column = "active",
                .init_filter = init_filter,
                .explain = explain_globals,
                .reason = reason,
                .report_error = listing_report_units_error,
        };

        warn_deprecated(cli->options.fields);
        return listing_run(cli, &listing);
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG("unit,hash,dstate,state,target",
                            "active, desc, dstate, ended, exit, global, hash, reserved, restarts, "
                            "result, set, since, state, target, unit, used, why"),
        LISTING_FULL_FLAG("Do not shorten machine IDs and hashes"),
        LISTING_NO_LEGEND_FLAG,
        { .name = "state",
          .metavar = "LIST",
          .help = "Only units whose current state is one of these: inactive, loaded, "
                  "launched; never global units",
          FLAG_SETS(state) },
        { .name = "dstate",
          .metavar = "LIST",
          .help = "Only units whose desired state is one of these: inactive, loaded, launched",
          FLAG_SETS(dstate) },
        LISTING_MACHINE_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};
static const FlagTable flags = { rows, ELEMENTSOF(rows) };

const Command cmd_list_unit_files = {
        .name = "list-unit-files",
        .usage = "[--fields=LIST] [-l] [--no-legend] [-o json] [--state=LIST] [--dstate=LIST] "
                 "[--machine=LIST] [UNIT...]",
        .summary = "List the units of the cluster",
        .description = "Shows a row for each unit: its desired state (DSTATE), its current\n"
                       "state (STATE), and its machine (TARGET).\n"
                       "--fields=unit,dstate,active,why shows what systemd says of a unit,\n"
                       "and why it is not where it should be. UNIT restricts the list to\n"
                       "units of that name, or that match a pattern like 'web@*'.\n",
        .flags = &flags,
        .args = COMMAND_ARGS_UNITS,
        .max_args = COMMAND_ARGS_ANY,
        .run = run,
};
