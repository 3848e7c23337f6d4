/* SPDX-License-Identifier: Apache-2.0 */

/* Units of one service that ended alike share a line. Versions are called by the first characters of
 * their hashes, as list-unit-files shows them. */

#include "fleetctl/apply/outcome.h"

#include <errno.h>
#include <stdlib.h>

#include "fleetctl/apply/names.h"
#include "lib/unit/unit-name.h"

/* A template that was left goes without saying if its instances were. */
static bool is_told(const Step *step) {
        return step->state != STEP_DONE &&
               !(step->state == STEP_LEFT && step->service->has_failed &&
                 unit_name_is_template(step->change->name));
}

static bool is_alike(const Step *a, const Step *b) {
        return a->service == b->service && a->state == b->state && streq(a->former, b->former) &&
               streq(a->change->becomes, b->change->becomes);
}

static int describe_left(const Change *change, size_t n_units, Buf *out) {
        const char *verb = n_units == 1 ? "was" : "were";

        if (streq(change->replaces, "none"))
                return buf_printf(out, "%s not created", verb);
        return buf_printf(out, "%s left alone, with %s version %.*s", verb,
                          streq(change->replaces, change->becomes) ? "the" : "the former",
                          UNIT_HASH_SHORT, change->replaces);
}

static int describe(const Step *step, size_t n_units, Buf *out) {
        const Change *change = step->change;

        switch (step->state) {
        case STEP_LEFT:
        case STEP_WAITING:
                return describe_left(change, n_units, out);
        case STEP_REVERTED:
                return buf_printf(out,
                                  "failed with the new version %.*s, and run%s in the former "
                                  "version %.*s again",
                                  UNIT_HASH_SHORT, change->becomes, n_units == 1 ? "s" : "",
                                  UNIT_HASH_SHORT, step->former);
        case STEP_FAILED:
                if (change->is_by_machine)
                        return buf_printf(out,
                                          "failed with the new version %.*s on a machine; above "
                                          "is which version runs where",
                                          UNIT_HASH_SHORT, change->becomes);
                return buf_printf(out,
                                  "%s not up; 'fleetctl status' and 'fleetctl journal' show why",
                                  n_units == 1 ? "is" : "are");
        default:
                if (change->is_by_machine)
                        return buf_printf(out, "may have the new version %.*s on some machines",
                                          UNIT_HASH_SHORT, change->becomes);
                return buf_printf(out, "%s still on %s way", n_units == 1 ? "is" : "are",
                                  n_units == 1 ? "its" : "their");
        }
}

static int append_line(const Step *step, const char **names, size_t n_names, Buf *out) {
        int r = buf_append_string(out, "  ");

        if (r == 0)
                r = names_print(names, n_names, out);
        if (r == 0)
                r = buf_append_string(out, " ");
        if (r == 0)
                r = describe(step, n_names, out);
        return r == 0 ? buf_append_string(out, "\n") : r;
}

/* Is there an earlier step whose line tells of this one, too? */
static bool is_told_before(const Order *order, size_t i_step) {
        for (size_t i = 0; i < i_step; i++)
                if (is_told(&order->steps[i]) && is_alike(&order->steps[i], &order->steps[i_step]))
                        return true;
        return false;
}

static int append_lines(const Order *order, Buf *out, size_t *ret_n_left) {
        _cleanup_(freep) const char **names = calloc(order->n_steps + 1, sizeof(*names));
        int r = 0;

        if (!names)
                return -ENOMEM;
        for (size_t i = 0; r == 0 && i < order->n_steps; i++) {
                const Step *step = &order->steps[i];
                size_t n_names = 0;

                *ret_n_left += step->state != STEP_DONE;
                if (!is_told(step) || is_told_before(order, i))
                        continue;
                for (size_t k = i; k < order->n_steps; k++)
                        if (is_told(&order->steps[k]) && is_alike(step, &order->steps[k]))
                                names[n_names++] = order->steps[k].change->name;
                r = append_line(step, names, n_names, out);
        }
        return r;
}

static size_t count_pruned(const Changes *changes) {
        size_t n = 0;

        for (size_t i = 0; i < changes->n_items; i++)
                n += changes->items[i].kind == CHANGE_PRUNE;
        return n;
}

int outcome_describe(const Changes *changes, const Order *order, const char *source, Buf *out) {
        size_t n_pruned = count_pruned(changes), n_units = changes->n_items - n_pruned, n_left = 0;
        bool is_well = order_is_well(order);
        int r = 0;

        if (!is_well)
                r = buf_append_string(out, "Not everything could be changed:\n");
        if (r == 0)
                r = append_lines(order, out, &n_left);
        if (r == 0 && !is_well && n_pruned > 0)
                r = buf_printf(out, "  %zu unit%s to be destroyed %s kept for now\n", n_pruned,
                               n_pruned == 1 ? "" : "s", n_pruned == 1 ? "was" : "were");
        if (r < 0)
                return r;
        return source ? buf_printf(out, "%zu of %zu units are as %s says.\n", n_units - n_left,
                                   n_units, source)
                      : buf_printf(out, "%zu of %zu units are as they should be.\n",
                                   n_units - n_left, n_units);
}
