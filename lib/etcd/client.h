/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A store client for etcd's v3 gRPC API (etcd >= 3.4), with libnghttp2 for HTTP/2 over one TCP or
 * TLS connection on the loop. lib/etcd/README.md describes how it works and how to use it
 * elsewhere.
 */

#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"
#include "lib/store/store.h"

/* How to reach etcd. Everything is copied. */
typedef struct StoreEtcdOptions {
        /* http://HOST:PORT or https://HOST:PORT, at least one; tried in turn, starting with a random
         * one. */
        const StrList *endpoints;
        const char *username;   /* or NULL */
        const char *password;   /* or NULL */
        const char *ca_path;    /* or NULL; this and the rest are for https://, see StreamTls */
        const char *cert_path;  /* or NULL */
        const char *key_path;   /* NULL if and only if `cert_path` is */
        const char *tls_module; /* NULL = the installed module */
        /* This machine's public address if it is behind NAT, or NULL. That address may not be
         * reachable from the machine itself, so the loopback is tried first. */
        const char *own_host;
} StoreEtcdOptions;

/* Create a client. It connects when first used and reconnects for as long as it lives,
 * with back-off and jitter. Returns 0, -ENOMEM, or -EINVAL with a message that names
 * the invalid endpoint. */
[[nodiscard]] int store_etcd_new(Store **ret_store, Loop *loop, const StoreEtcdOptions *options,
                                 Diag *diag);

/* Change how etcd is reached. The connection is kept if its endpoint is among the new ones and
 * the credentials are unchanged. Otherwise the client reconnects to one of the new endpoints and
 * resumes waiting requests and watches there. Returns 0, or an error as store_etcd_new() does
 * and changes nothing. */
[[nodiscard]] int store_etcd_configure(Store *store, const StoreEtcdOptions *options, Diag *diag);
