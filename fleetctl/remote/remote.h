/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by status and journal: read from each machine of each unit. */

#include "fleetctl/cli.h"
#include "fleetctl/remote/place.h"
#include "fleetctl/units/found.h"
#include "lib/model/entity/logs.h"

/* The row of --ssh-port, for commands that connect to machines. */
#define SSH_PORT_FLAG                                                                        \
        {                                                                                    \
                .name = "ssh-port", .metavar = "PORT",                                       \
                .help = "SSH port of the machines; by default ssh's own choice, usually 22", \
                .offset = offsetof(Options, ssh_port), .kind = FLAG_PORT                     \
        }

/* Connect, and read the units that the arguments mean. With --local, or if the store is unreachable,
 * only the API's own machine is asked. Unless `wants_templates`, patterns skip templates. Returns 0, or
 * a negative errno after printing the error. The caller calls resolved_done(), even after an error. */
[[nodiscard]] int remote_resolve(Cli *cli, bool wants_templates, Resolved *ret_resolved);

/* Report a name for which remote_resolve() has found no unit. Returns the exit code. */
[[nodiscard]] int remote_fail_unknown(const Cli *cli, const char *name);

/* Print the output for `logs` for every unit that the arguments mean; `logs->units` is ignored.
 * Journals are merged if there are several units, or several machines to follow. Otherwise units are
 * printed in order, separated by empty lines, until an explicitly named unit fails. Returns the exit
 * code. */
[[nodiscard]] int remote_run_all(Cli *cli, const LogsRequest *logs);

/* --- way.c: gets a journal or status from a machine by the best available transport: its API, a local
 * command if it is this machine, or SSH. */

enum { EXIT_NO_SSH = 255 }; /* no connection to the machine (tests/compatibility.md 2.3) */

/* The endpoint of the machine's own API, borrowed; NULL if this client cannot use that. */
const char *way_endpoint(const Options *options, const Place *place);

/* Is the machine's API the first transport to try? */
bool way_is_api(const Cli *cli, const Place *place);

/* Print the output for `logs`, and any errors. Returns the exit code. */
[[nodiscard]] int way_read(Cli *cli, const Place *place, const LogsRequest *logs);
