/* SPDX-License-Identifier: Apache-2.0 */

/* Checks the repository at the end of a backup, if that is due. Each check reads the next part of the
 * data. One that fails is repeated with the same part, so its fault lasts as long as the damage. */

#include "lib/base/text.h"
#include "lib/unit/data/backup.h"
#include "programs/transfer/repository/restic.h"

enum { DAY_S = 24 * 3600, N_PARTS = 12, ALL_PARTS = N_PARTS + 1 };

static DataCheck find_last(const DataList *list) {
        DataCheck last = { 0 };

        FOREACH_IN_ARRAY (const DataRecord, data, list->items, list->n_items)
                if (data->has_unit && data_check_is_later(data, &last))
                        last = data->backup.check;
        return last;
}

/* A person's backup only repeats a check that has failed. A future time is from a wrong clock. */
static bool is_due(const Job *job, const DataCheck *last) {
        const uint64_t pause_s = last->fault ? DAY_S : 7 * DAY_S, now_s = env_system_wall_s();

        if (!job->record.is_scheduled)
                return last->fault;
        return now_s >= last->at_s + pause_s || last->at_s > now_s + DAY_S;
}

/* The part to read, from 1 on; 0 if this job has no check to make. The records are read last, since
 * they change when an older backup ends. */
static uint32_t choose_part(const Job *job) {
        _cleanup_(data_list_done) DataList list = { 0 };
        Diag diag = { 0 };
        DataCheck last;

        if (!backup_calendar(job->units[0].options) || restic_is_oldest(job, &diag) != 1 ||
            daemon_get("data", &data_list_schema, &list, API_RETRY_US, &diag) < 0)
                return 0;
        last = find_last(&list);
        if (!is_due(job, &last))
                return 0;
        return last.fault ? last.part : last.part % N_PARTS + 1;
}

void proof_run(const Restic *restic, uint64_t wait_s) {
        _cleanup_(run_done) Run run = restic_command(restic, "check");
        Job *job = restic->job;
        const uint32_t part = choose_part(job);
        Diag diag = { 0 };
        int r;

        /* The snapshot counts from now on, and a restore need not wait for the check. */
        if (part == 0 || job_report(job, TRANSFER_TAKEN, &diag) < 0)
                return;
        if (part == ALL_PARTS)
                words_add(&run.words, "--read-data", NULL);
        else
                words_add(&run.words, path_of("--read-data-subset=%u/%d", part, N_PARTS).text,
                          NULL);
        r = locks_run(restic, &run, NULL, wait_s, &diag);
        if (r < 0 && r != -ECHILD) {
                job_note(job, "A later backup checks the repository: %s", diag.message);
                return;
        }
        job->news.check.part = part;
        if (r < 0)
                need(text_copy(diag.message, &job->news.check.fault));
        else if (part == ALL_PARTS)
                job_note(job, "Checked the repository, and all of its data");
        else
                job_note(job, "Checked the repository, and part %u of %d of its data", part,
                         N_PARTS);
}

/* The damage may be in any part. The latest check counts, whichever scheduled data has it. */
void proof_fail(const Job *job, const char *snapshot, const char *why) {
        _cleanup_(data_list_done) DataList list = { 0 };
        const Path fault = path_of("a restore could not read the snapshot %.8s: %s", snapshot, why);
        Diag diag = { 0 };

        if (daemon_get("data", &data_list_schema, &list, API_RETRY_US, &diag) < 0)
                return;
        FOREACH_IN_ARRAY (const DataRecord, data, list.items, list.n_items) {
                DataBackup backup = data->backup;

                if (!data->has_unit || data->is_forgotten || data->is_dropped || !backup.calendar ||
                    (backup.repository.id && !streq(backup.repository.id, job->news.repository.id)))
                        continue;
                backup.check = (DataCheck){ env_system_wall_s(), ALL_PARTS, fault.text };
                if (records_store_backup(data, &backup, &diag) == 0)
                        return;
        }
}
