/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds room for a unit that found none, by moving others that do not run yet. */

#include "engine/schedule/candidates.h"

enum {
        LAYOUT_STEPS_MAX = 30000,        /* pairs of unit and machine that one search examines */
        LAYOUT_ROUND_STEPS_MAX = 300000, /* the same for all searches of a round */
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
int layout_find(Candidates *candidates, ClusterUnit *unit, size_t *io_steps, LayoutMove **ret_moves,
                size_t *ret_n_moves);
