/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit's companion is the oneshot service that runs its check's command. It copies the unit's process
 * settings, so the command gets the same user, sandbox, limits and environment. Pure. */

#include <sys/types.h>

#include "lib/host/files/check.h"

/* The input of companion_print(). All pointers are borrowed. */
typedef struct Companion {
        const char *name; /* the name of the checked unit */
        const CheckSpec *spec;
        const UnitFile *settings; /* the options of the unit's file, then those of its drop-ins */
        const char *user; /* User= as systemd reports it, even a dynamic one; may be empty */
        const char *slice;
        const char *output; /* path of the FIFO */
        pid_t main_pid;     /* 0 = none */
        /* Returns a directory's mode if systemd maps its owner to the dynamic user; otherwise -1. */
        int (*mapped_mode)(const char *path);
} Companion;

/* Append the companion's unit file. Sets `ret_has_modes` if the file contains the present mode of a
 * directory, and so is valid for only one run. Errors as buf_append(). */
int companion_print(const Companion *companion, Buf *out, bool *ret_has_modes);

/* companion-input.c: reads the input from the machine */

/* Append the options of a unit file or drop-in. Returns 0, or a negative errno with a message. */
int companion_add_settings(UnitFile *settings, const char *path, Diag *diag);

/* For Companion.mapped_mode. */
int companion_mapped_mode(const char *path);
