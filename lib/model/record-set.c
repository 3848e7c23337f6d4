/* SPDX-License-Identifier: Apache-2.0 */

/* The last apply of a set. The pattern of encoders and decoders is described at the head of
 * record-unit.c. */

#include "lib/model/record-set.h"

#include <errno.h>

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record-versions.h"
#include "lib/model/record.h"
#include "lib/unit/unit-name.h"

void set_record_done(SetRecord *record) {
        for (size_t i = 0; i < record->n_changed; i++)
                free_text(record->changed[i].unit);
        free(record->changed);
        free_text(record->by);
        strlist_done(&record->created);
        strlist_done(&record->pruned);
        *record = (SetRecord){ 0 };
}

static void changes_write(const SetRecord *record, JsonOut *out) {
        json_out_key(out, "changed");
        json_out_open(out, '[');
        for (size_t i = 0; i < record->n_changed; i++) {
                json_out_open(out, '{');
                json_out_string(out, "former", record->changed[i].former);
                json_out_string(out, "unit", record->changed[i].unit);
                json_out_close(out, '}');
        }
        json_out_close(out, ']');
}

int set_record_encode(const SetRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        if (record->at_s > 0)
                json_out_number(&out, "at", record->at_s);
        json_out_string(&out, "by", record->by);
        if (record->n_changed > 0)
                changes_write(record, &out);
        if (record->created.n_items > 0)
                json_out_strings(&out, "created", &record->created);
        json_out_string(&out, "folder", record->folder);
        if (record->pruned.n_items > 0)
                json_out_strings(&out, "pruned", &record->pruned);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

static int check_name(const char *key, const char *unit, Diag *diag) {
        if (unit_name_check(unit, NULL) < 0)
                return diag_set(diag, -EBADMSG, "\"%s\" has an invalid unit name", key);
        return 0;
}

static int change_read(const json_t *object, SetChange *change, Diag *diag) {
        int r;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "\"changed\" must be an array of objects");

        r = json_in_require_hash(object, "former", change->former, diag);
        if (r == 0)
                r = json_in_require_string(object, "unit", &change->unit, diag);
        return r == 0 ? check_name("changed", change->unit, diag) : r;
}

static int changes_read(const json_t *root, SetRecord *record, Diag *diag) {
        json_t *array;
        int r = json_in_get_array(root, "changed", &array, diag);

        if (r < 0 || json_array_size(array) == 0)
                return r;

        record->changed = calloc(json_array_size(array), sizeof(SetChange));
        if (!record->changed)
                return -ENOMEM;
        while (r == 0 && record->n_changed < json_array_size(array)) {
                size_t i = record->n_changed++;

                r = change_read(json_array_get(array, i), &record->changed[i], diag);
        }
        return r;
}

static int names_read(const json_t *root, const char *key, StrList *names, Diag *diag) {
        int r = json_in_get_strings(root, key, names, diag);

        for (size_t i = 0; r == 0 && i < names->n_items; i++)
                r = check_name(key, names->items[i], diag);
        return r;
}

int set_record_decode(const char *json, size_t n_bytes, SetRecord *ret_record, Diag *diag) {
        _cleanup_(set_record_done) SetRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_number(root, "at", &record.at_s, diag);
        if (r == 0)
                r = json_in_get_string(root, "by", &record.by, diag);
        if (r == 0 && record.by && strlen(record.by) > VERSION_BY_MAX_BYTES)
                r = diag_set(diag, -EBADMSG, "\"by\" is longer than %d bytes",
                             VERSION_BY_MAX_BYTES);
        if (r == 0)
                r = changes_read(root, &record, diag);
        if (r == 0)
                r = names_read(root, "created", &record.created, diag);
        if (r == 0)
                r = json_in_get_hash(root, "folder", record.folder, diag);
        if (r == 0)
                r = names_read(root, "pruned", &record.pruned, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (SetRecord){ 0 };
        return 0;
}
