/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A function that may block, run in a child process while the loop keeps turning. The child is a copy
 * of this process that keeps none of its descriptors but standard output and standard error, and none
 * of its signal handlers. It ends when its function returns, and dies with its parent.
 */

#include "lib/base/macro.h"
#include "lib/loop/loop.h"

typedef struct Child Child;

/* What a child does. */
typedef struct ChildWork {
        /* Runs in the child. May allocate, open files, and write an answer to `fd`, which it leaves
         * open; must not touch the loop. */
        void (*run)(int fd, void *userdata);
        /* Runs once, from the loop, when the child has ended for any reason. `n_bytes` is how much of
         * `answer` it filled. May free the child. */
        void (*fn)(size_t n_bytes, void *userdata);
        void *userdata;
        void *answer; /* borrowed until `fn` runs or the child is freed; NULL = none is expected */
        size_t n_max_bytes;    /* the size of `answer`; anything beyond it is dropped */
        const int *output_fds; /* the child's standard output and error; NULL = ours */
} ChildWork;

/* Start a child; `work` is copied. Returns 0, or a negative errno if there is no memory, descriptor
 * or process available: then neither function runs. */
[[nodiscard]] int child_new(Child **ret_child, Loop *loop, const ChildWork *work);

/* How a child has ended: its exit code, or 128 + the number of the signal. */
[[nodiscard]] int child_exit_code(const Child *child);

/* Free a child. If it is running it is killed, and `fn` does not run. Never waits: the loop reaps the
 * process later, since one that is blocked on a disk may not die at once. Takes NULL; returns NULL. */
Child *child_free(Child *child);
DEFINE_CLEANUP(Child, child_free)
