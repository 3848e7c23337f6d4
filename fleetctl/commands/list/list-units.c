/* SPDX-License-Identifier: Apache-2.0 */

/* list-units: a row for each unit on each machine, with the state that systemd reports there. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/client.h"
#include "fleetctl/commands/list/listing.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/text.h"

static void append_hash(Cell *cell, const void *row) {
        listing_append_hash(cell, ((const UnitState *)row)->hash);
}

static const Column columns[] = {
        { "active", COLUMN_TEXT(UnitState, active) },
        { "ended", listing_append_ended, .needs = NEEDS_FACTS },
        { "exit", listing_append_exit, .needs = NEEDS_FACTS },
        { "hash", append_hash },
        { "hostname", listing_append_hostname, .needs = NEEDS_MACHINES | NEEDS_MACHINE_FACTS },
        { "load", COLUMN_TEXT(UnitState, load) },
        { "machine", listing_append_place, .needs = NEEDS_MACHINES },
        { "reserved", listing_append_reserved, .needs = NEEDS_USAGES },
        { "restarts", listing_append_restarts, .needs = NEEDS_FACTS },
        { "result", listing_append_result, .needs = NEEDS_FACTS },
        { "since", listing_append_since, .needs = NEEDS_FACTS },
        { "sub", COLUMN_TEXT(UnitState, sub) },
        { "unit", COLUMN_TEXT(UnitState, name) },
        { "used", listing_append_used, .needs = NEEDS_USAGES },
        { "why", COLUMN_TEXT(UnitState, why) },
};

static int explain_due(Client *, Page *page, Diag *) {
        FOREACH_IN_ARRAY (UnitState, state, page->states, page->n_states) {
                const char *why = state->why;

                if (state->due.state == DUE_NONE)
                        continue;
                state->why = xformat("it is due for %s: %s%s%s", state->due.cause ?: "another unit",
                                     due_to_text(state->due.state), why ? "; " : "", why ?: "");
                free_text(why);
        }
        return 0;
}

static int run(Cli *cli) {
        static const Listing listing = {
                .kind = LIST_STATES,
                .columns = columns,
                .n_columns = ELEMENTSOF(columns),
                .init_filter = filter_init_units,
                .explain = explain_due,
                .has_local = true,
        };

        return listing_run(cli, &listing);
}

static const Flag rows[] = {
        LISTING_FIELDS_FLAG(
                "unit,machine,active,sub",
                "active, ended, exit, hash, hostname, load, machine, reserved, restarts, result, since, sub, unit, used, why"),
        LISTING_FULL_FLAG("Do not shorten machine IDs and hashes"),
        LISTING_NO_LEGEND_FLAG,
        { .name = "state",
          .metavar = "LIST",
          .help = "Only units whose load, active or sub state is one of these, as in failed,activating",
          FLAG_SETS(state) },
        { .name = "failed", .help = "The same as --state=failed", FLAG_SETS(failed) },
        LISTING_MACHINE_FLAG,
        LOCAL_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_units = {
        .name = "list-units",
        .usage =
                "[--fields=LIST] [-l] [--no-legend] [-o json] [--state=LIST] [--failed] [--machine=LIST] [--local] [UNIT...]",
        .summary = "List the units that are on machines, with their states",
        .description = "Shows a row for each unit on each machine, with the state that\n"
                       "systemd reports there. Units that are on no machine are shown by\n"
                       "list-unit-files. UNIT restricts the list to units of that name, or\n"
                       "that match a pattern like 'web@*'. The columns reserved and used\n"
                       "show memory, for which all machines are asked.\n"
                       "\n"
                       "since is the last change of state, and restarts counts the automatic\n"
                       "ones. result, exit and ended describe the last run that has ended,\n"
                       "even if the unit runs again. With one of these, JSON has them all.\n"
                       "\n"
                       "With --local, the machine that answers lists its own units, as it\n"
                       "knows them at that moment. That works while the store is away.\n",
        .examples = { { "List the units that have failed", "--failed" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ANY(COMMAND_ARGS_UNITS),
        .run = run,
};
