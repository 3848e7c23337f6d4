/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Who gets an answer from the page's server. Any user of the workstation can reach its port, and any
 * site can make a browser send requests there. Pure. */

#include <stdbool.h>

/* Was the request addressed to the loopback interface, and not by a page of another origin? A site
 * that points its own name at 127.0.0.1 fails here. Any port will do, since it may be forwarded. The
 * arguments are the headers Host and Origin, or NULL. */
bool gate_is_own_origin(const char *host, const char *origin);

/* Is `given`, which may be NULL, the token? The time taken does not show how much of it is right. */
bool gate_is_token(const char *given, const char *token);
