/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides what happens to each query: it is answered from the table, waits for fleetd's first answer,
 * or is forwarded. Waiting and forwarded queries have separate limits, so that neither an absent store
 * nor a dead name server keeps the other kind from being served. */

#include "programs/dns/clients.h"
#include "programs/dns/table.h"
#include "programs/dns/upstream.h"

enum {
        RESOLVER_QUERIES_MAX = 256,   /* applies to waiting and to forwarded queries separately */
        RESOLVER_DUPLICATES_MAX = 64, /* forwarded queries with the same question */
};
constexpr uint64_t RESOLVER_WAIT_US = 3 * US_PER_S; /* for fleetd; clients give up after 5 s */

/* Queries that have no reply yet. */
typedef struct Queries {
        List list;
        size_t n;
} Queries;

/* The resolver. */
typedef struct Resolver {
        Clients clients;
        Table table;
        Upstream upstream;
        Queries waiting;
        Queries forwarded;
} Resolver;

/* Start, without sockets. The arguments are borrowed. */
void resolver_start(Resolver *resolver, Loop *loop, const char *asked_directory,
                    const char *answers_directory, const char *resolv_conf);

/* Serve a socket; as clients_listen(). */
[[nodiscard]] int resolver_listen(Resolver *resolver, int fd);

/* Fail the queries that have no reply yet, so that their clients ask again at once, and free
 * everything. */
void resolver_done(Resolver *resolver);
