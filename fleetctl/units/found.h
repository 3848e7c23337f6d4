/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The units in the cluster that a command's arguments mean. */

#include <stdbool.h>
#include <stddef.h>

#include "fleetctl/cli.h"

/* Units that exist in the cluster. */
typedef struct Found {
        Unit *units;    /* owned array, each with a name */
        bool *is_match; /* owned, parallel: did only a pattern match it? */
        size_t n_units;
} Found;

/* Free everything and zero the struct. */
void found_done(Found *found);

/* Connect, and look up the units that the command's arguments mean, with braces and patterns.
 * Unknown units are left out; a pattern that matches nothing is reported on stderr. With --strict
 * both are errors. Returns 0, with
 * cli->client set, or a negative errno after printing the error. */
int found_look_up(Cli *cli, Found *ret_found);

/* The same, but a unit that is damaged in the store is not an error: it has only its name. */
int found_look_up_even_damaged(Cli *cli, Found *ret_found);

/* Report that the cluster has none of the units. Returns the exit code, which is EXIT_OK (section 3
 * of tests/compatibility.md, stop). */
int found_fail_empty(void);

/* Is this a global unit, according to its [X-Fleet] section? */
bool found_is_global(const Unit *unit);
