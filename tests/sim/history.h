/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The history in a rig's store, as a reader finds it. */

#include "lib/model/entity/event.h"
#include "tests/sim/rig.h"

/* All of it. */
typedef struct SimHistory {
        Event *entries; /* owned array, by time */
        size_t n_entries;
        size_t n_batches;
        size_t n_bytes; /* of keys and values */
        HistoryHeadRecord head;
} SimHistory;

/* Read it, and check that each index describes its batch. */
SimHistory sim_history_read(Rig *rig);

/* Free it. */
void sim_history_done(SimHistory *history);

/* Count the entries of this kind; with `unit`, those of that unit. */
size_t sim_history_count(const SimHistory *history, EventKind kind, const char *unit);

/* The last of them. Fails the test if there is none. */
const Event *sim_history_last(const SimHistory *history, EventKind kind, const char *unit);
