/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides when a due unit starts (due.c). Pure. */

#include "lib/model/due.h"

/* How far a unit is, for these decisions. */
typedef enum DueCopy {
        DUE_COPY_IDLE,    /* it is down, and nothing speaks against its start */
        DUE_COPY_STOPPED, /* somebody has stopped it */
        DUE_COPY_FAILED,
        DUE_COPY_GONE, /* it is down, and has no assignment here */
        DUE_COPY_BUSY, /* fleet or systemd is about to start it, or is stopping it */
        DUE_COPY_UP,   /* it is starting or running, and has yet to pass */
        DUE_COPY_PASSED,
} DueCopy;

/* What another unit is to the due one. */
typedef enum DueTie {
        DUE_TIE_NEEDED,   /* the due one needs it */
        DUE_TIE_PULLED,   /* likewise, but it is only loaded: nobody else tries it again */
        DUE_TIE_CONFLICT, /* it has stopped the due one, which does not need it */
} DueTie;

/* Returns why the due unit waits for this other one, or DUE_NONE. Of several, the lowest counts.
 * `is_retry` says that the due unit has failed since it was taken down. */
DueState due_obstacle(DueTie tie, DueCopy other, bool is_retry);

/* The input of a decision. */
typedef struct DueSituation {
        DueCopy copy;
        DueState obstacle;   /* from due_obstacle(), or DUE_UPDATE */
        DueState conflict;   /* DUE_RUN or DUE_CONFLICT, if its start is known to stop something */
        unsigned n_failures; /* the agent's first start counts as one */
        bool is_pausing;     /* due_pause_us() has not passed since the last */
} DueSituation;

/* Its result. With a conflict the start is planned, too: conflicts.c defers it, and keeps asking. */
typedef struct DuePlan {
        DueState state;
        bool starts;
} DuePlan;

/* Decide. DUE_NONE ends the mark. */
DuePlan due_plan(const DueSituation *situation);

/* The pause after this many failures; 0 for none. */
uint64_t due_pause_us(unsigned n_failures);
