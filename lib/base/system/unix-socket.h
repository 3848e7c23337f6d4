/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stream sockets in the file system (unix(7)), for programs that may block. Both functions return a
 * descriptor, which the caller closes, or a negative errno: -ENAMETOOLONG if the path does not fit. */

#include <stdint.h>

/* Connect. That, and each later read or write, fails with EAGAIN after `timeout_us`; 0 is no limit. */
[[nodiscard]] int unix_socket_connect(const char *path, uint64_t timeout_us);

/* Listen. The socket does not block. */
[[nodiscard]] int unix_socket_listen(const char *path);
