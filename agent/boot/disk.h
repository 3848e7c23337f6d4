/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One file of the agent that outlives the boot, such as its schedule. A disk may be full or hang,
 * so the agent touches it only from a task, which the disk runs off the loop. fleetd runs tasks in
 * a child process; the simulator runs them on a timer. */

#include "lib/base/buf.h"

typedef struct AgentDisk AgentDisk;
typedef struct AgentDiskTask AgentDiskTask;

/* Work that may block. The task and its input must not change until it ends or is cancelled. */
struct AgentDiskTask {
        /* Runs once, perhaps in another process, so it may change only the file and `answer`, an empty
         * buffer limited to `max_answer_bytes`. */
        int (*run)(const AgentDiskTask *task, AgentDisk *disk, Buf *answer);
        /* Runs once, from the loop, with the return value and answer of `run`; or with a negative errno
         * if `run` did not finish. `answer` is borrowed. May begin the next task. */
        void (*done)(AgentDiskTask *task, int status, const char *answer, size_t n_bytes);
        size_t max_answer_bytes;
};

/* The interface of a disk. Embed it in the implementation. */
struct AgentDisk {
        /* Begin a task; there is one at a time. Returns 0, or a negative errno, and then neither of its
         * functions runs. */
        int (*begin)(AgentDisk *disk, AgentDiskTask *task);
        /* Cancel the task in progress: `done` does not run; `run` may already have run. */
        void (*cancel)(AgentDisk *disk);

        /* Only for `run`: append the file to `out`. Returns 0, -ENOENT if there is none, or another
         * negative errno. */
        int (*read)(AgentDisk *disk, Buf *out);
        /* Only for `run`: replace the file, so that a power cut leaves all of the old or all of the new
         * one. NULL removes it, if it exists. Returns 0 or a negative errno. */
        int (*write)(AgentDisk *disk, const char *bytes, size_t n_bytes);
};
