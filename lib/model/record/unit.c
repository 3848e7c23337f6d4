/* SPDX-License-Identifier: Apache-2.0 */

/* The record unit/. While a global unit gets new content machine by machine, what the record says
 * depends on the machine; the functions that end in _on() take that into account. */

#include "lib/model/record/unit.h"

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/json/fields.h"
#include "lib/unit/options/update.h"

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

/* A UnitRollout is stored as the JSON members "former", "formerGeneration" and "upto". */

static int rollout_read(const json_t *object, const char *key, void *value, Diag *diag) {
        const char *upto;
        char former[UNIT_HASH_BYTES];
        UnitRollout **rollout = value;
        uint64_t generation;
        int r;

        r = json_in_get_hash(object, key, former, diag);
        if (r == 0)
                r = json_in_get_number(object, "formerGeneration", &generation, diag);
        if (r == 0)
                r = json_in_get_string(object, "upto", &upto, diag);
        if (r < 0 || !*former)
                return r;

        *rollout = unit_rollout_new(former, upto, generation);
        return *rollout ? 0 : -ENOMEM;
}

static void rollout_write(JsonOut *out, const char *key, const void *value) {
        const UnitRollout *rollout = *(UnitRollout *const *)value;

        if (!rollout)
                return;
        json_out_string(out, key, rollout->former);
        json_out_number(out, "formerGeneration", rollout->generation);
}

static void upto_write(JsonOut *out, const char *key, const void *value) {
        const UnitRollout *rollout = *(UnitRollout *const *)value;

        json_out_string(out, key, rollout ? rollout->upto : NULL);
}

static int rollout_copy(const void *value, void *ret_copy) {
        const UnitRollout *rollout = *(UnitRollout *const *)value;
        UnitRollout **copy = ret_copy;

        if (rollout)
                *copy = unit_rollout_new(rollout->former, rollout->upto, rollout->generation);
        return rollout && !*copy ? -ENOMEM : 0;
}

static bool rollout_equals(const void *x, const void *y) {
        const UnitRollout *a = *(UnitRollout *const *)x, *b = *(UnitRollout *const *)y;

        if (!a || !b)
                return a == b;
        return a->generation == b->generation && streq(a->former, b->former) &&
               streq(a->upto, b->upto);
}

static const FieldOps rollout_ops = { rollout_read, rollout_write, freep, rollout_copy,
                                      rollout_equals };
static const FieldOps upto_ops = { .write = upto_write };

/* "global" is true, false or absent. */

static int scope_read(const json_t *object, const char *key, void *value, Diag *diag) {
        UnitRecord *record = value;
        bool is_global;
        int r = json_in_get_bool(object, key, &is_global, diag);

        if (r == 0 && json_in_get(object, key))
                record->scope = is_global ? UNIT_SCOPE_GLOBAL : UNIT_SCOPE_SINGLE;
        return r;
}

static void scope_write(JsonOut *out, const char *key, const void *value) {
        const UnitRecord *record = value;

        if (record->scope != UNIT_SCOPE_UNKNOWN)
                json_out_bool(out, key, record->scope == UNIT_SCOPE_GLOBAL);
}

static bool scope_equals(const void *a, const void *b) {
        return ((const UnitRecord *)a)->scope == ((const UnitRecord *)b)->scope;
}

static const FieldOps scope_ops = { scope_read, scope_write, .equals = scope_equals };

/* The values of the JSON member "change". An unknown value is read as UNIT_EDIT_NONE. */

static const FieldWord edits[_UNIT_EDIT_MAX] = {
        [UNIT_EDIT_CREATED] = "created",   [UNIT_EDIT_UPDATED] = "updated",
        [UNIT_EDIT_REVERTED] = "reverted", [UNIT_EDIT_STOPPED] = "stopped",
        [UNIT_EDIT_UNLOADED] = "unloaded",
};

const char *unit_edit_to_string(UnitEdit edit) {
        return edit == UNIT_EDIT_NONE ? NULL : edits[edit];
}

static int edit_read(const json_t *object, const char *key, void *value, Diag *diag) {
        const char *word;
        int r = json_in_get_string(object, key, &word, diag);

        for (UnitEdit edit = UNIT_EDIT_CREATED; edit < _UNIT_EDIT_MAX; edit++)
                if (streq(word, unit_edit_to_string(edit)))
                        ((UnitRecord *)value)->edit = edit;
        return r;
}

static void edit_write(JsonOut *out, const char *key, const void *value) {
        json_out_string(out, key, unit_edit_to_string(((const UnitRecord *)value)->edit));
}

static bool edit_equals(const void *a, const void *b) {
        return ((const UnitRecord *)a)->edit == ((const UnitRecord *)b)->edit;
}

static const FieldOps edit_ops = { edit_read, edit_write, .equals = edit_equals };

/* An unverified author is stored as "byClaim", because a stored "by" is a verified one. */

static int author_read(const json_t *object, const char *key, void *by, Diag *diag) {
        UnitRecord *record = container_of((const char **)by, UnitRecord, by);
        const char *name;
        int r;

        record->is_claimed = !json_in_get(object, key) && json_in_get(object, "byClaim");
        r = json_in_get_string(object, record->is_claimed ? "byClaim" : key, &name, diag);
        return r < 0 || !*name ? r : text_copy(name, by);
}

static void author_write(JsonOut *out, const char *key, const void *by) {
        const UnitRecord *record = (const void *)((const char *)by - offsetof(UnitRecord, by));

        json_out_string(out, record->is_claimed ? "byClaim" : key, record->by);
}

static const FieldOps author_ops = { author_read, author_write };

/* "restarts" is an object of generations by machine. In memory it is a sorted array, because the engine
 * does one lookup per machine of a global unit. */

void restarts_done(Restarts *restarts) {
        for (size_t i = 0; i < restarts->n_entries; i++)
                free_text(restarts->entries[i].machine);
        free(restarts->entries);
        *restarts = (Restarts){ 0 };
}

static bool is_before(const void *item, const void *machine) {
        return strcmp(((const Restart *)item)->machine, machine) < 0;
}

/* Returns the position of the machine, or where to insert it. */
static size_t find_place(const Restarts *restarts, const char *machine) {
        return sorted_position(machine, restarts->entries, restarts->n_entries, sizeof(Restart),
                               is_before);
}

static bool is_at(const Restarts *restarts, size_t i, const char *machine) {
        return i < restarts->n_entries && streq(restarts->entries[i].machine, machine);
}

static void drop_smallest(Restarts *restarts) {
        size_t smallest = 0;

        for (size_t i = 1; i < restarts->n_entries; i++)
                if (restarts->entries[i].generation < restarts->entries[smallest].generation)
                        smallest = i;
        free_text(restarts->entries[smallest].machine);
        ARRAY_REMOVE(restarts->entries, restarts->n_entries, smallest);
}

int restarts_set(Restarts *restarts, const char *machine, uint64_t generation) {
        size_t i = find_place(restarts, machine);
        _cleanup_(freep) char *copy = NULL;

        if (is_at(restarts, i, machine)) {
                restarts->entries[i].generation = generation;
                return 0;
        }

        copy = strdup(machine);
        if (!copy || !ARRAY_INSERT(restarts->entries, restarts->n_entries, i))
                return -ENOMEM;

        restarts->entries[i] = (Restart){ .machine = TAKE(copy), .generation = generation };
        if (restarts->n_entries > RESTARTS_MAX)
                drop_smallest(restarts);
        return 0;
}

uint64_t restarts_get(const Restarts *restarts, const char *machine) {
        size_t i = find_place(restarts, machine);

        return is_at(restarts, i, machine) ? restarts->entries[i].generation : 0;
}

int restarts_copy(const Restarts *restarts, Restarts *ret_copy) {
        Restarts copy = { 0 };

        FOREACH_IN_ARRAY (const Restart, from, restarts->entries, restarts->n_entries)
                if (restarts_set(&copy, from->machine, from->generation) < 0) {
                        restarts_done(&copy);
                        return -ENOMEM;
                }

        *ret_copy = copy;
        return 0;
}

static int restarts_read(const json_t *object, const char *key, void *restarts, Diag *diag) {
        json_t *members = json_in_get(object, key), *value;
        const char *machine;

        if (members && !json_is_object(members))
                return diag_set(diag, -EBADMSG, "\"%s\" must be an object of integers", key);

        json_object_foreach (members, machine, value) {
                if (!json_is_integer(value) || json_integer_value(value) < 0)
                        return diag_set(
                                diag, -EBADMSG,
                                "\"%s\" must be an object of integers that are not negative", key);
                if (restarts_set(restarts, machine, (uint64_t)json_integer_value(value)) < 0)
                        return -ENOMEM;
        }
        return 0;
}

static void restarts_write(JsonOut *out, const char *key, const void *value) {
        const Restarts *restarts = value;

        if (restarts->n_entries == 0)
                return;

        json_out_open_member(out, key, '{');
        for (size_t i = 0; i < restarts->n_entries; i++)
                json_out_number(out, restarts->entries[i].machine, restarts->entries[i].generation);
        json_out_close(out, '}');
}

static void restarts_field_done(void *restarts) {
        restarts_done(restarts);
}

static int restarts_field_copy(const void *restarts, void *ret_copy) {
        *(Restarts *)ret_copy = (Restarts){ 0 };
        return restarts_copy(restarts, ret_copy);
}

static bool restarts_equal(const void *x, const void *y) {
        const Restarts *a = x, *b = y;

        for (size_t i = 0; a->n_entries == b->n_entries && i < a->n_entries; i++)
                if (a->entries[i].generation != b->entries[i].generation ||
                    !streq(a->entries[i].machine, b->entries[i].machine))
                        return false;
        return a->n_entries == b->n_entries;
}

static const FieldOps restarts_ops = { restarts_read, restarts_write, restarts_field_done,
                                       restarts_field_copy, restarts_equal };

static const Field unit_fields[] = {
        { "at", MEMBER(UnitRecord, at_s) },
        { "awaitsRuns", MEMBER(UnitRecord, awaits_runs) },
        { "by", MEMBER(UnitRecord, by), FIELD_OWN_JSON },
        { "change" },
        { "checksDomain", MEMBER(UnitRecord, checks_domain) },
        { "dataOf", MEMBER(UnitRecord, data_of) },
        { "desired", MEMBER(UnitRecord, desired) },
        { "domains", MEMBER(UnitRecord, has_domains) },
        { "file", MEMBER(UnitRecord, file), FIELD_REQUIRED },
        { "former", offsetof(UnitRecord, rollout) },
        { "followsJob", MEMBER(UnitRecord, follows_job) },
        { "generation", MEMBER(UnitRecord, generation), FIELD_ALWAYS },
        { "global" },
        { "hasRun", MEMBER(UnitRecord, has_run) },
        { "healthyMs", MEMBER(UnitRecord, healthy_ms), .max = UPDATE_HEALTHY_MAX_MS },
        { "home", MEMBER(UnitRecord, home) },
        { "judged", MEMBER(UnitRecord, is_judged) },
        { "keeps", MEMBER(UnitRecord, keeps) },
        { "leftDown", MEMBER(UnitRecord, left_down) },
        { "proven", MEMBER(UnitRecord, is_proven) },
        { "rejected", MEMBER(UnitRecord, is_rejected) },
        { "restart", MEMBER(UnitRecord, restart) },
        { "restarts", offsetof(UnitRecord, restarts) },
        { "returned", MEMBER(UnitRecord, has_returned) },
        { "skipsJobs", MEMBER(UnitRecord, skips_jobs) },
        { "startFirst", MEMBER(UnitRecord, starts_first) },
        { "startOnce", MEMBER(UnitRecord, starts_once) },
        { "takenBack", MEMBER(UnitRecord, is_taken_back) },
        { "update", MEMBER(UnitRecord, update) },
        { "upto", offsetof(UnitRecord, rollout) },
        { "wasStopped", MEMBER(UnitRecord, was_stopped) },
};
const Schema unit_record_schema = {
        SCHEMA(UnitRecord, unit_fields),
        LINKS({ "by", .ops = &author_ops }, { "change", .ops = &edit_ops },
              { "former", .ops = &rollout_ops }, { "global", .ops = &scope_ops },
              { "restarts", .ops = &restarts_ops }, { "upto", .ops = &upto_ops })
};

int unit_record_copy_request(const UnitRecord *record, UnitRecord *ret_copy) {
        UnitRecord request = *record;

        request.by = NULL;
        return unit_record_copy(&request, ret_copy);
}

bool unit_record_same_request(const UnitRecord *a, const UnitRecord *b) {
        UnitRecord other = *b;

        other.by = a->by;
        other.at_s = a->at_s;
        other.edit = a->edit;
        other.was_stopped = a->was_stopped;
        other.is_judged = a->is_judged;
        other.is_rejected = a->is_rejected;
        return unit_record_equals(a, &other);
}

static const Field removed_fields[] = {
        { "at", MEMBER(RemovedRecord, at_s) },
        { "by", MEMBER(RemovedRecord, by) },
};
const Schema removed_record_schema = { SCHEMA(RemovedRecord, removed_fields) };
