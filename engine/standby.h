/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Chooses the standby: the one machine that keeps a view like the leader's, and becomes the next
 * leader. Only a cluster that takes long to read has a standby. Pure. */

#include "engine/view/cluster.h"

enum { STANDBY_UNITS = 10000 }; /* units needed for a standby; it stays down to half as many */
constexpr uint64_t STANDBY_CHOICE_US = 10 * US_PER_S; /* how often the leader chooses */

/* Returns the ID of the standby, borrowed from the view, or NULL for none. `named` is the present
 * standby, or NULL; it is kept as long as it qualifies. `n_units` is STANDBY_UNITS, except in tests. */
const char *standby_choose(const Cluster *cluster, const char *leader, const char *named,
                           size_t n_units);
