/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Converts etcd's messages to commands of the store, and its answers to etcd's messages. Everything
 * is allocated in the arena of the exchange. Pointers in the results borrow from the decoded
 * message or from the answer.
 *
 * Functions that return a pointer return NULL when out of memory.
 */

#include "lib/builtin/command.h"
#include "lib/etcd/message.h"

/* Allocate zeroed memory for `n` items of `n_bytes` each, or return NULL. */
void *serve_allocate(Arena *arena, size_t n, size_t n_bytes);

/* Convert requests to commands. Those that can fail return 0, -ENOMEM, or the
 * STORE_E_* for a request that cannot be expressed as a command. Other faults are
 * found by store_command_check(). */
int serve_command_of_range(const Etcd__RangeRequest *request, StoreCommand *ret_command);
void serve_command_of_put(const Etcd__PutRequest *request, StoreCommand *ret_command);
void serve_command_of_delete(const Etcd__DeleteRangeRequest *request, StoreCommand *ret_command);
int serve_command_of_txn(const Etcd__TxnRequest *request, Arena *arena, StoreCommand *ret_command);

/* Convert a key and its value to a message. */
Etcd__KeyValue *serve_kv(Arena *arena, const StoreKv *kv);

/* Convert answers to messages, without a header. `request` is the message that the answer's command
 * was made from. */
Etcd__RangeResponse *serve_range_response(Arena *arena, const Etcd__RangeRequest *request,
                                          const StoreAnswer *answer);
Etcd__PutResponse *serve_put_response(Arena *arena, const StoreAnswer *answer);
Etcd__DeleteRangeResponse *serve_delete_response(Arena *arena, const StoreAnswer *answer);

/* In a transaction's answer, the header of each operation has only the revision, and that of a
 * nested transaction is empty. */
Etcd__TxnResponse *serve_txn_response(Arena *arena, const Etcd__TxnRequest *request,
                                      const StoreAnswer *answer);
