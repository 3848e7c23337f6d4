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
        PLACEMENT_PASSES_MAX = 64,    /* a chain of MachineOf moves by one link per pass */
        PLACEMENT_WORK_MAX = 1 << 19, /* assignments examined in each step of a pass: some 50 ms */
};

/* Plan every dirty unit. A unit keeps its machine while it fits there. Otherwise it goes to the first
 * machine that it fits on, in the order of engine/schedule/ranking.h. Units are taken by name, peers
 * before the units that follow them. For a unit that finds no room, others that are not in the store
 * yet may move (engine/schedule/layout.c). Global units get an assignment on every machine that they
 * fit on. Changes the wanted assignments and placements accordingly. Returns 0 or -ENOMEM. Some units
 * may still be dirty afterwards: call again, at once after 0. */
[[nodiscard]] int placement_plan(Cluster *cluster);

/* reasons.c: explains to people why a unit is on no machine. */

enum { REASON_BYTES_MAX = 2048 }; /* longest reason */

/* Append the reason: up to eight machines by name, closest match first, then how many more there
 * are and what they lack. The text depends only on what is present and wanted, so the same situation
 * gives the same text. `lost` is the absent machine that keeps the unit's assignment, or NULL. `out`
 * must be empty and have room for REASON_BYTES_MAX. Returns 0 or -ENOMEM. */
[[nodiscard]] int reason_write(Candidates *candidates, const ClusterUnit *unit,
                               const ClusterMachine *lost, Buf *out);

/* As reason_write(), but explains why a group on a present machine fits on no other machine. */
[[nodiscard]] int reason_write_staying(Candidates *candidates, const Group *group, Buf *out);

/* layout.c: finds room for a unit that found none, by moving others that do not run yet. */

enum {
        LAYOUT_STEPS_MAX = 30000,        /* pairs of unit and machine that one search examines */
        LAYOUT_ROUND_STEPS_MAX = 300000, /* such pairs for all searches of a round together */
};

/* A unit, and the machine to put it on. */
typedef struct LayoutMove {
        ClusterUnit *unit;
        ClusterMachine *machine;
} LayoutMove;

/* Find machines for the unit, for the units that must be with it, and for those that must make
 * room. Only units whose assignment is not in the store yet are moved. `io_steps` is how many steps the
 * round has left. `ret_moves` is an array of `ret_n_moves`, which the caller frees in any case.
 * `ret_n_moves` is 0 if there is no way, or none was found in the steps left. Deterministic.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int layout_find(Candidates *candidates, ClusterUnit *unit, size_t *io_steps,
                              LayoutMove **ret_moves, size_t *ret_n_moves);
