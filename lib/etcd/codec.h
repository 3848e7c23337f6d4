/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Translates the store's requests and replies to and from etcd's messages. An encoder adds one
 * message to a call's output. A decoder reads one whole message into memory of its own, which is
 * freed in one go.
 *
 * Encoders return 0, -ENOMEM, -ENOBUFS (see grpc_call_add_message()) or what their comment says;
 * decoders return 0, -ENOMEM, or -EBADMSG if the bytes are not a valid message.
 */

#include "lib/base/address.h"
#include "lib/base/collections/arena.h"
#include "lib/grpc/channel.h"
#include "lib/store/store.h"
#include "lib/store/watch.h"

/* A decoded reply, valid until arena_done(). */
typedef struct EtcdReply {
        Arena arena;
        StoreReply reply;
} EtcdReply;

/* A decoded message of the watch stream. */
typedef struct EtcdWatchReply {
        int64_t watch_id;
        bool created;
        bool canceled;
        bool is_fragment;         /* more events of the same revision may follow */
        int64_t revision;         /* the store's revision; 0 = not given */
        int64_t compact_revision; /* 0 = none */
        StoreEvent *events;       /* in the arena */
        size_t n_events;
} EtcdWatchReply;

/* Encode a RangeRequest into the call's output (field numbers: etcd.proto). */
[[nodiscard]] int etcd_encode_range(GrpcCall *call, const StoreRange *range);

/* TxnRequest. Also returns -EMSGSIZE if the transaction exceeds one of etcd's limits, or has too many
 * comparisons and operations even when split into nested transactions. */
[[nodiscard]] int etcd_encode_txn(GrpcCall *call, const StoreTxn *txn);

/* LeaseGrantRequest. If `lease` is 0, the store chooses the ID. */
[[nodiscard]] int etcd_encode_lease_grant(GrpcCall *call, int64_t lease, int64_t ttl_s);
/* LeaseRequest, which has only the lease's ID. It serves for LeaseRevoke, LeaseKeepAlive and
 * LeaseTimeToLive (without keys), whose requests are all encoded the same. */
[[nodiscard]] int etcd_encode_lease(GrpcCall *call, int64_t lease);
/* WatchRequest that creates a watch, with fragments and progress notifications. */
[[nodiscard]] int etcd_encode_watch_create(GrpcCall *call, int64_t watch_id, StoreBytes key,
                                           StoreBytes end, int64_t start_revision);
/* WatchRequest that cancels a watch. */
[[nodiscard]] int etcd_encode_watch_cancel(GrpcCall *call, int64_t watch_id);
/* AuthenticateRequest. */
[[nodiscard]] int etcd_encode_authenticate(GrpcCall *call, const char *username,
                                           const char *password);
/* A request without fields: Maintenance's StatusRequest, or Cluster's MemberListRequest. */
[[nodiscard]] int etcd_encode_status(GrpcCall *call);
/* CompactionRequest. */
[[nodiscard]] int etcd_encode_compact(GrpcCall *call, int64_t revision);

/* Decode the reply to a request of this kind. Only replies to a range or a status request have an arena
 * to free. After a keep-alive or a query, reply.lease_ttl_s is 0 if the lease does not exist. */
[[nodiscard]] int etcd_decode_reply(StoreKind kind, const GrpcMessage *message,
                                    EtcdReply *ret_reply);

/* WatchResponse. The events live in `arena`, which several messages may share and which the caller
 * frees, even after an error. */
[[nodiscard]] int etcd_decode_watch(const GrpcMessage *message, Arena *arena,
                                    EtcdWatchReply *ret_reply);

/* MemberListResponse. Writes the first address of any member that other machines can reach, or "" if
 * there is none. */
[[nodiscard]] int etcd_decode_members(const GrpcMessage *message,
                                      char ret_address[static ADDRESS_BYTES]);

/* AuthenticateResponse. The caller frees the token. */
[[nodiscard]] int etcd_decode_authenticate(const GrpcMessage *message, char **ret_token);

/* Decide how to nest a transaction's operations: into how many groups, and how many operations in
 * each; one group means no nesting. If the longest list of the outer transaction (comparisons or
 * groups) has n entries, etcd allows STORE_TXN_OPS_MAX - n operations in a nested one
 * (checkTxnRequest in server/etcdserver/api/v3rpc/key.go). Returns 0, or -EMSGSIZE if no number of
 * groups fits. */
[[nodiscard]] int etcd_txn_plan(size_t n_compares, size_t n_ops, size_t *ret_n_groups,
                                size_t *ret_n_ops_each);

/* Does this answer to a status call come from a learner? False if it cannot be read. */
bool etcd_decode_is_learner(const GrpcMessage *message);
