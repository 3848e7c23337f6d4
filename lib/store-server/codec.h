/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Converts etcd's messages to commands of the store, and its answers to etcd's messages. Everything
 * is allocated in the arena of the exchange. Pointers in the results borrow from the decoded
 * message or from the answer.
 *
 * Functions that return a pointer return NULL when out of memory.
 */

#include <stdint.h>

#include "lib/builtin-store/command.h"
#include "lib/etcd/message.h"

/* Allocate zeroed memory for `n` items of `n_bytes` each, or return NULL. */
void *serve_allocate(Arena *arena, size_t n, size_t n_bytes);

/* Convert a request for a range, put, deletion or transaction to a command. Returns 0, -ENOMEM, or the
 * STORE_E_* for a request that cannot be expressed as one. store_command_check() finds other faults. */
[[nodiscard]] int serve_command_of(const ProtobufCMessage *request, Arena *arena,
                                   StoreCommand *ret_command);

/* Convert a key and its value to a message. */
Etcd__KeyValue *serve_kv(Arena *arena, const StoreKv *kv);

/* Convert the store's answer to `request` to a message with this header. In a transaction's answer,
 * each operation's header has only the revision, and a nested transaction's header is empty. */
ProtobufCMessage *serve_response(Arena *arena, const ProtobufCMessage *request,
                                 const StoreAnswer *answer, Etcd__Header *header);

/* scan.c: checks the bytes of a TxnRequest before they are decoded: the number of comparisons and
 * operations, and how deeply transactions are nested. An operation of two bytes takes a hundred
 * times as much memory once decoded, and each level takes stack space, so a message over the limits
 * must not be decoded. */

/* Check the limits as etcd counts them: at most `max_ops` comparisons and as many operations in
 * each branch. For nested transactions, the longest of these three lists is subtracted from
 * `max_ops`. Adds the number of all comparisons and operations to `*n_entries`. Returns 0,
 * STORE_E_TOO_MANY, or -EBADMSG if the bytes are not a valid message. */
[[nodiscard]] int serve_scan_txn(const uint8_t *bytes, size_t n_bytes, size_t max_ops,
                                 size_t *n_entries);
