/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Datagram sockets to programs on this machine that may hang: the journal, the service manager. */

/* Open a socket that sends datagrams to the unix socket at `path`; a leading '@' stands for an
 * abstract name. It never blocks: sending fails with EAGAIN while the receiver's queue is full, and
 * the descriptor becomes writable once there is room. Returns the descriptor, which the caller
 * closes, or a negative errno. */
[[nodiscard]] int datagram_open(const char *path);

/* Send a state such as READY=1 to $NOTIFY_SOCKET, if that is set; this may block. Like sd_notify(3),
 * but without libsystemd, which is larger than the programs that use this function. */
void datagram_notify(const char *state);
