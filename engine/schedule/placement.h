/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides where units run: pure, deterministic functions over the view (section 6 of
 * tests/compatibility.md). */

#include "engine/view/cluster.h"

/* Limits of one round; the rest waits for the next. */
enum {
        PLACEMENT_PASSES_MAX = 64,    /* passes; a chain of MachineOf moves one link per pass */
        PLACEMENT_WORK_MAX = 1 << 19, /* assignments examined in each step of a pass: some 50 ms */
};

/* Plan every dirty unit. A unit keeps its machine while it fits there. Otherwise it goes to the first
 * machine that it fits on, in the order of engine/schedule/ranking.h. Units are taken by name, peers
 * before the units that follow them. For a unit that finds no room, others that are not in the store
 * yet may move (engine/schedule/layout.h). Global units get an assignment on every machine that they
 * fit on. Changes the wanted assignments and placements accordingly. Returns 0 or -ENOMEM. Some units
 * may still be dirty afterwards: call again, at once after 0. */
int placement_plan(Cluster *cluster);
