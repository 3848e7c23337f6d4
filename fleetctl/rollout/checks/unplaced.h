/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A unit with local data that has no machine yet is placed by the record of its data. This keeps a
 * command from placing it where that record is missing or in doubt, unless the user names a machine. */

#include "fleetctl/rollout/change.h"
#include "lib/model/record/data/data.h"

/* Returns 0, perhaps after warnings; -ESTALE with a message if the user has to choose the data; or as
 * client_call(). */
[[nodiscard]] int unplaced_check(Client *client, const Changes *changes, const Snapshot *snapshot,
                                 Diag *diag);

/* The same before the data of this record, whose unit has no machine, is backed up or moved. */
[[nodiscard]] int unplaced_check_record(Client *client, const DataRecord *record,
                                        const Snapshot *snapshot, Diag *diag);

/* Returns -ESTALE with a message for `unit` if the record lists a diverged copy, and otherwise 0. */
[[nodiscard]] int unplaced_refuse_if_diverged(const DataRecord *record, const char *unit,
                                              Diag *diag);
