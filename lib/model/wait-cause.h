/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a unit waits for on its machine. Code decides by this; the text beside it is for people. */

/* The causes. A machine names only those that somebody must tell from the others. */
typedef enum WaitCause {
        WAIT_CAUSE_NONE,
        WAIT_CAUSE_OTHER,
        WAIT_CAUSE_RESOURCE,  /* its request has failed for lack of something, and is retried */
        WAIT_CAUSE_SUCCESSOR, /* it has no assignment there any more, and runs on for now */

        /* Other units: */
        WAIT_CAUSE_UNITS,    /* those of WaitFor=, without a time limit */
        WAIT_CAUSE_BLOCKED,  /* likewise, and one is not ready until somebody intervenes */
        WAIT_CAUSE_LIMITED,  /* those of WaitFor=, with a time limit */
        WAIT_CAUSE_CONFLICT, /* the end of a run that its start would stop */
        WAIT_CAUSE_EXPIRED,  /* the time limit has passed, and it has started anyway */
        _WAIT_CAUSE_MAX,
} WaitCause;

/* Is the cause one of the other units, also if that wait has expired? */
static inline bool wait_cause_is_of_units(WaitCause cause) {
        return cause >= WAIT_CAUSE_UNITS;
}

/* Does the unit still wait for other units? */
static inline bool wait_cause_awaits_units(WaitCause cause) {
        return wait_cause_is_of_units(cause) && cause != WAIT_CAUSE_EXPIRED;
}
