/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells the restart of a service that is being handed over (handover.c) from its end. systemd reports
 * it as down for a moment in each restart, whether by Restart=, for its health check or by hand. */

#include "agent/core/feature.h"

/* What the copy on this machine does. */
typedef enum OldCopyState {
        OLD_COPY_DOWN, /* or it is starting, and not worth keeping for that */
        OLD_COPY_UP,
        OLD_COPY_RESTARTING,
        OLD_COPY_ENDING, /* it is down without a job, but a restart may still follow */
} OldCopyState;

/* Zero it, and set the booleans. */
typedef struct OldCopy {
        OldCopyState state;
        uint64_t since_us; /* of `state` */
        bool is_service;   /* and not a oneshot */
        bool is_needed;    /* its successor is an untried version, or has failed with no way back */
} OldCopy;

/* Take note of the unit's state. May delay the next decision on the unit by a second. */
void old_copy_update(OldCopy *copy, AgentUnit *unit);

/* As agent_progress(), but a copy counts as up during a restart. */
unsigned old_copy_progress(const OldCopy *copy, const AgentUnit *unit);
