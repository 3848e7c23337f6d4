/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Derives the record of a unit's data from its wanted placement. Pure. Both are written in one
 * transaction, so the next leader finds either both or neither. */

#include "engine/view/cluster-data.h"

/* What an assignment says about the unit's data; zeroed if it has no local data. */
typedef struct DataIdentity {
        uint32_t id;
        DataUse use;
} DataIdentity;

/* The identity of the unit's data, if the unit is on this machine. It must have requirements. */
DataIdentity data_identity_on(const ClusterUnit *unit, const char *machine);

/* Is the copy of this entry of MachineRecord.found newer than any that was granted before? */
bool data_claim_is_newest(const ClusterUnit *unit, const Refusal *found);

/* What a commit must write for one unit. */
typedef struct DataChange {
        DataRecord record;   /* zeroed if there is nothing to write */
        ClusterData *source; /* borrowed: the data that the unit takes over, or NULL */
        DataRecord rest;     /* what remains of the source's record; zeroed if it is deleted */
} DataChange;

/* Fill in a zeroed change. Returns 0 or -ENOMEM; call data_change_done() in either case. */
[[nodiscard]] int data_change_find(const ClusterUnit *unit, DataChange *ret_change);
void data_change_done(DataChange *change);
