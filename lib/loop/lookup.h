/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Looks up the addresses of a host name as every program on the machine does (getaddrinfo(3)): in
 * the hosts file, at the name servers of resolv.conf(5), and wherever else nsswitch.conf(5) says,
 * in the system's order of preference. Each lookup reads these files again.
 */

#include "lib/base/address.h"
#include "lib/loop/loop.h"

typedef struct Lookup Lookup;

/* The outcome of a lookup. */
typedef struct LookupResult {
        int error; /* 0; -ENXIO: the name does not exist, or has no address; -EAGAIN: no name server
                      answered; else another negative errno */
        AddressList addresses; /* at least one when there is no error */
        char words[512];       /* the error for people: "the name store.lan does not exist" */
} LookupResult;

/* Reports the outcome, once, from the loop. The result lives as long as the lookup, which the
 * callback may free. */
typedef void (*LookupFn)(const LookupResult *result, void *userdata);

/* Start looking up `host`; the addresses found get `port`. Ends with -EAGAIN after `timeout_us`.
 * Returns 0, or a negative errno if memory, descriptors or processes run out. */
[[nodiscard]] int lookup_new(Lookup **ret_lookup, Loop *loop, const char *host, uint16_t port,
                             uint64_t timeout_us, LookupFn fn, void *userdata);

/* Cancel the lookup and free it. Takes NULL; returns NULL. */
Lookup *lookup_free(Lookup *lookup);
DEFINE_CLEANUP(Lookup, lookup_free)
