/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads, watches and writes the record of the last run of a job or persistent timer. */

#include "agent/core/unit.h"

typedef struct JobRuns JobRuns;
typedef struct JobWatch JobWatch;

/* Embed it and zero it. The callbacks run from the loop, and may call job_runs_done(). */
struct JobRuns {
        AgentUnit *unit;                /* back pointer */
        void (*changed)(JobRuns *runs); /* the record was read, or a watch has news */
        void (*written)(JobRuns *runs);
        JobWatch *watch; /* owned; NULL unless the record is being read or watched */
        RegistryWrite write;
        LoopTimer timer;     /* after a failed write, or while a missing state may still appear */
        LoopDeferred answer; /* calls back after a global job's file was read or written */
        JobRecord record;    /* as last read; its `machine` is NULL if there is none */
        int64_t revision;    /* of the record; 0 = none */
        bool is_bad;         /* the record cannot be read */
        bool is_timer;       /* set by the owner: the record is a timer's */
        bool is_unstarted;   /* this machine's file has the job as claimed, and not started */
};

/* Initialise `runs`. Nothing is read yet. */
void job_runs_init(JobRuns *runs, AgentUnit *unit, void (*changed)(JobRuns *runs),
                   void (*written)(JobRuns *runs));

/* Read the record, then call `changed`. */
void job_runs_ask(JobRuns *runs);

/* The whereabouts of a job that another machine has begun, or whose record is unreadable. */
typedef enum JobAway {
        JOB_AWAY_UNKNOWN, /* not known yet */
        JOB_AWAY_THERE,   /* it may still run there */
        JOB_AWAY_GONE,    /* the other machine no longer has the unit */
} JobAway;

/* Say whether the other machine may still run the job. Watches the record and that machine's state, and
 * calls `changed` whenever the answer may have changed. Call only from `changed`. */
JobAway job_runs_watch(JobRuns *runs);

/* After JOB_AWAY_THERE: what the job waits for, as a message. Borrowed; NULL if it does not wait. */
const char *job_runs_text(const JobRuns *runs);

/* Stop reading and watching. */
void job_runs_leave(JobRuns *runs);

/* Write the record, adding this machine's ID and boot ID, then call `written`; after a failure, read it
 * again. A claim (the run begins here) succeeds only if the unit's assignment is unchanged. */
void job_runs_write(JobRuns *runs, const JobRecord *run, bool is_claim);

/* Did an earlier fleetd record this run as begun, but never see systemd start it? */
bool job_runs_was_unstarted(JobRuns *runs);

/* Note that systemd has started (or already ended) the run for this request: clears `is_unstarted`. */
void job_runs_note_start(JobRuns *runs, uint64_t generation);

/* Is a write in progress? Until it has ended, `runs` must not be freed. */
bool job_runs_is_busy(const JobRuns *runs);

/* job_runs_close() stops timers and watches; the agent itself cancels a pending write. Call
 * job_runs_done() to free the rest once no write is in flight. */
void job_runs_close(JobRuns *runs);
void job_runs_done(JobRuns *runs);
