/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The rows of the tables that have a selection, and which of them is selected. Pure. */

#include "fleetctl/live/overview.h"
#include "fleetctl/top/view.h"

/* A row, borrowed from the overview: a machine, a unit, a group (with its worst unit), or a unit in an
 * open group. */
typedef struct Row {
        const OverviewMachine *machine;
        const OverviewUnit *unit;
        const OverviewGroup *group;
        bool is_group;
} Row;

/* The rows of a table. */
typedef struct Rows {
        Row *items; /* owned */
        size_t n_items;
} Rows;

/* List the machines, or the units. Without a terminal, units are not grouped. */
void rows_of_machines(const Overview *overview, Rows *ret_rows);
void rows_of_units(const Overview *overview, const View *view, Rows *ret_rows);

/* Find the cursor's target among the rows, and make the moves that keys have asked for. If the target is
 * gone, nothing is selected until it returns or a key moves. */
void rows_seek(const Rows *rows, Cursor *cursor);
