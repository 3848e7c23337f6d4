/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Predicts, by the engine's own placement, what follows if data changes its machine. Pure. */

#include "lib/model/entity/entity.h"
#include "lib/model/record/data/transfer.h"

/* The lists of the whole cluster, as for predict_placement(). Borrowed. */
typedef struct ClusterLists {
        const Page *units, *states, *machines;
        const DataList *data;
} ClusterLists;

/* Fill an empty list with the unit, and then those that have to be on its machine: by MachineOf=, by a
 * pod, or because they share its data. */
void predict_group(const ClusterLists *lists, const char *name, StrList *ret_group);

/* Would the group run on the transfer's machine? Returns 0, or with a message -EXDEV if MachineID=
 * forbids it, and else -ENOSPC. */
[[nodiscard]] int predict_transfer(const ClusterLists *lists, const StrList *group,
                                   const TransferRecord *transfer, Diag *diag);

/* Fill an empty list with the IDs of the machines that satisfy the MachineMetadata= of the whole group.
 * That costs as much as one predict_transfer(). */
void predict_pool(const ClusterLists *lists, const StrList *group, StrList *ret_ids);
