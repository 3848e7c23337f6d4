/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Pure functions that decide whether lost machines have failed individually, or because something that
 * they share has failed (docs/internals/design-notes.md). Times are env_now_us(). */

#include <stddef.h>
#include <stdint.h>

enum {
        EVICT_PERCENT_LEAST = 2, /* a percentage yields at least this many machines */
};

/* How many machines may vanish at once (eviction_limit). */
typedef struct EvictRule {
        unsigned percent; /* of all machines, 1 to 100; 0 = use `count` */
        unsigned count;   /* number of machines; used if `percent` is 0 */
} EvictRule;

/* What the decision depends on. */
typedef struct EvictCase {
        EvictRule rule;
        uint64_t window_us; /* machines that vanish within this time vanish at once; > 0 */
        uint64_t *vanished; /* when each missing machine vanished, one entry each;
                               evict_retains() sorts them */
        size_t n_vanished;  /* missing machines */
        size_t n_waiting;   /* missing machines that no operator has given up */
        size_t n_present;   /* present machines */
        bool is_retaining;  /* the previous decision */
} EvictCase;

/* How many of `n_machines` may vanish at once. A percentage is rounded to whole machines, halves
 * up, and yields at least EVICT_PERCENT_LEAST; a count is taken as it is. */
size_t evict_limit(EvictRule rule, size_t n_machines);

/* Should all missing machines be retained? That begins as soon as more machines than the limit have
 * vanished within one window, i.e. in (t - window, t] for some time t. It ends when fewer machines
 * than the limit (but at least one) are missing, or when every missing machine was given up. The
 * limit is computed from all machines, present and missing. */
bool evict_retains(EvictCase *c);

/* Has a machine that vanished at `vanished_us`, and is not retained, been missing for so long that it
 * no longer counts towards the limit? */
bool evict_forgets(uint64_t vanished_us, uint64_t now_us, uint64_t window_us);
