/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs restic on the cluster's repository. A snapshot has the tags "fleet", "unit=NAME" and
 * "data=ORIGIN", and "dump" if it has the output of BackupCommand=. */

#include "programs/transfer/job.h"

/* The repository. Zeroed is closed. */
typedef struct Restic {
        Job *job;
        StrList variables;  /* NAME=VALUE, from the secret */
        char **environment; /* owned; points to these, and ends with NULL */
} Restic;

/* Get the secret, and check that the repository answers. With `creates`, make it if there is none. Call
 * restic_close() in any case. */
int restic_open(Restic *restic, Job *job, bool creates, Diag *diag);
void restic_close(Restic *restic);

/* A run of this command of restic, to which the caller adds words. */
Run restic_command(const Restic *restic, const char *command);

/* Pass on the result of a run. If restic has failed, the message is its own, without the secret. */
int restic_explain(const Restic *restic, const Run *run, int result, Diag *diag);

/* Does a run in place of run_program(). */
typedef int (*ResticAttempt)(Job *job, Run *run, Diag *diag);

/* Do a run that needs a lock. Removes stale locks, and waits a while for others. `attempt` may be
 * NULL. */
int restic_run_locking(const Restic *restic, Run *run, ResticAttempt attempt, Diag *diag);

/* dump.c: a ResticAttempt that feeds restic with what the unit's BackupCommand= prints. If the command
 * fails or prints nothing, there is no snapshot. */
int dump_run(Job *job, Run *backup, Diag *diag);

/* End the command of a job that was killed, if it has one. */
void dump_tidy(const char *id);
