/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/etcd/message.h"

#include <errno.h>

int etcd_message_decode(const ProtobufCMessageDescriptor *type, const GrpcMessage *message,
                        Arena *arena, ProtobufCMessage **ret_message) {
        ProtobufCAllocator allocator = {
                .alloc = arena_allocate,
                .free = arena_release,
                .allocator_data = arena,
        };

        *ret_message = protobuf_c_message_unpack(type, &allocator, message->n_bytes,
                                                 message->bytes);
        if (!*ret_message)
                return arena->is_full ? STORE_E_TOO_LARGE : arena->has_failed ? -ENOMEM : -EBADMSG;
        return 0;
}
