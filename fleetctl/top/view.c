/* SPDX-License-Identifier: Apache-2.0 */

/* The keys of top, and the rows that they select. */

#include "fleetctl/top/view.h"

#include <limits.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"

enum {
        KEY_ESCAPE = 0x1b,
        KEY_DELETE = 0x7f,
        HELP_INDENT = 18,
};

static const char *const help[] = {
        "Keys",
        "Up Down k j       select a row; also PgUp b, PgDn Space, Home g, End G",
        "Right Left + -    open or close a group, such as \"worker@* 17/18\" (17 are up)",
        "Enter             explain the unit, set or machine; open or close a group",
        "l                 the unit's journal; again to read on",
        "r                 restart the unit; a global unit, on that row's machine",
        "d  u              drain or undrain the machine, or the unit's machine",
        "/                 filter by unit, set, domain, machine or state; Esc shows all",
        "Tab               one table after the other: machines, units, events",
        "q                 leave a page, or quit",
        "",
        "r, d and u ask first, and need the role operate.",
        "",
        "MEM               memory in use; for a machine, also how much it has",
        "CPU               a unit's share of one CPU, a machine's of all its CPUs",
        "RST, RESTARTS     automatic restarts since the unit was last started",
        "X ? | .           a machine's failing, unsettled, active and inactive units",
};

void view_done(View *view) {
        strlist_done(&view->toggled);
        strlist_done(&view->page);
}

Cursor *view_cursor(View *view) {
        if (view->pane == PANE_NEWS)
                return NULL;
        return view->pane == PANE_MACHINES ? &view->machines : &view->units;
}

bool view_is_open(const View *view, const char *group) {
        return strlist_has(&view->toggled, group) == !*view->match;
}

void view_set_open(View *view, bool is_open) {
        Target *target = &view->units.target;

        if (view_cursor(view) != &view->units || !*target->group ||
            view_is_open(view, target->group) == is_open)
                return;
        target->kind = TARGET_GROUP;
        view->must_seek = true;
        if (!strlist_has(&view->toggled, target->group))
                xstrlist_add(&view->toggled, target->group);
        else
                strlist_remove(&view->toggled, target->group);
}

void view_read(View *view, StrList *lines, size_t n_indent, size_t first_line) {
        strlist_done(&view->page);
        view->page = *lines;
        *lines = (StrList){ 0 };
        view->n_indent = n_indent;
        view->first_line = first_line;
        view->mode = VIEW_READING;
}

static void view_help(View *view) {
        _cleanup_(strlist_done) StrList lines = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(help); i++)
                xstrlist_add(&lines, help[i]);
        view_read(view, &lines, HELP_INDENT, 0);
}

/* Skips an escape sequence (ECMA-48 5.4). Returns the plain key with the same effect, or 0. */
static char take_sequence(const char **keys) {
        static const struct {
                const char *tail;
                char letter;
        } known[] = { { "C", '+' },  { "D", '-' }, { "A", 'k' },  { "B", 'j' }, { "5~", 'b' },
                      { "6~", ' ' }, { "H", 'g' }, { "1~", 'g' }, { "F", 'G' }, { "4~", 'G' } };
        const char *tail = *keys + 2, *last = tail + strspn(tail, "0123456789;");

        *keys = *last ? last + 1 : last;
        for (size_t i = 0; i < ELEMENTSOF(known); i++)
                if (begins_with(tail, known[i].tail))
                        return known[i].letter;
        return 0;
}

/* How many rows down a key moves. */
static int64_t rows_of_key(const View *view, char key) {
        switch (key) {
        case 'j':
                return 1;
        case 'k':
                return -1;
        case ' ':
                return (int64_t)view->n_page_rows;
        case 'b':
                return -(int64_t)view->n_page_rows;
        case 'G':
                return INT_MAX;
        case 'g':
                return -INT_MAX;
        default:
                return 0;
        }
}

static Action action_of_key(char key) {
        static const char keys[] = {
                [ACTION_ENTER] = '\n',  [ACTION_OPEN] = '+',    [ACTION_CLOSE] = '-',
                [ACTION_JOURNAL] = 'l', [ACTION_RESTART] = 'r', [ACTION_DRAIN] = 'd',
                [ACTION_UNDRAIN] = 'u',
        };
        const char *found = memchr(keys, key == '\r' ? '\n' : key, sizeof(keys));

        return found ? (Action)(found - keys) : ACTION_NONE;
}

static void scroll(size_t *first, int64_t n_down) {
        *first = n_down > -(int64_t)*first ? (size_t)((int64_t)*first + n_down) : 0;
}

static void view_move(View *view, int64_t n_down) {
        Cursor *cursor = view_cursor(view);

        if (view->mode == VIEW_READING) {
                scroll(&view->first_line, n_down);
        } else if (cursor) {
                /* Moves add up until the table is drawn. +/-INT_MAX jumps to the last or first row. */
                cursor->n_down = llabs(n_down) == INT_MAX ? n_down : cursor->n_down + n_down;
                cursor->has_moved = true;
                view->must_seek = true;
        } else {
                scroll(&view->first_row, n_down);
        }
}

static void view_browse(View *view, char key) {
        if (rows_of_key(view, key) != 0) {
                view_move(view, rows_of_key(view, key));
        } else if (key == '?') {
                view_help(view);
        } else if (view->mode == VIEW_READING && (key == 'q' || key == KEY_ESCAPE || key == '-')) {
                view->mode = VIEW_BROWSING;
        } else if (key == 'q') {
                view->mode = VIEW_CLOSED;
        } else if (key == '/') {
                view->mode = VIEW_TYPING;
        } else if (key == '\t') {
                view->mode = VIEW_BROWSING;
                view->pane = (view->pane + 1) % _PANE_MAX;
                view->first_row = 0;
                view->must_seek = true;
        } else {
                view->action = action_of_key(key);
        }
}

/* A new filter selects its first row. Clearing the filter keeps the selection. */
static void view_refilter(View *view) {
        Target *target = &view->units.target;

        view->first_row = 0;
        view->must_seek = true;
        strlist_done(&view->toggled);
        if (*view->match) {
                view->units = view->machines = (Cursor){ 0 };
                return;
        }
        view->units.has_moved = view->machines.has_moved = true;
        if (target->kind == TARGET_UNIT && *target->group)
                xstrlist_add(&view->toggled, target->group);
}

static void view_type(View *view, char key) {
        const size_t n_before = strlen(view->match);
        size_t n = n_before;

        if (key == KEY_ESCAPE)
                n = 0;
        else if (key == KEY_DELETE || key == '\b')
                n -= n > 0;
        else if (key >= ' ' && key < KEY_DELETE && n + 1 < sizeof(view->match))
                view->match[n++] = key;
        view->match[n] = '\0';
        if (n != n_before)
                view_refilter(view);
        if (key == KEY_ESCAPE || key == '\n' || key == '\r')
                view->mode = VIEW_BROWSING;
}

const char *view_press(View *view, const char *keys) {
        while (*keys && view->mode != VIEW_CLOSED && view->action == ACTION_NONE) {
                const bool is_sequence = begins_with(keys, "\033[") || begins_with(keys, "\033O");
                char key = *keys;

                if (is_sequence)
                        key = take_sequence(&keys);
                else
                        keys++;
                view->notice = (Diag){ 0 };

                if (view->mode == VIEW_CONFIRMING) {
                        view->mode = VIEW_BROWSING;
                        view->action = key == 'y' || key == 'Y' ? ACTION_CONFIRM : ACTION_NONE;
                } else if (view->mode == VIEW_TYPING
                                   ? !is_sequence
                                   : view->mode == VIEW_BROWSING && key == KEY_ESCAPE) {
                        view_type(view, key);
                } else {
                        view_browse(view, key);
                }
        }
        return keys;
}

void rows_of_machines(const Overview *overview, Rows *ret_rows) {
        *ret_rows = (Rows){ xcalloc(overview->n_machines, sizeof(Row)) };
        for (size_t i = 0; i < overview->n_machines; i++)
                ret_rows->items[ret_rows->n_items++].machine = &overview->machines[i];
}

static void add_group(Rows *rows, const OverviewGroup *group, const View *view) {
        if (group->n_all == 1) {
                rows->items[rows->n_items++].unit = group->units[0];
                return;
        }
        rows->items[rows->n_items++] = (Row){ NULL, group->units[0], group, .is_group = true };
        if (!view_is_open(view, group->name))
                return;
        for (size_t i = 0; i < group->n_units; i++)
                rows->items[rows->n_items++] = (Row){ NULL, group->units[i], group };
}

/* Adds an application's heading above its first group, unless the cluster has no sets, domains or
 * updates. */
static void add_application(Rows *rows, const OverviewGroup *group, const Overview *overview) {
        const Application *application = group->application;

        if (!application || (group > overview->groups && group[-1].application == application))
                return;
        if (*application->set || application->update || application->domains.n_items > 0 ||
            overview->groups[0].application != overview->groups[overview->n_groups - 1].application)
                rows->items[rows->n_items++] = (Row){ .unit = group->units[0],
                                                      .application = application };
}

void rows_of_units(const Overview *overview, const View *view, Rows *ret_rows) {
        *ret_rows = (Rows){ xcalloc(overview->n_units + 2 * overview->n_groups, sizeof(Row)) };
        for (size_t i = 0; view->n_lines == 0 && i < overview->n_units; i++)
                ret_rows->items[ret_rows->n_items++].unit = &overview->units[i];
        for (size_t i = 0; view->n_lines > 0 && i < overview->n_groups; i++) {
                add_application(ret_rows, &overview->groups[i], overview);
                add_group(ret_rows, &overview->groups[i], view);
        }
}

static void target_set(Target *target, const Row *row) {
        *target = (Target){ TARGET_MACHINE };
        if (row->machine) {
                (void)snprintf(target->machine, sizeof(target->machine), "%s", row->machine->id);
                return;
        }
        if (row->application) {
                target->kind = TARGET_APPLICATION;
                (void)snprintf(target->group, sizeof(target->group), "%s", row->application->set);
                return;
        }
        target->kind = row->is_group ? TARGET_GROUP : TARGET_UNIT;
        target->is_global = row->unit->is_global;
        (void)snprintf(target->unit, sizeof(target->unit), "%s", row->unit->name);
        (void)snprintf(target->machine, sizeof(target->machine), "%s", row->unit->machine ?: "");
        (void)snprintf(target->group, sizeof(target->group), "%s",
                       row->group ? row->group->name : "");
}

/* How well a row stands for a target. */
typedef enum Likeness {
        LIKE_NOT,
        LIKE_MOVED, /* the same unit, on another machine */
        LIKE_SAME,
} Likeness;

static Likeness likeness(const Row *row, const Target *target) {
        if (row->machine)
                return streq(row->machine->id, target->machine) ? LIKE_SAME : LIKE_NOT;
        if ((row->application != NULL) != (target->kind == TARGET_APPLICATION))
                return LIKE_NOT;
        if (row->application)
                return streq(row->application->set, target->group) ? LIKE_SAME : LIKE_NOT;
        if (target->kind == TARGET_GROUP)
                return row->is_group && streq(row->group->name, target->group) ? LIKE_SAME
                                                                               : LIKE_NOT;
        if (row->is_group || !streq(row->unit->name, target->unit))
                return LIKE_NOT;
        if (streq(row->unit->machine ?: "", target->machine))
                return LIKE_SAME;
        return row->unit->is_global && target->is_global ? LIKE_NOT : LIKE_MOVED;
}

void rows_seek(const Rows *rows, Cursor *cursor) {
        const int64_t last = (int64_t)rows->n_items - 1;
        int64_t n_down = cursor->n_down, row = (int64_t)cursor->row;
        Likeness best = LIKE_NOT;

        for (size_t i = 0; i < rows->n_items && best != LIKE_SAME; i++)
                if (likeness(&rows->items[i], &cursor->target) > best) {
                        best = likeness(&rows->items[i], &cursor->target);
                        row = (int64_t)i;
                }
        cursor->n_down = 0;
        cursor->is_listed = last >= 0 &&
                            (best != LIKE_NOT || n_down != 0 || cursor->target.kind == TARGET_NONE);
        if (!cursor->is_listed)
                return;

        if (n_down > INT_MAX / 2)
                row = last + n_down - INT_MAX;
        else if (n_down < -INT_MAX / 2)
                row = n_down + INT_MAX;
        else /* if the selected row is gone, the next row has moved up into its place */
                row += n_down -
                       (n_down > 0 && best == LIKE_NOT && cursor->target.kind != TARGET_NONE);
        if (row > last)
                row = last;
        cursor->row = row < 0 ? 0 : (size_t)row;
        target_set(&cursor->target, &rows->items[cursor->row]);
}
