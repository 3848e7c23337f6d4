/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Describes which version runs where after a rollout. Pure. All functions append to `out`. */

#include "fleetctl/client/machines.h"
#include "fleetctl/rollout/rollout.h"
#include "lib/base/buf.h"

/* A line for the units of each service that did not end as they should, and how many did. */
void summary_of_steps(const Rollout *rollout, bool is_pruned, Buf *out);

/* A line "<prefix> NAME: ..." for each global unit whose new content has failed on a machine. */
void summary_of_globals(const Rollout *rollout, MachineNames *names, const char *prefix, Buf *out);

/* The names of the units that were left alone, without a newline; nothing if there are none. */
void summary_of_left(const Rollout *rollout, MachineNames *names, Buf *out);
