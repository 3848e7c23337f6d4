/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The records of data (lib/model/record/data/data.h). The functions return as client_call(). */

#include "fleetctl/client/client.h"
#include "lib/model/record/data/data.h"

/* List all records. The caller calls data_list_done(). */
[[nodiscard]] int client_list_data(Client *client, DataList *ret_list, Diag *diag);

/* Such as "3 h ago, failed" or "none yet". Empty if no backup was made, and none is scheduled. */
typedef struct BackupAge {
        char text[48];
} BackupAge;

/* The age and the state of the backups at `now_s`. */
BackupAge data_backup_age(const DataRecord *record, uint64_t now_s);

/* Let the unit begin without its data. */
[[nodiscard]] int client_forget_data(Client *client, const char *unit, Diag *diag);

/* Only remove the unit's diverged copies from its record. */
[[nodiscard]] int client_dismiss_diverged(Client *client, const char *unit, Diag *diag);
