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

/* Convert a request for a range, put, deletion or transaction to a command. Returns 0, -ENOMEM, or the
 * STORE_E_* for a request that cannot be expressed as one. store_command_check() finds other faults. */
int serve_command_of(const ProtobufCMessage *request, Arena *arena, StoreCommand *ret_command);

/* Convert a key and its value to a message. */
Etcd__KeyValue *serve_kv(Arena *arena, const StoreKv *kv);

/* Convert the answer to that command to a message with this header. In a transaction's answer, the header
 * of each operation has only the revision, and that of a nested transaction is empty. */
ProtobufCMessage *serve_response(Arena *arena, const ProtobufCMessage *request,
                                 const StoreAnswer *answer, Etcd__Header *header);
