/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the user of top has chosen to see, and the keys that change it. Pure. */

#include <stdint.h>

#include "fleetctl/live/live.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/unit/unit-name.h"

/* The tables; Tab goes through them. */
typedef enum Pane {
        PANE_ALL,
        PANE_MACHINES,
        PANE_UNITS,
        PANE_NEWS,
        _PANE_MAX,
} Pane;

/* What keys do. */
typedef enum ViewMode {
        VIEW_BROWSING,   /* move in a table */
        VIEW_TYPING,     /* edit the filter */
        VIEW_READING,    /* scroll a page of text */
        VIEW_CONFIRMING, /* answer a question */
        VIEW_CLOSED,
} ViewMode;

/* A command that a key gives for the selected row. act.h carries it out. */
typedef enum Action {
        ACTION_NONE,
        ACTION_ENTER,
        ACTION_OPEN,
        ACTION_CLOSE,
        ACTION_JOURNAL,
        ACTION_RESTART,
        ACTION_DRAIN,
        ACTION_UNDRAIN,
        ACTION_CONFIRM,
} Action;

/* The kinds of rows that can be selected. */
typedef enum TargetKind {
        TARGET_NONE,
        TARGET_UNIT,
        TARGET_GROUP,
        TARGET_APPLICATION,
        TARGET_MACHINE,
} TargetKind;

/* What a row stands for. The names are copies, so they outlive the row. Unused ones are empty. */
typedef struct Target {
        TargetKind kind;
        char unit[UNIT_NAME_MAX_BYTES + 1];    /* for a group, its worst unit */
        char group[UNIT_NAME_MAX_BYTES + 1];   /* the row's group; for an application, its set */
        char machine[UNIT_NAME_MAX_BYTES + 1]; /* ID of the machine, or of the unit's machine */
        bool is_global;
} Target;

/* The selection in a table. It stays on its target, wherever that row goes. */
typedef struct Cursor {
        Target target;
        size_t row;     /* index of the target's row when it was last listed */
        int64_t n_down; /* rows to move, when the table is next drawn */
        bool is_listed; /* the target had a row when the table was last drawn */
        /* The user has moved the cursor. Until then the table does not scroll to follow it, so that
         * failures stay visible on a screen that nobody touches. */
        bool has_moved;
} Cursor;

/* A change that waits for the user's yes. */
typedef struct Question {
        Action action;
        Target target;
        uint64_t generation; /* the unit's generation when the question was asked */
} Question;

/* The view; initially zeroed, except for its size. */
typedef struct View {
        ViewMode mode;
        Pane pane;
        size_t first_row;   /* top row shown of the pane; in PANE_ALL, of the units */
        size_t n_page_rows; /* rows of the table or page that fit, when last drawn */
        Cursor units, machines;
        bool must_seek; /* keys have changed the rows or the cursor since they were drawn */
        char match[64];
        /* The groups that are open; with a filter, those that are closed. */
        StrList toggled;
        Action action;     /* requested by a key, and not yet carried out */
        Question question; /* in VIEW_CONFIRMING */
        Diag notice;       /* the question, or the outcome of an action; until the next key */
        StrList page;      /* in VIEW_READING: a heading and lines, safe to show */
        size_t n_indent;   /* indentation of the continuation of a wrapped line */
        size_t first_line;
        size_t n_lines; /* terminal height; 0 = no terminal, so every row is shown */
        size_t n_columns;
        bool has_colours;
} View;

/* Free the members. */
void view_done(View *view);

/* Act on what was typed, up to the first key that sets `action`. Returns the keys that are left. */
const char *view_press(View *view, const char *keys);

/* The cursor of the table that keys move in; NULL for the events. */
Cursor *view_cursor(View *view);

/* Are the units of this group listed? */
bool view_is_open(const View *view, const char *group);

/* Open or close the group of the selected row. */
void view_set_open(View *view, bool is_open);

/* Show `lines` as a page from `first_line` on (INT_MAX = its end). Takes ownership of them. */
void view_read(View *view, StrList *lines, size_t n_indent, size_t first_line);

/* --- The rows of the tables that have a selection, and which of them is selected. */

/* A row, borrowed from the overview: a machine, a unit, a group or an application (with its worst
 * unit), or a unit in an open group. */
typedef struct Row {
        const OverviewMachine *machine;
        const OverviewUnit *unit;
        const OverviewGroup *group;
        bool is_group;
        const Application *application; /* set if the row is an application's heading */
} Row;

/* The rows of a table. */
typedef struct Rows {
        Row *items; /* owned */
        size_t n_items;
} Rows;

/* List the machines, or the units. Without a terminal, units are not grouped. */
void rows_of_machines(const Overview *overview, Rows *ret_rows);
void rows_of_units(const Overview *overview, const View *view, Rows *ret_rows);

/* Find the cursor's target among the rows, and apply the pending cursor movements. If the target is
 * gone, nothing is selected until it returns or a key moves the cursor. */
void rows_seek(const Rows *rows, Cursor *cursor);

/* --- frame.c: draws the screen of top as lines of text. No I/O. */

/* Append the lines of the screen, cut to the size of the view. This also keeps the view's position
 * within the table, and moves its cursors to their rows. */
void frame_draw(const Live *live, View *view, StrList *lines);
