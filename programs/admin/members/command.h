/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

#include "lib/base/diag.h"

/* members [--crl]: fleet-members.service (private.h), or only its first CRL. A subcommand of fleet-admin;
 * see programs/admin/pki/command.h. */
int command_members(int argc, char **argv, Diag *diag);
