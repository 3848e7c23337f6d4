/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads from the history when a unit was on this machine, for GET journal?previous=true. */

#include "api/api-private.h"
#include "lib/model/record/history.h"
#include "lib/model/stays.h"

/* The beginning of such a call. Zeroed except for the call. */
typedef struct PreviousCall {
        ApiCall call;
        const char *unit; /* borrowed */
        ApiStep then;
        int64_t revision;
        uint64_t first_ms; /* the history begins here */
        uint32_t *batches; /* owned: the numbers of those that may name the unit */
        size_t n_batches;
        char number[HISTORY_NUMBER_BYTES]; /* of the read that is being started */
        Stays stays;
} PreviousCall;

/* Free the members, except the call. */
void previous_done(PreviousCall *previous);

/* A step: fill in `stays`, then run `then`. It may be repeated. */
void previous_read(PreviousCall *previous, const char *unit, ApiStep then);
