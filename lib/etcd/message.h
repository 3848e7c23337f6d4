/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* etcd's messages (etcd.proto), for the client of etcd and for the server of the built-in store
 * (lib/store-server). */

#include "lib/base/collections/arena.h"
#include "lib/etcd/etcd.pb-c.h"
#include "lib/grpc/frame.h"
#include "lib/store/store.h"

/* Decode a message of this type into the arena. Returns 0, -ENOMEM, -EBADMSG if the bytes are not a
 * valid message, or STORE_E_TOO_LARGE if the arena has a limit and the message exceeds it. */
[[nodiscard]] int etcd_message_decode(const ProtobufCMessageDescriptor *type,
                                      const GrpcMessage *message, Arena *arena,
                                      ProtobufCMessage **ret_message);

/* Lend bytes to a message that is only encoded. protobuf-c has no const fields, because a decoded
 * message owns them. */
static inline ProtobufCBinaryData etcd_lend_bytes(StoreBytes bytes) {
        return (ProtobufCBinaryData){ .len = bytes.n_bytes, .data = (uint8_t *)bytes.data };
}

/* Lend a string to a message that is only encoded, as etcd_lend_bytes() does. */
static inline char *etcd_lend_text(const char *text) {
        return (char *)text;
}

/* The bytes of a decoded field, borrowed from the message. */
static inline StoreBytes etcd_bytes_of(ProtobufCBinaryData field) {
        return (StoreBytes){ .data = field.data, .n_bytes = field.len };
}
