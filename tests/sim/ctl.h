/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A run of the real fleetctl, from its main() on, against the API of a simulated machine. It proceeds
 * whenever the cluster does, on the cluster's clock, and any number can run at once. It has no terminal,
 * and no environment variables but the user's name. */

#include <stdio.h>

#include "lib/base/collections/strlist.h"
#include "tests/sim/cluster.h"
#include "tests/sim/fiber.h"

enum { CTL_KILLED = 128 + 9 /* the exit code after ctl_kill(), as a shell has it */ };

typedef struct Ctl Ctl;

/* A run. Zero it, then set the members above the gap; the callbacks may be NULL. */
struct Ctl {
        Sim *sim;
        size_t machine;      /* whose API it uses */
        uint64_t latency_us; /* of each message, either way */
        const char *label;   /* if set, requests and output are printed after it */
        /* A request reaches the daemon. `body` is "" if there is none. */
        void (*on_request)(Ctl *ctl, const char *method, const char *target, const char *body);
        void (*on_exit)(Ctl *ctl);

        int exit_code;
        Buf output;       /* stdout and stderr */
        size_t n_printed; /* of those bytes */
        StrList words;
        Fiber *fiber; /* NULL once it has ended */
        FILE *stream;
        FILE *out, *err; /* its stdout and stderr during a pause; it may have replaced them */
        LoopTimer wake;
        uint64_t wake_us; /* when that is due */
        bool is_killed;
        uint64_t skipped_us; /* pauses since then */
};

/* Start it. `line` has the arguments, separated by blanks. */
void ctl_start(Ctl *ctl, const char *line);

/* Has it yet to end? */
bool ctl_is_running(const Ctl *ctl);

/* Run the cluster until it has ended, but no longer than the limit. Returns whether it has. */
bool ctl_wait(Ctl *ctl, uint64_t limit_ms);

/* End it at once, if it runs: its connections close, and nothing that it sends arrives any more. */
void ctl_kill(Ctl *ctl);

/* Kill it, and free its output. */
void ctl_done(Ctl *ctl);

/* For the transport: the run whose code is executing; let it pause until then at most; have a run
 * that pauses continue by then. */
Ctl *ctl_current(void);
void ctl_pause_until(uint64_t until_us);
void ctl_wake_by(Ctl *ctl, uint64_t by_us);

/* Print a line about the run, if it has a label. */
void ctl_trace(const Ctl *ctl, const char *format, ...) __attribute__((format(printf, 2, 3)));
