/* SPDX-License-Identifier: Apache-2.0 */

/* SqliteRows (command.h). Each row's key and value share one allocation, which starts with the key. */

#include <assert.h>
#include <errno.h>

#include "lib/base/collections/array.h"
#include "lib/builtin/rules.h"

int sqlite_rows_add(SqliteRows *rows, const StoreKv *kv) {
        size_t n_bytes = kv->key.n_bytes + kv->value.n_bytes;
        StoreKv copy = *kv;
        char *bytes;

        if (ARRAY_RESERVE(rows->kvs, rows->n_kvs + 1) < 0)
                return -ENOMEM;
        bytes = malloc(n_bytes + 1);
        if (!bytes)
                return -ENOMEM;

        copy.key = store_bytes_copy(bytes, kv->key);
        copy.value = store_bytes_copy(bytes + kv->key.n_bytes, kv->value);
        rows->kvs[rows->n_kvs++] = copy;
        rows->n_bytes += n_bytes;
        return 0;
}

void sqlite_rows_drop_last(SqliteRows *rows) {
        StoreKv *last;

        assert(rows->n_kvs > 0);

        last = &rows->kvs[--rows->n_kvs];

        rows->n_bytes -= last->key.n_bytes + last->value.n_bytes;
        free((void *)last->key.data);
}

void sqlite_rows_done(SqliteRows *rows) {
        while (rows->n_kvs > 0)
                sqlite_rows_drop_last(rows);
        free(rows->kvs);
        *rows = (SqliteRows){ 0 };
}
