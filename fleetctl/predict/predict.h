/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Predicts where placement will fail, by running the engine's own placement on what the API lists.
 * Pure. The lists lack three things, so these are not foreseen: that a machine refuses a unit, where
 * the data of a unit without a machine is, and that a fact was removed from a machine's metadata. */

#include "lib/model/entity/entity.h"

/* A unit that is created, changed, started or pruned, or that has no machine yet. */
typedef struct Prediction {
        const char *name;         /* in, borrowed */
        const UnitFile *file;     /* in, borrowed: its content afterwards; NULL = it is pruned */
        JobState desired;         /* in */
        bool starts_first;        /* in: as in Change */
        const char *why_in_place; /* out, static: why it cannot start first; or NULL */
        /* out, owned: why it would fit on no machine, even after pruning, in the engine's words;
         * NULL = it fits, needs no machine, or that depends on facts that the server does not list */
        char *why;
        /* out: pruned units that must go before it fits, and their pruned companions; empty if it
         * fits beside them, or if `why` is set. None of them can be left out. Units that MachineOf
         * ties together and that need a machine together have the same list; other units share a
         * predecessor only if no other pruned unit makes room. */
        StrList predecessors;
} Prediction;

/* Free the outputs and zero them. */
void prediction_done(Prediction *prediction);

/* Fill in the items, whose outputs must be zeroed; all other units keep their content and desired
 * state. `units` is the list of the whole cluster; `states` shows where global units are; `machines`
 * is LIST_MACHINES_AND_FACTS, best with machines_add_missing(). Without machines, nothing is
 * predicted. Returns 0, or -EEXIST if two items have one name; then all outputs are empty. */
int predict_placement(const Page *units, const Page *states, const Page *machines,
                      Prediction *items, size_t n_items);
