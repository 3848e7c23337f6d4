/* SPDX-License-Identifier: Apache-2.0 */

/* The fields of the API's entities (sections 4.1 and 4.3 of tests/compatibility.md;
 * docs/reference/api.md). Entities with much code of their own are in the files beside this one.
 *
 * Decoding accepts what other clients of fleet 1.0 may send: any order, unknown members, null. The API
 * checks whether names and states are valid, because it has a status and a message for each case. Only
 * entities that fleet 1.0 did not have can have required members. */

#include "lib/model/entity/entity.h"

#include "lib/model/entity/secret.h"
#include "lib/model/entity/versions.h"
#include "lib/model/json/fields.h"
#include "lib/unit/options/secret.h"
#include "lib/unit/options/update.h"

/* Unit */

static const Field option_fields[] = {
        { "name", MEMBER(UnitOption, name), FIELD_NOT_NULL },
        { "section", MEMBER(UnitOption, section), FIELD_NOT_NULL },
        { "value", MEMBER(UnitOption, value), FIELD_NOT_NULL },
};
static const Schema option_schema = { SCHEMA(UnitOption, option_fields), "an option" };

static int options_read(const json_t *object, const char *key, void *value, Diag *diag) {
        UnitFile **options = value;
        json_t *array, *item;
        int r;

        r = json_in_get_array(object, key, &array, diag);
        if (r < 0 || json_in_count(array) == 0)
                return r;

        r = unit_file_new(options);
        for (size_t i = 0; r == 0 && i < json_in_count(array); i++) {
                UnitOption option = { 0 };

                r = json_in_get_item(array, i, &item);
                r = r ?: schema_read(&option_schema, item, &option, diag);
                if (r == 0)
                        r = unit_file_add(*options, option.section, option.name, option.value);
                schema_done(&option_schema, &option);
                if (r == -EBADMSG)
                        return diag_wrap(diag, r, "%s[%zu]", key, i);
        }
        return r;
}

static void options_write(JsonOut *out, const char *, const void *value) {
        const UnitFile *options = *(UnitFile *const *)value;
        static const Field array = { "options", MEMBER_ARRAY(UnitFile, options, n_options) };

        if (options)
                field_write(&array, &(FieldLink){ .element = &option_schema }, options, out);
}

static void options_done(void *value) {
        unit_file_free(*(UnitFile **)value);
}

static int options_copy(const void *value, void *ret_copy) {
        const UnitFile *options = *(UnitFile *const *)value;

        *(UnitFile **)ret_copy = NULL;
        return options ? unit_file_copy(options, ret_copy) : 0;
}

const FieldOps unit_options_ops = { options_read, options_write, options_done, options_copy };

static const Field unit_fields[] = {
        { "awaitsRuns", MEMBER(Unit, awaits_runs) },
        { "by", MEMBER(Unit, by) },
        { "currentState", MEMBER(Unit, current_state) },
        { "dataOf", MEMBER(Unit, data_of) },
        { "desiredState", MEMBER(Unit, desired_state) },
        { "failed", MEMBER(Unit, has_failed) },
        { "former", MEMBER(Unit, former) },
        { "generation", MEMBER(Unit, generation) },
        { "hasRun", MEMBER(Unit, has_run) },
        { "healthyMs", MEMBER(Unit, healthy_ms), .max = UPDATE_HEALTHY_MAX_MS },
        { "home", MEMBER(Unit, home) },
        { "keepRunning", MEMBER(Unit, keeps_running) },
        { "keepUpdate", MEMBER(Unit, keeps_update) },
        { "leftDown", MEMBER(Unit, left_down) },
        { "machineID", MEMBER(Unit, machine_id) },
        { "moving", MEMBER(Unit, is_moving) },
        { "name", MEMBER(Unit, name) },
        { "onDemand", MEMBER(Unit, is_on_demand) },
        { "options", offsetof(Unit, options) },
        { "proven", MEMBER(Unit, is_proven) },
        { "replaces", MEMBER(Unit, replaces) },
        { "replacesGeneration", MEMBER(Unit, replaces_generation) },
        { "replacesUpto", MEMBER(Unit, replaces_upto) },
        { "restart", MEMBER(Unit, restart) },
        { "seenGeneration", MEMBER(Unit, seen_generation) },
        { "set", MEMBER(Unit, set), FIELD_NULLABLE },
        { "followsJob", MEMBER(Unit, follows_job) },
        { "skipsJobs", MEMBER(Unit, skips_jobs) },
        { "startFirst", MEMBER(Unit, starts_first) },
        { "startOnce", MEMBER(Unit, starts_once) },
        { "stoppedAt", MEMBER(Unit, stopped_s) },
        { "update", MEMBER(Unit, update) },
        { "upto", MEMBER(Unit, upto) },
        { "why", MEMBER(Unit, why) },
};
const Schema unit_schema = { SCHEMA(Unit, unit_fields), "a unit",
                             LINKS({ "options", .ops = &unit_options_ops }) };

/* Machine */

/* "level":0 differs from an absent member. */
static int level_read(const json_t *object, const char *key, void *value, Diag *diag) {
        Machine *machine = value;

        machine->has_level = json_in_get(object, key);
        return field_read(&(Field){ "level", MEMBER(Machine, level) }, NULL, object, machine, diag);
}

static void level_write(JsonOut *out, const char *key, const void *value) {
        const Machine *machine = value;

        if (machine->has_level)
                json_out_number(out, key, machine->level);
}

static bool level_equals(const void *x, const void *y) {
        const Machine *a = x, *b = y;

        return a->has_level == b->has_level && a->level == b->level;
}

static const FieldOps level_ops = { level_read, level_write, .equals = level_equals };

static const Field machine_fields[] = {
        { "api", MEMBER(Machine, api) },
        { "drained", MEMBER(Machine, is_drained) },
        { "facts", MEMBER(Machine, facts) },
        { "id", MEMBER(Machine, id), FIELD_REQUIRED },
        { "leaving", MEMBER(Machine, is_leaving) },
        { "level" },
        { "metadata", MEMBER(Machine, metadata) },
        { "missingSince", MEMBER(Machine, missing_since_s) },
        { "primaryIP", MEMBER(Machine, primary_ip) },
        { "unhealthy", MEMBER(Machine, unhealthy) },
        { "version", MEMBER(Machine, version) },
};
const Schema machine_schema = { SCHEMA(Machine, machine_fields), "a machine",
                                LINKS({ "level", .ops = &level_ops }) };

const char *machine_hostname(const Machine *machine) {
        return metadata_get(&machine->facts, "hostname");
}

/* POST wait */

static const Field awaited_fields[] = {
        { "healthyMs", MEMBER(Unit, healthy_ms), .max = UPDATE_HEALTHY_MAX_MS },
        { "machineID", MEMBER(Unit, machine_id) },
        { "mustRun", MEMBER(Unit, must_run) },
        { "name", MEMBER(Unit, name), FIELD_REQUIRED },
};
static const Schema awaited_schema = { SCHEMA(Unit, awaited_fields), "a unit" };

static int wait_finish(void *value, Diag *diag) {
        const WaitRequest *request = value;

        if (streq(request->state, "gone") || job_state_from_string(request->state) >= 0)
                return 0;
        return diag_set(diag, -EBADMSG, "\"state\" must be inactive, loaded, launched or gone");
}

static const Field wait_fields[] = {
        { "healthyMs", MEMBER(WaitRequest, healthy_ms) },
        { "machines", MEMBER(WaitRequest, wants_machines) },
        { "state", MEMBER(WaitRequest, state), FIELD_REQUIRED },
        { "timeoutMs", MEMBER(WaitRequest, timeout_ms), FIELD_ALWAYS },
        { "units", MEMBER_ARRAY(WaitRequest, units, n_units), .max = REQUEST_UNITS_MAX + 1 },
};
const Schema wait_request_schema = { SCHEMA(WaitRequest, wait_fields), .finish = wait_finish,
                                     LINKS({ "units", .element = &awaited_schema }) };

static const Field result_fields[] = {
        { "machineID", MEMBER(WaitResult, machine_id) },
        { "machineName", MEMBER(WaitResult, machine_name) },
        { "name", MEMBER(WaitResult, name), FIELD_REQUIRED },
        { "outcome", MEMBER(WaitResult, outcome), FIELD_REQUIRED },
        { "primaryIP", MEMBER(WaitResult, primary_ip) },
        { "silent", MEMBER(WaitResult, is_silent) },
        { "state", MEMBER(WaitResult, state) },
        { "waitCause", MEMBER_WORD(WaitResult, wait_cause) },
        { "why", MEMBER(WaitResult, why) },
};
const Schema wait_result_schema = { SCHEMA(WaitResult, result_fields),
                                    LINKS({ "waitCause", .words = &wait_cause_words }) };

/* GET doctor */

static const Field check_fields[] = {
        { "name", MEMBER(CheckResult, name), FIELD_REQUIRED },
        { "problems", MEMBER(CheckResult, n_problems), FIELD_ALWAYS },
        { "summary", MEMBER(CheckResult, summary) },
};
static const Schema check_schema = { SCHEMA(CheckResult, check_fields), "a check" };

static const Field finding_fields[] = {
        { "check", MEMBER(Finding, check), FIELD_REQUIRED },
        { "id", MEMBER(Finding, id) },
        { "kind", MEMBER_WORD(Finding, kind) },
        { "name", MEMBER(Finding, name) },
        { "note", MEMBER(Finding, is_note) },
        { "number", MEMBER(Finding, number) },
        { "planned", MEMBER(Finding, is_planned) },
        { "remedy", MEMBER(Finding, remedy) },
        { "set", MEMBER(Finding, set) },
        { "subject", MEMBER(Finding, subject) },
        { "what", MEMBER(Finding, what), FIELD_REQUIRED },
};
static const Schema finding_schema = { SCHEMA(Finding, finding_fields), "a finding",
                                       LINKS({ "kind", .words = &finding_kind_words }) };

static const Field outcome_fields[] = {
        { "checks", MEMBER_ARRAY(DoctorOutcome, checks, n_checks), FIELD_ALWAYS },
        { "findings", MEMBER_ARRAY(DoctorOutcome, findings, n_findings), FIELD_ALWAYS },
        { "machine", MEMBER(DoctorOutcome, machine) },
        { "progress", MEMBER(DoctorOutcome, progress) },
};
const Schema doctor_outcome_schema = { SCHEMA(DoctorOutcome, outcome_fields),
                                       LINKS({ "checks", .element = &check_schema },
                                             { "findings", .element = &finding_schema }) };

int doctor_outcome_add(DoctorOutcome *outcome, const Finding *finding) {
        return schema_add_copy(&finding_schema, finding, &outcome->findings, &outcome->n_findings);
}

/* GET and PUT versions */

static const Field version_fields[] = {
        { "at", MEMBER(UnitVersion, at_s) },
        { "by", MEMBER(UnitVersion, by) },
        { "failed", MEMBER(UnitVersion, has_failed) },
        { "hash", MEMBER(UnitVersion, hash) },
        { "options", offsetof(UnitVersion, options) },
        { "untried", MEMBER(UnitVersion, is_untried) },
};
static const Schema version_schema = { SCHEMA(UnitVersion, version_fields), "a version",
                                       LINKS({ "options", .ops = &unit_options_ops }) };

static const Field versions_fields[] = {
        { "askedBy", MEMBER(UnitVersions, asked_by) },
        { "askedFor", MEMBER(UnitVersions, asked_for) },
        { "name", MEMBER(UnitVersions, name) },
        { "set", MEMBER(UnitVersions, set) },
        { "versions", MEMBER_ARRAY(UnitVersions, versions, n_versions), FIELD_ALWAYS },
};
const Schema unit_versions_schema = { SCHEMA(UnitVersions, versions_fields),
                                      LINKS({ "versions", .element = &version_schema }) };

static const Field verdict_fields[] = {
        { "failed", MEMBER(VersionVerdict, has_failed) },
        { "hash", MEMBER(VersionVerdict, hash) },
        { "leftDown", MEMBER(VersionVerdict, left_down) },
        { "started", MEMBER(VersionVerdict, has_started) },
};
const Schema version_verdict_schema = { SCHEMA(VersionVerdict, verdict_fields) };

/* Secrets */

static const Field secret_entry_fields[] = {
        { "at", MEMBER(SecretEntry, at_s) },
        { "by", MEMBER(SecretEntry, by) },
        { "former", MEMBER(SecretEntry, current.former) },
        { "name", MEMBER(SecretEntry, name), FIELD_REQUIRED },
        { "unchanged", MEMBER(SecretEntry, is_unchanged) },
        { "units", MEMBER(SecretEntry, units) },
        { "version", MEMBER(SecretEntry, current.version) },
        { "versions", MEMBER(SecretEntry, versions) },
};
const Schema secret_entry_schema = { SCHEMA(SecretEntry, secret_entry_fields), "a secret" };

static const Field secret_list_fields[] = {
        { "keys", MEMBER(SecretList, keys) },
        { "secrets", MEMBER_ARRAY(SecretList, items, n_items), FIELD_ALWAYS },
};
const Schema secret_list_schema = { SCHEMA(SecretList, secret_list_fields),
                                    LINKS({ "secrets", .element = &secret_entry_schema }) };

SecretEntry *secret_list_find(const SecretList *list, const char *name) {
        for (size_t i = 0; i < list->n_items; i++)
                if (streq(list->items[i].name, name))
                        return &list->items[i];
        return NULL;
}

int secret_list_find_outdated(const SecretList *list, const HeldSecrets *held, StrList *names) {
        int r = 0;

        for (size_t i = 0; r >= 0 && i < held->pins.n_items; i++) {
                char room[SECRET_VERSION_BYTES];
                const SecretEntry *entry;
                SecretPin pin;

                if (!secret_pin_parse(held->pins.items[i], &pin))
                        continue;
                entry = secret_list_find(list, pin.name);
                if (!entry ||
                    (entry->at_s <= held->at_s &&
                     !strlist_has(&entry->versions, secret_version_format(pin.version, room))))
                        r = strlist_add_once(names, pin.name);
        }
        return r < 0 ? r : 0;
}

static const Field secret_revert_fields[] = {
        { "replaces", MEMBER(SecretRevert, replaces) },
        { "version", MEMBER(SecretRevert, version) },
};
const Schema secret_revert_schema = { SCHEMA(SecretRevert, secret_revert_fields) };

/* GET removals */

static const Field removal_fields[] = {
        { "authority", MEMBER(Removal, has_authority) },
        { "awaited", MEMBER(Removal, n_awaited) },
        { "builtIn", MEMBER(Removal, is_store_built_in) },
        { "data", MEMBER(Removal, data) },
        { "dataCount", MEMBER(Removal, n_data) },
        { "member", MEMBER(Removal, is_member) },
        { "replicated", MEMBER(Removal, is_store_replicated) },
        { "server", MEMBER(Removal, is_server) },
        { "store", MEMBER(Removal, has_store) },
};
const Schema removal_schema = { SCHEMA(Removal, removal_fields) };

/* The error body */

int error_encode(int code, const char *message, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        json_out_open_member(&json, "error", '{');
        json_out_number(&json, "code", code < 0 ? 0 : (uint64_t)code);
        json_out_any_string(&json, "message", message);
        json_out_close(&json, '}');
        json_out_close(&json, '}');
        return json_out_end(&json);
}

int error_decode(const char *json, size_t n_bytes, int *ret_code, const char **ret_message) {
        json_auto_t *root = NULL;
        const char *message;
        uint64_t code = 0;
        json_t *object;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, NULL);
        if (r < 0)
                return r;

        object = json_in_get(root, "error");
        if (!json_is_object(object) || json_in_get_number(object, "code", &code, NULL) < 0 ||
            code > INT32_MAX)
                return -EBADMSG;

        r = json_in_get_string(object, "message", &message, NULL)
                    ?: text_copy(message, ret_message);
        if (r == 0)
                *ret_code = (int)code;
        return r;
}
