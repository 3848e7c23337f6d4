/* SPDX-License-Identifier: Apache-2.0 */

/* What a job learns about the repository also concerns the records of other units' data. */

#include "lib/base/text.h"
#include "programs/transfer/repository/restic.h"

int records_store_backup(const DataRecord *data, const DataBackup *backup, Diag *diag) {
        _cleanup_(buf_done) Buf path = buf_make(PATH_MAX);
        _cleanup_(freep) char *json = NULL;
        DataRecord next = *data;

        next.backup = *backup;
        if (data_record_equals(&next, data))
                return 0;
        need(data_record_encode(&next, &json));
        need(buf_append_string(&path, "backup-times/")
                     ?: buf_append_encoded(&path, data->unit, "-_.@"));
        return daemon_put(path.data, json, 0, diag);
}

/* The records of 2.4.0 name no repository. Only a new one is sure to lack their snapshots. */
static bool is_elsewhere(const Restic *restic, const DataBackup *backup) {
        if (!backup->repository.id)
                return restic->is_new;
        return !streq_optional(backup->repository.id, restic->job->news.repository.id);
}

void records_drop_foreign(const Restic *restic) {
        _cleanup_(data_list_done) DataList list = { 0 };
        Diag diag = { 0 };

        if (daemon_get("data", &data_list_schema, &list, API_RETRY_US, &diag) < 0)
                return;
        FOREACH_IN_ARRAY (const DataRecord, data, list.items, list.n_items) {
                DataBackup backup = data->backup;

                if (!is_elsewhere(restic, &backup))
                        continue;
                backup.made_s = 0;
                backup.check = (DataCheck){ 0 };
                if (records_store_backup(data, &backup, &diag) < 0)
                        job_note(restic->job, "The last backup of %s is not in this repository",
                                 data->unit);
        }
}
