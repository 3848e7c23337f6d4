/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Predicts which units will fit on no machine, by running the engine's own placement on the API's
 * lists. Pure. It cannot foresee what the lists omit: that a machine refuses a unit, and that
 * a fact was removed from a machine's metadata. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/data/data.h"

/* A unit that is created, changed, started or pruned, or that has no machine yet. */
typedef struct Prediction {
        const char *name;         /* in, borrowed */
        const UnitFile *file;     /* in, borrowed: the new content; NULL = the unit is pruned */
        JobState desired;         /* in */
        bool starts_first;        /* in: the new copy should start before the old one stops */
        const char *why_in_place; /* out, static: why `starts_first` is impossible, or NULL */
        /* out, owned: the engine's reason why the unit fits on no machine, even after pruning. NULL if
         * it fits, needs no machine, or depends on facts that the server does not list. */
        char *why;
        /* out: a minimal set of pruned units that must be removed before this unit fits, and their
         * pruned companions. Empty if the unit fits beside them, or if `why` is set. Units that
         * MachineOf= places together have the same list; other units share a predecessor only if no
         * other pruned unit makes room. */
        StrList predecessors;
        StrList data_of;  /* in, borrowed: as in UnitRecord */
        const char *home; /* in, borrowed: as in UnitRecord */
} Prediction;

/* Free the outputs and zero them. */
void prediction_done(Prediction *prediction);

/* Fill in the items, whose outputs must be zeroed; all other units keep their content and desired
 * state. `units` is the list of the whole cluster; `states` shows where global units are; `machines`
 * is LIST_MACHINES_AND_FACTS, best with machines_add_missing(). Without machines, nothing is
 * predicted. Returns 0, or -EEXIST if two items have one name; then all outputs are empty.
 * `data` has the records of data, or is NULL. */
[[nodiscard]] int predict_placement(const Page *units, const Page *states, const Page *machines,
                                    const DataList *data, Prediction *items, size_t n_items);
