/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies bytes between a client and the container, in both directions. */

#include "lib/base/address.h"
#include "lib/loop/loop.h"

/* All open connections. Set `loop`, and zero the rest. */
typedef struct Relays {
        Loop *loop;
        List all;
} Relays;

/* Connect the client's non-blocking socket to `target`. Takes `fd`; a failure resets it. */
void relays_add(Relays *relays, int fd, const Address *target);

/* Reset all connections. */
void relays_done(Relays *relays);

/* Close a socket so that its peer sees an error, and not the end of the data. */
void relay_reset(int fd);
