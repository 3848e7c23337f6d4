/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides when a leader may start planning after a slow list.
 *
 * A list shows the store as of its first page; later changes arrive by the watch a moment later. A
 * leader that planned at once would take units from machines that have come back meanwhile. So it reads
 * the newest revision of any machine's record, and waits until the watch has reached it. If that takes
 * as long as the list did, or CATCH_UP_MAX_US, it plans anyway. */

#include "engine/term.h"

/* A list of at most this age needs no catching up. */
constexpr uint64_t CATCH_UP_FRESH_US = US_PER_S;
constexpr uint64_t CATCH_UP_MAX_US = 5 * US_PER_S;

typedef struct CatchUp CatchUp;

/* Embed it; call catch_up_init() once. */
struct CatchUp {
        const Term *term;                /* borrowed */
        void (*done)(CatchUp *catch_up); /* called when the leader may plan */
        RegistryRead read;
        LoopTimer timer; /* set while the leader waits for the watch */
        int64_t seen;    /* revision up to which the view knows the machines */
        int64_t awaited; /* revision that `seen` must reach; INT64_MAX while unknown */
};

/* Set up. It borrows `term`. */
void catch_up_init(CatchUp *catch_up, const Term *term, void (*done)(CatchUp *catch_up));

/* The list as of `revision` is complete, and `age_us` old. Calls `done`: at once for a fresh list, else
 * from the loop. */
void catch_up_begin(CatchUp *catch_up, int64_t revision, uint64_t age_us);

/* The watch has reported a record. */
void catch_up_on_record(CatchUp *catch_up, const Record *record);

/* Stop waiting, without calling `done`. */
void catch_up_stop(CatchUp *catch_up);
