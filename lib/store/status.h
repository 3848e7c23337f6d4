/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a store reports about itself: counters, and its condition. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/metrics.h"

/* The kinds of requests, one per function that starts them. */
typedef enum StoreKind {
        STORE_KIND_RANGE,
        STORE_KIND_TXN,
        STORE_KIND_LEASE_GRANT,
        STORE_KIND_LEASE_KEEP_ALIVE,
        STORE_KIND_LEASE_REVOKE,
        STORE_KIND_LEASE_QUERY,
        STORE_KIND_STATUS,
        STORE_KIND_COMPACT,
        _STORE_KIND_MAX,
} StoreKind;

/* Counters for /metrics, since the start. */
typedef struct StoreStats {
        uint64_t n_requests; /* started, of all kinds */
        uint64_t n_started[_STORE_KIND_MAX];
        uint64_t n_failed[_STORE_KIND_MAX];          /* ended with any status but 0 */
        MetricsHistogram durations[_STORE_KIND_MAX]; /* of the requests that ended */
        uint64_t n_pending;                          /* in flight now */
        uint64_t n_watches;                          /* on now */
        uint64_t n_connections;                      /* made so far */
} StoreStats;

enum { STORE_MEMBERS_MAX = 16 /* of store_members() */ };

/* One of etcd's members, and what it has answered by itself. */
typedef struct StoreMember {
        const char *name;    /* "" if it has never started */
        const char *url;     /* for clients or, if it has never started, for its peers */
        const char *version; /* NULL = it does not answer */
        bool is_learner;
        bool is_leader;
        bool is_current; /* it has all that the leader has committed; never set for a learner */
} StoreMember;

/* The condition of the store, as reported by the member to which we are connected. */
typedef struct StoreStatus {
        const char *version;  /* of the store's program, e.g. "3.4.23"; "" = part of our program */
        const char *troubles; /* the errors that it reports, separated by "; "; "" = nothing */
        int64_t size_bytes;   /* disk space that its data takes */
        int64_t used_bytes;   /* the part of it in use; defragmentation frees the rest */
        int64_t quota_bytes;  /* size at which writes are refused; 0 = unknown (etcd before 3.6) */
        bool has_leader;
        bool is_full;    /* the quota was reached: writes that take space are refused until there is
                            room and a person has disarmed the alarm */
        bool is_corrupt; /* a member found data that differ from the others' */
} StoreStatus;
