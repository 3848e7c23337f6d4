/* SPDX-License-Identifier: Apache-2.0 */

/* Encodes and decodes etcd's messages with protobuf-c. */

#include "lib/etcd/codec.h"

#include <stdio.h>
#include <sys/param.h>

#include "lib/etcd/message.h"
#include "lib/etcd/outcome.h"
#include "lib/store/backend.h"

enum {
        ETCD_REQUEST_MAX_BYTES = 1536 << 10, /* default of etcd's --max-request-bytes */
};

/* The first key of a range. etcd rejects an empty key; for [key, end) the smallest non-empty
 * key is equivalent. */
static ProtobufCBinaryData range_start(StoreBytes key, StoreBytes end) {
        if (key.n_bytes == 0 && end.n_bytes > 0)
                return etcd_lend_bytes((StoreBytes){ .data = "", .n_bytes = 1 });
        return etcd_lend_bytes(key);
}

static int call_add(GrpcCall *call, const ProtobufCMessage *message) {
        size_t n_bytes = protobuf_c_message_get_packed_size(message);
        uint8_t *bytes;
        int r = grpc_call_add_message(call, n_bytes, &bytes);

        if (r == 0)
                (void)protobuf_c_message_pack(message, bytes);
        return r;
}

static int64_t header_revision(const Etcd__Header *header) {
        return header ? header->revision : 0;
}

/* Is this a valid revision? INT64_MAX is not, because callers add 1 to resume after it. */
static bool is_revision(int64_t number) {
        return number > 0 && number < INT64_MAX;
}

/* Requests. */

int etcd_encode_range(GrpcCall *call, const StoreRange *range) {
        Etcd__RangeRequest request = ETCD__RANGE_REQUEST__INIT;

        request.key = range_start(range->key, range->end);
        request.range_end = etcd_lend_bytes(range->end);
        request.revision = range->revision;
        request.limit = range->limit;
        request.keys_only = range->keys_only;
        return call_add(call, &request.base);
}

int etcd_txn_plan(size_t n_compares, size_t n_ops, size_t *ret_n_groups, size_t *ret_n_ops_each) {
        if (n_ops <= STORE_TXN_OPS_MAX) {
                *ret_n_groups = 1;
                *ret_n_ops_each = n_ops;
                return 0;
        }

        for (size_t n_groups = 2; n_groups < STORE_TXN_OPS_MAX; n_groups++) {
                size_t n_list = MAX(n_compares, n_groups);
                size_t n_each = (n_ops + n_groups - 1) / n_groups;

                if (n_list + n_each <= STORE_TXN_OPS_MAX) {
                        *ret_n_groups = n_groups;
                        *ret_n_ops_each = n_each;
                        return 0;
                }
        }
        return -EMSGSIZE;
}

/* An operation of a transaction, with the request that it points to. */
typedef struct OpMessage {
        Etcd__RequestOp op;
        union {
                Etcd__PutRequest put;
                Etcd__DeleteRangeRequest delete_range;
                Etcd__TxnRequest txn;
        };
} OpMessage;

static void compare_fill(Etcd__Compare *message, const StoreCompare *compare) {
        static const Etcd__Compare__Result results[] = {
                [STORE_COMPARE_EQUAL] = ETCD__COMPARE__RESULT__EQUAL,
                [STORE_COMPARE_LESS] = ETCD__COMPARE__RESULT__LESS,
                [STORE_COMPARE_GREATER] = ETCD__COMPARE__RESULT__GREATER,
        };

        etcd__compare__init(message);
        message->key = range_start(compare->key, compare->end);
        message->range_end = etcd_lend_bytes(compare->end);
        message->result = results[compare->result];
        if (compare->target == STORE_COMPARE_CREATE) {
                message->target = ETCD__COMPARE__TARGET__CREATE;
                message->target_union_case = ETCD__COMPARE__TARGET_UNION_CREATE_REVISION;
                message->create_revision = compare->revision;
        } else {
                message->target = ETCD__COMPARE__TARGET__MOD;
                message->target_union_case = ETCD__COMPARE__TARGET_UNION_MOD_REVISION;
                message->mod_revision = compare->revision;
        }
}

static Etcd__RequestOp *op_fill(OpMessage *message, const StoreOp *op) {
        etcd__request_op__init(&message->op);
        if (op->kind == STORE_OP_PUT) {
                etcd__put_request__init(&message->put);
                message->put.key = etcd_lend_bytes(op->key);
                message->put.value = etcd_lend_bytes(op->value);
                message->put.lease = op->lease;
                message->op.request_case = ETCD__REQUEST_OP__REQUEST_PUT;
                message->op.put = &message->put;
        } else {
                etcd__delete_range_request__init(&message->delete_range);
                message->delete_range.key = range_start(op->key, op->end);
                message->delete_range.range_end = etcd_lend_bytes(op->end);
                message->op.request_case = ETCD__REQUEST_OP__REQUEST_DELETE_RANGE;
                message->op.delete_range = &message->delete_range;
        }
        return &message->op;
}

/* Makes a nested transaction of at most `n_each` operations, starting at index `first`. */
static Etcd__RequestOp *group_fill(OpMessage *message, Etcd__RequestOp **ops, size_t n_ops,
                                   size_t first, size_t n_each) {
        first = MIN(first, n_ops);
        etcd__txn_request__init(&message->txn);
        message->txn.success = ops + first;
        message->txn.n_success = MIN(n_ops - first, n_each);
        etcd__request_op__init(&message->op);
        message->op.request_case = ETCD__REQUEST_OP__REQUEST_TXN;
        message->op.txn = &message->txn;
        return &message->op;
}

int etcd_encode_txn(GrpcCall *call, const StoreTxn *txn) {
        _cleanup_(freep) Etcd__Compare *compares = NULL, **compare_list = NULL;
        _cleanup_(freep) OpMessage *ops = NULL; /* one per operation, then one per group */
        _cleanup_(freep) Etcd__RequestOp **op_list = NULL;
        Etcd__TxnRequest request = ETCD__TXN_REQUEST__INIT;
        size_t n_ops = txn->n_ops, n_groups, n_each;

        if (store_txn_is_too_large(txn) ||
            etcd_txn_plan(txn->n_compares, n_ops, &n_groups, &n_each) < 0)
                return -EMSGSIZE;

        compares = calloc(txn->n_compares + 1, sizeof *compares);
        compare_list = calloc(txn->n_compares + 1, sizeof *compare_list);
        ops = calloc(n_ops + n_groups, sizeof *ops);
        op_list = calloc(n_ops + n_groups, sizeof *op_list);
        if (!compares || !compare_list || !ops || !op_list)
                return -ENOMEM;

        for (size_t i = 0; i < txn->n_compares; i++) {
                compare_fill(&compares[i], &txn->compares[i]);
                compare_list[i] = &compares[i];
        }
        for (size_t i = 0; i < n_ops; i++)
                op_list[i] = op_fill(&ops[i], &txn->ops[i]);
        for (size_t i = 0; n_groups > 1 && i < n_groups; i++)
                op_list[n_ops + i] = group_fill(&ops[n_ops + i], op_list, n_ops, i * n_each,
                                                n_each);

        request.compare = compare_list;
        request.n_compare = txn->n_compares;
        request.success = n_groups > 1 ? op_list + n_ops : op_list;
        request.n_success = n_groups > 1 ? n_groups : n_ops;
        if (etcd__txn_request__get_packed_size(&request) > ETCD_REQUEST_MAX_BYTES)
                return -EMSGSIZE;
        return call_add(call, &request.base);
}

int etcd_encode_lease_grant(GrpcCall *call, int64_t lease, int64_t ttl_s) {
        Etcd__LeaseGrantRequest request = ETCD__LEASE_GRANT_REQUEST__INIT;

        request.id = lease;
        request.ttl = ttl_s;
        return call_add(call, &request.base);
}

int etcd_encode_lease(GrpcCall *call, int64_t lease) {
        Etcd__LeaseRequest request = ETCD__LEASE_REQUEST__INIT;

        request.id = lease;
        return call_add(call, &request.base);
}

int etcd_encode_watch_create(GrpcCall *call, int64_t watch_id, StoreBytes key, StoreBytes end,
                             int64_t start_revision) {
        Etcd__WatchCreateRequest create = ETCD__WATCH_CREATE_REQUEST__INIT;
        Etcd__WatchRequest request = ETCD__WATCH_REQUEST__INIT;

        create.key = range_start(key, end);
        create.range_end = etcd_lend_bytes(end);
        create.start_revision = start_revision;
        create.progress_notify = true;
        create.watch_id = watch_id;
        create.fragment = true;
        request.request_case = ETCD__WATCH_REQUEST__REQUEST_CREATE;
        request.create = &create;
        return call_add(call, &request.base);
}

int etcd_encode_watch_cancel(GrpcCall *call, int64_t watch_id) {
        Etcd__WatchCancelRequest cancel = ETCD__WATCH_CANCEL_REQUEST__INIT;
        Etcd__WatchRequest request = ETCD__WATCH_REQUEST__INIT;

        cancel.watch_id = watch_id;
        request.request_case = ETCD__WATCH_REQUEST__REQUEST_CANCEL;
        request.cancel = &cancel;
        return call_add(call, &request.base);
}

int etcd_encode_authenticate(GrpcCall *call, const char *username, const char *password) {
        Etcd__AuthenticateRequest request = ETCD__AUTHENTICATE_REQUEST__INIT;

        request.name = etcd_lend_text(username);
        request.password = etcd_lend_text(password);
        return call_add(call, &request.base);
}

int etcd_encode_compact(GrpcCall *call, int64_t revision) {
        Etcd__CompactionRequest request = ETCD__COMPACTION_REQUEST__INIT;

        request.revision = revision;
        return call_add(call, &request.base);
}

int etcd_encode_status(GrpcCall *call) {
        uint8_t *bytes;

        return grpc_call_add_message(call, 0, &bytes); /* the request has no fields */
}

/* Replies. */

static int decode_error(const Arena *arena) {
        return arena->has_failed ? -ENOMEM : -EBADMSG;
}

int etcd_message_decode(const ProtobufCMessageDescriptor *type, const GrpcMessage *message,
                        Arena *arena, ProtobufCMessage **ret_message) {
        ProtobufCAllocator allocator = {
                .alloc = arena_allocate,
                .free = arena_release,
                .allocator_data = arena,
        };

        *ret_message = protobuf_c_message_unpack(type, &allocator, message->n_bytes,
                                                 message->bytes);
        if (*ret_message)
                return 0;
        return arena->is_full ? STORE_E_TOO_LARGE : decode_error(arena);
}

/* Returns the decoded message, or NULL: then decode_error() says why. */
static const void *decode(const ProtobufCMessageDescriptor *type, const GrpcMessage *message,
                          Arena *arena) {
        ProtobufCMessage *decoded;

        return etcd_message_decode(type, message, arena, &decoded) == 0 ? decoded : NULL;
}

static void kv_fill(StoreKv *kv, const Etcd__KeyValue *message) {
        *kv = (StoreKv){
                .key = etcd_bytes_of(message->key),
                .value = etcd_bytes_of(message->value),
                .create_revision = message->create_revision,
                .mod_revision = message->mod_revision,
                .version = message->version,
                .lease = message->lease,
        };
}

/* Adds the header's revision to a reply. Returns -EBADMSG if the revision or a lease time is out of
 * range (0 means none, and is fine): callers add 1 to revisions and convert times to microseconds. */
static int reply_complete(StoreReply *reply, const Etcd__Header *header) {
        reply->revision = header_revision(header);
        if ((reply->revision != 0 && !is_revision(reply->revision)) || reply->lease_ttl_s < 0 ||
            reply->lease_ttl_s > STORE_LEASE_TTL_MAX_S ||
            reply->lease_left_s > STORE_LEASE_TTL_MAX_S)
                return -EBADMSG;
        return 0;
}

static int read_range(const void *decoded, EtcdReply *out) {
        const Etcd__RangeResponse *response = decoded;
        StoreKv *kvs = arena_allocate(&out->arena, response->n_kvs * sizeof *kvs);

        if (!kvs)
                return -ENOMEM;
        for (size_t i = 0; i < response->n_kvs; i++)
                kv_fill(&kvs[i], response->kvs[i]);

        out->reply = (StoreReply){ .kvs = kvs,
                                   .n_kvs = response->n_kvs,
                                   .more = response->more,
                                   .n_in_range = response->count };
        return reply_complete(&out->reply, response->header);
}

static int read_txn(const void *decoded, EtcdReply *out) {
        const Etcd__TxnOutcome *response = decoded;

        out->reply.succeeded = response->succeeded;
        return reply_complete(&out->reply, response->header);
}

static int read_grant(const void *decoded, EtcdReply *out) {
        const Etcd__LeaseGrantResponse *response = decoded;

        if (response->id == 0 || response->ttl <= 0)
                return -EBADMSG;
        out->reply = (StoreReply){ .lease = response->id, .lease_ttl_s = response->ttl };
        return reply_complete(&out->reply, response->header);
}

static int read_done(const void *decoded, EtcdReply *out) {
        return reply_complete(&out->reply, ((const Etcd__Done *)decoded)->header);
}

static int read_query(const void *decoded, EtcdReply *out) {
        const Etcd__LeaseTimeToLiveResponse *response = decoded;
        const bool is_known = response->ttl >= 0 && response->granted_ttl > 0;

        out->reply = (StoreReply){ .lease = response->id,
                                   .lease_ttl_s = is_known ? response->granted_ttl : 0,
                                   .lease_left_s = is_known ? response->ttl : 0 };
        return reply_complete(&out->reply, response->header);
}

static int read_keep_alive(const void *decoded, EtcdReply *out) {
        const Etcd__LeaseKeepAliveResponse *response = decoded;

        out->reply = (StoreReply){ .lease = response->id, .lease_ttl_s = MAX(response->ttl, 0) };
        return reply_complete(&out->reply, response->header);
}

/* Joins `errors` into one text in the arena. Returns NULL when out of memory. */
static const char *join_errors(Arena *arena, char *const *errors, size_t n_errors) {
        size_t n_bytes = 1;
        char *text, *end;

        for (size_t i = 0; i < n_errors; i++)
                n_bytes += strlen(errors[i]) + 2;
        text = end = arena_allocate(arena, n_bytes);
        if (!text)
                return NULL;

        *text = '\0';
        for (size_t i = 0; i < n_errors; i++) {
                size_t n = strlen(errors[i]);

                /* etcd prints an alarm with a trailing space. */
                while (n > 0 && errors[i][n - 1] == ' ')
                        n--;
                if (end > text)
                        end = stpcpy(end, "; ");
                end = mempcpy(end, errors[i], n);
                *end = '\0';
        }
        return text;
}

static int read_status(const void *decoded, EtcdReply *out) {
        const Etcd__StatusResponse *response = decoded;
        const char *troubles = join_errors(&out->arena, response->errors, response->n_errors);
        /* fleet's built-in store has no alarms, so any error that it reports means that writes fail.
         * Its version is left empty. */
        const bool is_ours = strstr(response->version, STORE_SERVED_MARK);

        if (!troubles)
                return -ENOMEM;
        out->reply.revision = header_revision(response->header);
        out->reply.status = (StoreStatus){
                .version = is_ours ? "" : response->version,
                .troubles = troubles,
                .size_bytes = response->db_size,
                .used_bytes = response->db_size_in_use,
                .quota_bytes = response->db_size_quota,
                .has_leader = response->leader != 0,
                .is_full = is_ours ? *troubles != 0 : strstr(troubles, "alarm:NOSPACE") != NULL,
                .was_full = is_ours && strstr(response->version, STORE_WAS_FULL_MARK),
                .is_corrupt = strstr(troubles, "alarm:CORRUPT"),
        };
        return 0;
}

static const struct {
        const ProtobufCMessageDescriptor *type;
        int (*read)(const void *decoded, EtcdReply *out);
        bool borrows; /* the reply points into the arena */
} replies[_STORE_KIND_MAX] = {
        [STORE_KIND_RANGE] = { &etcd__range_response__descriptor, read_range, .borrows = true },
        [STORE_KIND_TXN] = { &etcd__txn_outcome__descriptor, read_txn },
        [STORE_KIND_LEASE_GRANT] = { &etcd__lease_grant_response__descriptor, read_grant },
        [STORE_KIND_LEASE_KEEP_ALIVE] = { &etcd__lease_keep_alive_response__descriptor,
                                          read_keep_alive },
        [STORE_KIND_LEASE_REVOKE] = { &etcd__done__descriptor, read_done },
        [STORE_KIND_LEASE_QUERY] = { &etcd__lease_time_to_live_response__descriptor, read_query },
        [STORE_KIND_STATUS] = { &etcd__status_response__descriptor, read_status, .borrows = true },
        [STORE_KIND_COMPACT] = { &etcd__done__descriptor, read_done },
};

int etcd_decode_reply(StoreKind kind, const GrpcMessage *message, EtcdReply *ret_reply) {
        const void *decoded;
        int r;

        *ret_reply = (EtcdReply){ 0 };
        decoded = decode(replies[kind].type, message, &ret_reply->arena);
        r = decoded ? replies[kind].read(decoded, ret_reply) : decode_error(&ret_reply->arena);
        if (r < 0 || !replies[kind].borrows)
                arena_done(&ret_reply->arena);
        return r;
}

/* Returns 0, or -EBADMSG if the event has no key or no valid revision. */
static int event_fill(StoreEvent *event, const Etcd__Event *message) {
        if (!message->kv || !is_revision(message->kv->mod_revision))
                return -EBADMSG;

        kv_fill(&event->kv, message->kv);
        event->kind = message->type == ETCD__EVENT__TYPE__DELETE ? STORE_EVENT_DELETE
                                                                 : STORE_EVENT_PUT;
        if (event->kind == STORE_EVENT_DELETE)
                event->kv.create_revision = event->kv.lease = 0;
        return 0;
}

int etcd_decode_watch(const GrpcMessage *message, Arena *arena, EtcdWatchReply *ret_reply) {
        const Etcd__WatchResponse *response = decode(&etcd__watch_response__descriptor, message,
                                                     arena);
        StoreEvent *events;

        if (!response)
                return decode_error(arena);
        events = arena_allocate(arena, response->n_events * sizeof *events);
        if (!events)
                return -ENOMEM;

        for (size_t i = 0; i < response->n_events; i++)
                if (event_fill(&events[i], response->events[i]) < 0)
                        return -EBADMSG;

        *ret_reply = (EtcdWatchReply){
                .watch_id = response->watch_id,
                .revision = header_revision(response->header),
                .created = response->created,
                .canceled = response->canceled,
                .is_fragment = response->fragment,
                .compact_revision = response->compact_revision,
                .events = events,
                .n_events = response->n_events,
        };
        return 0;
}

int etcd_decode_authenticate(const GrpcMessage *message, char **ret_token) {
        _cleanup_(arena_done) Arena arena = { 0 };
        const Etcd__AuthenticateResponse *response = decode(
                &etcd__authenticate_response__descriptor, message, &arena);

        if (!response)
                return decode_error(&arena);
        *ret_token = strdup(response->token);
        return *ret_token ? 0 : -ENOMEM;
}

/* Members. */

/* Copies the URL's host to `ret_address`. Returns whether other machines can reach that address. */
static bool take_address(const char *url, char ret_address[static ADDRESS_BYTES]) {
        const char *host = strstr(url, "://");
        AddressParts parts;

        if (!host)
                return false;
        host += strlen("://");
        if (!address_split(host, strcspn(host, "/"), &parts) || !address_is_reachable(parts.host))
                return false;
        (void)snprintf(ret_address, ADDRESS_BYTES, "%.*s", ADDRESS_BYTES - 1, parts.host);
        return true;
}

static bool find_address(const Etcd__Member *member, char ret_address[static ADDRESS_BYTES]) {
        for (size_t i = 0; i < member->n_peer_urls; i++)
                if (take_address(member->peer_urls[i], ret_address))
                        return true;
        for (size_t i = 0; i < member->n_client_urls; i++)
                if (take_address(member->client_urls[i], ret_address))
                        return true;
        return false;
}

int etcd_decode_members(const GrpcMessage *message, char ret_address[static ADDRESS_BYTES]) {
        _cleanup_(arena_done) Arena arena = { 0 };
        const Etcd__MemberListResponse *response = decode(&etcd__member_list_response__descriptor,
                                                          message, &arena);

        for (size_t i = 0; response && i < response->n_members; i++)
                if (find_address(response->members[i], ret_address))
                        return 0;
        *ret_address = '\0';
        return response ? 0 : -EBADMSG;
}

bool etcd_decode_is_learner(const GrpcMessage *message) {
        _cleanup_(arena_done) Arena arena = { 0 };
        const Etcd__StatusResponse *response = decode(&etcd__status_response__descriptor, message,
                                                      &arena);

        return response && response->is_learner;
}
