/* SPDX-License-Identifier: Apache-2.0 */

/* POST revocations, PUT users/NAME and POST discard: each changes some tokens and some keys.
 *
 * Each attempt reads the tokens first, so that no key is missed: an invitation that is redeemed
 * after that read makes the write's comparison fail, and one that was redeemed earlier has already
 * stored its key. If more records change than fit into one transaction, further attempts follow.
 */

#include <stdio.h>

#include "api/api-private.h"
#include "api/keys/routes.h"
#include "lib/base/collections/foreach.h"
#include "lib/model/machine-name.h"

typedef enum ChangeVerb { CHANGE_REVOKE, CHANGE_ROLE, CHANGE_DISCARD } ChangeVerb;

typedef struct ChangeCall {
        ApiCall call;
        ChangeVerb verb;
        RevocationRequest whom; /* whose keys change; unused for CHANGE_DISCARD */
        RoleRequest role;
        DiscardRequest discard;
        KeyList answer;
        /* The following are reset for each attempt. */
        size_t n_changes;     /* records to change, including those that exceed this write */
        size_t n_invitations; /* invitations that this write changes */
        bool is_known;        /* some record is about this person, machine or key */
        bool is_limited;      /* the person has view or operate only for some sets */
} ChangeCall;

static ChangeCall *change_of(ApiCall *call) {
        return container_of(call, ChangeCall, call);
}

static void change_done(ApiCall *call) {
        ChangeCall *change = change_of(call);

        revocation_request_done(&change->whom);
        role_request_done(&change->role);
        discard_request_done(&change->discard);
        key_list_done(&change->answer);
}

static const char *whom_kind(const RevocationRequest *whom) {
        if (whom->fingerprint)
                return "key";
        return whom->person ? "person" : "machine";
}

static const char *whom_name(const RevocationRequest *whom) {
        return whom->fingerprint ?: whom->person ?: whom->machine;
}

static void change_audit(ApiCall *call) {
        const ChangeCall *change = change_of(call);
        char what[400];

        switch (change->verb) {
        case CHANGE_REVOKE:
                (void)snprintf(what, sizeof(what), "%s %s", whom_kind(&change->whom),
                               whom_name(&change->whom));
                api_call_log(call, (LogSubject){ .action = "revoke" }, what);
                return;
        case CHANGE_ROLE:
                (void)snprintf(
                        what, sizeof(what), "%s %s", change->whom.person,
                        api_role_text(change->role.role, &change->role.sets, change->role.may_exec)
                                .text);
                api_call_log(call, (LogSubject){ .action = "role" }, what);
                return;
        case CHANGE_DISCARD:
                api_call_log(call, (LogSubject){ .action = "discard" }, "tokens and roles");
        }
}

/* Replaces the record, or deletes it if `next` is NULL. Returns false if the write is full. */
static bool change_add(ChangeCall *change, const Record *stored, const Record *next) {
        RegistryWrite *txn = &change->call.write;

        if (++change->n_changes > API_KEYS_WRITE_MAX)
                return false;
        registry_write_if_modified_at(txn, stored->key, stored->mod_revision);
        if (next)
                registry_write_put(txn, next);
        else
                registry_write_delete(txn, stored->key);
        return true;
}

/* Tokens */

static bool is_kept(const DiscardRequest *discard, const Record *stored) {
        const size_t n_id = strlen(stored->key.unit);

        if (stored->is_bad || stored->token.kind != HOLDER_MACHINE)
                return false;
        for (size_t i = 0; i < discard->keep.n_items; i++) {
                const char *text = discard->keep.items[i];

                if (begins_with(text, stored->key.unit) && text[n_id] == ':' &&
                    fingerprint_is_valid(text + n_id + 1) &&
                    token_has_hash(&stored->token, text + n_id + 1))
                        return true;
        }
        return false;
}

static void change_token(ChangeCall *change, const Record *stored) {
        Record next = { stored->key, .token = stored->token };

        if (change->verb == CHANGE_DISCARD) {
                if (!is_kept(&change->discard, stored))
                        (void)change_add(change, stored, NULL);
                return;
        }
        if (!streq_optional(stored->token.name, change->whom.person))
                return;

        change->is_known |= change->verb == CHANGE_REVOKE;
        if (!token_is_open(&stored->token, api_call_wall_s(&change->call)))
                return;
        change->is_known = true;
        if (change->verb == CHANGE_REVOKE)
                next.token.is_revoked = true;
        else if (stored->token.role != ROLE_DEPLOY) { /* deploy invitations keep their role */
                change->is_limited |= role_is_limited(stored->token.role);
                next.token.role = change->role.role;
                next.token.sets = change->role.sets;
                next.token.may_exec = change->role.may_exec;
        }
        if (!token_record_equals(&next.token, &stored->token))
                change->n_invitations += change_add(change, stored, &next);
}

/* Keys */

static bool is_meant(const RevocationRequest *whom, const Record *stored) {
        const KeyRecord *key = &stored->public_key;

        if (whom->fingerprint)
                return streq(stored->key.unit, whom->fingerprint);
        return key->kind == (whom->person ? HOLDER_PERSON : HOLDER_MACHINE) &&
               streq_optional(key->name, whom_name(whom));
}

/* Returns 0 or -ENOMEM. */
static int change_key(ChangeCall *change, const Record *stored) {
        Record next = { stored->key, .public_key = stored->public_key };
        KeyRecord *key = &next.public_key;

        if (change->verb == CHANGE_DISCARD) {
                if (key->revoked_s == 0 && key->kind != HOLDER_MACHINE)
                        (void)change_add(change, stored, NULL);
                return 0;
        }
        if (!is_meant(&change->whom, stored) || (change->verb == CHANGE_ROLE && key->revoked_s > 0))
                return 0;

        change->is_known = true;
        if (change->verb == CHANGE_ROLE) {
                change->is_limited |= role_without_sets(key->role) != key->role;
                key->role = change->role.role;
                key->sets = change->role.sets;
                key->may_exec = change->role.may_exec;
        } else if (key->revoked_s == 0) {
                key->revoked_s = api_call_wall_s(&change->call) ?: 1;
                key->by = change->call.user;
        }
        if (!key_record_equals(key, &stored->public_key))
                (void)change_add(change, stored, &next);
        return key_list_add(&change->answer, &(KeyEntry){ stored->key.unit, *key });
}

/* Attempts */

static int change_reply(ApiCall *call) {
        const ChangeCall *change = change_of(call);

        if (change->verb == CHANGE_DISCARD)
                return api_call_reply(call, 204, NULL);
        return api_call_reply_value(call, &key_list_schema, &change->answer);
}

static int on_written(ApiCall *call) {
        ChangeCall *change = change_of(call);

        change->answer.n_invitations += change->n_invitations;
        if (change->n_changes > API_KEYS_WRITE_MAX)
                return api_call_attempt(call);
        return change_reply(call);
}

/* Refuses to revoke a store member's last key: the CRL would cut it off, and could break the quorum. */
static int on_cluster(ApiCall *call, const Record *record) {
        const char *machine = change_of(call)->answer.items[0].key.name;

        if (record && cluster_record_member(&record->cluster, machine))
                return api_call_error(
                        call, 409,
                        "machine %s is a member of the store: use 'fleetctl remove', which takes it out first",
                        machine_name(machine, change_of(call)->answer.items[0].key.hostname, false)
                                .text);
        return api_call_save(call, on_written);
}

/* Would a machine be left without a valid key? */
static bool shuts_out_machine(const ChangeCall *change, const RegistryPage *page) {
        const KeyEntry *first = change->answer.n_items > 0 ? change->answer.items : NULL;

        if (!first || first->key.kind != HOLDER_MACHINE || !first->key.name)
                return false;
        FOREACH_IN_ARRAY (const Record, other, page->records, page->n_records)
                if (other->public_key.kind == HOLDER_MACHINE && other->public_key.revoked_s == 0 &&
                    streq_optional(other->public_key.name, first->key.name) &&
                    !is_meant(&change->whom, other))
                        return false;
        return true;
}

static int on_keys(ApiCall *call, const RegistryPage *page) {
        ChangeCall *change = change_of(call);
        const RevocationRequest *whom = &change->whom;
        int r = 0;

        for (size_t i = 0; r == 0 && i < page->n_records; i++)
                r = change_key(change, &page->records[i]);
        if (whom->fingerprint && !change->is_known && page->n_records < KEY_TABLE_MAX)
                r = change_key(change, &(Record){ { RECORD_KEY, .unit = whom->fingerprint } });

        if (r < 0)
                return r;
        if (change->is_limited && !role_is_limited(change->role.role) && !change->role.lifts_limit)
                return api_call_error(
                        call, 409,
                        "%s is limited to sets: name them with --set, or give --force for the whole cluster",
                        whom->person);
        if (change->n_changes > 0 && shuts_out_machine(change, page))
                return api_call_get(call, (RecordKey){ RECORD_CLUSTER }, on_cluster);
        if (change->n_changes > 0)
                return api_call_save(call, on_written);
        if (change->is_known || change->verb == CHANGE_DISCARD)
                return change_reply(call);
        if (whom->fingerprint)
                return api_call_error(call, 409,
                                      "the cluster has recorded %d keys, which is the limit",
                                      KEY_TABLE_MAX);
        if (change->verb == CHANGE_ROLE)
                return api_call_error(call, 404, "%s has no valid key or invitation: invite them",
                                      whom->person);
        return api_call_error(
                call, 404,
                "the cluster has issued no key to the %s %s; a key from fleet-certs is revoked by its fingerprint",
                whom_kind(whom), whom_name(whom));
}

static int read_keys(ApiCall *call) {
        return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_KEY }, on_keys);
}

static int on_tokens(ApiCall *call, const RegistryPage *page) {
        for (size_t i = 0; i < page->n_records; i++)
                change_token(change_of(call), &page->records[i]);
        return read_keys(call);
}

static int change_attempt(ApiCall *call) {
        ChangeCall *change = change_of(call);
        const uint64_t n_invitations = change->answer.n_invitations;

        key_list_done(&change->answer);
        change->answer.n_invitations = n_invitations;
        change->n_changes = change->n_invitations = 0;
        change->is_known = change->is_limited = false;
        api_call_begin_write(call);
        if (change->verb == CHANGE_DISCARD || change->whom.person)
                return api_call_read(call, &(RegistryRange){ .key.kind = RECORD_TOKEN }, on_tokens);
        return read_keys(call);
}

static int revoke_start(ApiCall *call) {
        ChangeCall *change = change_of(call);

        change->verb = CHANGE_REVOKE;
        if (!api_call_decode_json(call, &revocation_request_schema, &change->whom))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_revoke = { revoke_start, sizeof(ChangeCall), .attempt = change_attempt,
                                .done = change_done, .audit = change_audit };

static int role_start(ApiCall *call) {
        ChangeCall *change = change_of(call);

        change->verb = CHANGE_ROLE;
        change->whom.person = strdup(call->name);
        if (!change->whom.person)
                return -ENOMEM;
        if (!api_call_decode_json(call, &role_request_schema, &change->role))
                return 0;
        return api_call_require_role(call, change->role.role, api_call_attempt);
}

const ApiHandler api_user_put = { role_start, sizeof(ChangeCall), .attempt = change_attempt,
                                  .done = change_done, .audit = change_audit };

static int discard_start(ApiCall *call) {
        ChangeCall *change = change_of(call);

        change->verb = CHANGE_DISCARD;
        if (!api_call_decode_json(call, &discard_request_schema, &change->discard))
                return 0;
        return api_call_attempt(call);
}

const ApiHandler api_discard = { discard_start, sizeof(ChangeCall), .attempt = change_attempt,
                                 .done = change_done, .audit = change_audit };
