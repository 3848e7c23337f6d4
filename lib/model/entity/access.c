/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/entity/access.h"

#include "lib/model/json/fields.h"
#include "lib/model/record/record.h"

static int check_fingerprint(const char *key, const char *text, Diag *diag) {
        if (text && !fingerprint_is_valid(text))
                return diag_set(diag, -EBADMSG, "\"%s\" must be 64 lower-case hexadecimal digits",
                                key);
        return 0;
}

/* Tokens */

static int token_request_finish(void *value, Diag *diag) {
        TokenRequest *request = value;

        if (request->ttl_s > TOKEN_TTL_MAX_S)
                return diag_set(diag, -EBADMSG, "\"ttl\" may be 365 days at most");
        return token_record_finish(&request->token, diag);
}

static const Field token_request_fields[] = {
        { "exec", MEMBER(TokenRequest, token.may_exec) },
        { "hash", MEMBER(TokenRequest, token.hash), FIELD_REQUIRED },
        { "kind", MEMBER_WORD(TokenRequest, token.kind) },
        { "name", MEMBER(TokenRequest, token.name) },
        { "role", MEMBER_WORD(TokenRequest, token.role) },
        { "sets", MEMBER(TokenRequest, token.sets) },
        { "store", MEMBER(TokenRequest, token.is_for_store) },
        { "ttl", MEMBER(TokenRequest, ttl_s) },
};
const Schema token_request_schema = {
        SCHEMA(TokenRequest, token_request_fields), .finish = token_request_finish,
        LINKS({ "kind", .words = &holder_kind_words }, { "role", .words = &role_words })
};

static const Field token_fields[] = {
        { "authorities", MEMBER(TokenEntry, authorities) },
        { "by", MEMBER(TokenEntry, token.by) },
        { "created", MEMBER(TokenEntry, token.created_s) },
        { "exec", MEMBER(TokenEntry, token.may_exec) },
        { "expires", MEMBER(TokenEntry, token.expires_s), FIELD_ALWAYS },
        { "id", MEMBER(TokenEntry, id), FIELD_REQUIRED },
        { "kind", MEMBER_WORD(TokenEntry, token.kind) },
        { "name", MEMBER(TokenEntry, token.name) },
        { "pin", MEMBER(TokenEntry, pin) },
        { "revoked", MEMBER(TokenEntry, token.is_revoked) },
        { "role", MEMBER_WORD(TokenEntry, token.role) },
        { "sets", MEMBER(TokenEntry, token.sets) },
        { "store", MEMBER(TokenEntry, token.is_for_store) },
        { "usedBy", MEMBER(TokenEntry, token.used_by) },
};
const Schema token_entry_schema = { SCHEMA(TokenEntry, token_fields), "a token",
                                    LINKS({ "kind", .words = &holder_kind_words },
                                          { "role", .words = &role_words }) };

static const Field token_list_fields[] = {
        { "tokens", MEMBER_ARRAY(TokenList, items, n_items) },
};
const Schema token_list_schema = { SCHEMA(TokenList, token_list_fields),
                                   LINKS({ "tokens", .element = &token_entry_schema }) };

int token_list_add(TokenList *list, const TokenEntry *entry) {
        TokenEntry shown = *entry;

        shown.token.hash = NULL;
        return schema_add_copy(&token_entry_schema, &shown, &list->items, &list->n_items);
}

static const Field discard_fields[] = { { "keep", MEMBER(DiscardRequest, keep) } };
const Schema discard_request_schema = { SCHEMA(DiscardRequest, discard_fields) };

/* Keys */

static const Field key_fields[] = {
        { "by", MEMBER(KeyEntry, key.by) },
        { "exec", MEMBER(KeyEntry, key.may_exec) },
        { "expires", MEMBER(KeyEntry, key.expires_s) },
        { "fingerprint", MEMBER(KeyEntry, fingerprint), FIELD_REQUIRED },
        { "hostname", MEMBER(KeyEntry, key.hostname) },
        { "issued", MEMBER(KeyEntry, key.issued_s) },
        { "kind", MEMBER_WORD(KeyEntry, key.kind) },
        { "name", MEMBER(KeyEntry, key.name) },
        { "revoked", MEMBER(KeyEntry, key.revoked_s) },
        { "role", MEMBER_WORD(KeyEntry, key.role) },
        { "sets", MEMBER(KeyEntry, key.sets) },
};
const Schema key_entry_schema = { SCHEMA(KeyEntry, key_fields), "a key",
                                  LINKS({ "kind", .words = &holder_kind_words },
                                        { "role", .words = &role_words }) };

static const Field key_list_fields[] = {
        { "invitations", MEMBER(KeyList, n_invitations) },
        { "keys", MEMBER_ARRAY(KeyList, items, n_items) },
};
const Schema key_list_schema = { SCHEMA(KeyList, key_list_fields),
                                 LINKS({ "keys", .element = &key_entry_schema }) };

int key_list_add(KeyList *list, const KeyEntry *entry) {
        return schema_add_copy(&key_entry_schema, entry, &list->items, &list->n_items);
}

static int key_request_finish(void *value, Diag *diag) {
        const KeyRequest *request = value;

        if (request->kind == HOLDER_UNKNOWN)
                return diag_set(diag, -EBADMSG, "\"kind\" must be machine or person");
        if (request->kind == HOLDER_MACHINE &&
            (!request->name || !record_machine_id_is_valid(request->name)))
                return diag_set(diag, -EBADMSG, "\"name\" must be a machine ID");
        if (request->hostname && strlen(request->hostname) > UINT8_MAX)
                return diag_set(diag, -EBADMSG, "\"hostname\" is longer than %d bytes", UINT8_MAX);
        if (request->hardware && strlen(request->hardware) > UINT8_MAX)
                return diag_set(diag, -EBADMSG, "\"hardware\" is longer than %d bytes", UINT8_MAX);
        if (request->token && !token_id_is_valid(request->token))
                return diag_set(diag, -EBADMSG, "\"token\" must be the ID of a token");
        if (check_fingerprint("hash", request->hash, diag) < 0)
                return -EBADMSG;
        return check_fingerprint("fingerprint", request->fingerprint, diag);
}

static const Field key_request_fields[] = {
        { "fingerprint", MEMBER(KeyRequest, fingerprint), FIELD_REQUIRED },
        { "hardware", MEMBER(KeyRequest, hardware) },
        { "hash", MEMBER(KeyRequest, hash) },
        { "hostname", MEMBER(KeyRequest, hostname) },
        { "kind", MEMBER_WORD(KeyRequest, kind) },
        { "lifetime", MEMBER(KeyRequest, lifetime_s) },
        { "name", MEMBER(KeyRequest, name) },
        { "new", MEMBER(KeyRequest, is_new) },
        { "store", MEMBER(KeyRequest, is_for_store) },
        { "token", MEMBER(KeyRequest, token) },
};
const Schema key_request_schema = { SCHEMA(KeyRequest, key_request_fields),
                                    .finish = key_request_finish,
                                    LINKS({ "kind", .words = &holder_kind_words }) };

static int revocation_finish(void *value, Diag *diag) {
        const RevocationRequest *request = value;

        if (!!request->person + !!request->machine + !!request->fingerprint != 1)
                return diag_set(diag, -EBADMSG,
                                "give one of \"person\", \"machine\" and \"fingerprint\"");
        return check_fingerprint("fingerprint", request->fingerprint, diag);
}

static const Field revocation_fields[] = {
        { "fingerprint", MEMBER(RevocationRequest, fingerprint) },
        { "machine", MEMBER(RevocationRequest, machine) },
        { "person", MEMBER(RevocationRequest, person) },
};
const Schema revocation_request_schema = { SCHEMA(RevocationRequest, revocation_fields),
                                           .finish = revocation_finish };

/* People */

static int role_finish(void *value, Diag *diag) {
        const RoleRequest *request = value;

        if (role_without_sets(request->role) < ROLE_VIEW)
                return diag_set(diag, -EBADMSG, "\"role\" must be view, operate or admin");
        return role_check_limits(request->role, &request->sets, request->may_exec, diag);
}

static const Field role_fields[] = {
        { "exec", MEMBER(RoleRequest, may_exec) },
        { "force", MEMBER(RoleRequest, lifts_limit) },
        { "role", MEMBER_WORD(RoleRequest, role) },
        { "sets", MEMBER(RoleRequest, sets) },
};
const Schema role_request_schema = { SCHEMA(RoleRequest, role_fields), .finish = role_finish,
                                     LINKS({ "role", .words = &role_words }) };

static const Field whoami_fields[] = {
        { "exec", MEMBER(Whoami, may_exec) },
        { "expires", MEMBER(Whoami, expires_s) },
        { "fingerprint", MEMBER(Whoami, fingerprint) },
        { "role", MEMBER_WORD(Whoami, role) },
        { "sets", MEMBER(Whoami, sets) },
        { "user", MEMBER(Whoami, user), FIELD_REQUIRED },
};
const Schema whoami_schema = { SCHEMA(Whoami, whoami_fields),
                               LINKS({ "role", .words = &role_words }) };
