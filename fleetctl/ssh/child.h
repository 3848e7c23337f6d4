/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Programs that fleetctl runs: ssh, systemctl, journalctl, systemd-analyze. */

#include <sys/types.h>

#include "fleetctl/ssh/ask.h"
#include "lib/base/diag.h"
#include "lib/base/system/spawn.h"

enum { ESCAPER_STDOUT, ESCAPER_STDERR, ESCAPER_OUTPUTS }; /* indices into `outputs` */
enum { ESCAPER_HELD_BYTES = 3 };                          /* longest incomplete UTF-8 character */

/* A pipe for one output of the program. Both ends are owned, and -1 unless we print to a terminal. */
typedef struct EscaperOutput {
        int read_fd;
        int write_fd; /* for the program */
        char held[ESCAPER_HELD_BYTES];
        size_t n_held;
} EscaperOutput;

/* Passes a program's output to the terminal, escaping control characters (print/text.h). Redirected
 * output does not pass through here, and stays as it is. Starts as ESCAPER_CLOSED. */
typedef struct Escaper {
        EscaperOutput outputs[ESCAPER_OUTPUTS];
} Escaper;

/* An escaper without pipes. */
#define ESCAPER_CLOSED ((Escaper){ { { -1, -1 }, { -1, -1 } } })

/* Make the pipes. Returns 0 or a negative errno. */
[[nodiscard]] int escaper_open(Escaper *escaper);

/* Close the pipes. */
void escaper_done(Escaper *escaper);

/* Start a program as spawn_program() does. Returns 0 once it runs, -ENOENT with a message and a
 * remedy if it is not installed, or another negative errno with a message. */
[[nodiscard]] int child_start(const Spawn *spawn, char *const *argv, char *const *environment,
                              pid_t *ret_pid, Diag *diag);

/* Why child_wait() returned. */
typedef enum ChildEvent {
        CHILD_ENDED,
        CHILD_READY, /* ChildWait.ready_file exists */
} ChildEvent;

/* A wait for a child. */
typedef struct ChildWait {
        pid_t pid;
        Ask *ask;               /* answers ssh's questions during the wait; or NULL */
        Escaper *escaper;       /* passes on the child's output during the wait; or NULL */
        const char *ready_file; /* stop waiting once this file exists; or NULL */
        int code; /* set with CHILD_ENDED: the exit code, or 128 + the number of the signal that
                     ended the child or was meant to end fleetctl */
} ChildWait;

/* Wait for the child. Signals that would end fleetctl go to the child during the wait. Returns a
 * ChildEvent or a negative errno. */
[[nodiscard]] int child_wait(ChildWait *wait);

/* Start a program and wait until it ends. Returns its code as in ChildWait, or a negative errno
 * with a message. */
[[nodiscard]] int child_run(const Spawn *spawn, char *const *argv, Escaper *escaper, Diag *diag);

/* End a child with SIGTERM, and wait for that. Does nothing for 0. */
void child_end(pid_t pid);
