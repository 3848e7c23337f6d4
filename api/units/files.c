/* SPDX-License-Identifier: Apache-2.0 */

/* PUT files/HASH: uploads a file that is attached to a unit (File=), before the unit itself. The engine
 * removes it after an hour or two if no unit refers to it by then.
 *
 * GET returns it. Such files may hold passwords, so it takes an admin whose identity is known. */

#include "api/api-private.h"
#include "api/gate.h"
#include "lib/unit/options/attached.h"

typedef struct FileCall {
        ApiCall call;
        char hash[UNIT_HASH_BYTES];
} FileCall;

static void file_audit(ApiCall *call) {
        api_call_log(call, (LogSubject){ .action = "upload" },
                     container_of(call, FileCall, call)->hash);
}

static const ApiCallVtable file_vtable = { .audit = file_audit };

static void on_written(ApiCall *call, int status) {
        if (status == 0)
                api_call_reply(call, 204, NULL);
        else
                api_call_fail(call, status);
}

void api_file_put(Api *api, HttpExchange *exchange, const char *name) {
        char hash[UNIT_HASH_BYTES];
        ApiCall *call;
        const char *body;
        size_t n_bytes;

        body = http_exchange_body(exchange, &n_bytes);
        if (n_bytes > ATTACHED_MAX_BYTES) {
                api_reply_error(api, exchange, 413, "the file is larger than %d bytes",
                                ATTACHED_MAX_BYTES);
                return;
        }
        unit_text_hash(body, n_bytes, hash);
        if (!streq(hash, name)) {
                api_reply_error(api, exchange, 400, "the content has the hash %s", hash);
                return;
        }

        call = api_call_new(sizeof(FileCall), api, exchange, &file_vtable);
        if (!call)
                return;
        memcpy(container_of(call, FileCall, call)->hash, hash, sizeof(hash));
        api_call_begin_write(call);
        registry_write_put(
                &call->write,
                &(Record){ { RECORD_BLOB, .unit = hash }, .text = body, .n_text_bytes = n_bytes });
        api_call_write(call, on_written);
}

static void on_read(ApiCall *call, const RegistryPage *page) {
        HttpExchange *exchange;
        Buf content;

        if (page->n_records == 0) {
                api_call_error(call, 404, "the store does not have the content of the file");
                return;
        }
        /* Borrowed, and only read. */
        content = (Buf){ .data = (char *)page->records->text,
                         .n_bytes = page->records->n_text_bytes };
        exchange = TAKE(call->exchange);
        api_reply_bytes(call->api, exchange, 200, "application/octet-stream", &content);
        api_call_end(call);
}

void api_file_get(Api *api, HttpExchange *exchange, const char *name) {
        FileCall *file;
        ApiCall *call;

        if (http_exchange_peer(exchange)->kind == HTTP_PEER_ANONYMOUS) {
                api_reply_error(
                        api, exchange, 403,
                        "attached files cannot be read over plain TCP: use the socket or TLS");
                return;
        }
        if (!unit_hash_is_valid(name)) {
                api_reply_error(api, exchange, 400, "a file is named by 40 hex digits");
                return;
        }
        call = api_call_new(sizeof(FileCall), api, exchange, &file_vtable);
        if (!call)
                return;
        file = container_of(call, FileCall, call);
        memcpy(file->hash, name, sizeof(file->hash));
        api_call_read(call, &(RegistryRange){ .key = { RECORD_BLOB, .unit = file->hash } },
                      on_read);
}
