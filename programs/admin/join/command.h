/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The subcommands of fleet-admin that set a machine up; see programs/admin/pki/command.h. */

#include "lib/base/diag.h"

/* `fleetd init` and `fleetd join`. They report their errors themselves, and return the exit status. */
int command_init(int argc, char **argv, Diag *diag);
int command_join(int argc, char **argv, Diag *diag);

/* `fleetd follow`, likewise. */
int command_follow(int argc, char **argv, Diag *diag);

/* secure: fleet-secure.service. Waits until all members have joined, and closes the open store. */
int command_secure(int argc, char **argv, Diag *diag);
