/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader's choice of a standby: the one machine that keeps a view like its own, and is elected after
 * it. Only a cluster that takes long to read has one. Pure. */

#include "engine/view/cluster.h"

enum {
        STANDBY_UNITS = 10000,             /* from this many on, until half of them are left */
        STANDBY_CHOICE_US = 10 * US_PER_S, /* how often the leader chooses */
};

/* The ID of the standby, borrowed from the view; or NULL for none. `named` is the present one, or NULL; it
 * stays as long as it can. `n_units` is STANDBY_UNITS, except in tests. */
const char *standby_choose(const Cluster *cluster, const char *leader, const char *named,
                           size_t n_units);
