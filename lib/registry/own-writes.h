/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Distinguishes a writer's own changes from those of others by the revisions of its commits, for a
 * writer that watches records which only it should write. Pure. */

#include <stddef.h>
#include <stdint.h>

enum { OWN_WRITES_MAX = 64 /* most commits that a watch may still have to report */ };

/* The latest commits. Zeroed is empty. */
typedef struct OwnWrites {
        int64_t revisions[OWN_WRITES_MAX]; /* ring of our commits' revisions */
        size_t n_written;                  /* number of commits so far */
        /* The revision of a change that was reported while a commit was pending, and so may be that
         * commit itself; 0 = none. */
        int64_t unclear;
} OwnWrites;

/* A watch has reported a change at `revision`. `is_writing` is whether one of our commits is
 * pending. Returns whether the change is certainly someone else's. */
bool own_writes_noticed(OwnWrites *own, int64_t revision, bool is_writing);

/* One of our commits has ended, at `revision`; 0 = it failed, or the revision is unknown. Returns
 * whether a change reported meanwhile is now certainly someone else's. */
bool own_writes_ended(OwnWrites *own, int64_t revision);
