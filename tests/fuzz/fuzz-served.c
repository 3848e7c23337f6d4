/* SPDX-License-Identifier: Apache-2.0 */

/* Requests to the served store: the first byte selects the message type of the rest. A transaction
 * is processed as in the server: if the scan of its bytes accepts it, it is decoded and converted
 * to a command, which is validated. Nothing may crash or leak, and no decoded message may have more
 * entries than allowed, at any level. */

#include <stdlib.h>

#include "lib/store-server/codec.h"
#include "tests/fuzz/fuzz.h"

static void check_txn(const Etcd__TxnRequest *txn, size_t max_ops);

static void check_ops(Etcd__RequestOp *const *ops, size_t n_ops, size_t max_ops) {
        for (size_t i = 0; i < n_ops; i++)
                if (ops[i]->request_case == ETCD__REQUEST_OP__REQUEST_TXN)
                        check_txn(ops[i]->txn, max_ops);
}

static void check_txn(const Etcd__TxnRequest *txn, size_t max_ops) {
        size_t n = txn->n_compare;

        n = txn->n_success > n ? txn->n_success : n;
        n = txn->n_failure > n ? txn->n_failure : n;
        fuzz_require(n <= max_ops, "a transaction with too many entries was decoded");
        check_ops(txn->success, txn->n_success, max_ops - n);
        check_ops(txn->failure, txn->n_failure, max_ops - n);
}

static void ask_txn(const GrpcMessage *message) {
        _cleanup_(arena_done) Arena arena = { 0 };
        ProtobufCMessage *request;
        StoreCommand command;

        if (serve_scan_txn(message->bytes, message->n_bytes, STORE_TXN_OPS_MAX, &(size_t){ 0 }) !=
                    0 ||
            etcd_message_decode(&etcd__txn_request__descriptor, message, &arena, &request) != 0)
                return;

        check_txn((const Etcd__TxnRequest *)request, STORE_TXN_OPS_MAX);
        if (serve_command_of(request, &arena, &command) == 0)
                (void)store_command_check(&command, STORE_TXN_OPS_MAX);
}

static void ask_range(const GrpcMessage *message) {
        _cleanup_(arena_done) Arena arena = { 0 };
        ProtobufCMessage *request;
        StoreCommand command;

        if (etcd_message_decode(&etcd__range_request__descriptor, message, &arena, &request) == 0 &&
            serve_command_of(request, &arena, &command) == 0)
                (void)store_command_check(&command, STORE_TXN_OPS_MAX);
}

static void ask_other(const GrpcMessage *message, uint8_t kind) {
        static const ProtobufCMessageDescriptor *const types[] = {
                &etcd__put_request__descriptor,
                &etcd__delete_range_request__descriptor,
                &etcd__compaction_request__descriptor,
                &etcd__lease_grant_request__descriptor,
                &etcd__lease_request__descriptor,
                &etcd__lease_time_to_live_request__descriptor,
                &etcd__watch_request__descriptor,
                &etcd__alarm_request__descriptor,
        };
        _cleanup_(arena_done) Arena arena = { 0 };
        ProtobufCMessage *request;

        (void)etcd_message_decode(types[kind % ELEMENTSOF(types)], message, &arena, &request);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n_bytes) {
        GrpcMessage *message;

        if (n_bytes == 0)
                return 0;
        message = malloc(sizeof(*message) + n_bytes);
        if (!message)
                return 0;

        message->n_bytes = n_bytes - 1;
        memcpy(message->bytes, data + 1, n_bytes - 1);
        if (data[0] == 't')
                ask_txn(message);
        else if (data[0] == 'r')
                ask_range(message);
        else
                ask_other(message, data[0]);
        free(message);
        return 0;
}
