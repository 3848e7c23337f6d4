/* SPDX-License-Identifier: Apache-2.0 */

/* The versions of a unit as the API sends them, with their options. */

#include "lib/model/entity-versions.h"

#include <errno.h>

#include "lib/model/entity-json.h"
#include "lib/model/json-in.h"

void unit_versions_done(UnitVersions *versions) {
        for (size_t i = 0; i < versions->n_versions; i++) {
                free_text(versions->versions[i].by);
                unit_file_free(versions->versions[i].options);
        }
        free(versions->versions);
        free_text(versions->name);
        free_text(versions->set);
        free_text(versions->asked_by);
        free_text(versions->asked_for);
        *versions = (UnitVersions){ 0 };
}

static void version_write(const UnitVersion *version, JsonOut *out) {
        json_out_open(out, '{');
        if (version->at_s > 0)
                json_out_number(out, "at", version->at_s);
        json_out_string(out, "by", version->by);
        json_out_true(out, "failed", version->has_failed);
        json_out_string(out, "hash", version->hash);
        if (version->options)
                unit_options_write(version->options, out);
        json_out_close(out, '}');
}

int unit_versions_encode(const UnitVersions *versions, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        json_out_string(&json, "askedBy", versions->asked_by);
        json_out_string(&json, "askedFor", versions->asked_for);
        json_out_string(&json, "name", versions->name);
        json_out_string(&json, "set", versions->set);
        json_out_key(&json, "versions");
        json_out_open(&json, '[');
        for (size_t i = 0; i < versions->n_versions; i++)
                version_write(&versions->versions[i], &json);
        json_out_close(&json, ']');
        json_out_close(&json, '}');
        return json_out_end(&json);
}

static int version_read(const json_t *object, UnitVersion *version, Diag *diag) {
        int r;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "a version must be an object");

        r = json_in_get_number(object, "at", &version->at_s, diag);
        if (r == 0)
                r = json_in_get_string(object, "by", &version->by, diag);
        if (r == 0)
                r = json_in_get_bool(object, "failed", &version->has_failed, diag);
        if (r == 0)
                r = json_in_get_hash(object, "hash", version->hash, diag);
        if (r == 0)
                r = unit_options_read(object, &version->options, diag);
        return r;
}

static int versions_read(const json_t *root, UnitVersions *versions, Diag *diag) {
        json_t *array;
        int r;

        r = json_in_get_array(root, "versions", &array, diag);
        if (r < 0 || json_array_size(array) == 0)
                return r;

        versions->versions = calloc(json_array_size(array), sizeof(UnitVersion));
        if (!versions->versions)
                return -ENOMEM;
        while (r == 0 && versions->n_versions < json_array_size(array)) {
                size_t i = versions->n_versions++;

                r = version_read(json_array_get(array, i), &versions->versions[i], diag);
                if (r == -EBADMSG)
                        return diag_wrap(diag, r, "versions[%zu]", i);
        }
        return r;
}

int unit_versions_decode(const char *json, size_t n_bytes, UnitVersions *ret_versions, Diag *diag) {
        _cleanup_(unit_versions_done) UnitVersions versions = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_get_string(root, "name", &versions.name, diag);
        if (r == 0)
                r = json_in_get_string(root, "set", &versions.set, diag);
        if (r == 0)
                r = json_in_get_string(root, "askedBy", &versions.asked_by, diag);
        if (r == 0)
                r = json_in_get_string(root, "askedFor", &versions.asked_for, diag);
        if (r == 0)
                r = versions_read(root, &versions, diag);
        if (r < 0)
                return r;

        *ret_versions = versions;
        versions = (UnitVersions){ 0 };
        return 0;
}

int version_verdict_encode(const VersionVerdict *verdict, Buf *out) {
        JsonOut json = json_out_begin(out);

        json_out_open(&json, '{');
        json_out_true(&json, "failed", verdict->has_failed);
        json_out_string(&json, "hash", verdict->hash);
        json_out_close(&json, '}');
        return json_out_end(&json);
}

int version_verdict_decode(const char *json, size_t n_bytes, VersionVerdict *ret_verdict,
                           Diag *diag) {
        VersionVerdict verdict = { 0 };
        json_auto_t *root = NULL;
        int r;

        r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);
        if (r == 0)
                r = json_in_require_hash(root, "hash", verdict.hash, diag);
        if (r == 0)
                r = json_in_get_bool(root, "failed", &verdict.has_failed, diag);
        if (r == 0)
                *ret_verdict = verdict;
        return r;
}
