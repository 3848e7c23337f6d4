/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the list commands: reading lists, finding the addresses of machines, printing. */

#include "fleetctl/cli.h"
#include "fleetctl/print/table.h"
#include "fleetctl/units/filter.h"
#include "lib/model/entity/entity.h"
#include "lib/model/quorum.h"

/* Entries for the flag tables of the list commands. */
#define LISTING_FIELDS_FLAG(fallback_text, names)                                 \
        {                                                                         \
                .name = "fields", .metavar = "LIST", .fallback = (fallback_text), \
                .help = "Columns, of: " names, FLAG_SETS(fields)                  \
        }
#define LISTING_FULL_FLAG(text) \
        { .name = "full", .help = (text), FLAG_SETS(full), .letter = 'l' }
#define LISTING_NO_LEGEND_FLAG \
        { .name = "no-legend", .help = "Leave out the header", FLAG_SETS(no_legend) }
#define LISTING_MACHINE_FLAG \
        MACHINE_FLAG("LIST", "Only units on these machines: host names, addresses or IDs")

/* Column.needs: what has to be read for a column. */
enum {
        NEEDS_MACHINES = 1 << 0,      /* the machines that the rows name */
        NEEDS_MACHINE_FACTS = 1 << 1, /* include the facts that machines report */
        NEEDS_STATES = 1 << 2,
        NEEDS_FACTS = 1 << 3, /* include the units' results, times and restart counts */
        NEEDS_SETS = 1 << 4,
        NEEDS_USAGES = 1 << 5,
        NEEDS_QUORUM = 1 << 6,
};

/* The data that columns need besides their row. Members that no column needs stay empty. */
typedef struct ListContext {
        ListKind kind; /* of the rows */
        bool full;     /* do not shorten IDs and hashes */
        Page machines; /* sorted by ID */
        Page states;   /* sorted like the rows */
        Usages usages; /* sorted */
        Quorum quorum;
} ListContext;

/* A list command. */
typedef struct Listing {
        ListKind kind; /* LIST_UNITS, LIST_STATES or LIST_MACHINES */
        const Column *columns;
        size_t n_columns;
        int (*init_filter)(Filter *filter, const Options *options, const StrList *words,
                           Diag *diag); /* one of those in filter.h, or a wrapper */
        /* Add rows that the server's list lacks. Called only where the user can tell them apart: in
         * JSON, and if the column "state" is shown. May be NULL. */
        int (*complete)(Client *client, Page *page, Diag *diag);
        /* Drop rows, and complete the remaining ones with data from other lists. May be NULL. */
        int (*join)(Client *client, Page *page, Diag *diag);
        /* Add reasons that the server's rows lack. Called only if reasons are shown. May be NULL. */
        int (*explain)(Client *client, Page *page, Diag *diag);
        /* Print notes on stderr, after a table that has a header but no column "state". May be NULL. */
        void (*remark)(Client *client, const Page *page, bool full);
        bool has_local; /* the command has --local; suggest it if the store is unreachable */
} Listing;

/* Read the list and print it as --output says. Returns the exit code. On a terminal, the `why` of each
 * row is printed below the table, unless a column shows it. */
[[nodiscard]] int listing_run(Cli *cli, const Listing *listing);

/* Append a machine's label, with its address if known (section 2.4 of tests/compatibility.md). NULL
 * appends nothing. */
void listing_append_machine(Cell *cell, const char *machine_id);

/* The columns "machine" and "hostname" of a list of states. */
void listing_append_place(Cell *cell, const void *row);
void listing_append_hostname(Cell *cell, const void *row);

/* Append a hash, shortened unless --full is given. NULL appends nothing. */
void listing_append_hash(Cell *cell, const char *hash);

/* The columns "reserved" and "used" of any list. Empty if the row's machine has not answered. */
void listing_append_reserved(Cell *cell, const void *row);
void listing_append_used(Cell *cell, const void *row);

/* The columns that show the facts of states (lib/model/facts.h), in lists of states and of units.
 * For a global unit they show the latest change, the latest failure (or, without one, the latest
 * end), and the sum of the restarts. */
void listing_append_ended(Cell *cell, const void *row);
void listing_append_exit(Cell *cell, const void *row);
void listing_append_restarts(Cell *cell, const void *row);
void listing_append_result(Cell *cell, const void *row);
void listing_append_since(Cell *cell, const void *row);
