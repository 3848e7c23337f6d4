/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record-tries.h"

#include <errno.h>

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"

void tries_record_done(TriesRecord *record) {
        strlist_done(&record->machines);
        *record = (TriesRecord){ 0 };
}

int tries_record_encode(const TriesRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_number(&out, "generation", record->generation);
        json_out_strings(&out, "machines", &record->machines);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

int tries_record_decode(const char *json, size_t n_bytes, TriesRecord *ret_record, Diag *diag) {
        _cleanup_(tries_record_done) TriesRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_number(root, "generation", &record.generation, diag);
        if (r == 0)
                r = json_in_get_strings(root, "machines", &record.machines, diag);
        if (r < 0)
                return r;
        if (record.machines.n_items > TRIES_ELSEWHERE + 1)
                return diag_set(diag, -EBADMSG, "it names more than %d machines",
                                TRIES_ELSEWHERE + 1);

        *ret_record = record;
        record = (TriesRecord){ 0 };
        return 0;
}
