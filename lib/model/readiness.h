/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides whether a unit that WaitFor= names is ready, and makes the texts for StateRecord.waits of the
 * waiting unit. Pure. */

#include "lib/model/record/record.h"

enum {
        WAIT_FOR_LIMIT_S = 120, /* a wait's time limit; the first start of a version has none */
        WAIT_FOR_TEXT_BYTES = 400,
};

/* How close a unit is to being ready. Of several copies or instances, the highest value applies. */
typedef enum Readiness {
        READINESS_UNKNOWN, /* its records have not been read yet */

        /* These will not become ready until someone intervenes: */
        READINESS_MISSING,
        READINESS_NO_INSTANCE, /* a template without a started instance */
        READINESS_STOPPED,
        READINESS_FAILED,
        READINESS_BLOCKED, /* it waits, without a time limit, for a unit in such a state */

        /* These may become ready by themselves: */
        READINESS_ENDED,
        READINESS_ABSENT, /* no machine reports it */
        READINESS_UNHEALTHY,
        READINESS_UNCONFIRMED, /* its state may be from before a power cut */
        READINESS_WAITING,
        READINESS_DELAYED, /* it waits for another unit, with a time limit */
        READINESS_STARTING,
        READINESS_UNFINISHED, /* a job that has not finished */
        READINESS_READY,
} Readiness;

/* Judge the state that a machine reports for a unit. A job with a record under job/ becomes ready by
 * that record alone, never by its state. */
Readiness readiness_of_copy(const UnitRecord *unit, bool is_job, bool is_global,
                            const char *machine, const StateRecord *state);

/* How a unit waits. */
typedef enum WaitForStage {
        WAIT_FOR_UNLIMITED,
        WAIT_FOR_LIMITED,
        WAIT_FOR_EXPIRED, /* the time limit has passed, and it has started anyway */
} WaitForStage;

/* Write the text for StateRecord.waits of a unit that waits for `awaited`. Returns its cause. */
WaitCause wait_for_format(WaitForStage stage, const char *awaited, Readiness readiness,
                          char ret_text[WAIT_FOR_TEXT_BYTES]);

/* Write the text of a unit whose start would end the run of the unit `run`, and so waits for that.
 * With `is_along` the cause is a restart that reaches the run, and otherwise Conflicts=. */
void wait_for_format_conflict(const char *run, bool is_along, char ret_text[WAIT_FOR_TEXT_BYTES]);
