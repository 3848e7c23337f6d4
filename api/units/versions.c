/* SPDX-License-Identifier: Apache-2.0 */

/* GET versions/NAME: a unit's latest contents, newest first.
 *
 * The unit's own record says which content it has; versions/ may not know it, because a daemon that
 * keeps no versions may have written it. The current content is under file/, the former ones are
 * under kept/, or still under file/ if such a daemon replaced them. One that is missing in both is
 * listed without its options.
 */

#include "lib/model/entity/versions.h"

#include <errno.h>

#include "api/api-private.h"

typedef struct VersionsCall {
        ApiCall call;
        UnitVersions answer;
        char file[UNIT_HASH_BYTES]; /* the unit's content */
        int64_t create_revision;    /* of the unit */
} VersionsCall;

static void versions_call_done(ApiCall *call) {
        VersionsCall *versions = container_of(call, VersionsCall, call);

        unit_versions_done(&versions->answer);
}

static void versions_reply(ApiCall *call) {
        api_call_reply_value(call, &unit_versions_schema,
                             &container_of(call, VersionsCall, call)->answer);
}

/* Where content may be stored. */
static const RecordKind places[] = { RECORD_FILE, RECORD_BLOB };

static void text_range(ApiCall *call, size_t i, RegistryRange *range) {
        VersionsCall *versions = container_of(call, VersionsCall, call);

        range->key = (RecordKey){ .kind = places[i % ELEMENTSOF(places)],
                                  .unit = versions->answer.versions[i / ELEMENTSOF(places)].hash };
}

static int text_take(ApiCall *call, size_t i, const RegistryPage *page) {
        VersionsCall *versions = container_of(call, VersionsCall, call);
        UnitVersion *version = &versions->answer.versions[i / ELEMENTSOF(places)];
        const Record *record = page->records;
        int r;

        if (page->n_records == 0 || record->is_bad || version->options)
                return 0;
        r = unit_file_parse(record->text, record->n_text_bytes, &version->options, NULL);
        return r == -ENOMEM ? r : 0;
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
                                          .has_failed = record->versions[i].has_failed };
                memcpy(version->hash, record->versions[i].file, sizeof(version->hash));
        }
        versions->answer.set = TAKE(record->set);
        return 0;
}

static void on_versions(ApiCall *call, const RegistryPage *page) {
        VersionsCall *versions = container_of(call, VersionsCall, call);
        _cleanup_(versions_record_done) VersionsRecord record = { 0 };
        const Record *stored = page->n_records > 0 ? page->records : NULL;
        int r = 0;

        if (stored && !stored->is_bad && stored->mod_revision >= versions->create_revision)
                r = versions_record_copy(&stored->versions, &record);
        if (r == 0)
                r = versions_take(versions, &record);
        if (r < 0) {
                api_call_fail(call, r);
                return;
        }
        api_call_fetch(call, versions->answer.n_versions * ELEMENTSOF(places), text_range,
                       text_take, versions_reply);
}

static int take_request(UnitVersions *answer, const UnitRecord *unit) {
        if (!unit->by || unit->is_claimed)
                return 0;

        answer->asked_by = strdup(unit->by);
        answer->asked_for = strdup(job_state_to_string(unit->desired));
        return answer->asked_by && answer->asked_for ? 0 : -ENOMEM;
}

static void on_unit(ApiCall *call, const RegistryPage *page) {
        VersionsCall *versions = container_of(call, VersionsCall, call);
        RegistryRange range = { .key = { .kind = RECORD_VERSIONS, .unit = versions->answer.name } };

        if (page->n_records == 0 || page->records->is_bad) {
                api_call_error(
                        call, page->n_records == 0 ? 404 : 500,
                        page->n_records == 0
                                ? "unit does not exist"
                                : "the record of the unit is damaged: submit the unit again or destroy it");
                return;
        }
        memcpy(versions->file, page->records->unit.file, sizeof(versions->file));
        versions->create_revision = page->records->create_revision;
        if (take_request(&versions->answer, &page->records->unit) < 0)
                api_call_fail(call, -ENOMEM);
        else
                api_call_read(call, &range, on_versions);
}

static void versions_start(ApiCall *call) {
        const RegistryRange range = { .key = { .kind = RECORD_UNIT, .unit = call->name } };

        if (text_copy(call->name, &container_of(call, VersionsCall, call)->answer.name) < 0)
                api_call_fail(call, -ENOMEM);
        else if (api_call_check_unit(call))
                api_call_read(call, &range, on_unit);
}

const ApiHandler api_versions_get = { versions_start, sizeof(VersionsCall),
                                      .done = versions_call_done, .is_consistent = true };
