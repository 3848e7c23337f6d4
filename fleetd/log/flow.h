/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides what happens to a log line whose target is slow, full or hangs: a log line may be lost, a
 * heartbeat may not.
 *
 * The target gets LOG_FLOW_LINE_MS to take a line, so a reader that keeps reading loses nothing in a
 * burst. If that time runs out, lines are dropped and counted, without waiting, until the target takes
 * a line that says how many were lost. A reader that takes each line just in time would still delay the
 * daemon, so all waiting together has a limit, too. No line is kept: the queue of the journal, pipe or
 * terminal is the only one. */

#include "lib/base/env.h"
#include "lib/base/log.h"

enum {
        LOG_FLOW_LINE_MS = 100, /* how long a line may wait */
        /* All lines together may wait this long in each period. The shortest agent_ttl, 2 s, leaves
         * room for more. */
        LOG_FLOW_WAIT_MS = 500,
        LOG_FLOW_PERIOD_MS = 10000,
};

/* Writes a line to the target. If that has no room, waits until `until_us` on the flow's clock; a
 * time in the past means not at all. Returns whether the target has taken the line. */
typedef bool (*LogFlowWrite)(int priority, const LogSubject *subject, const char *text,
                             uint64_t until_us, void *userdata);

/* The state for one target; set the first four members, and zero the others. */
typedef struct LogFlow {
        Env *env;           /* borrowed; the clock */
        const char *target; /* borrowed; its name for people */
        LogFlowWrite write;
        void *userdata;
        uint64_t n_lost;    /* lines that were dropped and not reported yet */
        uint64_t period_us; /* when the current period began */
        uint64_t waited_us; /* time spent waiting since period_us */
} LogFlow;

/* Write a line, or drop it. If lines were lost before, report that first. */
void log_flow_write(LogFlow *flow, int priority, const LogSubject *subject, const char *text);

/* Try to report how many lines were lost. Costs nothing if none were. */
void log_flow_report_lost(LogFlow *flow);
