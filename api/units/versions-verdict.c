/* SPDX-License-Identifier: Apache-2.0 */

/* PUT versions/NAME: how an update to one content has ended.
 *
 * The versions and the unit are read at one revision, and one transaction compares both. A verdict
 * that is given twice changes nothing the second time, so after a conflict or a lost answer the call
 * just starts again. It completes a request and is not one itself: the unit keeps its generation and
 * its `by`, and nothing is logged.
 */

#include <errno.h>

#include "api/api-private.h"
#include "lib/model/entity/versions.h"

typedef struct VerdictCall {
        ApiCall call;
        VersionVerdict verdict;
        VersionsRecord versions;   /* as read; empty if they are missing or damaged */
        int64_t versions_revision; /* of their last change; 0 = they are missing */
} VerdictCall;

static VerdictCall *verdict_of(ApiCall *call) {
        return container_of(call, VerdictCall, call);
}

static RecordKey key_of(const VerdictCall *verdict, RecordKind kind) {
        return (RecordKey){ .kind = kind, .unit = verdict->call.name };
}

static void verdict_done(ApiCall *call) {
        versions_record_done(&verdict_of(call)->versions);
}

/* Writes the versions if the verdict changes them or has ended a watch: the history takes it from there. */
static void mark_version(VerdictCall *verdict, RegistryWrite *txn) {
        bool is_news = !registry_write_is_empty(txn);

        for (size_t i = 0; i < verdict->versions.n_versions; i++) {
                Version *version = &verdict->versions.versions[i];

                if (streq(version->file, verdict->verdict.hash)) {
                        is_news |= version->has_failed != verdict->verdict.has_failed;
                        version->has_failed = verdict->verdict.has_failed;
                }
        }
        memcpy(verdict->versions.judged, verdict->verdict.hash, UNIT_HASH_BYTES);
        if (is_news)
                registry_write_put(txn, &(Record){ key_of(verdict, RECORD_VERSIONS),
                                                   .versions = verdict->versions });
}

static void end_watch(const VerdictCall *verdict, const UnitRecord *stored, RegistryWrite *txn) {
        UnitRecord record = *stored; /* borrows */

        if (!streq(stored->file, verdict->verdict.hash) ||
            (stored->healthy_ms == 0 && !stored->starts_once))
                return;
        record.healthy_ms = 0;
        record.starts_once = false;
        record.is_judged = true;
        registry_write_put(txn, &(Record){ key_of(verdict, RECORD_UNIT), .unit = record });
}

static void on_unit(ApiCall *call, const RegistryPage *page) {
        VerdictCall *verdict = verdict_of(call);
        const Record *unit = page->records;
        RegistryWrite *txn = &call->write;

        if (page->n_records == 0) {
                api_call_error(call, 404, "unit does not exist");
                return;
        }
        if (unit->is_bad) {
                api_call_error(
                        call, 500,
                        "the record of the unit is damaged: submit the unit again or destroy it");
                return;
        }
        if (verdict->versions_revision < unit->create_revision)
                versions_record_done(&verdict->versions); /* of a destroyed unit of that name */
        if (versions_record_correct(&verdict->versions, unit->unit.file) < 0) {
                api_call_fail(call, -ENOMEM);
                return;
        }

        api_call_begin_write(call);
        registry_write_if_modified_at(txn, key_of(verdict, RECORD_UNIT), unit->mod_revision);
        registry_write_if_modified_at(txn, key_of(verdict, RECORD_VERSIONS),
                                      verdict->versions_revision);
        end_watch(verdict, &unit->unit, txn);
        mark_version(verdict, txn);
        api_call_commit(call);
}

static void on_versions(ApiCall *call, const RegistryPage *page) {
        VerdictCall *verdict = verdict_of(call);
        const Record *record = page->n_records > 0 ? page->records : NULL;
        const RegistryRange range = { .key = key_of(verdict, RECORD_UNIT) };

        versions_record_done(&verdict->versions);
        verdict->versions_revision = record ? record->mod_revision : 0;
        if (record && !record->is_bad &&
            versions_record_copy(&record->versions, &verdict->versions) < 0)
                api_call_fail(call, -ENOMEM);
        else
                api_call_read(call, &range, on_unit);
}

static void verdict_read(ApiCall *call) {
        const RegistryRange range = { .key = key_of(verdict_of(call), RECORD_VERSIONS) };

        api_call_read(call, &range, on_versions);
}

static void verdict_start(ApiCall *call) {
        if (api_call_check_type(call) && api_call_check_unit(call) &&
            api_call_decode(call, &version_verdict_schema, &verdict_of(call)->verdict))
                api_call_attempt(call, verdict_read);
}

const ApiHandler api_versions_put = { verdict_start, sizeof(VerdictCall), .done = verdict_done,
                                      .fail = api_call_retry_if_compacted, .is_consistent = true };
