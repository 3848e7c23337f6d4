/* SPDX-License-Identifier: Apache-2.0 */

/* The record of a job. The pattern of encoders and decoders is described at the head of
 * record-unit.c. */

#include "lib/model/record-job.h"

#include <errno.h>

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"

void job_record_done(JobRecord *record) {
        free_text(record->machine);
        free_text(record->boot_id);
        *record = (JobRecord){ 0 };
}

int job_record_encode(const JobRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_string(&out, "bootID", record->boot_id);
        json_out_true(&out, "ended", record->has_ended);
        json_out_number(&out, "generation", record->generation);
        if (record->last_us > 0)
                json_out_number(&out, "last", record->last_us);
        json_out_string(&out, "machine", record->machine);
        json_out_true(&out, "timedOut", record->has_timed_out);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

int job_record_decode(const char *json, size_t n_bytes, JobRecord *ret_record, Diag *diag) {
        _cleanup_(job_record_done) JobRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_string(root, "bootID", &record.boot_id, diag);
        if (r == 0)
                r = json_in_get_bool(root, "ended", &record.has_ended, diag);
        if (r == 0)
                r = json_in_get_number(root, "generation", &record.generation, diag);
        if (r == 0)
                r = json_in_get_number(root, "last", &record.last_us, diag);
        if (r == 0)
                r = json_in_require_string(root, "machine", &record.machine, diag);
        if (r == 0)
                r = json_in_get_bool(root, "timedOut", &record.has_timed_out, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (JobRecord){ 0 };
        return 0;
}
