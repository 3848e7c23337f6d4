/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A program (program.h) that is run again and again, one run at a time and each with a time limit.
 * Between runs it is one timer. */

#include "lib/loop/program.h"

typedef struct Periodic Periodic;

enum { PERIODIC_FAILED = 126 }; /* exit code of a run that could not start, or timed out */

/* How a run has ended. The texts are borrowed, and cut to the size of a Diag. */
typedef struct PeriodicResult {
        int code;           /* as for child_exit_code(), or PERIODIC_FAILED */
        const char *output; /* its standard output */
        const char *errors; /* its standard error; never empty if the program failed to run */
} PeriodicResult;

/* What to run, and what to do with the result. */
typedef struct PeriodicKind {
        /* Appends the program and its arguments to `words`. Returns 0 or a negative errno. */
        int (*words)(Periodic *periodic, StrList *words);
        /* Called when a run has ended; calls periodic_run_in() if it wants another. It may call
         * periodic_stop(), and free the owner of `periodic`. */
        void (*on_end)(Periodic *periodic, const PeriodicResult *result);
        unsigned limit_s; /* a run is killed after this time */
} PeriodicKind;

/* Embed it, with `loop` and `kind` set and the rest zeroed. */
struct Periodic {
        Loop *loop;               /* borrowed */
        const PeriodicKind *kind; /* static */
        struct PeriodicRun *run;  /* owned; NULL between runs */
        LoopTimer timer;          /* starts the next run, or ends the current one at `limit_s` */
        uint64_t next_us;         /* when the next run is due; 0 = none was asked for */
};

/* Schedule a run in `delay_us`, unless one is due earlier. It begins only after the current run. */
void periodic_run_in(Periodic *periodic, uint64_t delay_us);

/* Kill the current run without calling `on_end`, and cancel the next one. */
void periodic_stop(Periodic *periodic);
