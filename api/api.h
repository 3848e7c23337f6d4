/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The HTTP API of the cluster (docs/reference/api.md): routes, validation, paging, waiting. Reads and
 * writes records; knows no store and no socket. */

#include <stdint.h>

#include "api/access.h"
#include "lib/base/macro.h"
#include "lib/http/server.h"
#include "lib/model/dump.h"
#include "lib/registry/registry.h"

typedef struct Api Api;

/* Called for /metrics: the daemon appends its own metric families in the text format. Returns 0 or
 * a negative errno. */
typedef int (*ApiMetricsFn)(Buf *out, void *userdata);

/* Called for a doctor run: the daemon fills in its own report, except `asked`, `wall_ms` and
 * `store_version`. Strings are borrowed until the next turn of the loop. */
typedef void (*ApiReportFn)(ReportRecord *ret_report, void *userdata);

/* What keeps a machine out of the cluster although it reaches the store. */
typedef struct ApiObstacle {
        const char *why;    /* NULL = no obstacle: the machine is joining */
        const char *remedy; /* NULL = there is no obstacle, or the store is unreachable or closed */
        bool is_replicated; /* the store is unreachable, and is one that fleet replicates */
} ApiObstacle;

/* Returns the current obstacle. Strings are borrowed until the next turn of the loop. */
typedef ApiObstacle (*ApiObstacleFn)(void *userdata);

/* Called for a new token: write the fingerprint of the cluster's certificate authority and append its
 * addresses, if this machine knows them. Returns 0 or -ENOMEM. */
typedef int (*ApiAuthorityFn)(char ret_pin[static FINGERPRINT_BYTES], StrList *addresses,
                              void *userdata);

/* What this machine knows without the store. Strings are borrowed until the next turn of the loop. */
typedef struct ApiLocal {
        MachineRecord machine; /* its address, API, host name, version and facts */
        char url[128];         /* room for machine.api */
        DumpUnit *units;       /* owned array, sorted by name; not NULL */
        size_t n_units;
} ApiLocal;

/* Options for api_new(). */
typedef struct ApiOptions {
        uint16_t token_limit;   /* entries of a page, >= 1 (tests/compatibility.md 8) */
        ApiMetricsFn metrics;   /* or NULL */
        const char *machine;    /* ID of this machine; borrowed; NULL = unknown */
        const char *openapi;    /* the answer to GET openapi; borrowed; or NULL */
        ApiReportFn report;     /* or NULL */
        ApiObstacleFn obstacle; /* or NULL */
        /* May be NULL. Fills a zeroed ApiLocal; returns 0, -ENOMEM, or -EAGAIN without systemd. */
        int (*local)(ApiLocal *ret_local, void *userdata);
        /* Measures this machine's memory. Set together with `local`. */
        int (*measure)(Usages *ret_usages, void *userdata);
        bool (*leads)(void *userdata); /* does this machine lead the cluster? May be NULL */
        void *userdata;                /* for all callbacks */
        unsigned max_logs_requests;    /* limit of concurrent GET journal and GET status requests */
        bool has_user_manager;         /* units run in the user's systemd */
        const Access *access;          /* borrowed, may change; NULL = there is no access.conf */
        const KeyTable *keys;          /* borrowed, may change; NULL = an empty table */
        void (*on_backup)(void *userdata); /* called at a backup's last page; or NULL */
        ApiAuthorityFn authority;          /* or NULL */
        const char *state_directory; /* holds the secrets key; borrowed; NULL = /var/lib/fleet */
        const struct CipherEngine *cipher; /* for tests; NULL = the installed module, in a child */
} ApiOptions;

/* Create the API. `registry` is borrowed and must outlive it. Returns 0 or -ENOMEM. */
[[nodiscard]] int api_new(Api **ret_api, Registry *registry, const ApiOptions *options);

/* Set whether this machine is a member of the cluster and can reach the store. If not, requests are
 * answered with 503 (section 4.1 of tests/compatibility.md), except those that this machine can
 * answer alone. Initially false. */
void api_set_available(Api *api, bool is_available);

/* Set why the store is closed; NULL = it is open. While the API is unavailable, its 503 replies give
 * this reason. `why` is copied. */
void api_set_closed(Api *api, const char *why);

/* What keeps this machine out, according to ApiOptions.obstacle. */
ApiObstacle api_obstacle(const Api *api);

/* Change the number of entries of a page. Calls in progress keep the old one. */
void api_set_token_limit(Api *api, uint16_t token_limit);

/* Is a client waiting for units, or reading events? These clients are told when store_space() reports a
 * full store, so the caller should then keep that value fresh. */
bool api_is_followed(const Api *api);

/* The handler for the HTTP server, with the Api as its userdata. */
void api_handle(HttpExchange *exchange, void *userdata);

/* The HttpTls.refused callback for that HTTP server: logs a failed TLS handshake. */
void api_handle_tls_refusal(const HttpPeer *peer, const char *why, void *userdata);

/* Answer with the metrics. Checks no role, and works without a store. */
void api_reply_metrics(Api *api, HttpExchange *exchange);

/* Close and free the API, after the HTTP server was freed. Requests to the registry that are in
 * flight are cancelled. `closed` runs once, from the loop, when all have ended and the memory has
 * been freed. */
void api_close(Api *api, void (*closed)(void *userdata), void *userdata);
