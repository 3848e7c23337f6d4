/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A program (program.h) that is run again and again, one run at a time and each with a time limit.
 * Between runs it is one timer. */

#include "lib/loop/program.h"

typedef struct Periodic Periodic;

enum { PERIODIC_FAILED = 126 }; /* the code of a run that could not start, or was out of time */

/* How a run has ended. The texts are borrowed, and cut to the size of a Diag. */
typedef struct PeriodicResult {
        int code;           /* as for child_exit_code(), or PERIODIC_FAILED */
        const char *output; /* its standard output */
        const char *errors; /* its standard error; never empty if the program failed to run */
} PeriodicResult;

/* What to run. */
typedef struct PeriodicKind {
        /* Appends the command line. Returns 0 or a negative errno. */
        int (*words)(Periodic *periodic, StrList *words);
        /* Called when a run has ended. It schedules the next run, if any. It may call
         * periodic_stop(), and free the owner of `periodic`. */
        void (*on_end)(Periodic *periodic, const PeriodicResult *result);
        unsigned limit_s; /* a run is killed after this time */
} PeriodicKind;

/* Embed it, with `loop` and `kind` set and the rest zeroed. */
struct Periodic {
        Loop *loop;               /* borrowed */
        const PeriodicKind *kind; /* static */
        struct PeriodicRun *run;  /* owned; NULL between runs */
        LoopTimer timer;          /* the next run, or the limit of this one */
        uint64_t next_us;         /* when the next run is due; 0 = none was asked for */
};

/* Have a run begin in `delay_us`, unless one is due earlier. It waits for the end of one that is under
 * way. */
void periodic_run_in(Periodic *periodic, uint64_t delay_us);

/* Kill the run, without a call of `on_end`, and forget the next one. */
void periodic_stop(Periodic *periodic);
