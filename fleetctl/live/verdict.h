/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The health of units and machines, as a word and a reason. Pure. */

#include "fleetctl/live/picture.h"
#include "lib/model/health.h"

/* Worst first. */
typedef enum HealthGroup {
        GROUP_FAILING,
        GROUP_UNSETTLED, /* starting, restarted unexpectedly, or ended by itself */
        GROUP_ACTIVE,
        GROUP_INACTIVE,
        _GROUP_MAX,
} HealthGroup;

/* "failing", "unsettled", "active" or "inactive". Static. */
const char *health_group_to_string(HealthGroup health);

/* Strings are static, or borrowed from the arguments. */
typedef struct Verdict {
        HealthGroup health;
        const char *word;
        const char *why; /* or NULL */
} Verdict;

/* Of a unit on a machine, by its EVENT_STATE: its health, and the words for it. */
HealthVerdict verdict_health(const Picture *picture, const Event *state);
Verdict verdict_of_state(const Picture *picture, const Event *state);

/* Of a unit without a state, by its EVENT_REQUESTED. */
Verdict verdict_of_request(const Picture *picture, const Event *request);

/* Of one of PICTURE_MACHINES. */
Verdict verdict_of_machine(const Picture *picture, const Event *machine);
