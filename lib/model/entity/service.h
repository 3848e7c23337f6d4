/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A service is a template with its instances, or a single or global unit. This file decides which units
 * belong to a service and how its copies are counted, for GET services (docs/reference/api.md), top and
 * ui. */

#include "lib/model/health.h"
#include "lib/unit/unit-name.h"

enum { SERVICE_VERSIONS_MAX = 8 }; /* most versions counted for one service */

/* The name of a service. */
typedef struct ServiceName {
        char text[UNIT_NAME_MAX_BYTES + 1];
} ServiceName;

/* The service of a unit: an instance's template, else the unit itself. A name too long is cut. */
ServiceName service_name(const char *unit);

/* Numbers of copies. */
typedef struct ServiceCount {
        uint64_t n_running; /* copies that systemd has up */
        uint64_t n_healthy; /* copies that are up and have not failed */
} ServiceCount;

/* Count one copy. `active` is its ActiveState, or NULL. */
void service_count(ServiceCount *count, const char *active, Health health);

/* One version of a service's content, and how many copies have it. */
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
        uint64_t release;   /* the release that this update applies; 0 if it is not a set's */
} ServiceEntry;
DECLARE_ENTITY(ServiceEntry, service_entry)

/* The answer of GET services. */
typedef struct ServiceList {
        ServiceEntry *items; /* owned array, sorted by name */
        size_t n_items;
} ServiceList;
DECLARE_ENTITY(ServiceList, service_list)
