/* SPDX-License-Identifier: Apache-2.0 */

/* What the client asks for reaches etcd: each request is encoded, read as etcd does, and compared with
 * what was asked, field by field. */

#include "lib/etcd/codec.h"
#include "lib/etcd/etcd.pb-c.h"
#include "tests/unit/fault.h"

static GrpcCall call;

/* The one message of the call, unpacked; the caller frees it. */
static void *asked(const ProtobufCMessageDescriptor *type, int r) {
        const GrpcMessage *message = container_of(list_first(&call.output.messages), GrpcMessage,
                                                  node);
        void *unpacked;

        ck_assert_int_eq(r, 0);
        unpacked = protobuf_c_message_unpack(type, NULL, message->n_bytes - GRPC_FRAME_HEADER_BYTES,
                                             message->bytes + GRPC_FRAME_HEADER_BYTES);
        ck_assert_ptr_nonnull(unpacked);
        grpc_call_done(&call);
        call = (GrpcCall){ 0 };
        return unpacked;
}

static void answered(void *message) {
        protobuf_c_message_free_unpacked(message, NULL);
}

static bool is(ProtobufCBinaryData data, const char *text) {
        return data.len == strlen(text) && memcmp(data.data, text, data.len) == 0;
}

START_TEST(test_reads) {
        const StoreRange range = { .key = store_bytes("a"),
                                   .end = store_bytes("b"),
                                   .revision = 7,
                                   .limit = 3,
                                   .keys_only = true };
        Etcd__RangeRequest *request = asked(&etcd__range_request__descriptor,
                                            etcd_encode_range(&call, &range));

        ck_assert(is(request->key, "a") && is(request->range_end, "b"));
        ck_assert_int_eq(request->revision, 7);
        ck_assert_int_eq(request->limit, 3);
        ck_assert(request->keys_only);
        answered(request);
}
END_TEST

START_TEST(test_writes) {
        const StoreCompare compares[] = {
                { .key = store_bytes("c"), .target = STORE_COMPARE_CREATE, .revision = 5 },
                { .key = store_bytes("d"),
                  .end = store_bytes("e"),
                  .target = STORE_COMPARE_MOD,
                  .result = STORE_COMPARE_GREATER,
                  .revision = 6 },
        };
        const StoreOp ops[] = {
                { .kind = STORE_OP_PUT,
                  .key = store_bytes("k"),
                  .value = store_bytes("v"),
                  .lease = 9 },
                { .kind = STORE_OP_DELETE, .key = store_bytes("x"), .end = store_bytes("y") },
        };
        const StoreTxn txn = { .compares = compares, .n_compares = 2, .ops = ops, .n_ops = 2 };
        Etcd__TxnRequest *request = asked(&etcd__txn_request__descriptor,
                                          etcd_encode_txn(&call, &txn));

        ck_assert_uint_eq(request->n_compare, 2);
        ck_assert(is(request->compare[0]->key, "c"));
        ck_assert_int_eq(request->compare[0]->target, ETCD__COMPARE__TARGET__CREATE);
        ck_assert_int_eq(request->compare[0]->result, ETCD__COMPARE__RESULT__EQUAL);
        ck_assert_int_eq(request->compare[0]->create_revision, 5);
        ck_assert(is(request->compare[1]->key, "d") && is(request->compare[1]->range_end, "e"));
        ck_assert_int_eq(request->compare[1]->target, ETCD__COMPARE__TARGET__MOD);
        ck_assert_int_eq(request->compare[1]->result, ETCD__COMPARE__RESULT__GREATER);
        ck_assert_int_eq(request->compare[1]->mod_revision, 6);
        ck_assert_uint_eq(request->n_success, 2);
        ck_assert(is(request->success[0]->put->key, "k") &&
                  is(request->success[0]->put->value, "v"));
        ck_assert_int_eq(request->success[0]->put->lease, 9);
        ck_assert(is(request->success[1]->delete_range->key, "x") &&
                  is(request->success[1]->delete_range->range_end, "y"));
        answered(request);
}
END_TEST

START_TEST(test_requests_leases) {
        Etcd__LeaseGrantRequest *grant = asked(&etcd__lease_grant_request__descriptor,
                                               etcd_encode_lease_grant(&call, 8, 15));
        Etcd__LeaseRequest *revoke = asked(&etcd__lease_request__descriptor,
                                           etcd_encode_lease(&call, 8));
        Etcd__LeaseTimeToLiveRequest *look = asked(&etcd__lease_time_to_live_request__descriptor,
                                                   etcd_encode_lease(&call, 8));
        Etcd__LeaseRequest *keep = asked(&etcd__lease_request__descriptor,
                                         etcd_encode_lease(&call, 8));

        ck_assert_int_eq(grant->id, 8);
        ck_assert_int_eq(grant->ttl, 15);
        ck_assert_int_eq(revoke->id, 8);
        ck_assert_int_eq(look->id, 8);
        ck_assert_int_eq(keep->id, 8);
        answered(grant);
        answered(revoke);
        answered(look);
        answered(keep);
}
END_TEST

START_TEST(test_watches) {
        Etcd__WatchRequest *create = asked(
                &etcd__watch_request__descriptor,
                etcd_encode_watch_create(&call, 4, store_bytes("a"), store_bytes("b"), 11));
        Etcd__WatchRequest *cancel = asked(&etcd__watch_request__descriptor,
                                           etcd_encode_watch_cancel(&call, 4));

        ck_assert(is(create->create->key, "a") && is(create->create->range_end, "b"));
        ck_assert_int_eq(create->create->start_revision, 11);
        ck_assert_int_eq(create->create->watch_id, 4);
        ck_assert(create->create->fragment && create->create->progress_notify);
        ck_assert_int_eq(cancel->cancel->watch_id, 4);
        answered(create);
        answered(cancel);
}
END_TEST

START_TEST(test_users) {
        Etcd__AuthenticateRequest *request = asked(&etcd__authenticate_request__descriptor,
                                                   etcd_encode_authenticate(&call, "u", "secret"));

        ck_assert_str_eq(request->name, "u");
        ck_assert_str_eq(request->password, "secret");
        answered(request);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_reads, test_writes, test_requests_leases, test_watches,
                                       test_users };

        return tests_run("etcd requests", tests, ELEMENTSOF(tests));
}
