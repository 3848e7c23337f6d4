/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A private folder for files that fleetctl shares with the ssh processes it runs. It is removed
 * when the program ends, even by a signal. There is at most one. */

#include "lib/base/diag.h"

/* The files it may contain. */
typedef enum ScratchFile {
        SCRATCH_ASK,       /* socket: receives questions (ask.h) */
        SCRATCH_ASKPASS,   /* link to fleetctl; the name makes it act as the helper */
        SCRATCH_MASTER,    /* control socket of the tunnel's master connection */
        SCRATCH_API,       /* socket that forwards connections to the API, through the tunnel */
        SCRATCH_CONFIG,    /* a configuration for ssh -G */
        SCRATCH_SETTINGS,  /* what `ssh -G` printed */
        SCRATCH_CONNECTED, /* exists once a session is connected */
        _SCRATCH_MAX,
} ScratchFile;

/* Create the folder, unless it exists. Returns 0, or a negative errno with a message. */
[[nodiscard]] int scratch_open(Diag *diag);

/* After fork(2): get a folder of this process's own for the files from SCRATCH_CONFIG on. The others
 * remain the parent's. Returns as scratch_open(). */
[[nodiscard]] int scratch_fork(Diag *diag);

/* The absolute path of a file in the folder. Call scratch_open() first. */
const char *scratch_path(ScratchFile file);

/* Remove the folder and its files, if it exists. */
void scratch_close(void);
