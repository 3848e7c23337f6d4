/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides where units run: pure, deterministic functions over the view (section 6 of
 * tests/compatibility.md). */

#include "engine/schedule/candidates.h"
#include "engine/schedule/group.h"
#include "engine/view/cluster.h"
#include "lib/base/buf.h"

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

/* reasons.c: explains to people why a unit is on no machine. */

enum { REASON_BYTES_MAX = 2048 }; /* longest reason */

/* Append the reason: up to eight machines by name, closest match first, then how many more there
 * are and what they lack. The text depends only on what is present and wanted, so the same situation
 * gives the same text. `lost` is the absent machine that keeps the unit's assignment, or NULL. `out`
 * must be empty and have room for REASON_BYTES_MAX. Returns 0 or -ENOMEM. */
int reason_write(Candidates *candidates, const ClusterUnit *unit, const ClusterMachine *lost,
                 Buf *out);

/* The same for a group on a present machine that fits on no other. */
int reason_write_staying(Candidates *candidates, const Group *group, Buf *out);
