/* SPDX-License-Identifier: Apache-2.0 */

#include <inttypes.h>

#include "fleetctl/maintenance/maintenance.h"

static int read_answer(Maintenance *maintenance, const OperationSpec *operation,
                       ProgressRecord *ret_progress) {
        const Deadline deadline = deadline_begin(maintenance->answer_ms);
        int r;

        do
                r = operations_progress(&maintenance->operations, operation, ret_progress,
                                        &maintenance->diag);
        while (r == OPERATIONS_E_UNANSWERED && maintenance_pause(maintenance, &deadline));

        if (r == OPERATIONS_E_UNANSWERED)
                return maintenance_unanswered(
                        maintenance,
                        "no leader answers the request: there is none, or its fleetd is too old, or its machine was lost less than agent_ttl ago; see: fleetctl doctor");
        if (r == OPERATIONS_E_NONE)
                return diag_set(&maintenance->diag, -ECANCELED,
                                "the request was cancelled by another command");
        return r;
}

int moves_await_answer(Maintenance *maintenance, const OperationSpec *operation) {
        _cleanup_(progress_record_done) ProgressRecord progress = { 0 };

        return read_answer(maintenance, operation, &progress);
}

static void print_unit(const Maintenance *maintenance, const ProgressUnit *unit) {
        static const char *const verbs[_PROGRESS_STATE_MAX] = {
                [PROGRESS_PLANNED] = "would move",
                [PROGRESS_MOVING] = "is moving",
                [PROGRESS_MOVED] = "moved",
                [PROGRESS_STUCK] = "could not move",
        };
        static const char *const reasons[_PROGRESS_STATE_MAX] = {
                [PROGRESS_MISFIT] = ", since it fits nowhere else",
                [PROGRESS_RESTING] = ", since it has moved within the last hour",
        };
        const MachineName from = maintenance_name(maintenance, unit->from);
        const char *colon = unit->why ? ": " : "";

        if (verbs[unit->state])
                text_print_line(stdout, "Unit %s %s from %s%s%s%s%s", unit->unit,
                                verbs[unit->state], from.text, unit->to ? " to " : "",
                                unit->to ? maintenance_name(maintenance, unit->to).text : "", colon,
                                unit->why ?: "");
        else
                text_print_line(stdout, "Unit %s stays on %s%s%s%s", unit->unit, from.text,
                                reasons[unit->state] ?: "", colon, unit->why ?: "");
}

/* Should this unit be printed now? Moves are printed as they happen. Other states may still change, so
 * they are printed only at the end. */
static bool is_news(const ProgressUnit *unit, const ProgressList *before, bool is_done) {
        const ProgressUnit *was = progress_list_find(before, unit->unit);

        if (unit->state != PROGRESS_MOVED && unit->state != PROGRESS_MOVING)
                return is_done;
        return !was || was->state != unit->state ||
               (unit->why && !streq_optional(was->why, unit->why));
}

static void sum_up(const ProgressRecord *progress, MoveTally *moves) {
        const ProgressList *units = &progress->units;

        for (size_t i = 0; i < units->n_items; i++) {
                ProgressState state = units->items[i].state;

                moves->n_pinned += state == PROGRESS_PINNED;
                moves->n_troubled += state == PROGRESS_STUCK || state == PROGRESS_MISFIT ||
                                     (state == PROGRESS_MOVED && units->items[i].why);
        }
        /* The units that stay are listed first. If pinned units fill the whole list, nothing is known
         * of those that did not fit, so count them as troubled. */
        if (moves->n_pinned == units->n_items)
                moves->n_troubled += units->n_more;
        if (units->n_more > 0)
                text_print_line(stdout, "... and %" PRIu64 " more", units->n_more);
        if (progress->is_partial)
                text_print_line(stdout, "More moves may follow these");
}

/* The leader sees only its own moves: not a unit that was unloaded and is still stopping, nor a copy
 * that keeps running after a partition because its successor has failed. */
static int add_remnants(Maintenance *maintenance, const char *machine, Deadline deadline,
                        MoveTally *moves) {
        _cleanup_(remnants_done) Remnants left = { 0 };
        const MachineName name = maintenance_name(maintenance, machine);
        int r = healthy_await_remnants(maintenance, machine, deadline, &left);

        if (r < 0)
                return r;
        for (size_t i = 0; i < left.surplus.n_items; i++)
                text_print_line(stdout, "Unit %s stays on %s until its successor runs",
                                left.surplus.items[i], name.text);
        for (size_t i = 0; i < left.unwanted.n_items; i++)
                text_print_line(
                        stdout,
                        "Unit %s still runs on %s, which has not stopped it; see: fleetctl doctor",
                        left.unwanted.items[i], name.text);
        moves->n_troubled += left.surplus.n_items + left.unwanted.n_items;
        if (left.stopping.n_items > 0)
                return diag_set(
                        &maintenance->diag, -ETIMEDOUT,
                        "%s has not stopped there within %g s (--timeout); the drain continues",
                        left.stopping.items[0], (double)deadline.span_ms / 1000);
        return 0;
}

Deadline moves_deadline(const Maintenance *maintenance) {
        return deadline_begin(maintenance->options->timeout_ms ?: UINT64_MAX);
}

int moves_follow(Maintenance *maintenance, const OperationSpec *operation, Deadline deadline,
                 MoveTally *ret_moves) {
        _cleanup_(progress_record_done) ProgressRecord last = { 0 };

        *ret_moves = (MoveTally){ 0 };
        do {
                ProgressRecord now = { 0 };
                int r = read_answer(maintenance, operation, &now);

                if (r < 0)
                        return r;
                for (size_t i = 0; i < now.units.n_items; i++)
                        if (is_news(&now.units.items[i], &last.units, now.is_done)) {
                                print_unit(maintenance, &now.units.items[i]);
                                ret_moves->n_printed++;
                        }
                progress_record_done(&last);
                last = now;
        } while (!last.is_done && maintenance_pause(maintenance, &deadline));
        if (!last.is_done)
                return diag_set(&maintenance->diag, -ETIMEDOUT,
                                "its units have not all moved within %g s (--timeout), %" PRIu64
                                " to go; the drain continues",
                                (double)deadline.span_ms / 1000, last.n_left);

        sum_up(&last, ret_moves);
        return operation->verb == OPERATION_DRAIN
                       ? add_remnants(maintenance, operation->machine, deadline, ret_moves)
                       : 0;
}
