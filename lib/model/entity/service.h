/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A service is a template with its instances, or a single or global unit. This file decides which units
 * belong to a service and how its copies are counted, for GET services (docs/api.md), top and ui. */

#include "lib/model/health.h"
#include "lib/unit/unit-name.h"

enum { SERVICE_VERSIONS_MAX = 8 }; /* that are counted for one service */

/* The name of a service. */
typedef struct ServiceName {
        char text[UNIT_NAME_MAX_BYTES + 1];
} ServiceName;

/* That of an instance's template, or else the unit's own. A name that is too long is cut. */
ServiceName service_name(const char *unit);

/* Numbers of copies. */
typedef struct ServiceCount {
        uint64_t n_running; /* systemd has them up */
        uint64_t n_healthy; /* those of them without a fault */
} ServiceCount;

/* Count one copy. `active` is its ActiveState, or NULL. */
void service_count(ServiceCount *count, const char *active, Health health);

/* A content that copies have. */
typedef struct ServiceVersion {
        char hash[UNIT_HASH_BYTES];
        uint64_t n_copies;
} ServiceVersion;

/* One service. Strings are owned. */
typedef struct ServiceEntry {
        const char *name;
        const char *set;          /* or NULL */
        uint64_t n_wanted;        /* copies that are launched */
        ServiceCount count;       /* a job that has succeeded is healthy, too */
        ServiceVersion *versions; /* owned array, the most frequent first */
        size_t n_versions;
        const char *update; /* the state of its update, unless that is complete; or NULL */
        uint64_t release;   /* that this update brings; 0 if it is not that of a set */
} ServiceEntry;
DECLARE_ENTITY(ServiceEntry, service_entry)

/* The answer of GET services. */
typedef struct ServiceList {
        ServiceEntry *items; /* owned array, sorted by name */
        size_t n_items;
} ServiceList;
DECLARE_ENTITY(ServiceList, service_list)
