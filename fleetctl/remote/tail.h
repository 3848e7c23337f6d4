/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The end of a unit's journal, for commands that do not print it as it is. */

#include "fleetctl/cli.h"

enum { TAIL_TIMEOUT_S = 20 }; /* enough to try the API and then SSH */

/* Append the last entries of a unit on the machine with this ID, as `fleetctl journal` prints them:
 * they may hold any byte. The unit may have left the machine. Blocks for up to TAIL_TIMEOUT_S.
 * Returns 0, or a negative errno with a message. */
int tail_read(Cli *cli, const char *unit, const char *machine_id, unsigned n_lines, Buf *out,
              Diag *diag);

/* The same for the lines that the unit's program has written, or for all if it has written none lately.
 * The time that the user takes to answer ssh does not count for the limit. */
int tail_read_own(Cli *cli, const char *unit, const char *machine_id, unsigned n_lines,
                  uint64_t timeout_ms, Buf *out, Diag *diag);

/* Print on stderr the last lines that a failed unit's program has written since that env_now_us(). Asks
 * no question, and prints nothing if they cannot be had within a few seconds. If they do not come at
 * once, `meanwhile` is called, for what cannot wait. Returns false if the journal could not be read. */
bool tail_print_failure(const Cli *cli, const char *unit, const char *machine_id, uint64_t since_us,
                        void (*meanwhile)(void *userdata), void *userdata);
