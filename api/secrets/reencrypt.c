/* SPDX-License-Identifier: Apache-2.0 */

/* POST secrets/NAME: encrypts each version of a secret with this machine's first key, one after the
 * other. The versions keep their numbers, so no unit changes. */

#include <errno.h>

#include "api/secrets/call.h"

typedef struct ReencryptCall {
        SecretCall secret;
        char after[SECRET_VERSION_BYTES];   /* the last version that is done; empty = none */
        char version[SECRET_VERSION_BYTES]; /* the present one... */
        SecretRecord record;                /* ...its record, owned... */
        int64_t mod_revision;               /* ...and its revision */
} ReencryptCall;

static ReencryptCall *reencrypt_of(ApiCall *call) {
        return container_of(call, ReencryptCall, secret.call);
}

static void reencrypt_done(ApiCall *call) {
        secret_record_done(&reencrypt_of(call)->record);
}

static void read_next(ApiCall *call);

static void on_written(ApiCall *call, int status) {
        ReencryptCall *self = reencrypt_of(call);

        if (status != 0) {
                api_call_retry(call, status);
                return;
        }
        memcpy(self->after, self->version, sizeof(self->after));
        api_call_attempt(call, read_next);
}

static void on_encrypted(const CipherResult *result, void *userdata) {
        ReencryptCall *self = userdata;
        ApiCall *call = &self->secret.call;
        Record record = { secret_call_version(&self->secret, self->version),
                          .secret = self->record }; /* borrows */

        self->secret.cipher = NULL;
        if (result->status < 0) {
                api_call_error(call, result->status == -ENOKEY ? 409 : 500,
                               "cannot encrypt version %s of the secret %s again: %s",
                               self->version, call->name, result->why.message);
                return;
        }
        if (streq(result->key, self->record.key)) {
                on_written(call, 0);
                return;
        }
        record.secret.key = result->key;
        record.secret.data = result->data;
        api_call_begin_write(call);
        registry_write_if_modified_at(&call->write, record.key, self->mod_revision);
        registry_write_put(&call->write, &record);
        api_call_write(call, on_written);
}

static void on_version(ApiCall *call, const RegistryPage *page) {
        ReencryptCall *self = reencrypt_of(call);
        const Record *record = page->records;
        uint64_t version;

        if (page->n_records == 0) {
                api_call_reply(call, 204, NULL);
                return;
        }
        version = secret_version_parse(record->key.unit);
        (void)secret_version_format(version, self->version);
        self->mod_revision = record->mod_revision;
        secret_record_done(&self->record);

        if (record->is_bad)
                on_written(call, 0);
        else if (secret_record_copy(&record->secret, &self->record) < 0)
                api_call_fail(call, -ENOMEM);
        else
                secret_call_cipher(&self->secret,
                                   (CipherJob){ CIPHER_REENCRYPT, .version = version,
                                                .key = self->record.key, .input = self->record.data,
                                                .n_input_bytes = strlen(self->record.data) },
                                   on_encrypted);
}

static void read_next(ApiCall *call) {
        const ReencryptCall *self = reencrypt_of(call);
        const RegistryRange range = { .key = secret_call_version(&self->secret, NULL),
                                      .after = *self->after ? self->after : NULL,
                                      .limit = 1 };

        api_call_read(call, &range, on_version);
}

static void reencrypt_start(ApiCall *call) {
        if (secret_call_admit(call, "secret-reencrypt"))
                api_call_attempt(call, read_next);
}

const ApiHandler api_secret_reencrypt = { reencrypt_start, sizeof(ReencryptCall),
                                          .cancel = secret_call_cancel, .done = reencrypt_done };
