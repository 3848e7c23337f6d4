/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/updates/versions.h"

#include <ctype.h>

#include "lib/model/json/fields.h"

static const Field version_fields[] = {
        { "at", MEMBER(Version, at_s), FIELD_ALWAYS },
        { "by", MEMBER(Version, by) },
        { "checksDomain", MEMBER(Version, checks_domain) },
        { "failed", MEMBER(Version, has_failed) },
        { "file", MEMBER(Version, file), FIELD_REQUIRED },
        { "files", MEMBER(Version, files) },
        { "untried", MEMBER(Version, is_untried) },
};
static const Schema version_schema = { SCHEMA(Version, version_fields), "a version" };

static int versions_finish(void *value, Diag *diag) {
        const VersionsRecord *record = value;

        if (record->n_versions > VERSIONS_MAX)
                return diag_set(diag, -EBADMSG, "more than %d versions", VERSIONS_MAX);
        return 0;
}

static const Field versions_fields[] = {
        { "judged", MEMBER(VersionsRecord, judged) },
        { "set", MEMBER(VersionsRecord, set) },
        { "versions", MEMBER_ARRAY(VersionsRecord, versions, n_versions), FIELD_ALWAYS },
};
const Schema versions_record_schema = { SCHEMA(VersionsRecord, versions_fields),
                                        .finish = versions_finish,
                                        LINKS({ "versions", .element = &version_schema }) };

int versions_record_add(VersionsRecord *record, const Version *version) {
        Version *versions = calloc(VERSIONS_MAX, sizeof(Version));
        size_t n = 1;

        if (!versions || schema_copy(&version_schema, version, &versions[0]) < 0) {
                free(versions);
                return -ENOMEM;
        }

        for (size_t i = 0; i < record->n_versions; i++) {
                if (n < VERSIONS_MAX && !streq(record->versions[i].file, versions[0].file))
                        versions[n++] = record->versions[i];
                else
                        schema_done(&version_schema, &record->versions[i]);
        }
        free(record->versions);
        record->versions = versions;
        record->n_versions = n;
        return 0;
}

int versions_record_correct(VersionsRecord *record, const char *file) {
        Version version = { 0 };

        if (record->n_versions > 0 && streq(record->versions[0].file, file))
                return 0;
        /* Keep the list of attached files: the leader removes any file that no version names. */
        for (size_t i = 0; i < record->n_versions; i++)
                if (streq(record->versions[i].file, file)) {
                        version.files = record->versions[i].files;
                        version.checks_domain = record->versions[i].checks_domain;
                }
        memcpy(version.file, file, sizeof(version.file));
        return versions_record_add(record, &version);
}

bool unit_set_is_valid(const char *set) {
        size_t n = 0;

        while (isalnum((unsigned char)set[n]) || (set[n] && strchr("-_.", set[n])))
                n++;
        return n > 0 && n <= UNIT_SET_MAX_BYTES && set[n] == '\0' && set[0] != '.';
}
