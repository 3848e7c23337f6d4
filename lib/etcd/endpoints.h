/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The members of an etcd cluster that a client may connect to: which one is next, and how long to
 * wait before trying it. */

#include <stddef.h>
#include <stdint.h>

#include "lib/base/address.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/base/env.h"

/* One member. */
typedef struct EtcdEndpoint {
        char *url;        /* owned; as configured, for messages */
        char *host;       /* owned; a name or an address, without brackets */
        Address served;   /* the address that last worked; zeroed if none has */
        StrList troubles; /* reasons for failure that were reported since it last worked */
        uint16_t port;
        bool is_tls; /* https:// */
} EtcdEndpoint;

/* All endpoints. A zeroed object has none. */
typedef struct EtcdEndpoints {
        EtcdEndpoint *items; /* owned */
        size_t n_items;      /* >= 1 once initialized */
        size_t current;      /* index of the current endpoint */
        unsigned n_failures; /* consecutive failures, over all endpoints */
} EtcdEndpoints;

/* How many different reasons for failure are reported for one endpoint until it works again. All of
 * them are remembered, because causes may alternate. */
enum { ETCD_TROUBLES_MAX = 8 };

/* Bounds of the wait after every endpoint has failed. The longest wait doubles with each round. */
constexpr uint64_t ETCD_BACKOFF_MIN_US = 200 * US_PER_MS;
constexpr uint64_t ETCD_BACKOFF_MAX_US = 2000 * US_PER_MS;

/* Parse the URLs: http://HOST:PORT or https://HOST:PORT, with IPv6 addresses in brackets and an
 * optional slash at the end. The first endpoint is chosen at random, to spread many clients over
 * the members. Returns 0, -ENOMEM, or -EINVAL with a message. */
[[nodiscard]] int etcd_endpoints_init(EtcdEndpoints *endpoints, const StrList *urls, Env *env,
                                      Diag *diag);

/* Free all endpoints. */
void etcd_endpoints_done(EtcdEndpoints *endpoints);

/* The current endpoint. */
const EtcdEndpoint *etcd_endpoints_current(const EtcdEndpoints *endpoints);

/* How many full rounds through the endpoints have failed in a row. The first failure, which may just be
 * the loss of a working connection, is not counted. */
unsigned etcd_endpoints_count_rounds(const EtcdEndpoints *endpoints);

/* Sort the addresses of the current endpoint for the next attempt, starting with the one that last
 * worked. Each further round starts one address later, so that an address which accepts connections but
 * does not answer cannot block the others. */
void etcd_endpoints_arrange(const EtcdEndpoints *endpoints, AddressList *addresses);

/* Record why the current endpoint cannot be used. Returns whether to report the reason: it is new since
 * the endpoint last worked, and is one of the first ETCD_TROUBLES_MAX. */
bool etcd_endpoints_note_trouble(EtcdEndpoints *endpoints, const char *why);

/* Forget the recorded reasons for failure, because the current endpoint works. */
void etcd_endpoints_forget_trouble(EtcdEndpoints *endpoints);

/* Record a failure of the current endpoint and move on to the next. Returns how long to wait before
 * trying it: 0 until all have failed in a row, then after each full round a random time between
 * ETCD_BACKOFF_MIN_US and a bound that doubles up to ETCD_BACKOFF_MAX_US. */
uint64_t etcd_endpoints_fail(EtcdEndpoints *endpoints, Env *env);

/* Reset the failure count, because the connection has worked for long enough. */
void etcd_endpoints_succeed(EtcdEndpoints *endpoints);
