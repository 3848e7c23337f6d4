/* SPDX-License-Identifier: Apache-2.0 */

/* POST redemptions and POST renewals: the authority asks whether it may sign a certificate for a key.
 *
 * A redemption reads the token, then the key, and writes both on the condition that neither has
 * changed. So an invitation admits at most one key, and a revoked invitation admits none. Only a client
 * that knows the hash learns anything about a token. The messages are for the holder of the key.
 */

#include <stdio.h>

#include "api/keys/routes.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/revoked.h"
#include "lib/model/record/machine.h"

typedef struct IssueCall {
        ApiCall call;
        KeyRequest request; /* its `token` is NULL for a renewal */
        KeyRecord key;      /* the record to write for the key */
        bool is_repeated;   /* this key has used the invitation before */
} IssueCall;

static IssueCall *issue_of(ApiCall *call) {
        return container_of(call, IssueCall, call);
}

static RecordKey key_of(ApiCall *call) {
        return (RecordKey){ .kind = RECORD_KEY, .unit = issue_of(call)->request.fingerprint };
}

static void issue_done(ApiCall *call) {
        key_request_done(&issue_of(call)->request);
        key_record_done(&issue_of(call)->key);
}

static void issue_audit(ApiCall *call) {
        const IssueCall *issue = issue_of(call);
        const KeyRequest *request = &issue->request;
        const char *action = request->kind == HOLDER_PERSON ? "login" : "join";
        char what[512];

        (void)snprintf(what, sizeof(what), "%s with the key %s%s%s", issue->key.name,
                       request->fingerprint, request->token ? " and the token " : "",
                       request->token ?: "");
        api_call_log(call, (LogSubject){ .action = request->token ? action : "key-record" }, what);
}

static int reply_key(ApiCall *call, const KeyRecord *key) {
        return api_call_reply_value(call, &key_entry_schema,
                                    &(KeyEntry){ issue_of(call)->request.fingerprint, *key });
}

/* The key */

static int on_written(ApiCall *call) {
        return reply_key(call, &issue_of(call)->key);
}

static int write_key(ApiCall *call, int64_t revision) {
        registry_write_if_modified_at(&call->write, key_of(call), revision);
        registry_write_put(&call->write,
                           &(Record){ key_of(call), .public_key = issue_of(call)->key });
        return api_call_save(call, on_written);
}

/* Is the request from the key's machine, which was installed again or repeats its join? Machines from
 * one image may share either the host name or the UUID. */
static bool is_same_machine(const KeyRequest *request, const KeyRecord *key) {
        return streq_optional(key->hostname, request->hostname) &&
               (!key->hardware || !request->hardware || streq(key->hardware, request->hardware));
}

/* The host name of another machine that has joined with the request's ID, or NULL. */
static const char *find_other_holder(const KeyRequest *request, const RegistryPage *page) {
        const char *other = NULL;

        FOREACH_IN_ARRAY (const Record, record, page->records, page->n_records) {
                const KeyRecord *key = &record->public_key;

                if (record->is_bad || key->kind != HOLDER_MACHINE || key->revoked_s > 0 ||
                    !key->hostname || !streq_optional(key->name, request->name))
                        continue;
                if (is_same_machine(request, key))
                        return NULL;
                other = key->hostname;
        }
        return other;
}

static int on_all_keys(ApiCall *call, const RegistryPage *page) {
        const KeyRequest *request = &issue_of(call)->request;
        const char *other = request->is_new ? find_other_holder(request, page) : NULL;

        if (other)
                return api_call_error(
                        call, 412,
                        "another machine, %s, has this machine's ID. If both were made from one image, give this one an ID of its own: " MACHINE_NEW_ID_COMMAND
                        ". If this one replaces it, give --force",
                        other);
        if (page->n_records >= KEYS_MAX)
                return api_call_error(call, 409,
                                      "the cluster has recorded %d keys, which is the limit",
                                      KEYS_MAX);
        return write_key(call, 0);
}

static bool is_unnamed(const Record *stored) {
        return streq(stored->public_key.name, KEY_NAME_UNKNOWN);
}

static bool is_revoked(const IssueCall *issue, const Record *stored) {
        const KnownKey *known = key_table_find(issue->call.api->options.keys,
                                               issue->request.fingerprint);

        return (known && known->is_revoked) || (stored && stored->public_key.revoked_s > 0);
}

/* Why else the key gets no certificate, or NULL. `stored` may be NULL. */
static const char *key_refusal(const IssueCall *issue, const Record *stored) {
        if (stored && stored->is_bad)
                return "the cluster's record of this key is damaged: see 'fleetctl doctor'";
        if (stored && (stored->public_key.kind != issue->key.kind ||
                       !(streq(stored->public_key.name, issue->key.name) || is_unnamed(stored))))
                return "this key belongs to another person or machine: make a new one";
        if (stored && stored->public_key.role == ROLE_DEPLOY && !issue->request.token)
                return "a key with the role deploy is never renewed: ask an admin for a new invitation";
        if (!stored && issue->key.kind == HOLDER_PERSON &&
            (!issue->request.token || issue->is_repeated))
                return "the cluster has no record of this key: ask an admin for a new invitation";
        return NULL;
}

static int on_key(ApiCall *call, const Record *stored) {
        const IssueCall *issue = issue_of(call);
        const RegistryRange all_keys = { .key.kind = RECORD_KEY,
                                         .keys_only = !issue->request.is_new };
        const char *refusal = key_refusal(issue, stored);

        if (is_revoked(issue, stored))
                return api_call_refuse(
                        call, 410,
                        issue->key.kind == HOLDER_PERSON ? REVOKED_PERSON_WORDS
                                "ask an admin for a new invitation, and log in with a new key"
                                                         : REVOKED_MACHINE_WORDS
                                "it can join again with a new key and a token");
        if (refusal)
                return api_call_refuse(call, 403, refusal);
        if (!stored)
                return api_call_read(call, &all_keys, on_all_keys);
        if (issue->key.kind == HOLDER_PERSON && issue->request.token && !issue->is_repeated)
                return write_key(call, stored->mod_revision); /* a new invitation gives its role */
        if (is_unnamed(stored)) {
                issue_of(call)->key.role = stored->public_key.role;
                return write_key(call, stored->mod_revision);
        }
        return reply_key(call, &stored->public_key);
}

/* Builds the key's new record, then reads the stored one. `token` is NULL for a renewal. */
static int read_key(ApiCall *call, const TokenRecord *token) {
        IssueCall *issue = issue_of(call);
        const KeyRequest *request = &issue->request;
        const KeyRecord key = {
                .kind = request->kind,
                .role = token ? token->role : ROLE_NONE,
                .sets = token ? token->sets : (StrList){ 0 },
                .may_exec = token && token->may_exec,
                .name = token && token->name ? token->name : request->name,
                .hostname = request->kind == HOLDER_MACHINE ? request->hostname : NULL,
                .hardware = request->kind == HOLDER_MACHINE ? request->hardware : NULL,
                .by = token ? token->by : NULL,
                .issued_s = api_call_wall_s(call),
                .expires_s = token && token->role == ROLE_DEPLOY
                                     ? api_call_wall_s(call) + request->lifetime_s
                                     : 0,
        };

        key_record_done(&issue->key);
        if (key_record_copy(&key, &issue->key) < 0)
                return -ENOMEM;
        return api_call_get(call, key_of(call), on_key);
}

/* The token */

/* Why a genuine token does not admit this key, or NULL. */
static const char *token_refusal(const TokenRecord *token, const KeyRequest *request,
                                 uint64_t now_s) {
        const bool is_person = token->kind == HOLDER_PERSON;

        if (token->kind != request->kind)
                return is_person
                               ? "the token is a person's invitation: use it with 'fleetctl login'"
                               : "the token is for machines: use it with 'fleetd join'";
        if (token->is_revoked)
                return "the token has been revoked: ask an admin for a new one";
        if (token->used_by && !streq(token->used_by, request->fingerprint))
                return "the invitation has already been used: ask an admin for a new one";
        if (now_s >= token->expires_s)
                return "the token has expired: ask an admin for a new one";
        if (request->is_for_store && !token->is_for_store)
                return "the token admits no member of the store: make one with 'fleetctl create-token --store'";
        return NULL;
}

static int on_token(ApiCall *call, const Record *stored) {
        IssueCall *issue = issue_of(call);
        const char *refusal;

        if (!stored || stored->is_bad || !token_has_hash(&stored->token, issue->request.hash))
                return api_call_refuse(
                        call, 404,
                        "the cluster does not know this token: it is wrong, or no longer valid");
        refusal = token_refusal(&stored->token, &issue->request, api_call_wall_s(call));
        if (refusal)
                return api_call_refuse(call, 403, refusal);

        issue->is_repeated = stored->token.used_by;
        registry_write_if_modified_at(&call->write, stored->key, stored->mod_revision);
        if (stored->token.kind == HOLDER_PERSON) {
                Record used = { stored->key, .token = stored->token };

                used.token.used_by = issue->request.fingerprint;
                registry_write_put(&call->write, &used);
        }
        return read_key(call, &stored->token);
}

static int issue_attempt(ApiCall *call) {
        const char *id = issue_of(call)->request.token;

        api_call_begin_write(call);
        if (id)
                return api_call_get(call, (RecordKey){ RECORD_TOKEN, .unit = id }, on_token);
        return read_key(call, NULL);
}

static int redeem_start(ApiCall *call) {
        KeyRequest *request = &issue_of(call)->request;

        if (!api_call_decode_json(call, &key_request_schema, request))
                return 0;
        if (!request->token || !request->hash)
                return api_call_error(call, 400, "a redemption needs \"token\" and \"hash\"");
        return api_call_attempt(call);
}

static int renew_start(ApiCall *call) {
        KeyRequest *request = &issue_of(call)->request;

        if (!api_call_decode_json(call, &key_request_schema, request))
                return 0;
        if (request->token || !request->name)
                return api_call_error(call, 400, "a renewal needs \"name\", and has no \"token\"");
        if (request->is_for_store)
                return api_call_error(call, 400, "a renewal has no \"store\"");
        return api_call_attempt(call);
}

const ApiHandler api_redeem = { redeem_start, sizeof(IssueCall), .attempt = issue_attempt,
                                .done = issue_done, .audit = issue_audit };
const ApiHandler api_renew = { renew_start, sizeof(IssueCall), .attempt = issue_attempt,
                               .done = issue_done, .audit = issue_audit };
