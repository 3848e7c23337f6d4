/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The web server of `fleetctl ui`: one page on a loopback port, and the data that it asks for. */

#include "fleetctl/cli.h"
#include "fleetctl/live/live.h"

typedef struct Site Site;

/* Listen on a port of 127.0.0.1; 0 = any free one. `cli`, which must have its client, and `live` are
 * borrowed. Returns 0, -ENOMEM, or another negative errno with a message. */
[[nodiscard]] int site_new(Site **ret_site, Cli *cli, Live *live, uint16_t port, Diag *diag);

/* Takes NULL; returns NULL. */
Site *site_free(Site *site);

/* The page's URL, with the token that gives access to its data. Borrowed. */
const char *site_url(const Site *site);

/* Answer the requests that have arrived. Returns 0 or a negative errno. */
[[nodiscard]] int site_serve(Site *site);

/* --- Decides which requests get an answer. Any user of the workstation can reach the port, and any
 * web site can make a browser send requests there. Pure. */

/* Was the request addressed to the loopback interface, and not by a page of another origin? A site
 * that points its own name at 127.0.0.1 fails here. Any port will do, since it may be forwarded. The
 * arguments are the headers Host and Origin, or NULL. */
bool gate_is_own_origin(const char *host, const char *origin);
