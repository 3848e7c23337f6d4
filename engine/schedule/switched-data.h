/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A restore or a move has made another machine's copy the data of a unit (DataRecord.is_switched). The
 * unit follows it, with the units that belong with it. */

#include "engine/schedule/group.h"

/* Is the assignment on a machine whose copy has just become stale? */
bool switched_data_has_left(const ClusterAssignment *assignment);

/* For such an assignment: gather its group, and return the machine with the data if all of the group
 * fits there; otherwise NULL. */
ClusterMachine *switched_data_target(Cluster *cluster, const ClusterAssignment *assignment,
                                     Group *ret_group);
