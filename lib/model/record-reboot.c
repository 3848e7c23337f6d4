/* SPDX-License-Identifier: Apache-2.0 */

/* The JSON of reboot/<machine>. */

#include "lib/model/record-reboot.h"

#include <errno.h>

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"

static const char stages[_REBOOT_STAGE_MAX][sizeof("refused")] = {
        [REBOOT_NONE] = "none",       [REBOOT_ASKED] = "asked", [REBOOT_READY] = "ready",
        [REBOOT_REFUSED] = "refused", [REBOOT_DUE] = "due",     [REBOOT_DOWN] = "down",
        [REBOOT_BACK] = "back",
};

void reboot_record_done(RebootRecord *record) {
        free_text(record->boot_id);
        free_text(record->hostname);
        free_text(record->by);
        free_text(record->why);
        strlist_done(&record->units);
        *record = (RebootRecord){ 0 };
}

int reboot_record_encode(const RebootRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        if (record->asked_s > 0)
                json_out_number(&out, "asked", record->asked_s);
        json_out_string(&out, "bootID", record->boot_id);
        json_out_string(&out, "by", record->by);
        json_out_string(&out, "hostname", record->hostname);
        json_out_true(&out, "needed", record->is_needed);
        json_out_string(&out, "stage", stages[record->stage]);
        json_out_true(&out, "store", record->has_store);
        if (record->units.n_items > 0)
                json_out_strings(&out, "units", &record->units);
        json_out_string(&out, "why", record->why);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

static int stage_read(const json_t *root, RebootStage *ret_stage, Diag *diag) {
        _cleanup_(freep) const char *word = NULL;
        int r = json_in_require_string(root, "stage", &word, diag);

        if (r < 0)
                return r;
        for (RebootStage stage = 0; stage < _REBOOT_STAGE_MAX; stage++)
                if (streq(word, stages[stage])) {
                        *ret_stage = stage;
                        return 0;
                }
        return diag_set(diag, -EBADMSG, "\"stage\" is not a stage of a reboot");
}

static int reboot_read(const json_t *root, RebootRecord *record, Diag *diag) {
        int r = stage_read(root, &record->stage, diag);

        if (r == 0)
                r = json_in_get_number(root, "asked", &record->asked_s, diag);
        if (r == 0)
                r = json_in_get_string(root, "bootID", &record->boot_id, diag);
        if (r == 0)
                r = json_in_get_string(root, "by", &record->by, diag);
        if (r == 0)
                r = json_in_get_string(root, "hostname", &record->hostname, diag);
        if (r == 0)
                r = json_in_get_bool(root, "needed", &record->is_needed, diag);
        if (r == 0)
                r = json_in_get_bool(root, "store", &record->has_store, diag);
        if (r == 0)
                r = json_in_get_strings(root, "units", &record->units, diag);
        if (r == 0)
                r = json_in_get_string(root, "why", &record->why, diag);
        return r;
}

int reboot_record_decode(const char *json, size_t n_bytes, RebootRecord *ret_record, Diag *diag) {
        _cleanup_(reboot_record_done) RebootRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = reboot_read(root, &record, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (RebootRecord){ 0 };
        return 0;
}
