/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories in which units have Memory=, and operators drain machines and rebalance. They also have all
 * that story-spread.h adds. Only story.h includes this. */

#include "tests/sim/mirror.h"

typedef struct Story Story;
typedef struct StoryUnit StoryUnit;

/* The seeds of such stories begin here, and end where the next class begins. */
#define STORY_ORDERS_FROM UINT64_C(3000000000000)

/* What the checks remember. */
typedef struct StoryOrders {
        bool is_on;
        bool is_rebalancing;                   /* in calm weather, and nothing else goes on */
        uint64_t rebalanced_us;                /* when an order to rebalance last existed */
        uint64_t drained_us[SIM_MACHINES_MAX]; /* likewise for a drain */
        bool is_answered[SIM_MACHINES_MAX];    /* a leader has answered its drain */
        char from[MIRROR_UNITS_MAX]; /* first digit of the machine that it moves from; or 0 */
        unsigned left
                [MIRROR_UNITS_MAX]; /* bits of the machines that this rebalance has moved it from */
        unsigned n_moves;
} StoryOrders;

/* Give memory to machines and units; now and then, give or withdraw an order. */
void story_orders_begin(Story *story);
void story_orders_come(Story *story);

/* Do drains and memory let the unit be on the machine? */
bool story_orders_allow(const Story *story, const StoryUnit *unit, size_t machine);

/* When did an order last give cause to take the unit from the machine? 0 = never. */
uint64_t story_orders_cause_us(const Story *story, const StoryUnit *unit, size_t machine);

/* The checks of a commit, before the mirror has it; and of each look. */
void story_orders_check_commit(Story *story, const MirrorKey *key, const StoreKv *kv,
                               bool is_deletion);
void story_orders_look(Story *story);

/* Trouble is over: every order must come to its end, with nothing left on a drained machine unnamed. */
void story_orders_settle(Story *story);

/* Undrain all, and rebalance hour after hour: it must end, with an even cluster. */
void story_orders_in_calm(Story *story);
