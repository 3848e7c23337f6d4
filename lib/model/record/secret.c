/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/secret.h"

#include "lib/model/json/fields.h"
#include "lib/unit/options/secret.h"

static const Field secret_fields[] = {
        { "at", MEMBER(SecretRecord, at_s) },
        { "by", MEMBER(SecretRecord, by) },
        { "data", MEMBER(SecretRecord, data), FIELD_REQUIRED },
        { "key", MEMBER(SecretRecord, key), FIELD_REQUIRED },
};
const Schema secret_record_schema = { SCHEMA(SecretRecord, secret_fields) };

bool secret_record_version_is_valid(const char *text) {
        return secret_version_parse(text) > 0;
}

static int current_finish(void *value, Diag *diag) {
        const CurrentRecord *record = value;

        return record->version > 0 ? 0 : diag_set(diag, -EBADMSG, "\"version\" is missing");
}

static const Field current_fields[] = {
        { "former", MEMBER(CurrentRecord, former) },
        { "version", MEMBER(CurrentRecord, version) },
};
const Schema current_record_schema = { SCHEMA(CurrentRecord, current_fields),
                                       .finish = current_finish };
