/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The file in which a machine records the progress of its global jobs, and which other jobs it is
 * about to start, for later runs of the daemon in the same boot. It is in the runtime directory,
 * which a reboot clears. */

#include <stdint.h>

enum { JOB_FILE_RUNS_MAX = 1000 }; /* one more run evicts the oldest */

/* The file, and the identity that its content must belong to. Strings are borrowed. */
typedef struct JobFile {
        const char *path; /* NULL = no file is used, and nothing is kept */
        const char *machine;
        const char *prefix; /* the prefix of the cluster's keys in the store */
} JobFile;

/* The last run of a job. */
typedef struct JobRun {
        uint64_t generation; /* of the request that it carries out; 0 = none is known */
        bool has_ended;      /* it succeeded */
        bool has_failed;
        bool has_timed_out; /* it has failed by its own time limit */
        bool is_unstarted;  /* it is recorded as begun, but systemd has not been seen to start it */
} JobRun;

/* Call this first in each fleetd process. It forgets the runs for requests above `generation`, or all
 * runs if the file belongs to another machine or cluster, or cannot be rewritten. */
void job_file_adopt(const JobFile *file, uint64_t generation);

/* Find the last run of this unit. An unreadable file counts as missing. */
JobRun job_file_read(const JobFile *file, const char *unit);

/* Replace the last run of this unit; with `run` NULL, forget it. Returns 0 or a negative errno. */
[[nodiscard]] int job_file_write(const JobFile *file, const char *unit, const JobRun *run);
