/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Makes a backup from the pages of GET backup (docs/api.md), for fleetctl and fleet-admin. It blocks. */

#include "lib/backup/file.h"

/* Where the pages come from. Functions return 0, or a negative errno with a message. */
typedef struct BackupSource {
        /* Replace the content of `page` by the answer to GET backup<query>. -ESTALE for the status 410. */
        int (*get)(const char *query, Buf *page, void *userdata, Diag *diag);
        /* Write further entries, after the records; or NULL. */
        int (*add)(BackupWriter *writer, void *userdata, Diag *diag);
        void *userdata;
} BackupSource;

/* Write the file, as backup_commit() does. If the store drops the revision meanwhile, it begins again, a
 * few times. Returns 0, or a negative errno with a message. */
int backup_from_pages(const BackupSource *source, const char *path, bool replaces,
                      BackupHead *ret_head, Diag *diag);
