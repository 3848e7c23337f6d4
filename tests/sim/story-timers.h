/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories with persistent timers besides the other units. Only story.h includes this. */

#include "tests/sim/cluster.h"

typedef struct Story Story;

/* The seeds of such stories begin here, so that every older seed still tells the same story. */
#define STORY_TIMERS_FROM UINT64_C(9000000000000)

enum { STORY_TIMERS = 2, STORY_RUNS_KEPT = 256 };

/* The runs of a timer's service. Times are those of the wall clock. */
typedef struct StoryTimer {
        uint64_t begun_us[SIM_MACHINES_MAX]; /* of the last run there */
        uint64_t ended_us[STORY_RUNS_KEPT];  /* ring: when the runs began that have ended */
        size_t n_ended;
        size_t n_overtaken; /* runs of this round that ended while their stop was on its way */
        uint64_t last_end_us;
        uint64_t first_us; /* what its record said at first */
} StoryTimer;

/* Is it such a story? */
bool story_has_timers(const Story *story);

/* Submit the timers and their services. */
void story_timers_begin(Story *story);

/* How many of these units are scheduled to the machine. */
size_t story_timers_count_rows(const Story *story, size_t machine);

/* A record is written. That of a timer may name only a run that has ended. */
void story_timers_check_commit(Story *story, const StoreKv *kv);

/* Trouble a timer's machine again and again while the others are well. Each time that it is due,
 * exactly one run must end. */
void story_timers_in_calm(Story *story);
