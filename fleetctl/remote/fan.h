/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs jobs in parallel, each in a process of its own, and collects their output line by line. So
 * a job is plain blocking code that prints, whether it uses the API or SSH. Jobs end with fleetctl. */

#include <stdio.h>

#include "fleetctl/cli.h"

enum {
        FAN_PARALLEL_MAX = 256,           /* each job takes two descriptors */
        FAN_LINE_MAX_BYTES = 1024 * 1024, /* longer lines arrive in parts */
        FAN_TICK_MS = 50,
};

typedef struct Fan Fan;

/* A set of jobs, to embed in the caller's struct. A negative errno from a callback ends all jobs. */
struct Fan {
        size_t n_jobs;
        size_t n_parallel; /* 1 to FAN_PARALLEL_MAX */
        /* Runs in the job's process, which inherits no descriptor but stdin. Returns the exit code. */
        int (*run)(Fan *fan, size_t job);
        /* Called for each line of the job's stdout or stderr, without the newline. */
        int (*on_out)(Fan *fan, size_t job, const Buf *line);
        int (*on_err)(Fan *fan, size_t job, const Buf *line);
        /* Called after the job's last line. `code` is 128 + N if signal N ended the job. */
        void (*on_end)(Fan *fan, size_t job, int code);
        /* Should reading the job's stdout be paused? NULL = never. */
        bool (*is_held)(Fan *fan, size_t job);
        /* Called after each poll(2), and so at least every FAN_TICK_MS. May be NULL. */
        int (*on_tick)(Fan *fan);
};

/* Run all jobs, which may use `cli->ssh`. Returns 0 when all have ended, or a negative errno. Only an
 * error from cli_ssh() comes with a message. */
[[nodiscard]] int fan_run(Fan *fan, Cli *cli, Diag *diag);

/* The processes of a set of jobs, for a caller that cannot block in fan_run(). */
typedef struct FanPool FanPool;

/* Make a pool, which borrows the arguments and starts nothing yet. */
FanPool *fan_pool_new(Fan *fan, Ssh *ssh);

/* End the jobs that still run. Takes NULL; returns NULL. */
FanPool *fan_pool_free(FanPool *pool);

/* Start a job, or wait up to `timeout_ms` for output and pass it on. Returns 0 or a negative errno. */
[[nodiscard]] int fan_pool_turn(FanPool *pool, int timeout_ms);

/* Have all jobs ended? */
bool fan_pool_has_ended(const FanPool *pool);

/* Print a line of a job as "LABEL: LINE". On a terminal, control characters are escaped. */
void fan_print(FILE *file, const char *label, const Buf *line);
