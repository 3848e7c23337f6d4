/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What the daemon does between a termination signal and daemon_close(). */

#include "agent/moves/takeover.h"
#include "lib/loop/loop.h"

/* The stages of a shutdown; see leave.c. */
typedef enum LeaveStage {
        LEAVE_NOT,
        LEAVE_ASKS,
        LEAVE_JOINS,
        LEAVE_HANDS_OVER,
        LEAVE_STOPS,
        LEAVE_SERVES,
        LEAVE_DONE,
} LeaveStage;

/* The progress of a shutdown. */
typedef struct DaemonLeave {
        LeaveStage stage;
        bool is_shutdown;   /* the whole machine is going down */
        uint64_t until_us;  /* the deadline of this stage */
        uint64_t member_us; /* when this machine was last seen to be a member */
        LoopTimer beat;     /* set from the signal until the daemon closes */
        Takeover *takeover; /* owned; NULL unless the store is served here */
} DaemonLeave;

/* Handler of SIGTERM and SIGINT: shut down, and leave the cluster first if the service is being
 * stopped. */
void daemon_on_end(void *userdata);
