/* SPDX-License-Identifier: Apache-2.0 */

/* {"after":{"options":[..]},"before":{"options":[..]},"change":"content","effect":"restart",
 *  "unit":{"desiredState":"launched","name":"web@1.service",..}} */

#include "fleetctl/apply/show.h"

#include "fleetctl/apply/difference.h"
#include "lib/model/job-state.h"

/* Appends the lines that only the old or only the new content has, as a unit. */
static int append_side(const Difference *difference, bool is_new, bool with_values, Buf *out) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        int r = unit_file_new(&file);

        for (size_t i = 0; r == 0 && i < difference->n_lines; i++) {
                const UnitOption *option = difference->lines[i].option;

                if (difference->lines[i].is_new == is_new)
                        r = unit_file_add(file, option->section, option->name,
                                          with_values ? option->value : "");
        }
        return r < 0 ? r : unit_encode(&(Unit){ .options = file }, out);
}

static int append_difference(const Change *change, bool with_values, Buf *out) {
        _cleanup_(difference_done) Difference difference = { 0 };
        int r;

        if (change->kind != CHANGE_CONTENT || !change->current->options)
                return 0;
        r = difference_find(change->current->options, change->file, &difference);
        if (r == 0)
                r = buf_append_string(out, "\"after\":");
        if (r == 0)
                r = append_side(&difference, true, with_values, out);
        if (r == 0)
                r = buf_append_string(out, ",\"before\":");
        if (r == 0)
                r = append_side(&difference, false, with_values, out);
        return r == 0 ? buf_append_string(out, ",") : r;
}

/* The new content of a timer's service is for its next run. */
static UnitChange effect_of(const Change *change) {
        if (change_is_restart(change))
                return UNIT_CHANGE_RESTART;
        return change->workload == WORKLOAD_TRIGGERED && change_keeps_running(change, true)
                       ? UNIT_CHANGE_NOTHING
                       : change_cost(change);
}

static int append_change(const Change *change, bool with_values, Buf *out) {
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
        };
        int r = buf_append_string(out, "{");

        if (r == 0)
                r = append_difference(change, with_values, out);
        if (r == 0)
                r = buf_printf(
                        out,
                        "\"change\":\"%s\",\"effect\":\"%s\",%s%s%s\"unit\":", kinds[change->kind],
                        effects[effect_of(change)],
                        change->runs && change->may_move ? "\"mayMove\":true," : "",
                        effect_of(change) == UNIT_CHANGE_RELOAD_UNIT ? "\"reloadsUnit\":true," : "",
                        change->predecessors.n_items > 0 ? "\"swap\":true," : "");
        if (r == 0)
                r = unit_encode(&unit, out);
        return r == 0 ? buf_append_string(out, "}") : r;
}

int plan_json(const Changes *changes, bool with_values, Buf *out) {
        const char *separator = "";
        int r = buf_append_string(out, "[");

        for (size_t i = 0; r == 0 && i < changes->n_items; i++) {
                if (changes->items[i].kind == CHANGE_NONE)
                        continue;
                r = buf_append_string(out, separator);
                if (r == 0)
                        r = append_change(&changes->items[i], with_values, out);
                separator = ",";
        }
        return r == 0 ? buf_append_string(out, "]\n") : r;
}
