/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "lib/http/server.h"

/* Serve on every listening stream socket that the service manager passed (sd_listen_fds(3)), and on
 * no other. Descriptors that cannot be served are logged and closed. Makes `link` a symbolic link to
 * the first unix socket, by which fleet-admin finds this daemon. Returns the number of sockets served, or a negative errno. */
int listen_inherited(HttpServer *server, const char *link);

/* Serve at an address of the configuration, which the machine need not have yet. Returns 0 or a
 * negative errno. */
int listen_at(HttpServer *server, const char *address);
