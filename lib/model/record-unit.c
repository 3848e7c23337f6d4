/* SPDX-License-Identifier: Apache-2.0 */

/* What the user wants of a unit. While a global unit gets new content machine by machine, what the
 * record says depends on the machine; the functions named _on() know how.
 *
 * Each encoder writes its members in alphabetical order directly into the text. Each decoder fills
 * a local record and returns it only when it is complete, so a caller never sees a partial one.
 * Decoders check types and the few values that code relies on (hashes, states); whether a record is
 * consistent with others is checked by the code that reads them together.
 */

#include "lib/model/record-unit.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/macro.h"
#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"

UnitRollout *unit_rollout_new(const char *former, const char *upto, uint64_t generation) {
        size_t n_bytes = upto ? strlen(upto) : 0;
        UnitRollout *rollout = calloc(1, sizeof(*rollout) + n_bytes + 1);

        if (!rollout)
                return NULL;

        rollout->generation = generation;
        memcpy(rollout->former, former, sizeof(rollout->former));
        if (upto)
                memcpy(rollout->upto, upto, n_bytes);
        return rollout;
}

bool unit_rollout_reaches(const UnitRollout *rollout, const char *machine) {
        return !rollout || strcmp(machine, rollout->upto) <= 0;
}

static bool rollout_equals(const UnitRollout *a, const UnitRollout *b) {
        if (!a || !b)
                return a == b;
        return a->generation == b->generation && streq(a->former, b->former) &&
               streq(a->upto, b->upto);
}

uint64_t unit_record_restart_on(const UnitRecord *record, const char *machine) {
        uint64_t restart = restarts_get(&record->restarts, machine);

        return restart > record->restart ? restart : record->restart;
}

const char *unit_record_file_on(const UnitRecord *record, const char *machine) {
        return unit_rollout_reaches(record->rollout, machine) ? record->file
                                                              : record->rollout->former;
}

uint64_t unit_record_generation_on(const UnitRecord *record, const char *machine) {
        uint64_t restart = unit_record_restart_on(record, machine);
        uint64_t generation = unit_rollout_reaches(record->rollout, machine)
                                      ? record->generation
                                      : record->rollout->generation;

        return restart > generation ? restart : generation;
}

uint64_t unit_record_last_generation(const UnitRecord *record) {
        uint64_t last = record->restart > record->generation ? record->restart : record->generation;

        for (size_t i = 0; i < record->restarts.n_entries; i++)
                if (record->restarts.entries[i].generation > last)
                        last = record->restarts.entries[i].generation;
        return last;
}

void unit_record_done(UnitRecord *record) {
        restarts_done(&record->restarts);
        free(record->rollout);
        free_text(record->by);
        *record = (UnitRecord){ 0 };
}

int unit_record_copy(const UnitRecord *record, UnitRecord *ret_copy) {
        const UnitRollout *rollout = record->rollout;
        UnitRecord copy = *record;

        copy.by = NULL;
        if (rollout) {
                copy.rollout = unit_rollout_new(rollout->former, rollout->upto,
                                                rollout->generation);
                if (!copy.rollout)
                        return -ENOMEM;
        }
        if (restarts_copy(&record->restarts, &copy.restarts) < 0) {
                free(copy.rollout);
                return -ENOMEM;
        }

        *ret_copy = copy;
        return 0;
}

bool unit_record_equals(const UnitRecord *a, const UnitRecord *b) {
        if (a->desired != b->desired || !streq(a->file, b->file) ||
            a->generation != b->generation || a->restart != b->restart ||
            a->restarts.n_entries != b->restarts.n_entries || a->scope != b->scope ||
            a->healthy_ms != b->healthy_ms || a->keeps != b->keeps ||
            a->starts_once != b->starts_once || !rollout_equals(a->rollout, b->rollout))
                return false;

        for (size_t i = 0; i < a->restarts.n_entries; i++)
                if (a->restarts.entries[i].generation != b->restarts.entries[i].generation ||
                    !streq(a->restarts.entries[i].machine, b->restarts.entries[i].machine))
                        return false;
        return true;
}

int unit_record_encode(const UnitRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_string(&out, "by", record->by);
        json_out_string(&out, "desired", job_state_to_string(record->desired));
        json_out_string(&out, "file", record->file);
        if (record->rollout) {
                json_out_string(&out, "former", record->rollout->former);
                json_out_number(&out, "formerGeneration", record->rollout->generation);
        }
        json_out_number(&out, "generation", record->generation);
        if (record->scope != UNIT_SCOPE_UNKNOWN)
                json_out_bool(&out, "global", record->scope == UNIT_SCOPE_GLOBAL);
        if (record->healthy_ms > 0)
                json_out_number(&out, "healthyMs", record->healthy_ms);
        json_out_true(&out, "judged", record->is_judged);
        if (record->keeps > 0)
                json_out_number(&out, "keeps", record->keeps);
        if (record->restart > 0)
                json_out_number(&out, "restart", record->restart);
        if (record->restarts.n_entries > 0) {
                json_out_key(&out, "restarts");
                json_out_restarts(&out, &record->restarts);
        }
        json_out_true(&out, "startOnce", record->starts_once);
        if (record->rollout)
                json_out_string(&out, "upto", record->rollout->upto);
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

static int get_scope(const json_t *root, UnitRecord *record, Diag *diag) {
        bool is_global;
        int r;

        r = json_in_get_bool(root, "global", &is_global, diag);
        if (r == 0 && json_in_get(root, "global"))
                record->scope = is_global ? UNIT_SCOPE_GLOBAL : UNIT_SCOPE_SINGLE;
        return r;
}

static int get_rollout(const json_t *root, UnitRollout **ret_rollout, Diag *diag) {
        _cleanup_(freep) const char *upto = NULL;
        char former[UNIT_HASH_BYTES];
        uint64_t generation;
        int r;

        r = json_in_get_hash(root, "former", former, diag);
        if (r == 0)
                r = json_in_get_number(root, "formerGeneration", &generation, diag);
        if (r == 0)
                r = json_in_get_string(root, "upto", &upto, diag);
        if (r < 0 || !*former)
                return r;

        *ret_rollout = unit_rollout_new(former, upto, generation);
        return *ret_rollout ? 0 : -ENOMEM;
}

/* Reads how the last request is to be carried out. */
static int get_manner(const json_t *root, UnitRecord *record, Diag *diag) {
        bool is_judged = false, starts_once = false;
        int r = json_in_get_healthy_ms(root, &record->healthy_ms, diag);

        if (r == 0)
                r = json_in_get_number(root, "keeps", &record->keeps, diag);
        if (r == 0)
                r = json_in_get_bool(root, "startOnce", &starts_once, diag);
        if (r == 0)
                r = json_in_get_bool(root, "judged", &is_judged, diag);
        record->is_judged = is_judged;
        record->starts_once = starts_once;
        return r;
}

int unit_record_decode(const char *json, size_t n_bytes, UnitRecord *ret_record, Diag *diag) {
        _cleanup_(unit_record_done) UnitRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_require_state(root, "desired", &record.desired, diag);
        if (r == 0)
                r = json_in_require_hash(root, "file", record.file, diag);
        if (r == 0)
                r = json_in_get_number(root, "generation", &record.generation, diag);
        if (r == 0)
                r = json_in_get_number(root, "restart", &record.restart, diag);
        if (r == 0)
                r = json_in_get_restarts(root, "restarts", &record.restarts, diag);
        if (r == 0)
                r = get_scope(root, &record, diag);
        if (r == 0)
                r = json_in_get_string(root, "by", &record.by, diag);
        if (r == 0)
                r = get_rollout(root, &record.rollout, diag);
        if (r == 0)
                r = get_manner(root, &record, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (UnitRecord){ 0 };
        return 0;
}
