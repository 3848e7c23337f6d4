/* SPDX-License-Identifier: Apache-2.0 */

/* Reads each input as every body of the routes for tokens and keys, and as a machine's copy of the
 * roles and revocations. What is accepted must survive being written and read again. */

#include <errno.h>

#include "api/keys/table.h"
#include "lib/model/entity/access.h"
#include "lib/model/entity/entity.h"
#include "tests/fuzz/fuzz.h"

typedef union Body {
        TokenRequest token_request;
        TokenEntry token;
        TokenList tokens;
        KeyEntry key;
        KeyList keys;
        KeyRequest key_request;
        RevocationRequest revocation;
        RoleRequest role;
        DiscardRequest discard;
        Whoami whoami;
} Body;

static bool recode(const Schema *schema, const char *json, size_t n_bytes, Buf *out) {
        Diag diag = { 0 };
        Body body;
        int r = schema_decode(schema, json, n_bytes, &body, &diag);

        if (r < 0) {
                fuzz_require(r == -EBADMSG && *diag.message, "a refusal has a reason");
                return false;
        }
        fuzz_require(schema_append(schema, &body, out) == 0, "a body can be encoded");
        schema_done(schema, &body);
        return true;
}

static void read_copy(const char *text, size_t n_bytes) {
        _cleanup_(key_table_done) KeyTable table = { 0 }, again = { 0 };
        _cleanup_(buf_done) Buf copy = buf_make(KEY_TABLE_TEXT_MAX_BYTES);

        key_table_parse(&table, text, n_bytes);
        for (size_t i = 0; table.is_incomplete && i < table.n_items; i++)
                fuzz_require(table.items[i].role == ROLE_NONE, "a damaged copy gives no role");
        key_table_settle(&table);
        fuzz_require(key_table_format(&table, &copy) == 0, "a table can be written");
        key_table_parse(&again, copy.data, copy.n_bytes);
        fuzz_require(!again.is_incomplete && again.n_items == table.n_items,
                     "a written table can be read");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        static const Schema *const schemas[] = {
                &token_request_schema,
                &token_entry_schema,
                &token_list_schema,
                &key_entry_schema,
                &key_list_schema,
                &key_request_schema,
                &revocation_request_schema,
                &role_request_schema,
                &discard_request_schema,
                &whoami_schema,
                &removal_schema,
        };
        const char *input = n_bytes > 0 ? (const char *)data : "";

        for (size_t i = 0; i < ELEMENTSOF(schemas); i++) {
                _cleanup_(buf_done) Buf text = buf_make(RECORD_MAX_BYTES);
                _cleanup_(buf_done) Buf again = buf_make(RECORD_MAX_BYTES);

                if (recode(schemas[i], input, n_bytes, &text))
                        fuzz_require(recode(schemas[i], text.data, text.n_bytes, &again) &&
                                             streq(text.data, again.data),
                                     "an encoded body decodes to itself");
        }
        read_copy(input, n_bytes);
        return 0;
}
