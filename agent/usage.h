/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The memory and CPU time of this machine and its units, measured when somebody asks. */

#include "agent/agent.h"
#include "lib/model/usage.h"

enum { AGENT_USAGES_MAX = 2048 }; /* units; with the longest names they still fit into a record */

/* Fill an empty list, sorted, which the caller frees even after an error. `root` is as for
 * lib/host/memory-use.h. Units of a user's service manager (`is_user`) are not measured. Returns 0
 * or -ENOMEM. */
int agent_usages(const Agent *agent, const char *root, bool is_user, Usages *ret_usages);
