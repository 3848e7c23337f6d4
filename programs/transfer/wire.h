/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Connects the target's rsync to an rsync daemon on the source, through lib/pki/relay.h. The machines
 * learn each other's keys from the record of the move. */

#include <sys/types.h>

#include "lib/base/diag.h"

/* The read-only module for SOURCE_DIRECTORY. */
#define WIRE_MODULE "data"

/* The write-only module for INBOX_DIRECTORY. */
#define WIRE_INBOX "inbox"

/* Get the digest of this machine's key, which the caller frees. Fails if it has no certificate. */
[[nodiscard]] int wire_own_key(const char **ret_key, Diag *diag);

/* Listen on TRANSFER_PORT in a child, for the machine with this key. End it with run_end_child(). */
[[nodiscard]] int wire_serve(const char *peer_key, pid_t *ret_pid, Diag *diag);

/* Let an rsync on this machine reach such a daemon. Returns the flag for it; static. */
const char *wire_serve_locally(void);

/* Connect standard input and output to the source, until either side ends. */
[[nodiscard]] int wire_connect(const char *address, const char *peer_key, Diag *diag);
