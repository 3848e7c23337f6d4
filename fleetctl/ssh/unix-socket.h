/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Unix sockets. Both functions return a descriptor, which the caller closes, or a negative errno. */

/* Connect to the socket at `path`, waiting if its backlog is full. */
int unix_socket_connect(const char *path);

/* Create a non-blocking listening socket at `path`. */
int unix_socket_listen(const char *path);
