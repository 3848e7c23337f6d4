/* SPDX-License-Identifier: Apache-2.0 */

/* Endpoints: parsing, rotation and back-off. Pure except for the random numbers from `env`. */

#include "lib/etcd/endpoints.h"

#include <assert.h>

#include "lib/base/address.h"
#include "lib/base/backoff.h"
#include "lib/base/macro.h"

static int endpoint_parse(EtcdEndpoint *endpoint, const char *url, Diag *diag) {
        static const char plain[] = "http://", tls[] = "https://";
        const char *authority;
        size_t n_authority;
        AddressParts parts;

        endpoint->is_tls = begins_with(url, tls);
        authority = url + strlen(endpoint->is_tls ? tls : plain);
        if (!endpoint->is_tls && !begins_with(url, plain))
                return diag_set(
                        diag, -EINVAL,
                        "etcd endpoint \"%s\" is not like http://HOST:PORT or https://HOST:PORT",
                        url);

        n_authority = strlen(authority);
        if (n_authority > 0 && authority[n_authority - 1] == '/')
                n_authority--;
        if (!address_split(authority, n_authority, &parts) || parts.port == 0 || !*parts.host ||
            strpbrk(parts.host, "/?#@[]% \t"))
                return diag_set(diag, -EINVAL, "etcd endpoint \"%s\" is not like %sHOST:PORT", url,
                                endpoint->is_tls ? tls : plain);

        endpoint->url = strdup(url);
        endpoint->host = strdup(parts.host);
        endpoint->port = parts.port;
        return endpoint->url && endpoint->host ? 0 : -ENOMEM;
}

int etcd_endpoints_init(EtcdEndpoints *endpoints, const StrList *urls, Env *env, Diag *diag) {
        *endpoints = (EtcdEndpoints){ 0 };

        if (urls->n_items == 0)
                return diag_set(diag, -EINVAL, "no etcd endpoint is given");

        endpoints->items = calloc(urls->n_items, sizeof *endpoints->items);
        if (!endpoints->items)
                return -ENOMEM;

        for (size_t i = 0; i < urls->n_items; i++) {
                int r = endpoint_parse(&endpoints->items[endpoints->n_items++], urls->items[i],
                                       diag);

                if (r < 0) {
                        etcd_endpoints_done(endpoints);
                        return r;
                }
        }

        endpoints->current = env_random_below(env, endpoints->n_items);
        return 0;
}

void etcd_endpoints_done(EtcdEndpoints *endpoints) {
        for (size_t i = 0; i < endpoints->n_items; i++) {
                free(endpoints->items[i].url);
                free(endpoints->items[i].host);
                strlist_done(&endpoints->items[i].troubles);
        }
        free(endpoints->items);
        *endpoints = (EtcdEndpoints){ 0 };
}

const EtcdEndpoint *etcd_endpoints_current(const EtcdEndpoints *endpoints) {
        assert(endpoints->n_items > 0);

        return &endpoints->items[endpoints->current];
}

unsigned etcd_endpoints_count_rounds(const EtcdEndpoints *endpoints) {
        return endpoints->n_failures == 0
                       ? 0
                       : (endpoints->n_failures - 1) / (unsigned)endpoints->n_items;
}

void etcd_endpoints_arrange(const EtcdEndpoints *endpoints, AddressList *addresses) {
        address_list_prefer(addresses, &etcd_endpoints_current(endpoints)->served);
        address_list_rotate(addresses, etcd_endpoints_count_rounds(endpoints));
}

bool etcd_endpoints_note_trouble(EtcdEndpoints *endpoints, const char *why) {
        EtcdEndpoint *endpoint = &endpoints->items[endpoints->current];

        if (endpoint->troubles.n_items == ETCD_TROUBLES_MAX ||
            strlist_has(&endpoint->troubles, why))
                return false;
        (void)strlist_add(&endpoint->troubles, why); /* if this fails, the reason is logged again */
        return true;
}

void etcd_endpoints_forget_trouble(EtcdEndpoints *endpoints) {
        strlist_done(&endpoints->items[endpoints->current].troubles);
}

uint64_t etcd_endpoints_fail(EtcdEndpoints *endpoints, Env *env) {
        uint64_t bound_us;

        assert(endpoints->n_items > 0);

        endpoints->current = (endpoints->current + 1) % endpoints->n_items;
        endpoints->n_failures++;
        if (endpoints->n_failures % endpoints->n_items != 0)
                return 0;

        bound_us = backoff_us(endpoints->n_failures / endpoints->n_items, ETCD_BACKOFF_MIN_US,
                              ETCD_BACKOFF_MAX_US);
        return ETCD_BACKOFF_MIN_US + env_random_below(env, bound_us - ETCD_BACKOFF_MIN_US + 1);
}

void etcd_endpoints_succeed(EtcdEndpoints *endpoints) {
        endpoints->n_failures = 0;
}
