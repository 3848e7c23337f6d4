/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/registry/blocking.h"

#include "lib/base/collections/array.h"
#include "lib/base/text.h"
#include "lib/registry/private.h"

enum {
        TRIES_MAX = 5,
        PAGE_KEYS = 1000,
        BATCH_OPS = 100,
        BATCH_BYTES = 1000 * 1000,
};
constexpr uint64_t WRITE_TIMEOUT_US = 10 * US_PER_S; /* removing all records can take long */

/* A request and its result. */
typedef struct Wait {
        StoreRequest request;
        BlockingStore *store;
        BlockingKeyFn take; /* called for each key of the reply; or NULL */
        void *userdata;
        Buf *next; /* receives the first key of the next page, or is emptied; or NULL */
        int status;
        bool succeeded;
        bool has_keys;
} Wait;

static int note_next(Buf *next, const StoreReply *reply) {
        buf_clear(next);
        if (!reply->more)
                return 0;
        /* No valid store reports more keys after an empty page. */
        if (reply->n_kvs == 0)
                return -EBADMSG;

        return record_key_append_next(next, reply->kvs[reply->n_kvs - 1].key);
}

static void on_done(StoreRequest *request, int status, const StoreReply *reply) {
        Wait *wait = container_of(request, Wait, request);

        if (reply) {
                wait->store->revision = reply->revision;
                wait->succeeded = reply->succeeded;
                wait->has_keys = reply->n_kvs > 0;
        }
        for (size_t i = 0; status == 0 && wait->take && i < reply->n_kvs; i++)
                status = wait->take(&reply->kvs[i], wait->userdata);
        wait->status = status == 0 && wait->next ? note_next(wait->next, reply) : status;
        loop_exit(wait->store->loop, 0);
}

/* Waits for the end of a request; `r` is the result of starting it. Returns the request's
 * status. */
static int wait_end(Wait *wait, int r) {
        if (r < 0)
                return r;
        r = loop_run(wait->store->loop);
        return r < 0 ? r : wait->status;
}

static int errno_of(int status) {
        if (status < 0)
                return status;
        return status == STORE_E_DENIED ? -EACCES : -EIO;
}

/* Turns the status of a request into 0, or a negative errno with a message. */
static int conclude(const BlockingStore *store, int status, const char *what, Diag *diag) {
        if (status == 0 || (status < 0 && diag && diag->message[0]))
                return status;
        return diag_set(diag, errno_of(status), "cannot %s %s: %s", what, store->name,
                        store_outcome_to_string(status));
}

static int n_tries(const BlockingStore *store) {
        return store->is_probe ? 1 : TRIES_MAX;
}

/* Is this status worth a retry? Only for requests that do no harm when carried out twice. */
static bool is_retryable(int status) {
        return status == STORE_E_UNKNOWN || status == STORE_E_UNREACHABLE;
}

/* Reading */

static int read_range(Wait *wait, const StoreRange *range, Diag *diag) {
        const BlockingStore *store = wait->store;
        const uint64_t timeout_us = store->is_probe ? STORE_CALL_TIMEOUT_US : STORE_LIST_TIMEOUT_US;
        int status = STORE_E_UNREACHABLE;

        for (int i = 0; i < n_tries(store) && status == STORE_E_UNREACHABLE; i++)
                status = wait_end(wait, store_range(store->store, &wait->request, range, timeout_us,
                                                    on_done));
        return conclude(store, status, "read", diag);
}

int blocking_list(BlockingStore *store, int64_t revision, bool keys_only, BlockingKeyFn take,
                  int (*then)(void *userdata, Diag *diag), void *userdata, Diag *diag) {
        _cleanup_(buf_done) Buf next = buf_make(REGISTRY_KEY_MAX_BYTES);
        Wait wait = { .store = store, .take = take, .userdata = userdata, .next = &next };
        StoreRange range = { store_bytes_of(&store->first), store_bytes_of(&store->end), revision,
                             PAGE_KEYS, keys_only };
        int r;

        do {
                r = read_range(&wait, &range, diag);
                if (r == 0 && then)
                        r = then(userdata, diag);
                range.key = store_bytes_of(&next);
        } while (r == 0 && next.n_bytes > 0);
        return r;
}

typedef struct RecordRead {
        Registry *registry;
        BlockingRecordFn take;
        void *userdata;
} RecordRead;

static int take_record(const StoreKv *kv, void *userdata) {
        const RecordRead *read = userdata;
        Record record;
        int r = record_decode(read->registry, kv, false, false, &record);

        if (r < 0)
                return r == -EBADMSG ? 0 : r;
        r = read->take(&record, read->userdata);
        record_done(&record);
        return r;
}

int blocking_read(BlockingStore *store, RecordKind kind, BlockingRecordFn take, void *userdata,
                  Diag *diag) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                end = buf_make(REGISTRY_KEY_MAX_BYTES);
        RecordRead read = { store->registry, take, userdata };
        Wait wait = { .store = store, .take = take_record, .userdata = &read };
        int r = record_key_range(store->registry, &(RecordKey){ .kind = kind }, &key, &end);

        if (r < 0)
                return r;
        return read_range(&wait, &(StoreRange){ store_bytes_of(&key), store_bytes_of(&end) }, diag);
}

int blocking_has(BlockingStore *store, const Buf *key, const Buf *end, bool *ret_has, Diag *diag) {
        const StoreRange range = { store_bytes_of(key), store_bytes_of(end), .limit = 1,
                                   .keys_only = true };
        Wait wait = { .store = store };
        const int r = read_range(&wait, &range, diag);

        *ret_has = wait.has_keys;
        return r;
}

/* Writing */

/* Sends the transaction once. Returns 0, a STORE_E_* or a negative errno. */
static int write_once(BlockingStore *store, const StoreTxn *txn, bool *ret_is_made) {
        const uint64_t timeout_us = store->is_probe ? STORE_CALL_TIMEOUT_US : WRITE_TIMEOUT_US;
        Wait wait = { .store = store };
        int status = wait_end(&wait,
                              store_txn(store->store, &wait.request, txn, timeout_us, on_done));

        *ret_is_made = wait.succeeded;
        return status;
}

/* Writes `ops` if blocking_still_closed() holds, with a few retries while the store is unreachable or
 * the outcome unknown. Returns as write_once(). */
static int write_guarded(BlockingStore *store, const StoreOp *ops, size_t n_ops,
                         bool *ret_is_made) {
        const StoreCompare compare = blocking_still_closed(store);
        const StoreTxn txn = { .compares = &compare, .n_compares = 1, .ops = ops, .n_ops = n_ops };
        int status = STORE_E_UNKNOWN;

        for (int i = 0; i < n_tries(store) && is_retryable(status); i++)
                status = write_once(store, &txn, ret_is_made);
        return status;
}

int blocking_queue(BlockingStore *store, StoreBytes key, StoreBytes value, int64_t lease) {
        char *bytes = malloc(key.n_bytes + value.n_bytes);
        StoreOp *op = bytes ? ARRAY_APPEND(store->queue, store->n_queued) : NULL;

        if (!op) {
                free(bytes);
                return -ENOMEM;
        }
        memcpy(bytes, key.data, key.n_bytes);
        if (value.n_bytes > 0)
                memcpy(bytes + key.n_bytes, value.data, value.n_bytes);
        *op = (StoreOp){ .key = { bytes, key.n_bytes },
                         .value = { bytes + key.n_bytes, value.n_bytes },
                         .lease = lease };
        return 0;
}

int blocking_queue_record(BlockingStore *store, RecordKind kind, const char *rest,
                          const void *value) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                json = buf_make(STORE_REQUEST_MAX_BYTES);
        int r = buf_printf(&key, "%s%s%s", store->first.data, record_format(kind)->word, rest);

        r = r ?: schema_append(record_format(kind)->schema, value, &json);
        return r ?: blocking_queue(store, store_bytes_of(&key), store_bytes_of(&json), 0);
}

static void queue_clear(BlockingStore *store) {
        while (store->n_queued > 0)
                free((void *)store->queue[--store->n_queued].key.data);
}

/* How many of `n_ops` > 0 operations go into one transaction: at least one. */
static size_t batch_length(const StoreOp *ops, size_t n_ops) {
        size_t n = 0, n_bytes = 0;

        do {
                n_bytes += ops[n].key.n_bytes + ops[n].value.n_bytes;
                n++;
        } while (n < n_ops && n < BATCH_OPS && n_bytes + ops[n].value.n_bytes <= BATCH_BYTES);
        return n;
}

int blocking_flush(BlockingStore *store, Diag *diag) {
        bool is_made = true;
        int status = 0;

        for (size_t i = 0, n; status == 0 && is_made && i < store->n_queued; i += n) {
                n = batch_length(store->queue + i, store->n_queued - i);
                status = write_guarded(store, store->queue + i, n, &is_made);
        }
        queue_clear(store);
        if (status == 0 && !is_made)
                return diag_set(diag, -EBUSY, "somebody else opened %s, or is copying into it",
                                store->name);
        return conclude(store, status, "write to", diag);
}

int blocking_grant(BlockingStore *store, int64_t lease, int64_t ttl_s, Diag *diag) {
        Wait wait = { .store = store };
        int status = STORE_E_UNKNOWN;

        for (int i = 0; i < TRIES_MAX && (is_retryable(status) || status == STORE_E_INVALID); i++) {
                status = wait_end(&wait, store_lease_keep_alive(store->store, &wait.request, lease,
                                                                STORE_CALL_TIMEOUT_US, on_done));
                if (status == STORE_E_NO_LEASE)
                        status = wait_end(
                                &wait, store_lease_grant_as(store->store, &wait.request, lease,
                                                            ttl_s, STORE_CALL_TIMEOUT_US, on_done));
        }
        return conclude(store, status, "grant a lease in", diag);
}

/* Setup and cleanup */

void blocking_done(BlockingStore *store) {
        queue_clear(store);
        free(store->queue);
        registry_free(store->registry);
        buf_done(&store->first);
        buf_done(&store->end);
        buf_done(&store->closed);
        free(store->why_closed);
}

int blocking_init(BlockingStore *store, const char *prefix) {
        const RecordKey closed = { .kind = RECORD_CLOSED };
        int r = registry_new(&store->registry, store->store, store->loop, prefix);

        store->first = store->end = store->closed = buf_make(REGISTRY_KEY_MAX_BYTES);
        r = r ?: record_word_range(store->registry, "", &store->first, &store->end);
        return r ?: record_key_encode(store->registry, &closed, &store->closed);
}

char *blocking_kind_prefix(const char *prefix, RecordKind kind) {
        return text_format("%s%s%s", prefix, prefix_missing_slash(prefix),
                           record_format(kind)->word);
}

/* Closing and opening */

static int take_closed(const Record *record, void *userdata) {
        BlockingStore *store = userdata;

        store->closed_at = record->mod_revision;
        store->why_closed = strdup(record->is_bad ? "the reason is unreadable"
                                                  : record->closed.why);
        return store->why_closed ? 0 : -ENOMEM;
}

int blocking_read_closed(BlockingStore *store, Diag *diag) {
        free(TAKE(store->why_closed));
        store->closed_at = 0;
        return blocking_read(store, RECORD_CLOSED, take_closed, store, diag);
}

int blocking_close_with(BlockingStore *store, StoreTxn *txn, StoreOp *ops, const char *why,
                        Diag *diag) {
        const ClosedRecord record = { .why = why };
        _cleanup_(freep) char *json = NULL;
        bool is_made;
        int status, r = closed_record_encode(&record, &json);

        if (r < 0)
                return r;

        ops[0] = (StoreOp){ .key = store_bytes_of(&store->closed), .value = store_bytes(json) };
        txn->ops = ops;
        status = write_once(store, txn, &is_made);
        if (status == 0 && !is_made)
                return -EAGAIN;
        if (status == 0)
                store->closed_at = store->revision;
        if (status != STORE_E_UNKNOWN && status != STORE_E_NO_SPACE)
                return conclude(store, status, "close", diag);

        r = blocking_read_closed(store, diag);
        if (r < 0)
                return r;
        return streq_optional(store->why_closed, why) ? 0 : conclude(store, status, "close", diag);
}

int blocking_close(BlockingStore *store, const char *why, Diag *diag) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES);
        const StoreCompare compare = blocking_still_closed(store);
        StoreOp ops[2];
        StoreTxn txn = { .compares = &compare, .n_compares = 1, .n_ops = ELEMENTSOF(ops) };
        int r = record_key_encode(store->registry, &(RecordKey){ .kind = RECORD_LEADER }, &key);

        ops[1] = (StoreOp){ .kind = STORE_OP_DELETE, .key = store_bytes_of(&key) };
        r = r ?: blocking_close_with(store, &txn, ops, why, diag);
        if (r == -EAGAIN)
                r = diag_set(diag, -EBUSY, "somebody else is opening or closing %s", store->name);
        return r;
}

StoreCompare blocking_still_closed(const BlockingStore *store) {
        return (StoreCompare){ .key = store_bytes_of(&store->closed),
                               .target = STORE_COMPARE_MOD,
                               .revision = store->closed_at };
}

int blocking_reopen(BlockingStore *store, Diag *diag) {
        const StoreOp op = { .kind = STORE_OP_DELETE, .key = store_bytes_of(&store->closed) };
        bool is_made;

        return conclude(store, write_guarded(store, &op, 1, &is_made), "open", diag);
}
