/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The handlers for secrets, and what those that change one have in common. */

#include "api/api-private.h"
#include "lib/loop/cipher.h"
#include "lib/unit/options/secret.h"

/* A change of one secret. Embed it first. */
typedef struct SecretCall {
        ApiCall call;
        const char *action; /* for the log; static */
        CipherCall *cipher; /* owned, or NULL */
        char name[SECRET_NAME_MAX_BYTES + 1];
} SecretCall;

/* Like api_call_new(). Also answers and returns NULL if the name is invalid, or the client has come by
 * plain TCP. */
void *secret_call_new(size_t size, Api *api, HttpExchange *exchange, const char *name,
                      const ApiCallVtable *vtable);

/* For the ApiCallVtable. */
void secret_call_cancel(ApiCall *call);
void secret_call_audit(ApiCall *call);

/* A step: have the cipher do a job for this secret. `then` gets the call as its userdata, and must clear
 * `cipher`. */
void secret_call_cipher(SecretCall *secret, CipherJob job, CipherDone then);

/* The key of the record that names the current version. Borrows from the call. */
static inline RecordKey secret_call_current(const SecretCall *secret) {
        return (RecordKey){ .kind = RECORD_CURRENT, .unit = secret->name };
}

/* The key of a version, or with NULL of all. Borrows from both. */
static inline RecordKey secret_call_version(const SecretCall *secret, const char *version) {
        return (RecordKey){ RECORD_SECRET, .machine = secret->name, .unit = version };
}

/* Handlers */
void api_secrets_list(Api *api, HttpExchange *exchange, const char *name);
void api_secret_put(Api *api, HttpExchange *exchange, const char *name);
void api_secret_revert(Api *api, HttpExchange *exchange, const char *name);
void api_secret_reencrypt(Api *api, HttpExchange *exchange, const char *name);
void api_secret_delete(Api *api, HttpExchange *exchange, const char *name);
