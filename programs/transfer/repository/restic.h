/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs restic on the cluster's repository. A snapshot has the tags "fleet", "unit=NAME" and
 * "data=ORIGIN"; "dump" if it has the output of BackupCommand=; "incomplete" if it lacks the data
 * behind a link; and "restored" if its origin has begun with a restore. */

#include "programs/transfer/job.h"
#include "programs/transfer/repository/restic-output.h"

/* The repository. Zeroed is closed. */
typedef struct Restic {
        Job *job;
        StrList variables;  /* NAME=VALUE, from the secret */
        char **environment; /* owned; points to these, and ends with NULL */
        bool is_new;        /* restic_open() has created it */
} Restic;

/* restic.c */

/* Get the secret. Call restic_close() in any case. */
[[nodiscard]] int restic_begin(Restic *restic, Job *job, Diag *diag);
void restic_close(Restic *restic);

/* restic_begin(), check that the repository answers, and add it to the job's news. With `creates`,
 * make it if there is none, unless it is a folder in which the cluster has had one. */
[[nodiscard]] int restic_open(Restic *restic, Job *job, bool creates, Diag *diag);

/* Is the job the oldest of the running backups? Returns 1, 0 or a negative errno. */
[[nodiscard]] int restic_is_oldest(const Job *job, Diag *diag);

/* A run of this command of restic, without a cache, to which the caller adds words. */
Run restic_command(const Restic *restic, const char *command);

/* Pass on the result of a run. If restic has failed, the message is its own, without the secret, and
 * the run's `status` is a ResticCause. */
[[nodiscard]] int restic_explain(const Restic *restic, Run *run, int result, Diag *diag);

/* Do a run that takes no time unless something is wrong, and explain its result. */
[[nodiscard]] int restic_ask(const Restic *restic, Run *run, Diag *diag);

/* Append the IDs of the repository's "locks", "snapshots" or "index" files. */
[[nodiscard]] int restic_list(const Restic *restic, const char *kind, StrList *ids, Diag *diag);

/* locks.c */

/* Does a run in place of run_program(). */
typedef int (*ResticAttempt)(Job *job, Run *run, Diag *diag);

/* Do a run that takes a lock, with the cache. Returns -EBUSY if the locks of others are still in its
 * way after `wait_s`, and -ENOLCK if it may have lost its own. `attempt` may be NULL. */
[[nodiscard]] int locks_run(const Restic *restic, Run *run, ResticAttempt attempt, uint64_t wait_s,
                            Diag *diag);

/* Remove the locks that this job has left when it was killed, if the repository answers. */
void locks_tidy(Job *job);

/* proof.c: after a snapshot, check the repository if that is due, and add the outcome to the news. */
void proof_run(const Restic *restic, uint64_t wait_s);

/* Count a snapshot that a restore could not read as a failed check. */
void proof_fail(const Job *job, const char *snapshot, const char *why);

/* records.c */

/* Replace what this record says of its backups. Fails if a backup of it has ended since it was read. */
[[nodiscard]] int records_store_backup(const DataRecord *data, const DataBackup *backup,
                                       Diag *diag);

/* Have no record show a backup or a check that belongs to another repository than this open one. */
void records_drop_foreign(const Restic *restic);

/* cache.c */

/* The word that makes restic use the cache. */
extern const char cache_flag[];

/* Begin to use it. Returns a descriptor for cache_close(), or -1 if its disk has no room. */
[[nodiscard]] int cache_open(void);

/* Has its disk still room? */
bool cache_has_room(void);

/* End that use. The last user removes a cache that `is_suspect` or too large. Takes -1. */
void cache_close(int fd, bool is_suspect);

/* dump.c: a ResticAttempt that feeds restic with what the unit's BackupCommand= prints. If the command
 * fails or prints nothing, there is no snapshot. */
[[nodiscard]] int dump_run(Job *job, Run *backup, Diag *diag);

/* End the command of a job that was killed, if it has one. */
void dump_tidy(const char *id);
