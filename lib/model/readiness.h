/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Whether a unit that WaitFor= names is ready, and the texts that say so in the `waits` of the unit
 * that waits. Clients get these as `why`, and recognise them by the functions here. Pure. */

#include "lib/model/record/record.h"

enum {
        WAIT_FOR_LIMIT_S = 120, /* of a wait that is not for the first start of a version */
        WAIT_FOR_TEXT_BYTES = 400,
};

/* How far a unit has come. Of several copies or instances, the highest counts. */
typedef enum Readiness {
        READINESS_UNKNOWN, /* its records have not been read yet */

        /* Until somebody acts, it will not be ready. */
        READINESS_MISSING,
        READINESS_NO_INSTANCE, /* a template */
        READINESS_STOPPED,
        READINESS_FAILED,
        READINESS_BLOCKED, /* it waits, without limit, for one of the above */

        /* It may become ready by itself. */
        READINESS_ENDED,
        READINESS_ABSENT, /* no machine reports it */
        READINESS_UNHEALTHY,
        READINESS_UNCONFIRMED, /* its state may be from before a power cut */
        READINESS_WAITING,
        READINESS_DELAYED, /* it waits, with a limit */
        READINESS_STARTING,
        READINESS_UNFINISHED, /* a job */
        READINESS_READY,
} Readiness;

/* Judge the state that a machine reports of a unit. A job of which the store has a record of runs is
 * ready by that record alone, never by its state. */
Readiness readiness_of_copy(const UnitRecord *unit, bool is_job, bool is_global,
                            const char *machine, const StateRecord *state);

/* How a unit waits. */
typedef enum WaitForStage {
        WAIT_FOR_UNLIMITED,
        WAIT_FOR_LIMITED,
        WAIT_FOR_EXPIRED, /* it has started anyway */
} WaitForStage;

/* Write the `waits` of a unit that waits for `awaited`. */
void wait_for_format(WaitForStage stage, const char *awaited, Readiness readiness,
                     char ret_text[WAIT_FOR_TEXT_BYTES]);

/* These take a reason, or NULL. Is it one of those texts? */
bool wait_for_is_reason(const char *reason);

/* Is it that of this stage? */
bool wait_for_is_at(const char *reason, WaitForStage stage);

/* Does it say that the unit will wait until somebody acts? */
bool wait_for_is_blocked(const char *reason);
