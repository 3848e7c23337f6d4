/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The subcommands of fleet-admin, listed in main.c. Each gets its name as argv[0], and returns 0 or a negative errno
 * with a message. */

#include "lib/base/diag.h"

/* renew [--force] [ADDRESS]: renews this machine's certificate if it is due, or does not name ADDRESS. */
int command_renew(int argc, char **argv, Diag *diag);

/* serve: the authority, on the socket that systemd passes. */
int command_serve(int argc, char **argv, Diag *diag);

/* replace-authorities [--finish [--force]], which fleetd passes on. */
int command_replace(int argc, char **argv, Diag *diag);

enum { LOCATE_EXIT_REVOKED = 10 }; /* this machine was removed */

/* locate [--replicated]: finds out why the store is away; see locate.c. May return that exit status. */
int command_locate(int argc, char **argv, Diag *diag);
