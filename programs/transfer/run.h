/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Runs the programs that do the work. Unless stated otherwise, the functions of this folder block, and
 * return 0 or a negative errno with a message. */

#include <sys/types.h>

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* fleetd's runtime directory (units/fleet.service.in), and the folder of lib/host/files/data.h. */
#define RUNTIME_DIRECTORY "/run/fleet"
#define DATA_DIRECTORY    RUNTIME_DIRECTORY "/data"

enum { OUTPUT_MAX_BYTES = 256 * 1024 * 1024 }; /* of one program */

/* Exit if memory has run out. A transfer has to survive the end of this process anyway. */
void need(int r);
void *need_pointer(void *pointer);

/* Append copies of the words, up to a NULL. */
void words_add(StrList *list, ...) __attribute__((sentinel));

/* Return -errno, with the message "cannot VERB OBJECT: ERROR". */
[[nodiscard]] int fail_errno(Diag *diag, const char *verb, const char *object);

/* Called several times a second while a program runs. An error kills the program. */
typedef int (*RunTick)(void *userdata, Diag *diag);

/* One run. The caller sets `words`, and any of the next six members. */
typedef struct Run {
        StrList words;            /* owned */
        char *const *environment; /* added to ours */
        int input;                /* its standard input; 0 = ours */
        uint64_t deadline_us;     /* by env_system_us(); 0 = none */
        uint64_t file_max_bytes;  /* it fails rather than write a larger file; 0 = no limit */
        RunTick tick;
        void *userdata;

        char *output, *errors; /* owned: what it has printed, once it has exited */
        int status;            /* its exit status, after -ECHILD */
        pid_t pid;             /* 0 unless it runs */
        int output_fd, errors_fd;
} Run;

/* Kill the program if it runs, and free the members. */
void run_done(Run *run);

/* Start the program. Returns -ENOENT if it is not installed. */
[[nodiscard]] int run_start(Run *run, Diag *diag);

/* Wait for its end. Returns -ECHILD if it fails, -ETIMEDOUT, or the error of `tick`. */
[[nodiscard]] int run_await(Run *run, Diag *diag);

/* run_start(), then run_await(). */
[[nodiscard]] int run_program(Run *run, Diag *diag);

/* Run the words up to a NULL. Unless `ret_output` is NULL, it gets the output without its last newline,
 * which the caller frees. */
[[nodiscard]] int run_words(char **ret_output, Diag *diag, ...) __attribute__((sentinel));

/* Ask systemd for a property of a unit. The caller frees the value. */
[[nodiscard]] int run_show(const char *unit, const char *property, char **ret_value, Diag *diag);

/* Like run_show(), but append the words of the value, without systemctl's quotes. */
[[nodiscard]] int run_show_words(const char *unit, const char *property, StrList *words,
                                 Diag *diag);

/* Fork a child that dies with this process. Returns its PID, or 0 in the child. */
pid_t run_fork(void);

/* Kill such a child, and wait for it. Takes 0. */
void run_end_child(pid_t pid);
