/* SPDX-License-Identifier: Apache-2.0 */

/* PUT files/HASH: uploads a file that is attached to a unit (File=), before the unit itself. The engine
 * removes it after an hour or two if no unit refers to it by then.
 *
 * GET returns the file. It may hold passwords, so only an admin whose identity is known may read it. */

#include "api/api-private.h"
#include "lib/unit/options/attached.h"

static int on_written(ApiCall *call, int status) {
        return status ?: api_call_reply(call, 204, NULL);
}

static int put_start(ApiCall *call) {
        char hash[UNIT_HASH_BYTES];
        const char *body;
        size_t n_bytes;

        body = http_exchange_body(call->exchange, &n_bytes);
        if (n_bytes > ATTACHED_MAX_BYTES)
                return api_call_error(call, 413, "the file is larger than %d bytes",
                                      ATTACHED_MAX_BYTES);
        unit_text_hash(body, n_bytes, hash);
        if (!streq(hash, call->name))
                return api_call_error(call, 400, "the content has the hash %s", hash);

        call->logged.action = "upload";
        api_call_begin_write(call);
        registry_write_put(
                &call->write,
                &(Record){ { RECORD_BLOB, .unit = hash }, .text = body, .n_text_bytes = n_bytes });
        return api_call_write(call, on_written);
}

const ApiHandler api_file_put = { put_start };

static int on_read(ApiCall *call, const Record *record) {
        Buf content;

        if (!record)
                return api_call_error(call, 404, "the store does not have the content of the file");
        /* The Buf borrows the record's text, and is never written to. */
        content = (Buf){ .data = (char *)record->text, .n_bytes = record->n_text_bytes };
        return api_call_reply_as(call, 200, "application/octet-stream", &content);
}

static int get_start(ApiCall *call) {
        if (http_exchange_peer(call->exchange)->kind == HTTP_PEER_ANONYMOUS)
                return api_call_error(
                        call, 403,
                        "attached files cannot be read over plain TCP: use the socket or TLS");
        if (!unit_hash_is_valid(call->name))
                return api_call_error(call, 400, "a file is named by 40 hex digits");
        return api_call_get(call, (RecordKey){ RECORD_BLOB, .unit = call->name }, on_read);
}

const ApiHandler api_file_get = { get_start };
