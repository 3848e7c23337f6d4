/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How units and machines fare, in a word and a reason. Pure. */

#include "fleetctl/live/picture.h"

/* Worst first. */
typedef enum Health {
        HEALTH_FAILING,
        HEALTH_UNSETTLED, /* on its way, up again after a fall, or ended unasked */
        HEALTH_ACTIVE,
        HEALTH_INACTIVE,
        _HEALTH_MAX,
} Health;

/* "failing", "unsettled", "active" or "inactive". Static. */
const char *health_to_string(Health health);

/* Strings are static, or borrowed from the arguments. */
typedef struct Verdict {
        Health health;
        const char *word;
        const char *why; /* or NULL */
} Verdict;

/* Of a unit on a machine, by its EVENT_STATE. */
Verdict verdict_of_state(const Picture *picture, const Event *state);

/* Of a unit without a state, by its EVENT_REQUESTED. */
Verdict verdict_of_request(const Picture *picture, const Event *request);

/* Of one of PICTURE_MACHINES. */
Verdict verdict_of_machine(const Picture *picture, const Event *machine);
