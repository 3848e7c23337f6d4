/* SPDX-License-Identifier: Apache-2.0 */

#include "api/secrets/call.h"

bool secret_call_admit(ApiCall *call, const char *action) {
        call->logged.action = action;
        if (http_exchange_peer(call->exchange)->kind == HTTP_PEER_ANONYMOUS)
                api_call_error(call, 403,
                               "secrets cannot be changed over plain TCP: use the socket or TLS");
        else if (!secret_name_is_valid(call->name))
                api_call_error(call, 400,
                               "invalid name of a secret: it must have at most %d letters, digits "
                               "and \"-_.\", and begin with a letter or digit",
                               SECRET_NAME_MAX_BYTES);
        else
                return true;
        return false;
}

void secret_call_cancel(ApiCall *call) {
        SecretCall *secret = container_of(call, SecretCall, call);

        secret->cipher = cipher_cancel(secret->cipher);
}

void secret_call_cipher(SecretCall *secret, CipherJob job, CipherDone then) {
        int r;

        job.name = secret->call.name;
        job.userdata = secret;
        r = cipher_call(&secret->call.api->cipher, &job, then, &secret->cipher);
        if (r < 0)
                api_call_fail(&secret->call, r);
}
