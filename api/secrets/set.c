/* SPDX-License-Identifier: Apache-2.0 */

/* PUT secrets/NAME gives a secret a value; PATCH makes another stored version the current one.
 *
 * A PUT first has the cipher compare the value with the current one, so that repeating it makes no new
 * version. Only admins learn the result, and they can obtain every secret anyway. Versions are random:
 * a counter would repeat itself after a removal, or after a restore of the store. */

#include <errno.h>

#include "api/gate.h"
#include "api/level-check.h"
#include "api/secrets/call.h"
#include "lib/model/entity/secret.h"

static const uint64_t version_min = 100000000000; /* all have twelve digits */

typedef struct ValueCall {
        SecretCall secret;
        int64_t mod_revision; /* of current/<name>; 0 = it does not exist */
        CurrentRecord stored; /* zeroed if it is missing or damaged */
        CurrentRecord wanted;
        uint64_t replaces; /* of a PATCH */
        const char *by;    /* owned, or NULL */
        uint8_t *value;    /* of a PUT; owned */
        size_t n_bytes;
} ValueCall;

static ValueCall *value_of(ApiCall *call) {
        return container_of(call, ValueCall, secret.call);
}

static void value_done(ApiCall *call) {
        ValueCall *set = value_of(call);

        if (set->value)
                explicit_bzero(set->value, set->n_bytes);
        free(set->value);
        free_text(set->by);
}

static void take_current(ValueCall *set, const RegistryPage *page) {
        set->mod_revision = page->n_records > 0 ? page->records->mod_revision : 0;
        set->stored = page->n_records > 0 ? page->records->current : (CurrentRecord){ 0 };
}

static void read_version(ValueCall *set, uint64_t version, ApiReadStep then) {
        char room[SECRET_VERSION_BYTES];
        const RegistryRange range = { .key = secret_call_version(
                                              &set->secret, secret_version_format(version, room)) };

        api_call_read(&set->secret.call, &range, then);
}

static void begin_write(ValueCall *set) {
        RegistryWrite *txn = &set->secret.call.write;
        const RecordKey key = secret_call_current(&set->secret);

        api_call_begin_write(&set->secret.call);
        registry_write_if_modified_at(txn, key, set->mod_revision);
        registry_write_put(txn, &(Record){ key, .current = set->wanted });
        if (set->mod_revision > 0)
                registry_write_put(txn, &(Record){ { RECORD_BLOB, .unit = SECRET_NOTICE_HASH },
                                                   .text = SECRET_NOTICE_TEXT,
                                                   .n_text_bytes = strlen(SECRET_NOTICE_TEXT) });
}

/* PUT */

static void reply(ValueCall *set, CurrentRecord current) {
        const SecretEntry entry = { .name = set->secret.call.name,
                                    .current = current,
                                    .is_unchanged = current.version != set->wanted.version };

        /* The log also has those that change nothing. */
        set->secret.call.change = API_CHANGE_SENT;
        api_call_reply_value(&set->secret.call, &secret_entry_schema, &entry);
}

static void on_written(ApiCall *call, int status) {
        if (status == 0)
                reply(value_of(call), value_of(call)->wanted);
        else
                api_call_retry(call, status);
}

static void on_encrypted(const CipherResult *result, void *userdata) {
        ValueCall *set = userdata;
        ApiCall *call = &set->secret.call;
        char room[SECRET_VERSION_BYTES];
        const RecordKey key = secret_call_version(&set->secret,
                                                  secret_version_format(set->wanted.version, room));

        set->secret.cipher = NULL;
        if (result->status < 0) {
                api_call_error(call, result->status == -ENOKEY ? 409 : 500,
                               "cannot encrypt the secret %s: %s", call->name, result->why.message);
                return;
        }
        set->wanted.former = set->stored.version;
        begin_write(set);
        registry_write_put(&call->write,
                           &(Record){ key, .secret = { .key = result->key,
                                                       .data = result->data,
                                                       .by = set->by,
                                                       .at_s = api_call_wall_s(call) } });
        api_call_write(call, on_written);
}

static void encrypt_value(ValueCall *set) {
        secret_call_cipher(&set->secret,
                           (CipherJob){ CIPHER_ENCRYPT, .version = set->wanted.version,
                                        .input = set->value, .n_input_bytes = set->n_bytes },
                           on_encrypted);
}

/* Runs in the cipher's child. The time does not show how much of the values is the same. */
static int compare_value(const void *value, size_t n_bytes, void *userdata, Diag *diag) {
        const ValueCall *set = userdata;
        volatile uint8_t difference = n_bytes != set->n_bytes;

        (void)diag;
        for (size_t i = 0; i < n_bytes && i < set->n_bytes; i++)
                difference |= ((const uint8_t *)value)[i] ^ set->value[i];
        return difference ? -ESTALE : 0;
}

/* A version that cannot be decrypted is replaced, too: that is how a lost key is overcome. */
static void on_compared(const CipherResult *result, void *userdata) {
        ValueCall *set = userdata;

        set->secret.cipher = NULL;
        if (result->status == 0)
                reply(set, set->stored);
        else
                encrypt_value(set);
}

static void put_on_version(ApiCall *call, const RegistryPage *page) {
        ValueCall *set = value_of(call);

        if (page->n_records == 0 || page->records->is_bad) {
                encrypt_value(set);
                return;
        }
        secret_call_cipher(&set->secret,
                           (CipherJob){ CIPHER_DECRYPT, .version = set->stored.version,
                                        .key = page->records->secret.key,
                                        .input = page->records->secret.data,
                                        .n_input_bytes = strlen(page->records->secret.data),
                                        .use = compare_value },
                           on_compared);
}

static void put_on_current(ApiCall *call, const RegistryPage *page) {
        ValueCall *set = value_of(call);

        take_current(set, page);
        if (set->stored.version == 0)
                encrypt_value(set);
        else
                read_version(set, set->stored.version, put_on_version);
}

static void put_read(ApiCall *call) {
        const RegistryRange range = { .key = secret_call_current(&value_of(call)->secret) };

        api_call_read(call, &range, put_on_current);
}

static void put_on_level(ApiCall *call) {
        api_call_attempt(call, put_read);
}

static void put_begin(ValueCall *set) {
        ApiCall *call = &set->secret.call;

        set->wanted.version = version_min +
                              env_random_below(loop_env(api_call_loop(call)), 9 * version_min);
        set->by = http_exchange_parameter(call->exchange, "by", 0);
        if (set->by && strlen(set->by) > VERSION_BY_MAX_BYTES)
                api_call_error(call, 400, "\"by\" is longer than %d bytes", VERSION_BY_MAX_BYTES);
        else if (api_call_name_author(call, &set->by) < 0)
                api_call_fail(call, -ENOMEM);
        else
                api_call_require_level(call, (LevelNeed){ FEATURE_SECRETS, LEVEL_OF_ALL },
                                       put_on_level);
}

static void put_start(ApiCall *call) {
        ValueCall *set = value_of(call);
        const char *body = http_exchange_body(call->exchange, &set->n_bytes);

        if (set->n_bytes == 0 || set->n_bytes > CIPHER_VALUE_MAX_BYTES) {
                api_call_error(call, set->n_bytes == 0 ? 400 : 413,
                               "the value of a secret must have from 1 to %d bytes",
                               CIPHER_VALUE_MAX_BYTES);
                return;
        }
        if (!secret_call_admit(call, "secret-set"))
                return;
        set->value = malloc(set->n_bytes);
        if (!set->value) {
                api_call_fail(call, -ENOMEM);
                return;
        }
        memcpy(set->value, body, set->n_bytes);
        explicit_bzero((char *)body, set->n_bytes);
        put_begin(set);
}

const ApiHandler api_secret_put = { put_start, sizeof(ValueCall), .cancel = secret_call_cancel,
                                    .done = value_done };

/* PATCH */

static void revert_on_version(ApiCall *call, const RegistryPage *page) {
        ValueCall *set = value_of(call);

        if (page->n_records == 0 || page->records->is_bad) {
                api_call_error(call, 409, "the store no longer has that version of the secret %s",
                               call->name);
                return;
        }
        begin_write(set);
        registry_write_if_present(&call->write, page->records->key);
        api_call_commit(call);
}

static void revert_on_current(ApiCall *call, const RegistryPage *page) {
        ValueCall *set = value_of(call);

        take_current(set, page);
        if (set->stored.version == 0)
                api_call_error(call, 404, "the cluster has no secret %s", call->name);
        else if (set->stored.version == set->wanted.version)
                api_call_reply(call, 204, NULL);
        else if (set->stored.version != set->replaces)
                api_call_error(call, 409, "somebody else has set the secret %s meanwhile",
                               call->name);
        else
                read_version(set, set->wanted.version, revert_on_version);
}

static void revert_read(ApiCall *call) {
        const RegistryRange range = { .key = secret_call_current(&value_of(call)->secret) };

        api_call_read(call, &range, revert_on_current);
}

static void revert_start(ApiCall *call) {
        ValueCall *set = value_of(call);
        SecretRevert asked = { 0 };

        if (!api_call_check_type(call) || !api_call_decode(call, &secret_revert_schema, &asked))
                return;
        set->wanted.version = asked.version;
        set->replaces = asked.replaces;
        if (asked.version == 0 || asked.replaces == 0)
                api_call_error(call, 400, "\"version\" and \"replaces\" must be given");
        else if (secret_call_admit(call, "secret-revert"))
                api_call_attempt(call, revert_read);
}

const ApiHandler api_secret_revert = { revert_start, sizeof(ValueCall) };
