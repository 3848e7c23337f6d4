/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One pass makes the kernel match the plan, and writes the report. Only its files outlast it. */

#include "machine/network.h"

/* The outcome of a survey, as a TunnelRecord. It arrives after the pass that has begun the survey. */
#define PASS_SURVEY_NAME "survey"

/* What a pass cannot see for itself. */
enum {
        PASS_FIRST = 1 << 0,          /* it must not trust what earlier passes have noted */
        PASS_TABLES_DAMAGED = 1 << 1, /* somebody else has deleted from fleet's nftables */
};

/* How it has ended. The values are exit codes. */
typedef enum PassOutcome {
        PASS_DONE,
        PASS_FAILED, /* try again later */
        PASS_OFF,    /* nothing is left of the network */
} PassOutcome;

/* Make a pass. */
PassOutcome net_pass(unsigned flags);

/* Take the network off this machine, whatever the plan says. Returns 0, or a negative errno with a
 * message. */
[[nodiscard]] int net_take_down(Diag *diag);
