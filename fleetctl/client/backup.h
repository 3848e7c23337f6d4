/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The cluster's records as a backup (docs/backups.md). */

#include "fleetctl/client/client.h"
#include "lib/backup/file.h"

/* Write them to a file, as backup_commit() does. Returns 0, or a negative errno with a message. */
int client_backup(Client *client, const char *path, bool replaces, BackupHead *ret_head,
                  Diag *diag);
