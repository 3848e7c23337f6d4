/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/apply/order.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>

#include "lib/unit/needs.h"
#include "lib/unit/quadlet.h"
#include "lib/unit/unit-name.h"

void order_done(Order *order) {
        for (size_t i = 0; i < order->n_steps; i++) {
                strlist_done(&order->steps[i].after);
                strlist_done(&order->steps[i].needs);
        }
        hash_map_done(&order->by_name);
        turns_done(&order->turns);
        free(order->steps);
        *order = (Order){ 0 };
}

/* --- making --- */

/* Is something that runs at stake? */
static bool is_at_stake(const Change *change) {
        return change->kind == CHANGE_CONTENT && change->runs &&
               (change->cost != UNIT_CHANGE_NOTHING || change->may_move);
}

static Rank rank_of(const Change *change) {
        if (unit_name_is_template(change->name))
                return RANK_TEMPLATE;
        return is_at_stake(change) ? RANK_AT_STAKE : RANK_FIRST;
}

static int add_step(Order *order, const Change *change) {
        Step *step = &order->steps[order->n_steps];
        Service *service;
        UnitNeeds needs = { 0 };
        int r;

        r = turns_find_service(&order->turns, change->name, &service);
        if (r < 0 || (change->kind == CHANGE_NONE && !service->is_replaced))
                return r;

        *step = (Step){ .change = change, .service = service, .rank = rank_of(change) };
        memcpy(step->former, change->replaces, sizeof(step->former));
        order->n_steps++;
        service->n_open[step->rank]++;

        r = hash_map_put(&order->by_name, &step->node, change->name);
        if (r == 0)
                r = unit_needs_after(change->wanted->file, change->name, &step->after);
        if (r == 0)
                r = unit_needs(change->wanted->file, change->name, &needs);
        step->needs = needs.to_start;
        needs.to_start = (StrList){ 0 };
        unit_needs_done(&needs);
        if (r == 0 && quadlet_named(change->wanted->file, change->name, &step->needs) == -ENOMEM)
                return -ENOMEM;
        return r;
}

int order_make(const Changes *changes, size_t n_parallel, Order *ret_order) {
        Service *service;
        int r;

        ret_order->steps = calloc(changes->n_items + 1, sizeof(*ret_order->steps));
        if (!ret_order->steps)
                return -ENOMEM;

        r = turns_make(changes->n_items, n_parallel, &ret_order->turns);
        for (size_t i = 0; r == 0 && i < changes->n_items; i++) {
                if (!is_at_stake(&changes->items[i]))
                        continue;
                r = turns_find_service(&ret_order->turns, changes->items[i].name, &service);
                if (r == 0)
                        service->is_replaced = true;
        }
        for (size_t i = 0; r == 0 && i < changes->n_items; i++)
                if (changes->items[i].kind != CHANGE_PRUNE)
                        r = add_step(ret_order, &changes->items[i]);
        return r;
}

/* --- deciding --- */

static bool has_ended(const Step *step) {
        return step->state >= STEP_DONE;
}

static const Step *find_step(const Order *order, const char *name) {
        HashNode *node = unit_find_meant(&order->by_name, name);

        return node ? container_of(node, Step, node) : NULL;
}

/* Has something failed that the step depends on? */
static bool is_hopeless(const Order *order, const Step *step) {
        if (step->service->has_failed)
                return true;
        for (size_t i = 0; i < step->needs.n_items; i++) {
                const Step *other = find_step(order, step->needs.items[i]);

                if (other && other != step && has_ended(other) && other->state != STEP_DONE)
                        return true;
        }
        return false;
}

static bool any_open(const Order *order, const Step *step, const StrList *names) {
        for (size_t i = 0; i < names->n_items; i++) {
                const Step *other = find_step(order, names->items[i]);

                if (other && other != step && !has_ended(other))
                        return true;
        }
        return false;
}

static bool is_due(const Order *order, const Step *step) {
        /* New units are created together, so that they may name each other in any order. */
        if (step->change->kind == CHANGE_CREATE)
                return true;
        if (any_open(order, step, &step->needs) || any_open(order, step, &step->after))
                return false;
        return turns_is_due(&order->turns, step->service, step->rank);
}

void order_move(Order *order, size_t i_step, StepState state) {
        Step *step = &order->steps[i_step];
        Service *service = step->service;
        bool was_under_way = step->state == STEP_UNDER_WAY || step->state == STEP_REVERTING;
        bool is_under_way = state == STEP_UNDER_WAY || state == STEP_REVERTING;

        assert(!has_ended(step));

        step->state = state;
        order->n_under_way += (size_t)is_under_way - (size_t)was_under_way;
        service->n_under_way += (size_t)is_under_way - (size_t)was_under_way;
        if (state == STEP_REVERTING || state == STEP_FAILED)
                service->has_failed = true;
        if (has_ended(step))
                service->n_open[step->rank]--;
}

/* Leaves what has become hopeless. One may make the next hopeless, in any order of names. */
static void leave_hopeless(Order *order) {
        bool any = true;

        while (any) {
                any = false;
                for (size_t i = 0; i < order->n_steps; i++) {
                        const Step *step = &order->steps[i];

                        if (step->state != STEP_WAITING || step->change->kind == CHANGE_CREATE ||
                            !is_hopeless(order, step))
                                continue;
                        order_move(order, i, STEP_LEFT);
                        any = true;
                }
        }
}

/* When all that wait do so for each other, one has to begin: a global unit whose turn it is, since
 * that goes from machine to machine by itself, or else the first. */
static size_t find_alone(const Order *order) {
        size_t i_first = order->n_steps;

        for (size_t i = order->n_steps; i > 0; i--) {
                const Step *step = &order->steps[i - 1];

                if (step->state != STEP_WAITING)
                        continue;
                if (step->change->is_by_machine && is_due(order, step))
                        return i - 1;
                i_first = i - 1;
        }
        return i_first;
}

size_t order_next(Order *order, size_t *ret_due) {
        size_t n_due = 0, i_alone;

        leave_hopeless(order);
        for (size_t i = 0; i < order->n_steps; i++) {
                const Step *step = &order->steps[i];

                if (step->state != STEP_WAITING || step->change->is_by_machine ||
                    !is_due(order, step))
                        continue;
                order_move(order, i, STEP_UNDER_WAY);
                ret_due[n_due++] = i;
        }
        if (n_due > 0 || order->n_under_way > 0)
                return n_due;

        i_alone = find_alone(order);
        if (i_alone == order->n_steps)
                return 0;
        order_move(order, i_alone, STEP_UNDER_WAY);
        ret_due[0] = i_alone;
        return 1;
}

void order_stop(Order *order) {
        for (size_t i = 0; i < order->n_steps; i++)
                if (order->steps[i].state == STEP_WAITING)
                        order_move(order, i, STEP_LEFT);
}

bool order_is_well(const Order *order) {
        for (size_t i = 0; i < order->n_steps; i++)
                if (order->steps[i].state != STEP_DONE)
                        return false;
        return true;
}
