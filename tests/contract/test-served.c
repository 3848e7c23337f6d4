/* SPDX-License-Identifier: Apache-2.0 */

/* The served store when its file or memory fails, and requests that it refuses. */

#include <errno.h>

#include "tests/contract/served-fixture.h"
#include "tests/unit/fault.h"

/* A write that is restarted as soon as it ends. */
typedef struct Writer {
        StoreRequest request;
        unsigned n_ends;
        bool may_end;
} Writer;

static void writer_begin(Writer *writer);

static void writer_done(StoreRequest *request, int status, const StoreReply *) {
        Writer *writer = container_of(request, Writer, request);

        ck_assert_int_eq(status, STORE_E_NO_SPACE);
        writer->n_ends++;
        if (!writer->may_end)
                writer_begin(writer);
}

static void writer_begin(Writer *writer) {
        const StoreOp put = { .kind = STORE_OP_PUT, .key = store_bytes("w") };

        ck_assert_int_eq(store_txn(f.own, &writer->request, &(StoreTxn){ .ops = &put, .n_ops = 1 },
                                   US_PER_S, writer_done),
                         0);
}

/* A full disk makes only writes fail, however many there are beside the reads. */
START_TEST(test_reads_on_a_full_disk) {
        const StoreRange one = { .key = store_bytes("k") };
        static Writer writer;
        static Own own;

        writer = (Writer){ 0 };
        sqlite_test_file_set_fault((SqliteFault){ .begin_writing = -ENOSPC });
        writer_begin(&writer);
        for (size_t i = 0; i < 10; i++) {
                own = (Own){ 0 };
                ck_assert_int_eq(store_range(f.own, &own.request, &one, US_PER_S, own_done), 0);
                turn_until(is_true, &own.is_done);
                ck_assert_int_eq(own.status, 0);
        }
        ck_assert_uint_gt(writer.n_ends, 1);
        writer.may_end = true;
        while (store_request_is_pending(&writer.request))
                turn();
}
END_TEST

START_TEST(test_unusable_file) {
        Etcd__RangeRequest range = ETCD__RANGE_REQUEST__INIT;
        Etcd__Done nothing = ETCD__DONE__INIT;
        Own own = { 0 };
        const StoreRange one = { .key = store_bytes("k") };
        Client *call;

        sqlite_test_file_set_fault((SqliteFault){ .open = -EIO, .begin = -EIO, .changes = -EIO });
        ck_assert_int_eq(store_range(f.own, &own.request, &one, US_PER_MS, own_done), 0);
        turn_until(is_disconnected, f.own);
        range.key = text("k");
        call = start("/etcdserverpb.KV/Range", true, &range.base);
        turn_until(has_ended, call);
        ck_assert_int_eq(call->code, GRPC_UNAVAILABLE);
        ck_assert_ptr_nonnull(strstr(call->words, "the built-in store cannot be used: "));
        call = start("/etcdserverpb.Maintenance/Status", true, &nothing.base);
        turn_until(has_ended, call);
        ck_assert_int_eq(call->code, GRPC_UNAVAILABLE);

        sqlite_test_file_set_fault((SqliteFault){ 0 });
        pass_s(2);
        expect_end(start("/etcdserverpb.KV/Range", true, &range.base), GRPC_OK, "");
        if (!own.is_done)
                turn_until(is_true, &own.is_done);
}
END_TEST

/* ---- out of memory */

/* Sends one request of each kind. */
static void ask_for_everything(void) {
        Etcd__RangeRequest range = ETCD__RANGE_REQUEST__INIT;
        Etcd__PutRequest put = ETCD__PUT_REQUEST__INIT;
        Etcd__RequestOp ops[2] = { ETCD__REQUEST_OP__INIT, ETCD__REQUEST_OP__INIT };
        Etcd__RequestOp *list[] = { &ops[0], &ops[1] };
        Etcd__TxnRequest txn = ETCD__TXN_REQUEST__INIT;
        Etcd__WatchCreateRequest create = watch_of("k");
        Etcd__LeaseRequest lease = ETCD__LEASE_REQUEST__INIT;
        Client *stream = NULL;

        range.key = put.key = text("k");
        range.sort_target = ETCD__RANGE_REQUEST__SORT_TARGET__MOD;
        put.prev_kv = true;
        ops[0].request_case = ETCD__REQUEST_OP__REQUEST_PUT;
        ops[0].put = &put;
        ops[1].request_case = ETCD__REQUEST_OP__REQUEST_RANGE;
        ops[1].range = &range;
        txn.success = list;
        txn.n_success = ELEMENTSOF(list);
        create.prev_kv = true;
        ask_watch(&stream, &create);
        (void)start("/etcdserverpb.KV/Txn", true, &txn.base);
        (void)start("/etcdserverpb.KV/Range", true, &range.base);
        lease.id = 7;
        (void)start("/etcdserverpb.Lease/LeaseKeepAlive", false, &lease.base);
        (void)start("/etcdserverpb.Lease/LeaseTimeToLive", true, &lease.base);
}

/* When memory is short, calls or connections end, but the server keeps running and nothing
 * leaks. */
START_TEST(test_served_out_of_memory) {
        Etcd__RangeRequest range = ETCD__RANGE_REQUEST__INIT;
        bool has_failed = true;
        size_t n = 0;

        f.may_lose = true;
        range.key = text("k");
        for (; has_failed; n++) {
                ask_for_everything();
                turn_some(f.client, 3);
                fault_arm(n);
                for (size_t i = 0; i < 10; i++)
                        fault_assert(loop_turn(f.server, 0) == 0);
                has_failed = fault_disarm();
                pass_s(2);
                drop_calls();
                if (f.is_lost) {
                        f.channel = grpc_channel_free(f.channel);
                        connect_client();
                }
                expect_end(start("/etcdserverpb.KV/Range", true, &range.base), GRPC_OK, "");
                drop_calls();
                pass_s(1);
                ck_assert_uint_eq(serve_stats(f.serve).n_watches, 0);
        }
        ck_assert_uint_gt(n, 30);
}
END_TEST

/* ---- unsupported methods */

START_TEST(test_what_there_is_not) {
        static const struct {
                const char *path;
                GrpcCode code;
                const char *words;
        } rows[] = {
                { "/etcdserverpb.Auth/Authenticate", GRPC_FAILED_PRECONDITION,
                  "etcdserver: authentication is not enabled" },
                { "/etcdserverpb.Auth/UserList", GRPC_UNIMPLEMENTED,
                  "the built-in store has no users" },
                { "/etcdserverpb.Maintenance/Defragment", GRPC_UNIMPLEMENTED,
                  "the built-in store needs no defragmentation" },
                { "/etcdserverpb.Maintenance/HashKV", GRPC_UNIMPLEMENTED,
                  "the built-in store does not do this" },
                { "/etcdserverpb.Cluster/MemberAdd", GRPC_UNIMPLEMENTED,
                  "the built-in store has one member, and takes no others" },
        };
        Etcd__Done nothing = ETCD__DONE__INIT;

        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                expect_end(start(rows[i].path, true, &nothing.base), rows[i].code, rows[i].words);
}
END_TEST

/* An invalid sort order gets an error; etcd 3.4 crashes. */
START_TEST(test_senseless_order) {
        Etcd__RangeRequest range = ETCD__RANGE_REQUEST__INIT;

        range.key = text("k");
        range.sort_target = (Etcd__RangeRequest__SortTarget)7;
        expect_end(start("/etcdserverpb.KV/Range", true, &range.base), GRPC_INVALID_ARGUMENT,
                   "the request is malformed");
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_reads_on_a_full_disk, test_unusable_file,   test_served_out_of_memory,
                test_what_there_is_not,    test_senseless_order,
        };

        return served_run("served", tests, ELEMENTSOF(tests));
}
