/* SPDX-License-Identifier: Apache-2.0 */

/* Converts the store's answers to etcd's messages. Sorting a range and filtering it by revision
 * happen here. Like etcd, this works on everything in the range. */

#include "lib/builtin-store/rules.h"
#include "lib/store-server/codec.h"

Etcd__KeyValue *serve_kv(Arena *arena, const StoreKv *kv) {
        Etcd__KeyValue *message = serve_allocate(arena, 1, sizeof(*message));

        if (!message)
                return NULL;

        etcd__key_value__init(message);
        message->key = etcd_lend_bytes(kv->key);
        message->value = etcd_lend_bytes(kv->value);
        message->create_revision = kv->create_revision;
        message->mod_revision = kv->mod_revision;
        message->version = kv->version;
        message->lease = kv->lease;
        return message;
}

static Etcd__KeyValue **kvs_of(Arena *arena, const StoreKv *kvs, size_t n_kvs) {
        Etcd__KeyValue **list = serve_allocate(arena, n_kvs, sizeof(Etcd__KeyValue *));

        for (size_t i = 0; list && i < n_kvs; i++) {
                list[i] = serve_kv(arena, &kvs[i]);
                if (!list[i])
                        return NULL;
        }
        return list;
}

/* ---- ranges */

static bool range_has(const Etcd__RangeRequest *request, const StoreKv *kv) {
        return (request->min_mod_revision == 0 || kv->mod_revision >= request->min_mod_revision) &&
               (request->max_mod_revision == 0 || kv->mod_revision <= request->max_mod_revision) &&
               (request->min_create_revision == 0 ||
                kv->create_revision >= request->min_create_revision) &&
               (request->max_create_revision == 0 ||
                kv->create_revision <= request->max_create_revision);
}

/* For qsort_r(3). Equal rows stay in key order. */
static int compare_kvs(const void *left, const void *right, void *userdata) {
        const Etcd__RangeRequest *request = userdata;
        const StoreKv *a = left, *b = right;
        int r = 0;

        switch (request->sort_target) {
        case ETCD__RANGE_REQUEST__SORT_TARGET__VERSION:
                r = store_numbers_compare(a->version, b->version);
                break;
        case ETCD__RANGE_REQUEST__SORT_TARGET__CREATE:
                r = store_numbers_compare(a->create_revision, b->create_revision);
                break;
        case ETCD__RANGE_REQUEST__SORT_TARGET__MOD:
                r = store_numbers_compare(a->mod_revision, b->mod_revision);
                break;
        case ETCD__RANGE_REQUEST__SORT_TARGET__VALUE:
                r = store_bytes_compare(a->value, b->value);
                break;
        default:
                r = store_bytes_compare(a->key, b->key);
                break;
        }
        if (request->sort_order == ETCD__RANGE_REQUEST__SORT_ORDER__DESCEND)
                r = -r;
        return r != 0 ? r : store_bytes_compare(a->key, b->key);
}

/* Returns copies of the `*ret_n` rows that match the request, in the requested order. */
static StoreKv *range_select(Arena *arena, const Etcd__RangeRequest *request,
                             const SqliteRows *rows, size_t *ret_n) {
        StoreKv *kvs = serve_allocate(arena, rows->n_kvs, sizeof(*kvs));
        size_t n = 0;

        if (!kvs)
                return NULL;

        for (size_t i = 0; i < rows->n_kvs; i++)
                if (range_has(request, &rows->kvs[i]))
                        kvs[n++] = rows->kvs[i];
        if (request->sort_target != ETCD__RANGE_REQUEST__SORT_TARGET__KEY ||
            request->sort_order == ETCD__RANGE_REQUEST__SORT_ORDER__DESCEND)
                qsort_r(kvs, n, sizeof(*kvs), compare_kvs, (void *)request);
        if (request->keys_only)
                for (size_t i = 0; i < n; i++)
                        kvs[i].value = (StoreBytes){ 0 };
        *ret_n = n;
        return kvs;
}

static ProtobufCMessage *range_response(Arena *arena, const Etcd__RangeRequest *request,
                                        const StoreAnswer *answer, Etcd__Header *header) {
        Etcd__RangeResponse *response = serve_allocate(arena, 1, sizeof(*response));
        size_t n = 0;
        StoreKv *kvs = response ? range_select(arena, request, &answer->rows, &n) : NULL;

        if (!kvs)
                return NULL;

        etcd__range_response__init(response);
        response->header = header;
        response->more = answer->more;
        if (request->limit > 0 && n > (uint64_t)request->limit) {
                n = (size_t)request->limit;
                response->more = true;
        }
        response->count = answer->count;
        response->n_kvs = n;
        response->kvs = kvs_of(arena, kvs, n);
        return response->kvs ? &response->base : NULL;
}

/* ---- writes */

static ProtobufCMessage *put_response(Arena *arena, const StoreAnswer *answer,
                                      Etcd__Header *header) {
        Etcd__PutResponse *response = serve_allocate(arena, 1, sizeof(*response));

        if (!response)
                return NULL;

        etcd__put_response__init(response);
        response->header = header;
        if (answer->rows.n_kvs > 0) {
                response->prev_kv = serve_kv(arena, &answer->rows.kvs[0]);
                if (!response->prev_kv)
                        return NULL;
        }
        return &response->base;
}

static ProtobufCMessage *delete_response(Arena *arena, const StoreAnswer *answer,
                                         Etcd__Header *header) {
        Etcd__DeleteRangeResponse *response = serve_allocate(arena, 1, sizeof(*response));

        if (!response)
                return NULL;

        etcd__delete_range_response__init(response);
        response->header = header;
        response->deleted = answer->count;
        response->n_prev_kvs = answer->rows.n_kvs;
        response->prev_kvs = kvs_of(arena, answer->rows.kvs, answer->rows.n_kvs);
        return response->prev_kvs ? &response->base : NULL;
}

/* ---- transactions */

/* Fills in the answer to one operation, and its header. Returns false when out of memory. */
static bool op_answer(Arena *arena, const Etcd__RequestOp *op, const StoreAnswer *answer,
                      Etcd__Header *header, Etcd__ResponseOp *response) {
        static const Etcd__ResponseOp__ResponseCase cases[] = {
                [STORE_COMMAND_RANGE] = ETCD__RESPONSE_OP__RESPONSE_RANGE,
                [STORE_COMMAND_PUT] = ETCD__RESPONSE_OP__RESPONSE_PUT,
                [STORE_COMMAND_DELETE] = ETCD__RESPONSE_OP__RESPONSE_DELETE_RANGE,
                [STORE_COMMAND_TXN] = ETCD__RESPONSE_OP__RESPONSE_TXN,
        };

        etcd__header__init(header);
        header->revision = answer->kind == STORE_COMMAND_TXN ? 0 : answer->revision;
        etcd__response_op__init(response);
        response->response_case = cases[answer->kind];
        /* Both the request and the response are unions of pointers, so `range` serves for any kind. */
        response->range = (Etcd__RangeResponse *)serve_response(arena, &op->range->base, answer,
                                                                header);
        return response->range;
}

static ProtobufCMessage *txn_response(Arena *arena, const Etcd__TxnRequest *request,
                                      const StoreAnswer *answer, Etcd__Header *header) {
        Etcd__RequestOp *const *ops = answer->succeeded ? request->success : request->failure;
        size_t n = answer->n_answers;
        Etcd__TxnResponse *response = serve_allocate(arena, 1, sizeof(*response));
        Etcd__ResponseOp *messages = serve_allocate(arena, n, sizeof(*messages));
        Etcd__ResponseOp **list = serve_allocate(arena, n, sizeof(Etcd__ResponseOp *));
        Etcd__Header *headers = serve_allocate(arena, n, sizeof(*headers));

        if (!response || !messages || !list || !headers)
                return NULL;

        etcd__txn_response__init(response);
        response->header = header;
        response->succeeded = answer->succeeded;
        response->n_responses = n;
        response->responses = list;
        for (size_t i = 0; i < n; i++) {
                if (!op_answer(arena, ops[i], &answer->answers[i], &headers[i], &messages[i]))
                        return NULL;
                list[i] = &messages[i];
        }
        return &response->base;
}

ProtobufCMessage *serve_response(Arena *arena, const ProtobufCMessage *request,
                                 const StoreAnswer *answer, Etcd__Header *header) {
        if (answer->kind == STORE_COMMAND_RANGE)
                return range_response(arena, (const Etcd__RangeRequest *)request, answer, header);
        if (answer->kind == STORE_COMMAND_PUT)
                return put_response(arena, answer, header);
        if (answer->kind == STORE_COMMAND_DELETE)
                return delete_response(arena, answer, header);
        return txn_response(arena, (const Etcd__TxnRequest *)request, answer, header);
}
