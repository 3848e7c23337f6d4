/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/care/moves.h"

#include <errno.h>
#include <inttypes.h>

#include "fleetctl/care/well.h"

static int read_answer(Care *care, const Order *order, ProgressRecord *ret_progress) {
        const Patience patience = patience_begin(care->answer_ms);
        int r;

        do
                r = orders_progress(&care->orders, order, ret_progress, &care->diag);
        while (r == ORDERS_E_UNANSWERED && care_pause(care, &patience));

        if (r == ORDERS_E_UNANSWERED)
                return care_unanswered(
                        care, "no leader answers the order: there is none, or its fleetd is of "
                              "an earlier version; see: fleetctl doctor");
        if (r == ORDERS_E_NONE)
                return diag_set(&care->diag, -ECANCELED, "somebody has withdrawn the order");
        return r;
}

int moves_await_answer(Care *care, const Order *order) {
        _cleanup_(progress_record_done) ProgressRecord progress = { 0 };

        return read_answer(care, order, &progress);
}

static void tell(const Care *care, const ProgressUnit *unit) {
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
        const char *from = care_name(care, unit->from), *colon = unit->why ? ": " : "";

        if (verbs[unit->state])
                care_say(stdout, "Unit %s %s from %s%s%s%s%s", unit->unit, verbs[unit->state], from,
                         unit->to ? " to " : "", unit->to ? care_name(care, unit->to) : "", colon,
                         unit->why ?: "");
        else
                care_say(stdout, "Unit %s stays on %s%s%s%s", unit->unit, from,
                         reasons[unit->state] ?: "", colon, unit->why ?: "");
}

/* Moves are printed as they happen; the rest may still change, and is printed at the end. */
static bool is_news(const ProgressUnit *unit, const ProgressList *before, bool is_done) {
        const ProgressUnit *was = progress_list_find(before, unit->unit);

        if (unit->state != PROGRESS_MOVED && unit->state != PROGRESS_MOVING)
                return is_done;
        return !was || was->state != unit->state ||
               (unit->why && !streq_optional(was->why, unit->why));
}

static void sum_up(const ProgressRecord *progress, Moves *moves) {
        const ProgressList *units = &progress->units;

        for (size_t i = 0; i < units->n_items; i++) {
                ProgressState state = units->items[i].state;

                moves->n_pinned += state == PROGRESS_PINNED;
                moves->n_troubled += state == PROGRESS_STUCK || state == PROGRESS_MISFIT ||
                                     (state == PROGRESS_MOVED && units->items[i].why);
        }
        /* Those that stay come first. If they fill the list, nothing is known of the rest. */
        if (moves->n_pinned == units->n_items)
                moves->n_troubled += units->n_more;
        if (units->n_more > 0)
                care_say(stdout, "... and %" PRIu64 " more", units->n_more);
        if (progress->is_partial)
                care_say(stdout, "More moves may follow these");
}

/* The leader sees only its own moves: not a unit that was unloaded and is still stopping, nor a copy
 * that runs on after a partition because its successor has failed. */
static int add_remnants(Care *care, const char *machine, Patience deadline, Moves *moves) {
        _cleanup_(remnants_done) Remnants left = { 0 };
        const char *name = care_name(care, machine);
        int r = well_await_remnants(care, machine, deadline, &left);

        if (r < 0)
                return r;
        for (size_t i = 0; i < left.surplus.n_items; i++)
                care_say(stdout, "Unit %s stays on %s until its successor runs",
                         left.surplus.items[i], name);
        for (size_t i = 0; i < left.unwanted.n_items; i++)
                care_say(stdout,
                         "Unit %s still runs on %s, which has not stopped it; see: fleetctl doctor",
                         left.unwanted.items[i], name);
        moves->n_troubled += left.surplus.n_items + left.unwanted.n_items;
        if (left.stopping.n_items > 0)
                return diag_set(
                        &care->diag, -ETIMEDOUT,
                        "%s has not stopped there within %g s (--timeout); the drain continues",
                        left.stopping.items[0], (double)deadline.span_ms / 1000);
        return 0;
}

Patience moves_deadline(const Care *care) {
        return patience_begin(care->options->timeout_ms ?: UINT64_MAX);
}

int moves_follow(Care *care, const Order *order, Patience deadline, Moves *ret_moves) {
        _cleanup_(progress_record_done) ProgressRecord last = { 0 };

        *ret_moves = (Moves){ 0 };
        do {
                ProgressRecord now = { 0 };
                int r = read_answer(care, order, &now);

                if (r < 0)
                        return r;
                for (size_t i = 0; i < now.units.n_items; i++)
                        if (is_news(&now.units.items[i], &last.units, now.is_done)) {
                                tell(care, &now.units.items[i]);
                                ret_moves->n_told++;
                        }
                progress_record_done(&last);
                last = now;
        } while (!last.is_done && care_pause(care, &deadline));
        if (!last.is_done)
                return diag_set(&care->diag, -ETIMEDOUT,
                                "its units have not all moved within %g s (--timeout), %" PRIu64
                                " to go; the drain continues",
                                (double)deadline.span_ms / 1000, last.n_left);

        sum_up(&last, ret_moves);
        return order->verb == ORDER_DRAIN ? add_remnants(care, order->machine, deadline, ret_moves)
                                          : 0;
}
