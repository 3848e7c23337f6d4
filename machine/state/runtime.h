/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The runtime directory: files that outlive the daemon, but not the boot (RuntimeDirectory=,
 * systemd.exec(5)). */

#include "lib/base/diag.h"

/* The directory of fleet.service, and the file that it has once the machine has been a member. */
#define RUNTIME_DEFAULT_PATH "/run/fleet"
#define RUNTIME_LEASE_NAME   "lease"

/* The lock file of fleet.service. See witness.h for its content. */
#define RUNTIME_DEFAULT_LOCK RUNTIME_DEFAULT_PATH "/lock"

/* The files in the directory, and its lock. */
typedef struct Runtime {
        char *lease_path;    /* owned; the file with the number of our lease */
        char *requests_path; /* owned; the folder that notes which request each unit here serves */
        char *job_path;      /* owned; the file with the runs of global jobs */
        char *reboot_path;   /* owned; the file that exists once a reboot has been requested */
        char *guard_path;    /* owned; the file that the guard of Exclusive units reads */
        char *socket_path;   /* owned; the link to the API's socket */
        char *files_directory;   /* owned; the folder of attached files */
        char *quadlet_directory; /* owned; the folder of Quadlet units */
        char *names_directory;   /* owned; the folder of the answers for the resolver */
        char *checks_directory;  /* owned; the folder of health checks */
        char *data_directory;    /* owned; the folder of the checks of local data */
        int lock_fd;             /* owned; -1 = none */
} Runtime;

/* Create the directory `path` if it is missing, and lock it, so that two daemons can never share an
 * identity. `path` may be a colon-separated list, of which the first entry counts
 * ($RUNTIME_DIRECTORY), or NULL for /run/fleet. Returns 0, -ENOMEM, or a negative errno with a
 * message. */
[[nodiscard]] int runtime_open(Runtime *ret_runtime, const char *path, Diag *diag);

/* Unlock and free. The files stay. */
void runtime_done(Runtime *runtime);
