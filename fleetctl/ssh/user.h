/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The user on a host, if no flag names one: that of ssh's configuration, or else fleet's default
 * (section 2.1 of tests/compatibility.md, --ssh-username). */

#include "fleetctl/ssh/argv.h"

/* Ask ssh, which connects to nothing for that. `ret_user` = fleet's default (static), or NULL if ssh
 * needs none: its configuration names a user, or is broken, which the connection will report. Call
 * scratch_open() first. Returns 0, or a negative errno with a message. */
int ssh_user_find(const SshHost *host, const char **ret_user, Diag *diag);
