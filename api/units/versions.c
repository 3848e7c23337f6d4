/* SPDX-License-Identifier: Apache-2.0 */

/* GET versions/NAME: a unit's latest contents, newest first.
 *
 * The unit's own record says which content it has; versions/ may lack that content, because a daemon
 * that keeps no versions may have written the unit. The current content is under file/, the former ones
 * are under kept/, or still under file/ if such a daemon replaced them. A content that is missing in
 * both places is listed without its options. */

#include "lib/model/entity/versions.h"
#include "api/api-private.h"
#include "api/units/write.h"
#include "lib/base/collections/foreach.h"

typedef struct VersionsCall {
        ApiCall call;
        UnitVersions answer;
        char file[UNIT_HASH_BYTES]; /* hash of the unit's current content */
        int64_t create_revision;    /* of the unit */
} VersionsCall;

/* If the unit has no valid record, answers, ends the call and returns false. */
static bool check_unit(ApiCall *call, const Record *unit) {
        if (!unit)
                api_call_error(call, 404, "unit does not exist");
        else if (unit->is_bad)
                api_call_error(
                        call, 500,
                        "the record of the unit is damaged: submit the unit again or destroy it");
        else
                return true;
        return false;
}

static void versions_call_done(ApiCall *call) {
        unit_versions_done(&container_of(call, VersionsCall, call)->answer);
}

static int versions_reply(ApiCall *call) {
        return api_call_reply_value(call, &unit_versions_schema,
                                    &container_of(call, VersionsCall, call)->answer);
}

/* The kinds of record that may hold the text of a version. */
static const RecordKind places[] = { RECORD_FILE, RECORD_BLOB };

static void text_range(ApiCall *call, size_t i, RegistryRange *range) {
        VersionsCall *versions = container_of(call, VersionsCall, call);

        range->key = (RecordKey){ .kind = places[i % ELEMENTSOF(places)],
                                  .unit = versions->answer.versions[i / ELEMENTSOF(places)].hash };
}

static int text_take(ApiCall *call, size_t i, const RegistryPage *page) {
        VersionsCall *versions = container_of(call, VersionsCall, call);
        UnitVersion *version = &versions->answer.versions[i / ELEMENTSOF(places)];

        return version->options ? 0 : api_page_parse(page, &version->options);
}

/* Moves the versions of the record into the answer. */
static int versions_take(VersionsCall *versions, VersionsRecord *record) {
        int r = versions_record_correct(record, versions->file);

        if (r == 0)
                versions->answer.versions = calloc(record->n_versions, sizeof(UnitVersion));
        if (r < 0 || !versions->answer.versions)
                return -ENOMEM;

        versions->answer.n_versions = record->n_versions;
        for (size_t i = 0; i < record->n_versions; i++) {
                UnitVersion *version = &versions->answer.versions[i];

                *version = (UnitVersion){ .by = TAKE(record->versions[i].by),
                                          .at_s = record->versions[i].at_s,
                                          .has_failed = record->versions[i].has_failed,
                                          .is_untried = record->versions[i].is_untried };
                memcpy(version->hash, record->versions[i].file, sizeof(version->hash));
        }
        versions->answer.set = TAKE(record->set);
        return 0;
}

static int on_versions(ApiCall *call, const Record *stored) {
        VersionsCall *versions = container_of(call, VersionsCall, call);
        _cleanup_(versions_record_done) VersionsRecord record = { 0 };
        int r = 0;

        if (stored && !stored->is_bad && stored->mod_revision >= versions->create_revision)
                r = versions_record_copy(&stored->versions, &record);
        if (r == 0)
                r = versions_take(versions, &record);
        if (r < 0)
                return r;
        return api_call_fetch(call, versions->answer.n_versions * ELEMENTSOF(places), text_range,
                              text_take, versions_reply);
}

static int on_unit(ApiCall *call, const Record *record) {
        VersionsCall *versions = container_of(call, VersionsCall, call);

        if (!check_unit(call, record))
                return 0;
        memcpy(versions->file, record->unit.file, sizeof(versions->file));
        versions->create_revision = record->create_revision;
        if (record->unit.by && !record->unit.is_claimed &&
            (text_copy(record->unit.by, &versions->answer.asked_by) < 0 ||
             text_copy(job_state_to_string(record->unit.desired), &versions->answer.asked_for) < 0))
                return -ENOMEM;
        return api_call_get(call, (RecordKey){ RECORD_VERSIONS, .unit = versions->answer.name },
                            on_versions);
}

static int versions_start(ApiCall *call) {
        if (text_copy(call->name, &container_of(call, VersionsCall, call)->answer.name) < 0)
                return -ENOMEM;
        if (!api_call_check_unit(call))
                return 0;
        return api_call_get(call, (RecordKey){ RECORD_UNIT, .unit = call->name }, on_unit);
}

const ApiHandler api_versions_get = { versions_start, sizeof(VersionsCall),
                                      .done = versions_call_done, .is_consistent = true };

/* PUT versions/NAME: a verdict, which says whether the update of a unit to one content has failed.
 *
 * The versions and the unit are read at one revision, and one transaction compares both. A verdict that
 * is given twice changes nothing the second time, so after a conflict or a lost answer the call just
 * starts again. A verdict is not a new request: the unit keeps its generation and its `by`. It is
 * logged only if it sets or clears a version's failed mark.
 *
 * Rollbacks skip versions that are marked as failed, so only an admin's verdict changes the mark. */

typedef struct VerdictCall {
        ApiCall call;
        VersionVerdict verdict;
        VersionsRecord versions;   /* as read; empty if they are missing or damaged */
        int64_t versions_revision; /* mod_revision of `versions`; 0 = they are missing */
        bool is_admin;
        bool changes_mark; /* some attempt has set or cleared a failed mark */
} VerdictCall;

static VerdictCall *verdict_of(ApiCall *call) {
        return container_of(call, VerdictCall, call);
}

static RecordKey key_of(const VerdictCall *verdict, RecordKind kind) {
        return (RecordKey){ .kind = kind, .unit = verdict->call.name };
}

static void verdict_done(ApiCall *call) {
        versions_record_done(&verdict_of(call)->versions);
        version_verdict_done(&verdict_of(call)->verdict);
}

static bool is_plain_restart(const UnitRecord *unit) {
        return unit->edit == UNIT_EDIT_NONE &&
               (unit->restart == unit->generation ||
                unit_record_last_generation(unit) > unit->generation);
}

/* Writes the record of versions if the verdict changes a mark, or if end_watch() has already added a
 * write to the transaction. The history learns of the verdict from this write, as the end of an update,
 * which a restart is not. */
static void mark_version(VerdictCall *verdict, const UnitRecord *unit, RegistryWrite *txn) {
        bool is_news = !registry_write_is_empty(txn);

        FOREACH_IN_ARRAY (Version, version, verdict->versions.versions,
                          verdict->versions.n_versions) {
                if (!streq(version->file, verdict->verdict.hash))
                        continue;
                version->is_untried = false;
                if (version->has_failed == verdict->verdict.has_failed)
                        continue;
                /* Write no versions: the history would take the unchanged mark for the outcome. */
                if (!verdict->is_admin)
                        return;
                version->has_failed = verdict->verdict.has_failed;
                verdict->changes_mark = is_news = true;
        }
        memcpy(verdict->versions.judged, verdict->verdict.hash, UNIT_HASH_BYTES);
        if (is_plain_restart(unit) && !verdict->changes_mark)
                *verdict->versions.judged = '\0';
        if (is_news)
                registry_write_put(txn, &(Record){ key_of(verdict, RECORD_VERSIONS),
                                                   .versions = verdict->versions });
}

static void end_watch(const VerdictCall *verdict, const UnitRecord *stored, RegistryWrite *txn) {
        UnitRecord record = *stored; /* a shallow copy */

        if (verdict->verdict.has_started)
                record.left_down = verdict->verdict.left_down;
        if (streq(stored->file, verdict->verdict.hash)) {
                /* Agents that wait for a job read its unit, but not its versions. */
                record.is_rejected |= verdict->is_admin && verdict->verdict.has_failed &&
                                      stored->update > 0;
                record.healthy_ms = 0;
                record.starts_once = false;
        }
        if (unit_record_equals(&record, stored))
                return;
        record.is_judged = true;
        registry_write_put(txn, &(Record){ key_of(verdict, RECORD_UNIT), .unit = record });
}

/* Removes the domains that the update has dropped; see domains.c. The record changes only together with
 * that of the unit, which the transaction compares. */
static int verdict_on_domains(ApiCall *call, const Record *record) {
        _cleanup_(domain_claims_done) DomainClaims kept = { 0 };
        const RecordKey key = key_of(verdict_of(call), RECORD_DOMAINS);

        if (!record || record->is_bad)
                return api_call_commit(call);
        FOREACH_IN_ARRAY (const DomainClaim, claim, record->domains.claims.items,
                          record->domains.claims.n_items)
                if (!claim->is_outgoing && domain_claims_add(&kept, claim) < 0)
                        return -ENOMEM;
        if (kept.n_items == 0)
                registry_write_delete(&call->write, key);
        else if (kept.n_items < record->domains.claims.n_items)
                registry_write_put(&call->write, &(Record){ key, .domains.claims = kept });
        return api_call_commit(call);
}

static int verdict_on_unit(ApiCall *call, const Record *unit) {
        VerdictCall *verdict = verdict_of(call);
        RegistryWrite *txn = &call->write;

        if (!check_unit(call, unit))
                return 0;
        if (verdict->versions_revision < unit->create_revision)
                versions_record_done(&verdict->versions); /* left by a destroyed unit */
        if (versions_record_correct(&verdict->versions, unit->unit.file) < 0)
                return -ENOMEM;

        api_call_begin_write(call);
        registry_write_if_modified_at(txn, key_of(verdict, RECORD_UNIT), unit->mod_revision);
        registry_write_if_modified_at(txn, key_of(verdict, RECORD_VERSIONS),
                                      verdict->versions_revision);
        end_watch(verdict, &unit->unit, txn);
        if (*verdict->verdict.hash)
                mark_version(verdict, &unit->unit, txn);
        if (unit->unit.has_domains && streq(unit->unit.file, verdict->verdict.hash))
                return api_call_get(call, key_of(verdict, RECORD_DOMAINS), verdict_on_domains);
        return api_call_commit(call);
}

static int verdict_on_versions(ApiCall *call, const Record *record) {
        VerdictCall *verdict = verdict_of(call);

        versions_record_done(&verdict->versions);
        verdict->versions_revision = record ? record->mod_revision : 0;
        if (record && !record->is_bad &&
            versions_record_copy(&record->versions, &verdict->versions) < 0)
                return -ENOMEM;
        return api_call_get(call, key_of(verdict, RECORD_UNIT), verdict_on_unit);
}

static int verdict_read(ApiCall *call) {
        return api_call_get(call, key_of(verdict_of(call), RECORD_VERSIONS), verdict_on_versions);
}

/* The late verdict of a former owner would empty the `leftDown` of the update that has taken over. */
static int verdict_attempt(ApiCall *call) {
        return api_call_check_owner(call, verdict_read);
}

static int verdict_start(ApiCall *call) {
        VersionVerdict *verdict = &verdict_of(call)->verdict;
        Diag diag = { 0 };

        if (!api_call_check_type(call) || !api_call_check_unit(call) ||
            !api_call_decode(call, &version_verdict_schema, verdict))
                return 0;
        if (!*verdict->hash && !verdict->has_started)
                return api_call_error(call, 400, "a verdict needs the \"hash\" of a content");
        if (unit_left_down_check(&verdict->left_down, &diag) != 0)
                return api_call_error(call, 400, "%s", diag.message);
        verdict_of(call)->is_admin = api_role(call->api, call->exchange) == ROLE_ADMIN;
        return api_call_attempt(call);
}

static void verdict_audit(ApiCall *call) {
        const VerdictCall *verdict = verdict_of(call);
        const LogSubject subject = { .action = verdict->verdict.has_failed ? "mark-failed"
                                                                           : "unmark-failed",
                                     .units = &call->name,
                                     .n_units = 1 };

        if (verdict->changes_mark)
                api_call_log(call, subject, verdict->verdict.hash);
}

const ApiHandler api_versions_put = {
        verdict_start,        sizeof(VerdictCall),    .attempt = verdict_attempt,
        .done = verdict_done, .audit = verdict_audit, .fail = api_call_retry_if_compacted,
        .is_consistent = true
};
