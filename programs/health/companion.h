/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The oneshot service that runs the command of a check. It has every setting of its unit that concerns
 * processes, so systemd gives the command the same user, sandbox, limits and environment. Pure. */

#include <sys/types.h>

#include "lib/host/files/check.h"

/* What it is made of. All is borrowed. */
typedef struct Companion {
        const char *name; /* of the unit */
        const CheckSpec *spec;
        const UnitFile *settings; /* the options of the unit's file, then those of its drop-ins */
        const char *user;         /* as systemd has it, also if it is dynamic; may be empty */
        const char *slice;
        const char *output; /* path of the FIFO */
        pid_t main_pid;     /* 0 = none */
        /* The mode of a directory whose owner systemd maps to the dynamic user; else -1. */
        int (*mapped_mode)(const char *path);
} Companion;

/* Append the companion's unit file. Sets `ret_has_modes` if the file contains the present mode of a
 * directory, and so is valid for only one run. Errors as buf_append(). */
int companion_print(const Companion *companion, Buf *out, bool *ret_has_modes);
