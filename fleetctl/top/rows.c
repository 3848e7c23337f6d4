/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/top/rows.h"

#include <limits.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"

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

void rows_of_units(const Overview *overview, const View *view, Rows *ret_rows) {
        *ret_rows = (Rows){ xcalloc(overview->n_units + overview->n_groups, sizeof(Row)) };
        for (size_t i = 0; view->n_lines == 0 && i < overview->n_units; i++)
                ret_rows->items[ret_rows->n_items++].unit = &overview->units[i];
        for (size_t i = 0; view->n_lines > 0 && i < overview->n_groups; i++)
                add_group(ret_rows, &overview->groups[i], view);
}

static void target_set(Target *target, const Row *row) {
        *target = (Target){ TARGET_MACHINE };
        if (row->machine) {
                (void)snprintf(target->machine, sizeof(target->machine), "%s", row->machine->id);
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
        else /* the row below one that is gone has taken its place */
                row += n_down -
                       (n_down > 0 && best == LIKE_NOT && cursor->target.kind != TARGET_NONE);
        if (row > last)
                row = last;
        cursor->row = row < 0 ? 0 : (size_t)row;
        target_set(&cursor->target, &rows->items[cursor->row]);
}
