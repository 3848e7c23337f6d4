/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What `fleetctl why` says of a unit or a machine (docs/guides/history.md), for that command, `top` and
 * `ui`. It reads only what concerns them, from the cluster as it is now and from the history. */

#include "fleetctl/cli.h"

enum { WHY_LABEL_WIDTH = 10 }; /* with the colon */

/* The answer. Everything is owned; a zeroed one is empty. */
typedef struct Why {
        /* Plain text without control characters or newlines, of any length. The first line is the
         * heading. The others have a label, right-aligned in WHY_LABEL_WIDTH columns, or as many
         * spaces if they continue the one before; then a space and the text. */
        StrList lines;
        /* Whose journal explains most, for tail_read(); both are NULL if there is none. */
        char *journal_unit;
        char *journal_machine; /* an ID; the unit may have left it */
        bool is_unprepared; /* the last failure came before the start, as in a pull, so that journal
                               does not show it */
} Why;

/* Free everything and zero the struct. */
void why_done(Why *why);

/* Explain the unit with this whole name, which may be a template, or destroyed. With `machine`, an ID,
 * a global unit is explained for that machine only. Call cli_connect() first. Makes a few requests to
 * the API and none to the unit's machine, and prints nothing. Returns 0, -ENOENT if neither the cluster
 * nor its history knows the unit, or another negative errno; errors come with a message. The caller
 * calls why_done(), even after an error. */
[[nodiscard]] int why_unit(Cli *cli, const char *name, const char *machine, Why *ret_why,
                           Diag *diag);

/* The same for a machine, also a missing one, by any word that names it (client/machines.h). */
[[nodiscard]] int why_machine(Cli *cli, const char *word, Why *ret_why, Diag *diag);
