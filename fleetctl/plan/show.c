/* SPDX-License-Identifier: Apache-2.0 */

/* The changes are sorted by name, so the instances of a template follow each other. Each joins the
 * row of an earlier one that changes in the same way. */

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/plan/changes.h"
#include "fleetctl/plan/difference.h"
#include "fleetctl/print/text.h"
#include "fleetctl/rollout/checks/newer.h"
#include "fleetctl/rollout/data.h"
#include "fleetctl/units/expand.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/entity/service.h"
#include "lib/model/job-state.h"
#include "lib/unit/data/data.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

enum { LABEL_COLUMN = 40 }; /* longer names push the description to the right */

/* Units that change alike. */
typedef struct Row {
        const Change *change; /* borrowed; the change of the row's first unit */
        ServiceName service;
        Difference difference;
        const char **names; /* owned array; has the template's name only if it is alone */
        size_t n_names;
        Buf label;
} Row;

typedef struct Rows {
        Row *items; /* owned array */
        size_t n_items;
} Rows;

static void rows_done(Rows *rows) {
        for (size_t i = 0; i < rows->n_items; i++) {
                difference_done(&rows->items[i].difference);
                free(rows->items[i].names);
                buf_done(&rows->items[i].label);
        }
        free(rows->items);
}

/* --- rows --- */

static bool is_alike(const Row *row, const Change *change, const Difference *difference) {
        const Change *other = row->change;

        if (other->kind != change->kind || other->changes_set != change->changes_set ||
            !difference_equals(&row->difference, difference))
                return false;
        /* The template shares the row of its instances, although it does not run itself. */
        return unit_name_is_template(other->name) ||
               (other->runs == change->runs && change_cost(other) == change_cost(change) &&
                other->workload == change->workload &&
                streq_optional(other->why_unplaced, change->why_unplaced) &&
                streq_optional(other->why_waits, change->why_waits) &&
                other->replacement == change->replacement &&
                other->why_in_place == change->why_in_place &&
                other->repeated_job == change->repeated_job &&
                other->is_stopped == change->is_stopped &&
                strlist_equals(&other->data_notes, &change->data_notes) &&
                other->predecessors.n_items + change->predecessors.n_items == 0 &&
                other->desired == change->desired);
}

/* Finds the row of this change among those of its service, which are the last ones. */
static Row *rows_find(const Rows *rows, const Change *change, const char *service,
                      const Difference *difference) {
        for (size_t i = rows->n_items; i > 0 && streq(rows->items[i - 1].service.text, service);
             i--)
                if (change->file && is_alike(&rows->items[i - 1], change, difference))
                        return &rows->items[i - 1];
        return NULL;
}

static void rows_add(Rows *rows, const Change *change) {
        _cleanup_(difference_done) Difference difference = { 0 };
        const ServiceName service = service_name(change->name);
        Row *row;

        if (change->kind == CHANGE_CONTENT && change->current->options)
                difference_find(change->current->options, change->file, &difference);

        row = rows_find(rows, change, service.text, &difference);
        if (!row) {
                row = XARRAY_APPEND(rows->items, rows->n_items);
                *row = (Row){ change, service, difference, .label = xbuf_make() };
                difference = (Difference){ 0 };
        } else if (unit_name_is_template(row->change->name)) {
                row->change = change;
                row->n_names = 0;
        }
        /* A global unit may have a change for each copy; list its name once. */
        if (row->n_names == 0 || !streq(row->names[row->n_names - 1], change->name))
                *XARRAY_APPEND(row->names, row->n_names) = change->name;
}

/* --- words --- */

static const char *describe_new(const Change *change) {
        if (change_has_run(change))
                return "new, not run";
        if (change->desired == JOB_STATE_INACTIVE)
                return "new";
        if (change->workload == WORKLOAD_JOB && !change->is_global)
                return "new, run";
        if (change->desired == JOB_STATE_LOADED)
                return !change->is_state_given ? "new, loaded: another unit starts it"
                                               : "new, loaded";
        return change->is_global ? "new, started on every machine that fits" : "new, started";
}

static const char *describe_stored(const Change *change) {
        QuadletKind kind = quadlet_kind(change->name);

        if (!quadlet_is_resource(kind) && !unit_name_is_template(change->name))
                return unit_desired(change->current) == JOB_STATE_INACTIVE ? "changed, only stored"
                                                                           : "changed, unloaded";
        if (kind == QUADLET_IMAGE)
                return "changed, restarts nothing: run fleetctl restart for its containers";
        return quadlet_is_resource(kind) ? "changed, for machines that do not have it yet"
                                         : "changed, for instances to come";
}

static const char *describe_content(const Change *change, size_t n_units, bool runs_jobs) {
        const bool is_by_quarters = change->options.n_parallel == 0 &&
                                    update_count_parallel(0, n_units) > 1;

        if (change->desired == JOB_STATE_INACTIVE)
                return describe_stored(change);
        if (change->workload != WORKLOAD_ON_DEMAND && change_keeps_running(change, runs_jobs))
                return "changed, for its next run";
        if (change->workload == WORKLOAD_JOB)
                return change_has_run(change) ? "changed, not run" : "changed, run";
        if (change->desired == JOB_STATE_LOADED &&
            (change->former_workload != WORKLOAD_ON_DEMAND || !change->runs)) {
                if (!change->runs)
                        return "changed";
                return change->is_state_given ? "changed, stopped"
                                              : "changed, stopped: another unit starts it";
        }
        if (change->is_stranded && change->why_unplaced)
                return "changed, for its next start";
        if (!change->runs)
                return "changed, started";
        if (change->current->former)
                return "changed on some machines: continues machine by machine";
        if (change_starts_first(change) && !change->why_in_place)
                return "changed, started on another machine before the old copy stops";
        if (change->difference == UNIT_CHANGE_RESTART && change->is_global)
                return "changed, restarted machine by machine";
        if (change->difference == UNIT_CHANGE_RESTART && is_by_quarters)
                return "changed, restarted: one first, then a quarter at a time";
        if (change->difference == UNIT_CHANGE_RESTART)
                return n_units > 1 ? "changed, restarted one after the other"
                                   : "changed, restarted";
        if (change->difference == UNIT_CHANGE_RELOAD_UNIT && change->is_global)
                return "changed, reloaded machine by machine";
        if (change->difference == UNIT_CHANGE_RELOAD_UNIT && is_by_quarters)
                return "changed, reloaded: one first, then a quarter at a time";
        if (change->difference == UNIT_CHANGE_RELOAD_UNIT)
                return n_units > 1 ? "changed, reloaded one after the other" : "changed, reloaded";
        return change->difference == UNIT_CHANGE_RELOAD
                       ? "changed, limits only: takes effect without a restart"
                       : "changed, takes effect without a restart";
}

static const char *describe_differing(const Change *change) {
        if (change->workload == WORKLOAD_JOB || change->workload == WORKLOAD_TRIGGERED)
                return "runs other content than the restored store has: this run may finish";
        return change->workload == WORKLOAD_ON_DEMAND
                       ? "runs other content than the restored store has: restarted in turn"
                       : "runs other content than the restored store has: stopped";
}

static const char *describe_state(const Change *change) {
        if (change_has_run(change))
                return "counts as having succeeded, not run";
        if (change->desired == JOB_STATE_INACTIVE)
                return "to be unloaded";
        if (change->desired == JOB_STATE_LOADED &&
            unit_desired(change->current) != JOB_STATE_LOADED) {
                if (!change->runs || change_keeps_running(change, true))
                        return "loaded";
                return change->is_state_given ? "stopped" : "stopped: another unit starts it";
        }
        if (change_only_differs(change))
                return describe_differing(change);
        if (unit_desired(change->current) != change->desired)
                return "does not run, started";
        return change->is_stopped && !change_has_failed(change)
                       ? "was stopped by systemd, started again"
                       : "has failed, started again";
}

static bool stays_with_data(const Change *change) {
        return change_has_local_data(change) && !unit_data_is_waived(change->file);
}

static void describe(const Change *change, size_t n_units, const ShowOptions *options, Buf *out) {
        const char *words = NULL;

        switch (change->kind) {
        case CHANGE_NONE:
        case CHANGE_SET:
                words = "as it should be";
                break;
        case CHANGE_LATER:
                xbuf_append_string(out, "left for the apply after the canaries");
                return;
        case CHANGE_RESTART:
                words = change->differs
                                ? "runs other content than the restored store has: restarted in turn"
                                : "has failed and is skipped: restarted in turn";
                break;
        case CHANGE_AWAIT:
                words = change->is_stale ? "state not known: systemd on its machine does not answer"
                                         : "requested before, not confirmed healthy yet";
                break;
        case CHANGE_STATE:
                words = describe_state(change);
                break;
        case CHANGE_CONTENT:
                words = describe_content(change, n_units, options->runs_jobs);
                break;
        case CHANGE_CREATE:
                words = describe_new(change);
                break;
        case CHANGE_PRUNE:
                xbuf_printf(out, "not in %s any more: destroyed", options->folder ?: "the set");
                return;
        }

        xbuf_append_string(out, words);
        if (change->current && newer_leaves_data(change, change->file, change->current->machine_id))
                xbuf_append_string(out,
                                   "; moves to another machine, and its local data stays behind");
        else if (change->runs && change->may_move && !stays_with_data(change))
                xbuf_append_string(out, "; moves if its machine does not fit any more");
        if (change->repeated_job)
                xbuf_printf(out, "; its start runs %s again", change->repeated_job);
        if (!change->changes_set || !change->current)
                return;
        if (options->set && options->set[0])
                xbuf_printf(out, "; joins the set %s", options->set);
        else
                xbuf_append_string(out, "; leaves its set");
}

static char mark_of(const Change *change) {
        if (change->kind == CHANGE_CREATE)
                return '+';
        return change->kind == CHANGE_PRUNE ? '-' : '~';
}

/* --- text --- */

/* Prints what blocks or delays the change, and how it disrupts the service. */
static void print_obstacles(const Change *change, const char *indent, Buf *out) {
        const StrList *predecessors = &change->predecessors;

        for (size_t i = 0; i < change->data_notes.n_items; i++) {
                xbuf_append_string(out, indent);
                text_append_flat(out, change->data_notes.items[i]);
                xbuf_append_string(out, "\n");
        }
        if (change->why_unplaced) {
                xbuf_printf(out, "%sfits on no machine: ", indent);
                text_append(out, change->why_unplaced, strlen(change->why_unplaced), "");
                xbuf_append_string(out, "\n");
                return;
        }
        if (change->unfinished_job)
                xbuf_printf(out, "%swaits for the job %s, which has not succeeded\n", indent,
                            change->unfinished_job);
        if (change->why_waits)
                xbuf_printf(out, "%s%s\n", indent, change->why_waits);
        if (change->replacement == REPLACEMENT_INTERRUPTS_DOMAIN)
                xbuf_printf(
                        out,
                        "%sits domain has no other endpoint meanwhile; with UpdateOrder=start-first, the new copy starts first\n",
                        indent);
        if (change->why_in_place)
                xbuf_printf(out, "%sreplaced in place, despite UpdateOrder=start-first: %s\n",
                            indent, change->why_in_place);
        for (size_t i = 0; i < predecessors->n_items; i++)
                xbuf_printf(
                        out,
                        "%sfits only once %s has gone: that is stopped first, and comes back if this fails\n",
                        indent, predecessors->items[i]);
}

/* With Pull=always, each version that podman can tell from the former one has an image of its own
 * (programs/quadlet/image.c). With AutoUpdate=, each start has. */
static bool renews_image(const Row *row) {
        const UnitFile *file = row->change->file;
        bool renews = row->change->difference == UNIT_CHANGE_RESTART &&
                      !quadlet_says(file, "Container", "AutoUpdate", "");

        FOREACH_IN_ARRAY (const DifferentLine, line, row->difference.lines, row->difference.n_lines)
                renews |= streq(line->option->section, "Container");
        return renews && !strchr(unit_file_get_last(file, "Container", "Image") ?: "", '@') &&
               (quadlet_says(file, "Container", "Pull", "always") ||
                quadlet_says(file, "Container", "Pull", "newer"));
}

static void row_print(const Row *row, size_t column, const ShowOptions *options, Buf *out) {
        static const char indent[] = "      ";

        xbuf_printf(out, "%c %-*s  ", mark_of(row->change), (int)column, row->label.data);
        describe(row->change, row->n_names, options, out);
        xbuf_append_string(out, "\n");
        print_obstacles(row->change, indent, out);
        if (row->change->kind != CHANGE_CONTENT)
                return;
        if (renews_image(row))
                xbuf_printf(out, "%smay get a new image under the same tag, because of its Pull=\n",
                            indent);
        if (row->difference.n_lines == 0 && !streq(row->change->replaces, row->change->becomes))
                xbuf_printf(out, "%sthe same lines in another order\n", indent);
        else if (options->with_values)
                difference_print(&row->difference, indent, out);
        else
                difference_print_names(&row->difference, indent, out);
}

static void print_rest(const Changes *changes, const ShowOptions *options, Buf *out) {
        size_t n = changes_count(changes, CHANGE_NONE);

        if (n == changes->n_items && !options->folder) {
                xbuf_append_string(out, "Nothing to do.\n");
                return;
        }
        if (n == changes->n_items)
                xbuf_printf(out, "Nothing to do: %zu unit%s as %s says.\n", n,
                            n == 1 ? " is" : "s are", label_folder(options->folder));
        else if (n > 0)
                xbuf_printf(out, "%zu unit%s as %s should be.\n", n, n == 1 ? " is" : "s are",
                            n == 1 ? "it" : "they");
        if (options->n_strays > 0)
                xbuf_printf(out, "%zu unit%s of the set %s %s not in %s: --prune destroys %s.\n",
                            options->n_strays, options->n_strays == 1 ? "" : "s", options->set,
                            options->n_strays == 1 ? "is" : "are", options->folder,
                            options->n_strays == 1 ? "it" : "them");
}

void show_changes(const Changes *changes, const ShowOptions *options, Buf *out) {
        _cleanup_(rows_done) Rows rows = { 0 };
        size_t column = 0;

        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->kind != CHANGE_NONE)
                        rows_add(&rows, change);
        FOREACH_IN_ARRAY (Row, row, rows.items, rows.n_items) {
                names_print(row->names, row->n_names, &row->label);
                if (row->label.n_bytes > column && row->label.n_bytes <= LABEL_COLUMN)
                        column = row->label.n_bytes;
        }
        FOREACH_IN_ARRAY (const Row, row, rows.items, rows.n_items)
                row_print(row, column, options, out);
        print_rest(changes, options, out);
}

/* --- as JSON --- */

/* {"after":{"options":[..]},"before":{"options":[..]},"change":"content","effect":"restart",
 *  "unit":{"desiredState":"launched","name":"web@1.service",..}} */

/* Appends the lines that only the old or only the new content has, as a unit. */
static void append_side(const Difference *difference, bool is_new, bool with_values, Buf *out) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        must(unit_file_new(&file));
        for (size_t i = 0; i < difference->n_lines; i++) {
                const UnitOption *option = difference->lines[i].option;

                if (difference->lines[i].is_new == is_new)
                        must(unit_file_add(file, option->section, option->name,
                                           with_values ? option->value : ""));
        }
        must(unit_encode(&(Unit){ .options = file }, out));
}

static void append_difference(const Change *change, bool with_values, Buf *out) {
        _cleanup_(difference_done) Difference difference = { 0 };

        if (change->kind != CHANGE_CONTENT || !change->current->options)
                return;
        difference_find(change->current->options, change->file, &difference);
        xbuf_append_string(out, "\"after\":");
        append_side(&difference, true, with_values, out);
        xbuf_append_string(out, ",\"before\":");
        append_side(&difference, false, with_values, out);
        xbuf_append_string(out, ",");
}

/* A timer's service is not restarted: its new content takes effect at the next run. */
static UnitChange effect_of(const Change *change) {
        if (change_is_restart(change))
                return UNIT_CHANGE_RESTART;
        return change->workload == WORKLOAD_TRIGGERED && change_keeps_running(change, true)
                       ? UNIT_CHANGE_NOTHING
                       : change_cost(change);
}

static void append_change(const Change *change, bool with_values, Buf *out) {
        static const char *const kinds[] = {
                [CHANGE_SET] = "set",         [CHANGE_AWAIT] = "await",
                [CHANGE_STATE] = "state",     [CHANGE_CONTENT] = "content",
                [CHANGE_CREATE] = "create",   [CHANGE_PRUNE] = "destroy",
                [CHANGE_RESTART] = "restart",
        };
        static const char *const effects[] = {
                [UNIT_CHANGE_NOTHING] = "none",
                [UNIT_CHANGE_RELOAD] = "reload",
                [UNIT_CHANGE_RELOAD_UNIT] = "reload",
                [UNIT_CHANGE_RESTART] = "restart",
        };
        const Unit unit = {
                .name = change->name,
                .desired_state = change->file ? job_state_to_string(change->desired) : NULL,
                .replaces = change->replaces,
                .why = change->why_unplaced,
                .data_of = change->data_of,
        };

        xbuf_append_string(out, "{");
        append_difference(change, with_values, out);
        xbuf_printf(out, "\"change\":\"%s\",\"effect\":\"%s\",%s%s%s\"unit\":", kinds[change->kind],
                    effects[effect_of(change)],
                    change->runs && change->may_move ? "\"mayMove\":true," : "",
                    effect_of(change) == UNIT_CHANGE_RELOAD_UNIT ? "\"reloadsUnit\":true," : "",
                    change->predecessors.n_items > 0 ? "\"swap\":true," : "");
        must(unit_encode(&unit, out));
        xbuf_append_string(out, "}");
}

void plan_json(const Changes *changes, bool with_values, Buf *out) {
        const char *separator = "";

        xbuf_append_string(out, "[");
        FOREACH_IN_ARRAY (const Change, change, changes->items, changes->n_items)
                if (change->kind != CHANGE_NONE) {
                        xbuf_append_string(out, separator);
                        append_change(change, with_values, out);
                        separator = ",";
                }
        xbuf_append_string(out, "]\n");
}
