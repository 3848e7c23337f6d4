/* SPDX-License-Identifier: Apache-2.0 */

/* The versions of a unit. The pattern of encoders and decoders is described at the head of
 * record-unit.c. */

#include "lib/model/record-versions.h"

#include <ctype.h>
#include <errno.h>

#include "lib/model/json-in.h"
#include "lib/model/json-out.h"
#include "lib/model/record.h"

static void version_done(Version *version) {
        strlist_done(&version->files);
        free_text(version->by);
}

void versions_record_done(VersionsRecord *record) {
        for (size_t i = 0; i < record->n_versions; i++)
                version_done(&record->versions[i]);
        free(record->versions);
        free_text(record->set);
        *record = (VersionsRecord){ 0 };
}

int versions_record_encode(const VersionsRecord *record, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        JsonOut out = json_out_begin(&buf);

        json_out_open(&out, '{');
        json_out_string(&out, "set", record->set);
        json_out_key(&out, "versions");
        json_out_open(&out, '[');
        for (size_t i = 0; i < record->n_versions; i++) {
                const Version *version = &record->versions[i];

                json_out_open(&out, '{');
                json_out_number(&out, "at", version->at_s);
                json_out_string(&out, "by", version->by);
                json_out_true(&out, "failed", version->has_failed);
                json_out_string(&out, "file", version->file);
                if (version->files.n_items > 0)
                        json_out_strings(&out, "files", &version->files);
                json_out_close(&out, '}');
        }
        json_out_close(&out, ']');
        json_out_close(&out, '}');
        return json_out_finish(&out, ret_json);
}

static int version_read(const json_t *object, Version *version, Diag *diag) {
        int r;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "a version must be an object");

        r = json_in_get_hash(object, "file", version->file, diag);
        if (r == 0 && !*version->file)
                r = diag_set(diag, -EBADMSG, "a version has no \"file\"");
        if (r == 0)
                r = json_in_get_number(object, "at", &version->at_s, diag);
        if (r == 0)
                r = json_in_get_string(object, "by", &version->by, diag);
        if (r == 0)
                r = json_in_get_bool(object, "failed", &version->has_failed, diag);
        if (r == 0)
                r = json_in_get_strings(object, "files", &version->files, diag);
        return r;
}

static int versions_read(const json_t *root, VersionsRecord *record, Diag *diag) {
        json_t *array;
        int r;

        r = json_in_get_array(root, "versions", &array, diag);
        if (r < 0 || json_array_size(array) == 0)
                return r;
        if (json_array_size(array) > VERSIONS_MAX)
                return diag_set(diag, -EBADMSG, "more than %d versions", VERSIONS_MAX);

        record->versions = calloc(json_array_size(array), sizeof(Version));
        if (!record->versions)
                return -ENOMEM;
        while (r == 0 && record->n_versions < json_array_size(array)) {
                size_t i = record->n_versions++;

                r = version_read(json_array_get(array, i), &record->versions[i], diag);
        }
        return r;
}

int versions_record_decode(const char *json, size_t n_bytes, VersionsRecord *ret_record,
                           Diag *diag) {
        _cleanup_(versions_record_done) VersionsRecord record = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_string(root, "set", &record.set, diag);
        if (r == 0)
                r = versions_read(root, &record, diag);
        if (r < 0)
                return r;

        *ret_record = record;
        record = (VersionsRecord){ 0 };
        return 0;
}

int versions_record_copy(const VersionsRecord *record, VersionsRecord *ret_copy) {
        _cleanup_(versions_record_done) VersionsRecord copy = { 0 };

        if (record->set && !(copy.set = strdup(record->set)))
                return -ENOMEM;
        for (size_t i = record->n_versions; i > 0; i--) {
                int r = versions_record_add(&copy, &record->versions[i - 1]);

                if (r < 0)
                        return r;
        }

        *ret_copy = copy;
        copy = (VersionsRecord){ 0 };
        return 0;
}

int versions_record_add(VersionsRecord *record, const Version *version) {
        Version *versions = calloc(VERSIONS_MAX, sizeof(Version));
        Version copy = { .by = version->by ? strdup(version->by) : NULL,
                         .at_s = version->at_s,
                         .has_failed = version->has_failed };
        size_t n = 1;

        if (!versions || (version->by && !copy.by) ||
            strlist_copy(&version->files, &copy.files) < 0) {
                free(versions);
                version_done(&copy);
                return -ENOMEM;
        }

        memcpy(copy.file, version->file, sizeof(copy.file));
        versions[0] = copy;
        for (size_t i = 0; i < record->n_versions; i++) {
                if (n < VERSIONS_MAX && !streq(record->versions[i].file, copy.file))
                        versions[n++] = record->versions[i];
                else
                        version_done(&record->versions[i]);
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
        /* The leader removes attached files that no version names. */
        for (size_t i = 0; i < record->n_versions; i++)
                if (streq(record->versions[i].file, file))
                        version.files = record->versions[i].files;
        memcpy(version.file, file, sizeof(version.file));
        return versions_record_add(record, &version);
}

bool unit_set_is_valid(const char *set) {
        size_t n = 0;

        while (isalnum((unsigned char)set[n]) || (set[n] && strchr("-_.", set[n])))
                n++;
        return n > 0 && n <= UNIT_SET_MAX_BYTES && set[n] == '\0' && set[0] != '.';
}
