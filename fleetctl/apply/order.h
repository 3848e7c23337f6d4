/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tracks how far apply is with each unit, and finds those that may begin. Pure.
 *
 *     waiting -> under way -> done
 *        |           |
 *        v           +-----> reverting -> reverted
 *      left          |           |
 *                    +-----------+------> failed
 *
 * Within a service, units/turns.h decides. Beyond that, a unit waits for those that it needs or comes
 * after. Once an instance has failed, those that wait are left as they are, and so is what needs the
 * failed one. Running global units, which are replaced machine by machine, have their turns alone. */

#include <stdbool.h>
#include <stddef.h>

#include "fleetctl/apply/changes.h"
#include "fleetctl/units/turns.h"
#include "lib/base/hash-map.h"

/* How far a unit is. */
typedef enum StepState {
        STEP_WAITING,
        STEP_UNDER_WAY, /* its outcome is awaited */
        STEP_REVERTING, /* it failed, and its former content is on its way back */
        STEP_DONE,
        STEP_REVERTED, /* it runs with its former content again */
        STEP_FAILED,   /* it does not run */
        STEP_LEFT,     /* it was not touched, because of another one */
} StepState;

/* One unit. */
typedef struct Step {
        HashNode node;        /* by name */
        const Change *change; /* borrowed */
        Service *service;
        StrList after; /* units whose end it awaits */
        StrList needs; /* units that must be well */
        StepState state;
        Rank rank;
        char former[UNIT_HASH_BYTES]; /* hash of the content before, or "none" */
} Step;

/* All of them, by name. A zeroed one is empty. */
typedef struct Order {
        Step *steps; /* owned array */
        size_t n_steps;
        HashMap by_name; /* steps */
        Turns turns;
        size_t n_under_way; /* steps that are under way or reverting */
} Order;

/* Free everything and zero the struct. */
void order_done(Order *order);

/* Make a step of each change but those that prune; of a unit that is as it should be only if other
 * instances of its template are replaced. `changes` must outlive the order. Returns 0 or -ENOMEM.
 * The caller calls order_done(), even after an error. */
int order_make(const Changes *changes, size_t n_parallel, Order *ret_order);

/* Set those steps under way whose turn has come, and write their numbers to `ret_due`, which has room
 * for all. Returns how many there are; 0 if something is under way, or if all steps have ended. */
size_t order_next(Order *order, size_t *ret_due);

/* A step has reached another state, by the drawing above. */
void order_move(Order *order, size_t i_step, StepState state);

/* Leave all steps that wait as they are. */
void order_stop(Order *order);

/* Did every step end well? */
bool order_is_well(const Order *order);
