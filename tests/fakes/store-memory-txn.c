/* SPDX-License-Identifier: Apache-2.0 */

/* How the store in memory carries out a range and a transaction, by the rules of
 * lib/builtin-store/rules.h. */

#include <assert.h>
#include <errno.h>

#include "lib/store/backend.h"
#include "tests/fakes/store-memory-data.h"

/* Can the range be read from a store at `revision`, with history compacted below `compacted`? */
static int store_range_check(const StoreRange *range, int64_t revision, int64_t compacted) {
        if (range->key.n_bytes == 0)
                return STORE_E_INVALID;
        if (range->revision > revision)
                return STORE_E_COMPACTED;
        if (range->revision > 0 && range->revision < compacted)
                return STORE_E_COMPACTED;
        return 0;
}

static int check_keys(const StoreTxn *txn) {
        for (size_t i = 0; i < txn->n_compares; i++)
                if (txn->compares[i].key.n_bytes == 0)
                        return STORE_E_INVALID;
        for (size_t i = 0; i < txn->n_ops; i++)
                if (txn->ops[i].key.n_bytes == 0)
                        return STORE_E_INVALID;
        return 0;
}

static int check_written_once(const StoreTxn *txn) {
        _cleanup_(freep) StoreBytes *puts = calloc(txn->n_ops + 1, sizeof(*puts));
        size_t n_puts = 0;

        if (!puts)
                return -ENOMEM;

        for (size_t i = 0; i < txn->n_ops; i++)
                if (txn->ops[i].kind == STORE_OP_PUT)
                        puts[n_puts++] = txn->ops[i].key;

        if (store_keys_unite(puts, n_puts) < n_puts)
                return STORE_E_INVALID;

        for (size_t i = 0; i < txn->n_ops; i++)
                if (txn->ops[i].kind == STORE_OP_DELETE &&
                    store_keys_touch(puts, n_puts, txn->ops[i].key, txn->ops[i].end))
                        return STORE_E_INVALID;
        return 0;
}

/* Is the transaction valid, whatever the store contains? */
static int store_txn_check(const StoreTxn *txn) {
        int r = store_txn_is_too_large(txn) ? STORE_E_TOO_LARGE : 0;

        if (r == 0)
                r = check_keys(txn);
        return r == 0 ? check_written_once(txn) : r;
}

void memory_answer_done(MemoryAnswer *answer) {
        for (size_t i = 0; i < answer->reply.n_kvs; i++)
                memory_version_unref(answer->versions[i]);
        free(answer->kvs);
        free(answer->versions);
        *answer = (MemoryAnswer){ 0 };
}

static int memory_answer_grow(MemoryAnswer *answer) {
        size_t n = answer->n_allocated ? answer->n_allocated * 2 : 16;
        MemoryVersion **versions;
        StoreKv *kvs;

        kvs = reallocarray(answer->kvs, n, sizeof(*kvs));
        if (!kvs)
                return -ENOMEM;
        answer->kvs = kvs;

        versions = reallocarray(answer->versions, n, sizeof(*versions));
        if (!versions)
                return -ENOMEM;
        answer->versions = versions;
        answer->n_allocated = n;
        return 0;
}

static int memory_answer_add(MemoryAnswer *answer, MemoryVersion *version, bool keys_only) {
        StoreReply *reply = &answer->reply;

        if (reply->n_kvs == answer->n_allocated && memory_answer_grow(answer) < 0)
                return -ENOMEM;

        answer->kvs[reply->n_kvs] = memory_version_kv(version, keys_only);
        if (keys_only) /* as etcd 3.7 does */
                answer->kvs[reply->n_kvs].lease = 0;
        answer->versions[reply->n_kvs++] = memory_version_ref(version);
        return 0;
}

static int memory_data_collect(MemoryData *data, const StoreRange *range, MemoryAnswer *answer) {
        MemoryKey *key = memory_index_lower_bound(&data->index, range->key);

        for (; key && store_bytes_is_in_range(key->bytes, range->key, range->end);
             key = key->next[0]) {
                MemoryVersion *version = memory_key_version_at(key, range->revision);
                int r;

                if (!version)
                        continue;

                answer->reply.n_in_range += range->limit == 1; /* long lists would take too long */
                if (range->limit > 0 && answer->reply.n_kvs == (size_t)range->limit) {
                        answer->reply.more = true;
                        if (range->limit > 1)
                                break;
                        continue;
                }

                r = memory_answer_add(answer, version, range->keys_only);
                if (r < 0)
                        return r;
        }
        return 0;
}

int memory_data_range(MemoryData *data, const StoreRange *range, MemoryAnswer *ret_answer) {
        MemoryAnswer answer = { .reply.revision = data->revision };
        int r;

        r = store_range_check(range, data->revision, data->compacted);
        if (r != 0)
                return r;

        r = memory_data_collect(data, range, &answer);
        if (r < 0) {
                memory_answer_done(&answer);
                return r;
        }

        answer.reply.kvs = answer.kvs;
        *ret_answer = answer;
        return 0;
}

/* ---- comparing and writing */

static bool compare_holds(const MemoryData *data, const StoreCompare *compare) {
        const StoreTest test = store_test_of(compare);
        MemoryKey *key = memory_index_lower_bound(&data->index, compare->key);
        bool is_empty = true;

        for (; key && store_bytes_is_in_range(key->bytes, compare->key, compare->end);
             key = key->next[0]) {
                const MemoryVersion *version = memory_key_version_at(key, 0);
                StoreKv kv;

                if (!version)
                        continue;

                kv = memory_version_kv(version, true);
                is_empty = false;
                if (!store_test_holds(&test, &kv))
                        return false;
        }

        return !is_empty || store_test_holds(&test, NULL);
}

static bool txn_holds(const MemoryData *data, const StoreTxn *txn) {
        for (size_t i = 0; i < txn->n_compares; i++)
                if (!compare_holds(data, &txn->compares[i]))
                        return false;
        return true;
}

static int stage_op(MemoryData *data, const StoreOp *op, MemoryCommit *commit) {
        if (op->kind == STORE_OP_DELETE)
                return memory_commit_delete(data, commit, op->key, op->end);
        if (op->lease != 0 && !memory_lease_find(data, op->lease))
                return STORE_E_NO_LEASE;
        return memory_commit_put(data, commit, op->key, op->value, op->lease);
}

static int apply_ops(MemoryData *data, const StoreTxn *txn, uint64_t now_us) {
        MemoryCommit commit = { 0 };

        for (size_t i = 0; i < txn->n_ops; i++) {
                int r = stage_op(data, &txn->ops[i], &commit);

                if (r != 0) {
                        memory_commit_abort(data, &commit);
                        return r;
                }
        }
        return memory_data_commit(data, &commit, now_us);
}

int memory_data_txn(MemoryData *data, const StoreTxn *txn, uint64_t now_us,
                    MemoryAnswer *ret_answer) {
        bool succeeded;
        int r;

        r = store_txn_check(txn);
        if (r != 0)
                return r;

        succeeded = txn_holds(data, txn);
        if (succeeded) {
                r = apply_ops(data, txn, now_us);
                if (r != 0)
                        return r;
        }

        *ret_answer = (MemoryAnswer){
                .reply = { .revision = data->revision, .succeeded = succeeded },
        };
        return 0;
}
