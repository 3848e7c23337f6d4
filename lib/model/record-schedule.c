/* SPDX-License-Identifier: Apache-2.0 */

/* The records that follow from what the user wants of a unit: what a machine is to do (schedule/),
 * where the unit is (placement/), and its state in systemd (state/). Their JSON is described in
 * docs/records.md, the pattern of encoders and decoders at the head of record-unit.c. */

#include <assert.h>
#include <errno.h>

#include "lib/model/health.h"
#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"
#include "lib/unit/unit-name.h"

void schedule_record_done(ScheduleRecord *record) {
        strlist_done(&record->after);
        *record = (ScheduleRecord){ 0 };
}

int schedule_record_copy(const ScheduleRecord *record, ScheduleRecord *ret_copy) {
        ScheduleRecord copy = *record;
        int r;

        r = strlist_copy(&record->after, &copy.after);
        if (r < 0)
                return r;

        *ret_copy = copy;
        return 0;
}

int schedule_record_encode(const ScheduleRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        assert(record->desired != JOB_STATE_INACTIVE);

        json_out_open(&out, '{');
        if (record->after.n_items > 0)
                json_out_strings(&out, "after", &record->after);
        json_out_string(&out, "desired", job_state_to_string(record->desired));
        if (record->exclusive_s > 0)
                json_out_number(&out, "exclusive", record->exclusive_s);
        json_out_string(&out, "file", record->file);
        json_out_number(&out, "generation", record->generation);
        if (record->healthy_ms > 0)
                json_out_number(&out, "healthyMs", record->healthy_ms);
        if (record->keeps > 0)
                json_out_number(&out, "keeps", record->keeps);
        json_out_true(&out, "leaving", record->is_leaving);
        if (record->memory_mib > 0)
                json_out_number(&out, "memory", record->memory_mib);
        json_out_true(&out, "outgoing", record->is_outgoing);
        if (record->restart > 0)
                json_out_number(&out, "restart", record->restart);
        json_out_true(&out, "short", record->is_short);
        json_out_true(&out, "startOnce", record->starts_once);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

/* Can this be a machine ID within a key? */
static bool is_machine_id(const char *text) {
        return *text != '\0' && !strchr(text, '/') && strlen(text) <= UNIT_NAME_MAX_BYTES;
}

static int get_machines(const json_t *root, const char *name, StrList *ret_machines, Diag *diag) {
        bool is_sound;
        int r;

        r = json_in_get_strings(root, name, ret_machines, diag);
        if (r < 0)
                return r;

        is_sound = ret_machines->n_items <= SCHEDULE_AFTER_MAX;
        for (size_t i = 0; is_sound && i < ret_machines->n_items; i++)
                is_sound = is_machine_id(ret_machines->items[i]);
        return is_sound ? 0
                        : diag_set(diag, -EBADMSG, "\"%s\" must hold at most %d machine IDs", name,
                                   SCHEDULE_AFTER_MAX);
}

/* Reads what a row has during an update. */
static int get_update(const json_t *root, ScheduleRecord *record, Diag *diag) {
        int r = json_in_get_healthy_ms(root, &record->healthy_ms, diag);

        if (r == 0)
                r = json_in_get_number(root, "keeps", &record->keeps, diag);
        if (r == 0)
                r = json_in_get_bool(root, "outgoing", &record->is_outgoing, diag);
        if (r == 0)
                r = json_in_get_bool(root, "startOnce", &record->starts_once, diag);
        return r;
}

int schedule_record_decode(const char *json, size_t n_bytes, ScheduleRecord *ret_record,
                           Diag *diag) {
        _cleanup_(schedule_record_done) ScheduleRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_require_state(root, "desired", &record.desired, diag);
        if (r == 0 && record.desired == JOB_STATE_INACTIVE)
                return diag_set(diag, -EBADMSG, "\"desired\" must be loaded or launched");
        if (r == 0)
                r = json_in_get_number(root, "exclusive", &record.exclusive_s, diag);
        if (r == 0)
                r = json_in_require_hash(root, "file", record.file, diag);
        if (r == 0)
                r = json_in_get_number(root, "generation", &record.generation, diag);
        if (r == 0)
                r = json_in_get_number(root, "restart", &record.restart, diag);
        if (r == 0)
                r = get_machines(root, "after", &record.after, diag);
        if (r == 0)
                r = json_in_get_bool(root, "leaving", &record.is_leaving, diag);
        if (r == 0)
                r = json_in_get_number(root, "memory", &record.memory_mib, diag);
        if (r == 0)
                r = json_in_get_bool(root, "short", &record.is_short, diag);
        if (r == 0)
                r = get_update(root, &record, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (ScheduleRecord){ 0 };
        return 0;
}

void placement_record_done(PlacementRecord *record) {
        free_text(record->home);
        free_text(record->machine);
        free_text(record->why);
        free_text(record->from);
        strlist_done(&record->left);
        *record = (PlacementRecord){ 0 };
}

int placement_record_copy(const PlacementRecord *record, PlacementRecord *ret_to) {
        PlacementRecord copy = { .generation = record->generation,
                                 .moved_s = record->moved_s,
                                 .is_return = record->is_return };

        if ((record->machine && !(copy.machine = strdup(record->machine))) ||
            (record->why && !(copy.why = strdup(record->why))) ||
            (record->home && !(copy.home = strdup(record->home))) ||
            (record->from && !(copy.from = strdup(record->from))) ||
            strlist_copy(&record->left, &copy.left) < 0) {
                placement_record_done(&copy);
                return -ENOMEM;
        }

        placement_record_done(ret_to);
        *ret_to = copy;
        return 0;
}

bool placement_record_equals(const PlacementRecord *a, const PlacementRecord *b) {
        return a->generation == b->generation && streq_optional(a->machine, b->machine) &&
               streq_optional(a->why, b->why) && strlist_equals(&a->left, &b->left) &&
               streq_optional(a->from, b->from) && a->moved_s == b->moved_s &&
               a->is_return == b->is_return && streq_optional(a->home, b->home);
}

int placement_record_encode(const PlacementRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_string(&out, "from", record->from);
        json_out_number(&out, "generation", record->generation);
        json_out_string(&out, "home", record->home);
        if (record->left.n_items > 0)
                json_out_strings(&out, "left", &record->left);
        json_out_string(&out, "machine", record->machine);
        if (record->moved_s > 0)
                json_out_number(&out, "moved", record->moved_s);
        json_out_true(&out, "return", record->is_return);
        json_out_string(&out, "why", record->why);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

static int get_machine(const json_t *root, const char *name, const char **ret_id, Diag *diag) {
        int r = json_in_get_string(root, name, ret_id, diag);

        if (r == 0 && *ret_id && !is_machine_id(*ret_id))
                return diag_set(diag, -EBADMSG, "\"%s\" must be a machine ID", name);
        return r;
}

int placement_record_decode(const char *json, size_t n_bytes, PlacementRecord *ret_record,
                            Diag *diag) {
        _cleanup_(placement_record_done) PlacementRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_number(root, "generation", &record.generation, diag);
        if (r == 0)
                r = get_machine(root, "home", &record.home, diag);
        if (r == 0)
                r = get_machines(root, "left", &record.left, diag);
        if (r == 0)
                r = get_machine(root, "machine", &record.machine, diag);
        if (r == 0)
                r = get_machine(root, "from", &record.from, diag);
        if (r == 0)
                r = json_in_get_number(root, "moved", &record.moved_s, diag);
        if (r == 0)
                r = json_in_get_bool(root, "return", &record.is_return, diag);
        if (r == 0)
                r = json_in_get_string(root, "why", &record.why, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (PlacementRecord){ 0 };
        return 0;
}

void state_record_done(StateRecord *record) {
        free_text(record->load);
        free_text(record->active);
        free_text(record->sub);
        free_text(record->fell);
        free_text(record->waits);
        free_text(record->why);
        *record = (StateRecord){ 0 };
}

const char *state_record_reason(const StateRecord *record) {
        return record->why ? record->why : record->waits;
}

int state_record_encode(const StateRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_string(&out, "active", record->active);
        json_out_true(&out, "differs", record->is_differing);
        json_out_string(&out, "fell", record->fell);
        json_out_number(&out, "generation", record->generation);
        json_out_string(&out, "hash", record->hash);
        json_out_string(&out, "load", record->load);
        json_out_true(&out, "provisional", record->is_provisional);
        json_out_true(&out, "stale", record->is_stale);
        json_out_string(&out, "state", job_state_to_string(record->state));
        json_out_true(&out, "stuck", record->is_stuck);
        json_out_string(&out, "sub", record->sub);
        json_out_string(&out, "waits", record->waits);
        json_out_string(&out, "why", record->why);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

static int state_record_read(const json_t *root, StateRecord *record, Diag *diag) {
        int r;

        r = json_in_get_any_string(root, "active", &record->active, diag);
        if (r == 0)
                r = json_in_get_string(root, "fell", &record->fell, diag);
        if (r == 0)
                r = json_in_get_number(root, "generation", &record->generation, diag);
        if (r == 0)
                r = json_in_get_hash(root, "hash", record->hash, diag);
        if (r == 0)
                r = json_in_get_any_string(root, "load", &record->load, diag);
        if (r == 0)
                r = json_in_require_state(root, "state", &record->state, diag);
        if (r == 0)
                r = json_in_get_any_string(root, "sub", &record->sub, diag);
        if (r == 0)
                r = json_in_get_string(root, "waits", &record->waits, diag);
        if (r == 0)
                r = json_in_get_string(root, "why", &record->why, diag);
        if (r == 0)
                r = json_in_get_bool(root, "stuck", &record->is_stuck, diag);
        if (r == 0)
                r = json_in_get_bool(root, "provisional", &record->is_provisional, diag);
        if (r == 0)
                r = json_in_get_bool(root, "differs", &record->is_differing, diag);
        if (r == 0)
                r = json_in_get_bool(root, "stale", &record->is_stale, diag);
        record->is_differing |= health_reason_is_differs(record->waits);
        return r;
}

int state_record_decode(const char *json, size_t n_bytes, StateRecord *ret_record, Diag *diag) {
        _cleanup_(state_record_done) StateRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = state_record_read(root, &record, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (StateRecord){ 0 };
        return 0;
}
