/* SPDX-License-Identifier: Apache-2.0 */

/* Input from a gRPC peer: feeds the bytes to the frame reader in pieces, and each resulting message
 * to the decoders of etcd's replies. The size of the pieces must not matter, and nothing may crash
 * or leak. */

#include <stdint.h>
#include <stdlib.h>

#include "lib/base/macro.h"
#include "lib/etcd/codec.h"

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n_bytes);

static void decode_everything(const GrpcMessage *message) {
        _cleanup_(arena_done) Arena arena = { 0 };
        EtcdWatchReply watch_reply;
        EtcdReply reply;
        char *token;

        (void)etcd_decode_watch(message, &arena, &watch_reply);
        if (etcd_decode_reply(STORE_KIND_RANGE, message, &reply) == 0)
                arena_done(&reply.arena);
        (void)etcd_decode_reply(STORE_KIND_TXN, message, &reply);
        (void)etcd_decode_reply(STORE_KIND_LEASE_GRANT, message, &reply);
        (void)etcd_decode_reply(STORE_KIND_LEASE_KEEP_ALIVE, message, &reply);
        (void)etcd_decode_reply(STORE_KIND_LEASE_QUERY, message, &reply);
        if (etcd_decode_authenticate(message, &token) == 0)
                free(token);
}

/* Feeds all bytes in pieces of one size; returns the number of messages. */
static size_t read_in_pieces(const uint8_t *bytes, size_t n_bytes, size_t n_piece) {
        _cleanup_(grpc_frame_reader_done) GrpcFrameReader reader = { 0 };
        size_t n_messages = 0;

        for (size_t at = 0; at < n_bytes; at += n_piece) {
                GrpcMessage *message;
                size_t n = n_bytes - at < n_piece ? n_bytes - at : n_piece;
                int r = grpc_frame_reader_feed(&reader, bytes + at, n);

                while ((message = grpc_frame_reader_pop(&reader))) {
                        decode_everything(message);
                        free(message);
                        n_messages++;
                }
                if (r < 0)
                        break;
        }
        return n_messages;
}

int LLVMFuzzerTestOneInput(const uint8_t *bytes, size_t n_bytes) {
        if (n_bytes > 0 &&
            read_in_pieces(bytes, n_bytes, 1) != read_in_pieces(bytes, n_bytes, n_bytes))
                abort();
        return 0;
}
