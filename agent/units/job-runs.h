/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What is known of a unit's runs: reads, watches and writes the record of them. */

#include "agent/core/unit.h"

typedef struct JobRuns JobRuns;
typedef struct JobWatch JobWatch;

/* Embed it and zero it. The callbacks run from the loop, and may call job_runs_done(). */
struct JobRuns {
        AgentUnit *unit;                /* back pointer */
        void (*changed)(JobRuns *runs); /* the record was read, or what it depends on has changed */
        void (*written)(JobRuns *runs);
        JobWatch *watch; /* owned; NULL if the record is known */
        RegistryWrite write;
        LoopTimer timer;     /* after a failed write, or while a missing state may still appear */
        LoopDeferred answer; /* of a global job's file */
        JobRecord record;    /* as last read; without a machine if there is none */
        int64_t revision;    /* of the record; 0 = none */
        bool is_bad;         /* the record cannot be read */
        bool is_timer;       /* set by the owner: the record is a timer's */
        bool is_unstarted;   /* this machine's file has the job as claimed, and not started */
};

/* Prepare it. Nothing is read yet. */
void job_runs_init(JobRuns *runs, AgentUnit *unit, void (*changed)(JobRuns *runs),
                   void (*written)(JobRuns *runs));

/* Read the record, then call `changed`. */
void job_runs_ask(JobRuns *runs);

/* The whereabouts of a job that another machine has begun, or whose record is unreadable. */
typedef enum JobAway {
        JOB_AWAY_UNKNOWN, /* not known yet */
        JOB_AWAY_THERE,   /* it may still run there */
        JOB_AWAY_GONE,    /* it is not there any more */
} JobAway;

/* Watch the record and the other machine, and call `changed` whenever that may give another
 * answer. Call only from `changed`. */
JobAway job_runs_watch(JobRuns *runs);

/* After JOB_AWAY_THERE: what it waits for, as text for people. Borrowed; NULL if it does not wait. */
const char *job_runs_text(const JobRuns *runs);

/* Stop reading and watching. */
void job_runs_leave(JobRuns *runs);

/* Write the record, with this machine and boot in it. A claim succeeds only while the unit's assignment
 * is as we know it. Then call `written`; after a failure, read the record again. */
void job_runs_write(JobRuns *runs, const JobRecord *run, bool is_claim);

/* Did an earlier run of the daemon claim the run that the record names, and never see it start? */
bool job_runs_was_unstarted(JobRuns *runs);

/* systemd has started the run of this request, or has ended it. */
void job_runs_note_start(JobRuns *runs, uint64_t generation);

/* Is a write in progress? Until it has ended, the job must stay. */
bool job_runs_is_busy(const JobRuns *runs);

/* Stop timers and watches; the agent's scope cancels a write. Once none is in flight, job_runs_done()
 * frees the rest. */
void job_runs_close(JobRuns *runs);
void job_runs_done(JobRuns *runs);
