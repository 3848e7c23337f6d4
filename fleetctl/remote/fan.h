/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs jobs in parallel, each in a process of its own, and collects their output line by line. So
 * a job is plain blocking code that prints, whether it uses the API or SSH. Jobs end with fleetctl. */

#include <stdio.h>

#include "fleetctl/cli.h"

enum {
        FAN_PARALLEL_MAX = 256,           /* each takes two descriptors */
        FAN_LINE_MAX_BYTES = 1024 * 1024, /* longer lines arrive in parts */
        FAN_TICK_MS = 50,
};

typedef struct Fan Fan;

/* The jobs; embed it. A callback that returns a negative errno ends them all. */
struct Fan {
        size_t n_jobs;
        size_t n_parallel; /* 1 to FAN_PARALLEL_MAX */
        /* Runs in the job's process, which has none of our descriptors but stdin. Returns its exit
         * code. */
        int (*run)(Fan *fan, size_t job);
        /* A line of its stdout, or of its stderr; without the newline. */
        int (*on_out)(Fan *fan, size_t job, const Buf *line);
        int (*on_err)(Fan *fan, size_t job, const Buf *line);
        /* After its last line. `code` is 128 + N if signal N ended it. */
        void (*on_end)(Fan *fan, size_t job, int code);
        /* Should its stdout be paused? NULL = never. */
        bool (*is_held)(Fan *fan, size_t job);
        /* After each round of the above, and at least every FAN_TICK_MS. May be NULL. */
        int (*on_tick)(Fan *fan);
};

/* Run all jobs, which may use `cli->ssh`. Returns 0 when all have ended, or a negative errno; that of
 * cli_ssh() has a message. */
int fan_run(Fan *fan, Cli *cli, Diag *diag);

/* Print a line of a job as "LABEL: LINE"; on a terminal, as plain text. */
void fan_print(FILE *file, const char *label, const Buf *line);
