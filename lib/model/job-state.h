/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleet's three unit states (section 1 of tests/compatibility.md). They describe what a user wants
 * for a unit, and what its machine has achieved. */

#include <errno.h>
#include <stdint.h>

/* In the order in which a unit reaches them. */
typedef enum JobState : int8_t {
        JOB_STATE_INACTIVE, /* known to fleet, on no machine */
        JOB_STATE_LOADED,   /* on a machine, loaded into systemd, not started */
        JOB_STATE_LAUNCHED, /* was started */
        _JOB_STATE_MAX,
        _JOB_STATE_INVALID = -EINVAL,
} JobState;

/* Returns "inactive", "loaded" or "launched". */
const char *job_state_to_string(JobState state);

/* Returns the state of that name, or _JOB_STATE_INVALID. */
JobState job_state_from_string(const char *string);
