/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides whether one copy of a unit is healthy. Waits, rollouts, moves, reboots, doctor, top and the
 * metrics all ask here. Pure. */

#include "lib/model/record/record.h"

enum {
        HEALTH_OVERDUE_MS = 5000
}; /* a copy has failed if it stays provisional this much longer than its healthy period */

/* The reason given for such a failure. */
extern const char health_why_silent[];

/* The `waits` of a state with `is_differing`. Early builds of 2.1.0 have only this text, which
 * therefore must not change. */
extern const char health_why_differs[];

/* The `waits` of a unit that is not loaded because its assignment is unconfirmed. */
extern const char health_why_data_in_doubt[];

/* Is this reason, which may be NULL, that text? For decoders; all other code asks `is_differing`. */
bool health_reason_is_differs(const char *reason);

/* What the copy is meant to do. */
typedef enum Expectation {
        EXPECT_NOTHING, /* it is only loaded, and may run or not */
        EXPECT_FINISH,  /* a job, or the service of a timer: it ends when its work is done */
        EXPECT_START,   /* it was started; a clean end or a restart by systemd is worth a note */
        EXPECT_STABLE,  /* it is watched: it may end cleanly, but must not need a restart */
        EXPECT_RUNNING, /* it is watched, and replaces a copy that ran: it must not end at all */
} Expectation;

/* What it does. */
typedef enum Health {
        HEALTH_IDLE,     /* it does not run, and need not */
        HEALTH_WAITING,  /* its machine waits for something before it acts */
        HEALTH_STARTING, /* includes a job that is running */
        HEALTH_STOPPING,
        HEALTH_PROVISIONAL, /* it is up; its machine has yet to confirm that it stays so */
        HEALTH_UP,
        HEALTH_RECOVERED,  /* it is up, but systemd had to restart it; never if it is watched */
        HEALTH_FINISHED,   /* its work is done, or a condition skipped it */
        HEALTH_ENDED,      /* a service has ended cleanly, or a condition skipped it */
        HEALTH_RESTARTING, /* it has ended, and systemd will restart it; never if it is watched */
        HEALTH_FAILED,
} Health;

/* The health, and its reason for people. */
typedef struct HealthVerdict {
        Health health;
        const char *why; /* static, or borrowed from the state; never NULL for HEALTH_FAILED */
} HealthVerdict;

/* Classify a state. Only `active`, `sub`, `waits`, `why`, `fell` and `is_provisional` count, and each
 * string may be NULL. The caller checks that the state answers the request in question. */
HealthVerdict health_judge(const StateRecord *state, Expectation expectation);

/* Does the copy run and do its work at this moment? */
static inline bool health_is_up(Health health) {
        return health == HEALTH_PROVISIONAL || health == HEALTH_UP || health == HEALTH_RECOVERED;
}

/* Has the copy failed, whether or not systemd tries again? */
static inline bool health_is_failing(Health health) {
        return health == HEALTH_RESTARTING || health == HEALTH_FAILED;
}
