/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories in which machines keep their schedules on disk, and boot without the store. Only story.h
 * includes this. */

#include "tests/sim/cluster.h"

typedef struct Story Story;

/* The seeds of such stories begin here, and those with timers end. */
#define STORY_BOOT_FROM UINT64_C(10000000000000)

enum { STORY_JOBS = 3, STORY_JOB_VERSIONS = 128 };

/* A job that is not global. Each request has a version, which is the number of its program. */
typedef struct StoryJob {
        unsigned version;                         /* the last one that was submitted */
        uint64_t generations[STORY_JOB_VERSIONS]; /* of each request */
        bool is_recorded[STORY_JOB_VERSIONS];     /* the store has said that it has succeeded */
        uint64_t claims[SIM_MACHINES_MAX]; /* the generation that the machine may begin once */
} StoryJob;

/* What has happened on the machines. */
typedef struct StoryBoot {
        bool is_alone[SIM_MACHINES_MAX];          /* it has not reached the store since its boot */
        unsigned n_global_runs[SIM_MACHINES_MAX]; /* of the global job, since that boot */
        FakeProgram programs[STORY_JOB_VERSIONS];
        StoryJob jobs[STORY_JOBS];
} StoryBoot;

/* Is it such a story? */
bool story_has_boots(const Story *story);

/* story-boot.c: give the machines disks; now and then, bring trouble to them, or cut the power. */
void story_boot_begin(Story *story);
void story_boot_comes(Story *story);

/* Machine `i` has just got its power back: it may boot without the store. */
void story_boot_follows(Story *story, size_t i);

/* Cut the power of some or all machines a few times, and boot them without the store. */
void story_boot_in_calm(Story *story);

/* story-past.c: boot all machines alone, and restore an older store with a higher epoch. */
void story_restore_after_boot(Story *story);

/* story-jobs.c, the units that must wait for the store: submit them; ask for another run of a job. */
void story_jobs_begin(Story *story);
void story_jobs_ask(Story *story);

/* Start the one again that requires an Exclusive unit: it stays down once that has lost its lease. */
void story_jobs_start_dependent(Story *story);

/* How many of them are scheduled to the machine. */
size_t story_jobs_count_rows(const Story *story, size_t machine);

/* A record is written. */
void story_jobs_note_commit(Story *story, const StoreKv *kv);

/* In calm weather: check that each job has succeeded, and that the others of them run once. */
void story_jobs_check_end(Story *story);
