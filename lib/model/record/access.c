/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/record/access.h"

#include <assert.h>

#include "lib/model/json/fields.h"

#define LOWER_AND_DIGITS "abcdefghijklmnopqrstuvwxyz0123456789"

static const FieldWord roles[_ROLE_MAX] = {
        [ROLE_NONE] = "none",
        [ROLE_DEPLOY] = "deploy",
        [ROLE_VIEW] = "view",
        [ROLE_OPERATE] = "operate",
        [ROLE_ADMIN] = "admin",
        [ROLE_VIEW_SETS] = "set-view",
        [ROLE_OPERATE_SETS] = "set-operate",
};
const FieldWords role_words = { roles, _ROLE_MAX, "must be view, operate or admin" };

static const FieldWord kinds[_HOLDER_KIND_MAX] = {
        [HOLDER_MACHINE] = "machine",
        [HOLDER_PERSON] = "person",
};
const FieldWords holder_kind_words = { kinds, _HOLDER_KIND_MAX, "must be machine or person" };

const char *role_to_string(Role role) {
        assert(role < _ROLE_MAX);

        return roles[role];
}

Role role_from_string(const char *word) {
        return field_word_find(roles, _ROLE_MAX, word);
}

Role role_with_sets(Role role) {
        if (role == ROLE_VIEW)
                return ROLE_VIEW_SETS;
        return role == ROLE_OPERATE ? ROLE_OPERATE_SETS : role;
}

Role role_without_sets(Role role) {
        if (role == ROLE_VIEW_SETS)
                return ROLE_VIEW;
        return role == ROLE_OPERATE_SETS ? ROLE_OPERATE : role;
}

int role_check_limits(Role role, const StrList *sets, bool may_exec, Diag *diag) {
        if (role_is_limited(role) != (sets->n_items > 0))
                return diag_set(
                        diag, -EBADMSG,
                        "the roles deploy, set-view and set-operate need \"sets\", and no other has any");
        if (may_exec && role_without_sets(role) == role)
                return diag_set(diag, -EBADMSG,
                                "only the roles set-view and set-operate can have \"exec\"");
        return 0;
}

static bool consists_of(const char *text, const char *allowed, size_t n_max_bytes) {
        size_t n = strspn(text, allowed);

        return n > 0 && n <= n_max_bytes && !text[n];
}

bool fingerprint_is_valid(const char *text) {
        return strlen(text) == FINGERPRINT_BYTES - 1 &&
               consists_of(text, "0123456789abcdef", FINGERPRINT_BYTES);
}

bool token_id_is_valid(const char *text) {
        return consists_of(text, LOWER_AND_DIGITS, TOKEN_ID_MAX_BYTES);
}

bool person_name_is_valid(const char *text) {
        return consists_of(text, LOWER_AND_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ-_.@",
                           PERSON_NAME_MAX_BYTES) &&
               !strchr("-_.@", *text);
}

int token_record_finish(void *value, Diag *diag) {
        const TokenRecord *token = value;

        if (!fingerprint_is_valid(token->hash))
                return diag_set(diag, -EBADMSG,
                                "\"hash\" must be 64 lower-case hexadecimal digits");
        if (token->kind == HOLDER_UNKNOWN)
                return diag_set(diag, -EBADMSG, "\"kind\" must be machine or person");
        if (token->kind == HOLDER_MACHINE && (token->name || token->role != ROLE_NONE))
                return diag_set(diag, -EBADMSG, "a join token has no \"name\" or \"role\"");
        if (token->kind == HOLDER_MACHINE)
                return 0;

        if (token->is_for_store)
                return diag_set(diag, -EBADMSG, "only a join token can have \"store\"");
        if (!token->name || !person_name_is_valid(token->name))
                return diag_set(
                        diag, -EBADMSG,
                        "\"name\" must have at most %d letters, digits and \"-_.@\", and begin with a letter or digit",
                        PERSON_NAME_MAX_BYTES);
        if (token->role == ROLE_NONE)
                return diag_set(diag, -EBADMSG, "\"role\" must be view, operate or admin");
        return role_check_limits(token->role, &token->sets, token->may_exec, diag);
}

static const Field token_fields[] = {
        { "by", MEMBER(TokenRecord, by) },
        { "created", MEMBER(TokenRecord, created_s) },
        { "exec", MEMBER(TokenRecord, may_exec) },
        { "expires", MEMBER(TokenRecord, expires_s), FIELD_ALWAYS },
        { "hash", MEMBER(TokenRecord, hash), FIELD_REQUIRED },
        { "kind", MEMBER_WORD(TokenRecord, kind) },
        { "name", MEMBER(TokenRecord, name) },
        { "revoked", MEMBER(TokenRecord, is_revoked) },
        { "role", MEMBER_WORD(TokenRecord, role) },
        { "sets", MEMBER(TokenRecord, sets) },
        { "store", MEMBER(TokenRecord, is_for_store) },
        { "usedBy", MEMBER(TokenRecord, used_by) },
};
const Schema token_record_schema = {
        SCHEMA(TokenRecord, token_fields), .finish = token_record_finish,
        LINKS({ "kind", .words = &holder_kind_words }, { "role", .words = &role_words })
};

static int key_finish(void *value, Diag *diag) {
        const KeyRecord *key = value;

        if (key->revoked_s == 0 && (key->kind == HOLDER_UNKNOWN || !key->name))
                return diag_set(diag, -EBADMSG,
                                "a key that is not revoked needs \"kind\" and \"name\"");
        return 0;
}

static const Field key_fields[] = {
        { "by", MEMBER(KeyRecord, by) },
        { "exec", MEMBER(KeyRecord, may_exec) },
        { "expires", MEMBER(KeyRecord, expires_s) },
        { "hardware", MEMBER(KeyRecord, hardware) },
        { "hostname", MEMBER(KeyRecord, hostname) },
        { "issued", MEMBER(KeyRecord, issued_s) },
        { "kind", MEMBER_WORD(KeyRecord, kind) },
        { "name", MEMBER(KeyRecord, name) },
        { "revoked", MEMBER(KeyRecord, revoked_s) },
        { "role", MEMBER_WORD(KeyRecord, role) },
        { "sets", MEMBER(KeyRecord, sets) },
};
const Schema key_record_schema = { SCHEMA(KeyRecord, key_fields), .finish = key_finish,
                                   LINKS({ "kind", .words = &holder_kind_words },
                                         { "role", .words = &role_words }) };
