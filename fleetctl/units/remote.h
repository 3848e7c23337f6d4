/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by status and journal: run a command at each place of each unit, locally or over SSH. */

#include "fleetctl/cli.h"
#include "fleetctl/units/place.h"
#include "lib/base/strlist.h"

enum { EXIT_NO_SSH = 255 }; /* no connection to the machine (compatibility.md 2.3) */

/* The row of --ssh-port, for commands that connect to machines. */
#define SSH_PORT_FLAG                                                                        \
        {                                                                                    \
                .name = "ssh-port", .metavar = "PORT",                                       \
                .help = "SSH port of the machines; by default ssh's own choice, usually 22", \
                .offset = offsetof(Options, ssh_port), .kind = FLAG_PORT                     \
        }

/* A command that runs where units are. */
typedef struct RemoteCommand {
        /* Append the command line for this unit to `words`. Returns 0 or -ENOMEM. */
        int (*words)(const Options *options, const char *unit, StrList *words);
        const char *not_there; /* completes "does not appear to be" for a unit on no machine */
} RemoteCommand;

/* Run the command for every unit that the arguments mean, in their order, at each of the unit's
 * places, with an empty line between units. Stops after the first unit for which it fails. Returns
 * that exit code, or 0. */
int remote_run_all(Cli *cli, const RemoteCommand *command);
