/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the commands for tokens, people and logins. */

#include "fleetctl/commands/list/listing.h"
#include "lib/model/entity/access.h"

/* Check the name of a person, or parse a role that can be given. Both return 0, or -EINVAL with a
 * message. */
int access_check_name(const char *name, Diag *diag);
int access_parse_role(const char *word, Role *ret_role, Diag *diag);

/* As cli_fail_because(), for a message that may quote the server: control characters are escaped. */
int access_fail(const char *context, int error, const Diag *diag);
