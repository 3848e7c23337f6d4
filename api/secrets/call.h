/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The handlers for secrets, and what those that change one have in common. */

#include "api/api-private.h"
#include "lib/loop/cipher.h"
#include "lib/unit/options/secret.h"

/* A change of one secret. Embed it first. */
typedef struct SecretCall {
        ApiCall call;
        CipherCall *cipher; /* owned, or NULL */
} SecretCall;

/* Set the action for the log, a static string. If the name is invalid, or the client has come by plain
 * TCP, answers, ends the call and returns false. */
bool secret_call_admit(ApiCall *call, const char *action);

/* For the ApiHandler. */
void secret_call_cancel(ApiCall *call);

/* A step: have the cipher do a job for this secret. `then` gets the call as its userdata, and must clear
 * `cipher`. */
void secret_call_cipher(SecretCall *secret, CipherJob job, CipherDone then);

/* The key of the record that names the current version. Borrows from the call. */
static inline RecordKey secret_call_current(const SecretCall *secret) {
        return (RecordKey){ .kind = RECORD_CURRENT, .unit = secret->call.name };
}

/* The key of a version, or with NULL of all. Borrows from both. */
static inline RecordKey secret_call_version(const SecretCall *secret, const char *version) {
        return (RecordKey){ RECORD_SECRET, .machine = secret->call.name, .unit = version };
}

/* Handlers */
extern const ApiHandler api_secrets_list;
extern const ApiHandler api_secret_put;
extern const ApiHandler api_secret_revert;
extern const ApiHandler api_secret_reencrypt;
extern const ApiHandler api_secret_delete;
