/* SPDX-License-Identifier: Apache-2.0 */

/* The registry: construction, the store's connection, outcomes, and reading a range. */

#include "lib/registry/registry.h"

#include <assert.h>
#include <sys/param.h>

#include "lib/registry/private.h"
#include "lib/store/load.h"

static void on_refresh(LoopTimer *timer) {
        registry_refresh_follows(container_of(timer, Registry, refresh));
}

static void on_connection(StoreListener *listener, bool is_connected, const char *) {
        Registry *registry = container_of(listener, Registry, connection);
        uint64_t spread_us;

        restore_detect_on_connection(registry, is_connected);
        if (!is_connected) {
                timer_clear(&registry->refresh);
                return;
        }

        /* The random delay keeps clients from all listing at once when a store comes back. It is up
         * to two minutes longer with the longest lease time. */
        spread_us = REGISTRY_REFRESH_SPREAD_US + 5 * store_allowance_us(registry->store);
        if (registry->was_connected)
                timer_set_in(registry->loop, &registry->refresh,
                             REGISTRY_REFRESH_US +
                                     env_random_below(loop_env(registry->loop), spread_us + 1));
        registry->was_connected = true;
}

const char *prefix_missing_slash(const char *prefix) {
        return *prefix && prefix[strlen(prefix) - 1] == '/' ? "" : "/";
}

int registry_new(Registry **ret_registry, Store *store, Loop *loop, const char *prefix) {
        _cleanup_(freep) Registry *registry = calloc(1, sizeof(*registry));
        Buf text = buf_make(REGISTRY_PREFIX_MAX_BYTES);
        int r;

        if (!registry)
                return -ENOMEM;

        r = buf_printf(&text, "%s%s", prefix, prefix_missing_slash(prefix));
        if (r < 0)
                return r;

        registry->store = store;
        registry->loop = loop;
        registry->prefix = buf_take_string(&text);
        registry->call_timeout_us = STORE_CALL_TIMEOUT_US;
        registry->refresh.fn = on_refresh;
        restore_detect_init(registry);
        store_listen(store, &registry->connection, on_connection);
        *ret_registry = TAKE(registry);
        return 0;
}

Registry *registry_free(Registry *registry) {
        if (!registry)
                return NULL;

        store_unlisten(&registry->connection);
        timer_clear(&registry->refresh);
        restore_detect_done(registry);
        free(registry->reported);
        free(registry->prefix);
        free(registry);
        return NULL;
}

int64_t registry_base(const Registry *registry) {
        return MAX(registry->base, registry_epoch_base(registry));
}

void registry_set_base(Registry *registry, int64_t base) {
        registry->base = base;
}

void registry_set_call_timeout(Registry *registry, uint64_t timeout_us) {
        assert(timeout_us > 0);

        registry->call_timeout_us = timeout_us;
}

uint64_t registry_timeout_us(const Registry *registry, bool is_awaited) {
        return is_awaited ? registry->call_timeout_us
                          : store_timeout_us(registry->store, registry->call_timeout_us);
}

uint64_t registry_retry_us(const Registry *registry, uint64_t first_us) {
        return store_retry_us(registry->store, first_us);
}

void registry_set_polling(Registry *registry, uint64_t interval_us) {
        if (registry->poll_us == interval_us)
                return;

        registry->poll_us = interval_us;
        registry_restart_follows(registry);
}

uint64_t registry_polling_us(const Registry *registry) {
        return registry->poll_us;
}

Store *registry_store(const Registry *registry) {
        return registry->store;
}

const char *registry_prefix(const Registry *registry) {
        return registry->prefix;
}

Loop *registry_loop(const Registry *registry) {
        return registry->loop;
}

void registry_set_bad_record_fn(Registry *registry,
                                void (*fn)(const char *key, const char *why, void *userdata),
                                void *userdata) {
        registry->on_bad = fn;
        registry->on_bad_userdata = userdata;
}

const char *registry_outcome_to_string(int status) {
        static const char *const outcomes[_REGISTRY_E_MAX] = {
                [_REGISTRY_E_OK] = "done",
                [REGISTRY_E_CONFLICT] = "the record was changed by another meanwhile",
                [REGISTRY_E_UNREACHABLE] = "the store cannot be reached",
                [REGISTRY_E_UNKNOWN] = "the store did not answer",
                [REGISTRY_E_COMPACTED] = "the revision was compacted away",
                [REGISTRY_E_NO_LEASE] = "the lease has ended",
                [REGISTRY_E_TOO_LARGE] = "the change is too large for one transaction",
                [REGISTRY_E_REFUSED] =
                        "the store refuses the request: it denies access, or finds it invalid",
                [REGISTRY_E_FULL] =
                        "the store refuses the request: it is full; see: fleetctl doctor. The change may have been made all the same",
        };

        if (status < 0)
                return strerror(-status);
        return status < _REGISTRY_E_MAX ? outcomes[status] : "unknown outcome";
}

int registry_outcome(int store_status) {
        static const int outcomes[_STORE_E_MAX] = {
                [STORE_E_UNREACHABLE] = REGISTRY_E_UNREACHABLE,
                [STORE_E_UNKNOWN] = REGISTRY_E_UNKNOWN,
                [STORE_E_COMPACTED] = REGISTRY_E_COMPACTED,
                [STORE_E_NO_LEASE] = REGISTRY_E_NO_LEASE,
                [STORE_E_DENIED] = REGISTRY_E_REFUSED,
                [STORE_E_NO_SPACE] = REGISTRY_E_FULL,
                [STORE_E_TOO_LARGE] = REGISTRY_E_TOO_LARGE,
                [STORE_E_INVALID] = REGISTRY_E_REFUSED,
        };

        return store_status <= 0 ? store_status : outcomes[store_status];
}

/* The records of one reply, decoded. */
typedef struct RecordBatch {
        Record *records; /* owned */
        size_t n_records;
} RecordBatch;

static void record_batch_done(RecordBatch *batch) {
        for (size_t i = 0; i < batch->n_records; i++)
                record_done(&batch->records[i]);
        free(batch->records);
}

static int record_batch_decode(RegistryRead *read, const StoreReply *reply, RecordBatch *batch) {
        batch->records = calloc(reply->n_kvs + 1, sizeof(Record));
        if (!batch->records)
                return -ENOMEM;

        for (size_t i = 0; i < reply->n_kvs; i++) {
                int r = record_decode(read->registry, &reply->kvs[i], false, read->keys_only,
                                      &batch->records[batch->n_records]);

                if (r == 0)
                        batch->n_records++;
                else if (r != -EBADMSG)
                        return r;
                else if (read->n_foreign++ == 0 &&
                         !(read->foreign = record_key_printable(&reply->kvs[i].key)))
                        return -ENOMEM;
        }

        return 0;
}

static void registry_read_end(RegistryRead *read, int status, const RegistryPage *page) {
        char *end = TAKE(read->end), *foreign = TAKE(read->foreign);

        /* The callback may free the read or start it again. */
        read->registry = NULL;
        read->done(read, status, page);
        free(end);
        free(foreign);
}

static void on_range(StoreRequest *request, int status, const StoreReply *reply);

static int registry_read_send(Registry *registry, RegistryRead *read, const StoreRange *range) {
        return store_range(registry->store, &read->request, range,
                           registry_timeout_us(registry, read->is_awaited), on_range);
}

/* Requests the next part of the range, because the last one had no record of fleet's. */
static int registry_read_next(RegistryRead *read, const StoreReply *reply) {
        const StoreBytes last = reply->kvs[reply->n_kvs - 1].key;
        _cleanup_(buf_done) Buf key = buf_make(last.n_bytes + 1);
        const int r = record_key_append_next(&key, last);
        const StoreRange args = { store_bytes_of(&key),
                                  { read->end, read->n_end_bytes },
                                  read->revision,
                                  read->limit,
                                  read->keys_only };

        return r ?: registry_read_send(read->registry, read, &args);
}

static void on_range(StoreRequest *request, int status, const StoreReply *reply) {
        RegistryRead *read = container_of(request, RegistryRead, request);
        _cleanup_(record_batch_done) RecordBatch batch = { 0 };
        RegistryPage page;
        int r;

        if (status != 0) {
                registry_read_end(read, registry_outcome(status), NULL);
                return;
        }

        read->revision = read->revision ?: reply->revision;
        r = record_batch_decode(read, reply, &batch);
        if (r == 0 && reply->more && reply->n_kvs > 0 && batch.n_records == 0) {
                r = registry_read_next(read, reply);
                if (r == 0)
                        return;
        }
        page = (RegistryPage){
                .records = batch.records,
                .n_records = batch.n_records,
                .revision = read->revision,
                .more = reply->more,
                .n_in_range = reply->n_in_range,
                .n_foreign = read->n_foreign,
                .foreign = read->foreign,
        };
        registry_read_end(read, r, r == 0 ? &page : NULL);
}

static int registry_range_encode(const Registry *registry, const RegistryRange *range, Buf *key,
                                 Buf *end) {
        const char *prefix = range->prefix ?: "";
        int r = record_key_encode(registry, &range->key, key);

        if (r < 0 || record_key_is_complete(&range->key))
                return r;

        r = buf_append(end, key->data, key->n_bytes);
        if (r == 0)
                r = range->until ? record_key_append_next(end, store_bytes(range->until))
                                 : buf_append_string(end, prefix);
        if (r < 0)
                return r;
        if (!range->until)
                end->data[end->n_bytes - 1]++;
        return range->after ? record_key_append_next(key, store_bytes(range->after))
                            : buf_append_string(key, prefix);
}

int registry_read(Registry *registry, RegistryRead *read, const RegistryRange *range,
                  RegistryReadDone done) {
        _cleanup_(buf_done) Buf key = buf_make(REGISTRY_KEY_MAX_BYTES),
                                end = buf_make(REGISTRY_KEY_MAX_BYTES);
        StoreRange args = { .revision = range->revision,
                            .limit = range->limit,
                            .keys_only = range->keys_only };
        int r;

        assert(done);
        assert(!read->registry);

        r = registry_range_encode(registry, range, &key, &end);
        if (r < 0)
                return r;

        args.key = store_bytes_of(&key);
        args.end = store_bytes_of(&end);
        r = registry_read_send(registry, read, &args);
        if (r < 0)
                return r;

        read->registry = registry;
        read->done = done;
        read->end = range->limit > 0 ? TAKE(end.data) : NULL;
        read->n_end_bytes = end.n_bytes;
        read->n_foreign = 0;
        read->revision = range->revision;
        read->limit = range->limit;
        read->keys_only = range->keys_only;
        return 0;
}

void registry_read_cancel(RegistryRead *read) {
        store_cancel(&read->request);
}

bool registry_read_is_pending(const RegistryRead *read) {
        return read->registry;
}
