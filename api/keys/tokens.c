/* SPDX-License-Identifier: Apache-2.0 */

/* GET tokens, PUT and DELETE tokens/ID.
 *
 * A token that is used, revoked or expired keeps its record for a while, so that its holder learns why
 * it is refused. Only the creation of a token removes such records, so an idle cluster writes nothing.
 */

#include <stdio.h>

#include "api/api-private.h"
#include "api/keys/routes.h"
#include "lib/base/collections/foreach.h"

enum { EXPIRED_KEPT_S = 24 * 60 * 60 };

typedef struct TokenCall {
        ApiCall call;
        TokenRequest request;
} TokenCall;

static const RegistryRange all_tokens = { .key.kind = RECORD_TOKEN };

bool token_has_hash(const TokenRecord *token, const char *hash) {
        volatile unsigned difference = 0;

        for (size_t i = 0; i < FINGERPRINT_BYTES - 1; i++)
                difference |= (unsigned)(token->hash[i] ^ hash[i]);
        return difference == 0;
}

bool token_is_open(const TokenRecord *token, uint64_t now_s) {
        return !token->is_revoked && !token->used_by && now_s < token->expires_s;
}

static TokenCall *token_of(ApiCall *call) {
        return container_of(call, TokenCall, call);
}

static RecordKey key_of(ApiCall *call) {
        return (RecordKey){ .kind = RECORD_TOKEN, .unit = call->name };
}

/* The name is not repeated in the refusal: it may be a whole token, with its secret. */
static bool check_id(ApiCall *call) {
        if (token_id_is_valid(call->name))
                return true;
        api_call_error(call, 400, "the ID of a token has at most %d lower-case letters and digits",
                       TOKEN_ID_MAX_BYTES);
        return false;
}

/* GET */

static int on_list(ApiCall *call, const RegistryPage *page) {
        _cleanup_(token_list_done) TokenList list = { 0 };

        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records)
                if (!record->is_bad && api_call_wall_s(call) < record->token.expires_s &&
                    token_list_add(&list, &(TokenEntry){ record->key.unit, record->token }) < 0)
                        return -ENOMEM;
        return api_call_reply_value(call, &token_list_schema, &list);
}

static int list_start(ApiCall *call) {
        return api_call_read(call, &all_tokens, on_list);
}

const ApiHandler api_tokens_list = { list_start };

/* PUT */

static void put_done(ApiCall *call) {
        token_request_done(&token_of(call)->request);
}

static void put_audit(ApiCall *call) {
        const TokenRecord *token = &token_of(call)->request.token;
        char what[400];

        if (token->kind == HOLDER_MACHINE) {
                api_call_log(call, (LogSubject){ .action = "token-create" }, call->name);
                return;
        }
        (void)snprintf(what, sizeof(what), "%s as %s, with the token %s", token->name,
                       api_role_text(token->role, &token->sets, token->may_exec).text, call->name);
        api_call_log(call, (LogSubject){ .action = "invite" }, what);
}

static int put_reply(ApiCall *call, const TokenRecord *token) {
        const ApiOptions *options = &call->api->options;
        _cleanup_(strlist_done) StrList authorities = { 0 };
        char pin[FINGERPRINT_BYTES] = "";
        int r = options->authority ? options->authority(pin, &authorities, options->userdata) : 0;

        if (r < 0)
                return r;
        return api_call_reply_value(call, &token_entry_schema,
                                    &(TokenEntry){ call->name, *token, pin, authorities });
}

static int put_on_written(ApiCall *call) {
        return put_reply(call, &token_of(call)->request.token);
}

/* Adds deletions of damaged and long-expired tokens to the write; at the limit, of all unusable ones.
 * Returns how many records remain. */
static size_t remove_useless(ApiCall *call, const RegistryPage *page) {
        const uint64_t now_s = api_call_wall_s(call);
        const bool is_full = page->n_records >= TOKENS_MAX;
        size_t n_removed = 0;

        for (size_t i = 0; i < page->n_records && n_removed < API_KEYS_WRITE_MAX; i++) {
                const Record *record = &page->records[i];

                if (!record->is_bad && (is_full ? token_is_open(&record->token, now_s)
                                                : now_s < record->token.expires_s + EXPIRED_KEPT_S))
                        continue;
                registry_write_if_modified_at(&call->write, record->key, record->mod_revision);
                registry_write_delete(&call->write, record->key);
                n_removed++;
        }
        return page->n_records - n_removed;
}

static int put_on_tokens(ApiCall *call, const RegistryPage *page) {
        const TokenRecord *asked = &token_of(call)->request.token;

        FOREACH_IN_ARRAY (const Record, stored, page->records, page->n_records) {
                if (!streq(stored->key.unit, call->name))
                        continue;
                if (!stored->is_bad && token_has_hash(&stored->token, asked->hash) &&
                    streq_optional(stored->token.name, asked->name))
                        return put_reply(call, &stored->token);
                return api_call_error(call, 409, "another token has the ID %s: make a new one",
                                      stored->key.unit);
        }

        api_call_begin_write(call);
        if (remove_useless(call, page) >= TOKENS_MAX)
                return api_call_error(
                        call, 409,
                        "the cluster has %d valid tokens and invitations, which is the limit: revoke some",
                        TOKENS_MAX);
        registry_write_if_absent(&call->write, key_of(call));
        registry_write_put(&call->write, &(Record){ key_of(call), .token = *asked });
        return api_call_save(call, put_on_written);
}

static int put_read(ApiCall *call) {
        return api_call_read(call, &all_tokens, put_on_tokens);
}

static int put_start(ApiCall *call) {
        TokenRequest *request = &token_of(call)->request;

        if (!api_call_decode_json(call, &token_request_schema, request) || !check_id(call))
                return 0;
        request->token.by = call->user; /* borrowed: token_request_done() does not free it */
        request->token.created_s = api_call_wall_s(call);
        request->token.expires_s = request->token.created_s +
                                   (request->ttl_s ?: TOKEN_TTL_DEFAULT_S);
        return api_call_require_role(call, request->token.role, api_call_attempt);
}

const ApiHandler api_token_put = { put_start, sizeof(TokenCall), .attempt = put_read,
                                   .done = put_done, .audit = put_audit };

/* DELETE */

static int delete_on_token(ApiCall *call, const Record *stored) {
        if (!stored)
                return api_call_error(call, 404, "there is no token with the ID %s", call->name);

        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, stored->key, stored->mod_revision);
        if (stored->is_bad)
                registry_write_delete(&call->write, stored->key);
        else if (!stored->token.is_revoked) {
                Record next = { stored->key, .token = stored->token };

                next.token.is_revoked = true;
                registry_write_put(&call->write, &next);
        }
        return api_call_commit(call);
}

static int delete_read(ApiCall *call) {
        return api_call_get(call, key_of(call), delete_on_token);
}

static int delete_start(ApiCall *call) {
        call->logged.action = "token-revoke";
        if (!check_id(call))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_token_delete = { delete_start, .attempt = delete_read };
