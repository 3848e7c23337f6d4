/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The state directory: files that outlive the boot (StateDirectory=, systemd.exec(5)): the built-in
 * store, and a note of which store this machine uses. */

#include <stdint.h>

#include "lib/base/diag.h"

/* Its paths. Strings are owned. */
typedef struct State {
        char *directory;
        char *store_path; /* the built-in store's file */
} State;

/* Set the paths: `path` may be a colon-separated list, of which the first entry counts
 * ($STATE_DIRECTORY), or NULL for /var/lib/fleet. Creates nothing. Returns 0 or -ENOMEM. */
int state_init(State *ret_state, const char *path);

/* Free the members. */
void state_done(State *state);

/* Read the note of the last store used, without surrounding blanks; the caller frees it. Returns 0,
 * -ENOENT if there is none, -ENOMEM, or a negative errno with a message. */
int state_recall(const State *state, char **ret_text, Diag *diag);

/* Write the note, unless it already says this; creates the directory if necessary. Returns 0,
 * -ENOMEM, or a negative errno with a message, and then the old note is intact. */
int state_remember(const State *state, const char *text, Diag *diag);

/* A file system, counted as df does: without the blocks that are reserved for root. */
typedef struct StateDisk {
        uint64_t size_bytes;
        uint64_t free_bytes;
} StateDisk;

/* Measure the file system of the built-in store; `path` as for state_init(). All 0 if that fails. */
StateDisk state_measure_disk(const char *path);
