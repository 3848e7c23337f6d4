/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What only tests need of the served store. */

#include "lib/store-server/private.h"
#include "tests/unit/grpc/inside.h"

/* Serve a connected socket, without TLS. Takes the descriptor, also on error. */
static inline int serve_add_fd(Serve *serve, int fd) {
        return grpc_server_add_fd(serve->grpc, fd);
}

/* The resources that clients use. */
typedef struct ServeStats {
        unsigned n_connections;
        unsigned n_calls; /* in progress */
        size_t n_watches;
} ServeStats;

/* Return the current numbers. */
static inline ServeStats serve_stats(const Serve *serve) {
        return (ServeStats){ serve_connections(serve), grpc_server_calls(serve->grpc),
                             serve->n_watches };
}
