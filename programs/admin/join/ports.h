/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Finds the ports of the store and of the authority that this machine cannot reach, by connecting
 * to them. Nothing is sent. Functions block for up to two seconds a machine. Each message names the
 * ports and both machines. */

#include "programs/admin/join/setup.h"

/* Can this machine reach the port of this URL, https://HOST:PORT? Returns 0, or -EAGAIN with a
 * message. */
[[nodiscard]] int ports_check(const Setup *setup, const char *url, Diag *diag);

/* Wait up to two seconds for another member of the replicated store to connect to this machine's
 * member. Returns 0, or -EAGAIN with a message that names `other` as the member that should connect. */
[[nodiscard]] int ports_check_inbound(const Setup *setup, const char *other, Diag *diag);

/* Is this machine's member connected to another member from an IPv6 address that the machine no
 * longer has? Does not block. */
bool ports_has_dead_connection(void);

/* For each machine with ports that this machine needs and cannot reach, print `prefix` and a message to
 * standard error. */
void ports_print_closed(const Setup *setup, const char *prefix);
