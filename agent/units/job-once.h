/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by job-once.c, which has systemd skip jobs, and job-former.c, which handles the failure of a
 * former content. */

#include "agent/core/unit.h"

/* A link tells the next fleetd in this boot that a job has not run, or for which generation a unit is
 * skipped after its failure. */
static const char once_link_prefix[] = ".once+";
static const char once_link_not_run[] = "not run";

/* Has the job returned to an earlier content, which counts as having succeeded? */
static inline bool job_counts_as_run(const AgentUnit *job) {
        return job->assignment.has_run && agent_unit_is_to_run(job);
}

/* Was the unit not on this machine before its request? */
bool once_is_new(const AgentUnit *unit);

/* May systemd have yet to start the units that it requires? */
bool once_is_starting(const AgentUnit *unit);

/* Note that the unit has had its run in this boot, and have systemd skip it if it has returned.
 * Returns whether that run is the first. */
bool once_note_failed_run(AgentUnit *unit);

/* Must systemd skip the unit because its former content has failed for this request? */
bool former_is_skipped(const AgentUnit *unit);
