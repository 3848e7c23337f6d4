/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides whether one copy of a unit is healthy. Waits, rollouts, moves, reboots, doctor, top and the
 * metrics all ask here. Pure. */

#include "lib/model/record/record.h"

enum {
        HEALTH_OVERDUE_MS = 5000
}; /* a copy has failed if it is still provisional this long after its healthy period */

/* The reason given when a copy exceeds HEALTH_OVERDUE_MS. */
extern const char health_why_silent[];

/* The text in StateRecord.waits when `is_differing` is set. It must not change: stored events of 2.1.0
 * mark such a unit only by this text. */
extern const char health_why_differs[];

/* The text in StateRecord.waits while a unit is not loaded due to ScheduleRecord.is_unconfirmed. */
extern const char health_why_data_in_doubt[];

/* Does `reason`, which may be NULL, equal health_why_differs? Only decoders call this; all other code
 * reads `is_differing`. */
bool health_reason_is_differs(const char *reason);

/* What the copy is meant to do. */
typedef enum Expectation {
        EXPECT_NOTHING, /* it is only loaded, and may or may not run */
        EXPECT_FINISH,  /* a job, or the service of a timer: it ends when its work is done */
        EXPECT_START,   /* it was started; a clean end or a restart is noted, but is no failure */
        EXPECT_STABLE,  /* in its healthy period: it may end cleanly, but must not need a restart */
        EXPECT_RUNNING, /* in its healthy period, replacing a running copy: it must not end */
        /* The same for a socket's service: it may end cleanly, but no condition may skip it. */
        EXPECT_ACTIVATION,
        _EXPECT_MAX,
} Expectation;

/* What the copy actually does. "Watched" means an expectation of the healthy period. */
typedef enum Health {
        HEALTH_IDLE,     /* it does not run, and need not */
        HEALTH_WAITING,  /* its machine waits for something before it acts */
        HEALTH_STARTING, /* includes a job that is running, and a service that does not serve yet */
        HEALTH_STOPPING,
        HEALTH_PROVISIONAL, /* it is up, but its healthy period has not ended yet */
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

/* Classify a state by its `active`, `sub`, `waits`, `why`, `fell`, `is_provisional`, `is_unready`,
 * `is_stopped` and `facts`; each string may be NULL. The caller checks the state's generation. */
HealthVerdict health_judge(const StateRecord *state, Expectation expectation);

/* Is systemd starting the copy although its request has failed, as in a later run of a job? Reads the
 * state's `why`, `active` and `sub`. */
bool health_is_starting_after_failure(const StateRecord *state);

/* What health_left_ms() returns for a copy that is not up. */
constexpr uint64_t HEALTH_NOT_UP = UINT64_MAX;

/* How much longer must a copy that has been up for `up_ms` stay up before it has lasted? That takes its
 * healthy period. After a crash it must also outlast that run, if that took under a minute: a copy in a
 * crash loop is up, too, most of the time. Reads the state as health_judge() does. */
uint64_t health_left_ms(const StateRecord *state, uint32_t healthy_ms, uint64_t up_ms);

/* Does the copy run and do its work at this moment? */
static inline bool health_is_up(Health health) {
        return health == HEALTH_PROVISIONAL || health == HEALTH_UP || health == HEALTH_RECOVERED;
}

/* Has the copy failed, whether or not systemd tries again? */
static inline bool health_is_failing(Health health) {
        return health == HEALTH_RESTARTING || health == HEALTH_FAILED;
}
