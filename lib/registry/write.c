/* SPDX-License-Identifier: Apache-2.0 */

/* Writes records.
 *
 * While a transaction is built, its keys and values are stored one after the other in a buffer. The
 * items refer to them by offset, because the buffer moves as it grows. The first error is kept and
 * returned by the commit, so that a caller can build a transaction as a plain sequence of calls.
 */

#include "lib/registry/write.h"

#include <assert.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/registry/private.h"

/* A range of bytes in the transaction's buffer. */
typedef struct Span {
        size_t offset;
        size_t n_bytes;
} Span;

typedef struct WriteItem {
        bool is_compare;
        Span key;
        Span end;   /* end of the range of a comparison; otherwise empty */
        Span value; /* only for STORE_OP_PUT */
        int64_t lease;
        int64_t revision;
        int target; /* STORE_COMPARE_CREATE, STORE_COMPARE_MOD */
        int result; /* STORE_COMPARE_EQUAL... */
        int kind;   /* STORE_OP_PUT, STORE_OP_DELETE */
} WriteItem;

void registry_write_begin(RegistryWrite *write, Registry *registry) {
        assert(!registry_write_is_pending(write));

        if (!write->registry)
                write->bytes = buf_make(2 * STORE_REQUEST_MAX_BYTES);
        write->registry = registry;
        write->n_items = write->n_compares = write->n_ops = 0;
        write->error = 0;
        buf_clear(&write->bytes);
}

static Span write_key(RegistryWrite *write, const RecordKey *key) {
        Span span = { .offset = write->bytes.n_bytes };

        write->error = write->error ?: record_key_encode(write->registry, key, &write->bytes);
        span.n_bytes = write->bytes.n_bytes - span.offset;
        return span;
}

static Span write_bytes(RegistryWrite *write, const void *bytes, size_t n_bytes) {
        Span span = { .offset = write->bytes.n_bytes, .n_bytes = n_bytes };

        write->error = write->error ?: buf_append(&write->bytes, bytes, n_bytes);
        return span;
}

static void write_add(RegistryWrite *write, WriteItem item) {
        assert(write->registry);

        write->error = write->error ?: ARRAY_RESERVE(write->items, write->n_items + 1);
        if (write->error < 0)
                return;
        write->items[write->n_items++] = item;
        write->n_compares += item.is_compare;
        write->n_ops += !item.is_compare;
}

static void write_compare(RegistryWrite *write, const RecordKey *key, int target, int result,
                          int64_t revision) {
        assert(record_key_is_complete(key));

        write_add(write, (WriteItem){ .is_compare = true,
                                      .key = write_key(write, key),
                                      .target = target,
                                      .result = result,
                                      .revision = revision });
}

void registry_write_if_absent(RegistryWrite *write, RecordKey key) {
        write_compare(write, &key, STORE_COMPARE_CREATE, STORE_COMPARE_EQUAL, 0);
}

void registry_write_if_present(RegistryWrite *write, RecordKey key) {
        write_compare(write, &key, STORE_COMPARE_CREATE, STORE_COMPARE_GREATER, 0);
}

void registry_write_if_created_at(RegistryWrite *write, RecordKey key, int64_t revision) {
        write_compare(write, &key, STORE_COMPARE_CREATE, STORE_COMPARE_EQUAL, revision);
}

void registry_write_if_modified_at(RegistryWrite *write, RecordKey key, int64_t revision) {
        write_compare(write, &key, STORE_COMPARE_MOD, STORE_COMPARE_EQUAL, revision);
}

void registry_write_if_open(RegistryWrite *write) {
        registry_write_if_absent(write, (RecordKey){ .kind = RECORD_CLOSED });
}

void registry_write_if_not_removed_since(RegistryWrite *write, const char *unit, int64_t revision) {
        char slot[REMOVED_SLOT_BYTES];
        RecordKey key = { .kind = RECORD_REMOVED };

        if (!unit) {
                registry_write_if_unchanged_since(write, key, "", "ffff", revision);
                return;
        }
        removed_slot(unit, slot);
        key.unit = slot;
        write_compare(write, &key, STORE_COMPARE_MOD, STORE_COMPARE_LESS, revision + 1);
}

void registry_write_if_unchanged_since(RegistryWrite *write, RecordKey key, const char *from,
                                       const char *until, int64_t revision) {
        WriteItem item = { .is_compare = true,
                           .target = STORE_COMPARE_MOD,
                           .result = STORE_COMPARE_LESS,
                           .revision = revision + 1 };

        assert(!record_key_is_complete(&key));

        item.key = write_key(write, &key);
        item.key.n_bytes += write_bytes(write, from, strlen(from)).n_bytes;
        item.end = write_key(write, &key);
        /* Include the NUL, which makes this the first key after `until`. */
        item.end.n_bytes += write_bytes(write, until, strlen(until) + 1).n_bytes;
        write_add(write, item);
}

void registry_write_put(RegistryWrite *write, const Record *record) {
        const Schema *schema = record_format(record->key.kind)->schema;
        WriteItem item = { .kind = STORE_OP_PUT, .lease = record->lease };
        _cleanup_(freep) char *json = NULL;

        assert(record_key_is_complete(&record->key));

        if (schema && write->error == 0)
                write->error = schema_encode(schema, record->value, &json);
        item.key = write_key(write, &record->key);
        item.value = json ? write_bytes(write, json, strlen(json))
                          : write_bytes(write, record->text, record->n_text_bytes);
        write_add(write, item);
}

void registry_write_put_mark(RegistryWrite *write, StoreBytes key, int64_t lease) {
        write_add(write, (WriteItem){ .kind = STORE_OP_PUT,
                                      .key = write_bytes(write, key.data, key.n_bytes),
                                      .lease = lease });
}

void registry_write_put_lock(RegistryWrite *write, const char *unit, const LockRecord *lock) {
        Record record = { { RECORD_LOCK, .unit = unit }, .lock = *lock };

        registry_write_put(write, &record);
        record.key = (RecordKey){ RECORD_OWN_LOCK, lock->machine, unit };
        registry_write_put(write, &record);
}

void registry_write_delete_lock(RegistryWrite *write, const char *unit, const char *machine) {
        registry_write_delete(write, (RecordKey){ .kind = RECORD_LOCK, .unit = unit });
        registry_write_delete(write, (RecordKey){ RECORD_OWN_LOCK, machine, unit });
}

void registry_write_delete(RegistryWrite *write, RecordKey key) {
        assert(record_key_is_complete(&key));

        write_add(write, (WriteItem){ .kind = STORE_OP_DELETE, .key = write_key(write, &key) });
}

void registry_write_delete_unit(RegistryWrite *write, const char *unit, const RemovedRecord *note) {
        char slot[REMOVED_SLOT_BYTES];

        removed_slot(unit, slot);
        registry_write_put(write, &(Record){ { RECORD_REMOVED, .unit = slot }, .removed = *note });
        registry_write_delete(write, (RecordKey){ .kind = RECORD_UNIT, .unit = unit });
        for (RecordKind kind = 0; kind < _RECORD_KIND_MAX; kind++)
                if (record_format(kind)->flags & RECORD_ENDS_WITH_UNIT)
                        registry_write_delete(write, (RecordKey){ .kind = kind, .unit = unit });
}

bool registry_write_is_empty(const RegistryWrite *write) {
        return write->n_ops == 0 && write->error == 0;
}

size_t registry_write_size(const RegistryWrite *write) {
        return write->n_ops > write->n_compares ? write->n_ops : write->n_compares;
}

size_t registry_write_bytes(const RegistryWrite *write) {
        return write->bytes.n_bytes;
}

static StoreBytes write_span(const RegistryWrite *write, Span span) {
        return (StoreBytes){ .data = write->bytes.data + span.offset, .n_bytes = span.n_bytes };
}

/* Tells restore-detect.c about the first record written, so that it can check later that the store
 * still has that change. A deletion would not do, because the record may not have existed. */
static void write_note_change(const RegistryWrite *write, int64_t revision) {
        FOREACH_IN_ARRAY (const WriteItem, item, write->items, write->n_items)
                if (!item->is_compare && item->kind == STORE_OP_PUT) {
                        restore_detect_note_change(write->registry, write_span(write, item->key),
                                                   revision, false);
                        return;
                }
}

static void on_txn(StoreRequest *request, int status, const StoreReply *reply) {
        RegistryWrite *write = container_of(request, RegistryWrite, request);

        if (status == 0)
                registry_note_revision(write->registry, reply->revision);
        if (status == 0 && reply->succeeded)
                write_note_change(write, reply->revision);
        if (status == 0 && !reply->succeeded)
                write->done(write, REGISTRY_E_CONFLICT, 0);
        else
                write->done(write, registry_outcome(status), status == 0 ? reply->revision : 0);
}

static void write_fill(const RegistryWrite *write, StoreCompare *compares, StoreOp *ops) {
        FOREACH_IN_ARRAY (const WriteItem, item, write->items, write->n_items)
                if (item->is_compare)
                        *compares++ = (StoreCompare){
                                .key = write_span(write, item->key),
                                .end = write_span(write, item->end),
                                .target = item->target,
                                .result = item->result,
                                .revision = item->revision,
                        };
                else
                        *ops++ = (StoreOp){
                                .kind = item->kind,
                                .key = write_span(write, item->key),
                                .value = write_span(write, item->value),
                                .lease = item->lease,
                        };
}

int registry_write_commit(RegistryWrite *write, RegistryWriteDone done) {
        _cleanup_(freep) StoreCompare *compares = calloc(write->n_compares + 1, sizeof(*compares));
        _cleanup_(freep) StoreOp *ops = calloc(write->n_ops + 1, sizeof(*ops));
        const StoreTxn txn = { .compares = compares,
                               .n_compares = write->n_compares,
                               .ops = ops,
                               .n_ops = write->n_ops };

        assert(write->registry);
        assert(!registry_write_is_pending(write));
        assert(done);

        if (write->error < 0)
                return write->error;
        if (!compares || !ops)
                return -ENOMEM;

        write_fill(write, compares, ops);
        write->done = done;
        return store_txn(write->registry->store, &write->request, &txn,
                         registry_timeout_us(write->registry, write->is_awaited), on_txn);
}

void registry_write_cancel(RegistryWrite *write) {
        store_cancel(&write->request);
}

bool registry_write_is_pending(const RegistryWrite *write) {
        return store_request_is_pending(&write->request);
}

void registry_write_clear(RegistryWrite *write) {
        assert(!registry_write_is_pending(write));

        buf_done(&write->bytes);
        free(write->items);
        *write = (RegistryWrite){ .request.scope = write->request.scope };
}

void registry_write_move(RegistryWrite *write, RegistryWrite *from) {
        assert(!registry_write_is_pending(from));

        registry_write_clear(write);
        from->request = write->request;
        *write = *from;
        *from = (RegistryWrite){ 0 };
}
