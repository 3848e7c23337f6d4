/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Fetches the last lines of a unit's journal, for commands that show them in their own output. */

#include "fleetctl/cli.h"

enum { TAIL_TIMEOUT_S = 20 }; /* enough to try the API and then SSH */

/* Append the last entries of a unit on the machine with this ID, as `fleetctl journal` prints them:
 * they may hold any byte. The unit may have left the machine. Blocks for up to TAIL_TIMEOUT_S.
 * Returns 0, or a negative errno with a message. */
[[nodiscard]] int tail_read(Cli *cli, const char *unit, const char *machine_id, unsigned n_lines,
                            Buf *out, Diag *diag);

/* A journal that is being read. */
typedef struct Tail Tail;

/* Begin what tail_read() does, for a caller that must not wait for the machine. `cli` is borrowed.
 * Returns 0, or a negative errno with a message. */
[[nodiscard]] int tail_begin(Tail **ret_tail, Cli *cli, const char *unit, const char *machine_id,
                             unsigned n_lines, Diag *diag);

/* Take what has arrived. Returns -EINPROGRESS until it returns, once, as tail_read(). */
[[nodiscard]] int tail_poll(Tail *tail, Buf *out, Diag *diag);

/* End the reading. Takes NULL; returns NULL. */
Tail *tail_free(Tail *tail);

/* Like tail_read(), but only lines from the unit's own program, or all lines if it has written none
 * lately. Time that the user takes to answer ssh does not count towards `timeout_ms`. */
[[nodiscard]] int tail_read_own(Cli *cli, const char *unit, const char *machine_id,
                                unsigned n_lines, uint64_t timeout_ms, Buf *out, Diag *diag);

/* Print on stderr the last lines that a failed unit's program wrote since `since_us` (env_now_us()).
 * Never prompts, and gives up after a few seconds. If the lines take over half a second, `meanwhile` is
 * called once, for urgent work. Returns false if the journal could not be read. */
bool tail_print_failure(const Cli *cli, const char *unit, const char *machine_id, uint64_t since_us,
                        void (*meanwhile)(void *userdata), void *userdata);
