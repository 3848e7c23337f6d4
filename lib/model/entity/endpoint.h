/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The answer to GET endpoints (docs/api.md). */

#include "lib/model/record/record.h"

/* A healthy copy of a unit with Port=. Strings are owned. */
typedef struct EndpointEntry {
        const char *name; /* in DNS, without the domain */
        const char *unit;
        const char *machine_id;
        EndpointRecord record;
        StrList domains; /* of the unit; only fleetctl adds them */
} EndpointEntry;

/* Sorted by name, machine and unit. */
typedef struct EndpointList {
        EndpointEntry *items; /* owned array */
        size_t n_items;
} EndpointList;
DECLARE_ENTITY(EndpointList, endpoint_list)

/* Append a copy of a readable record. Returns 0 or -ENOMEM. */
int endpoint_list_add(EndpointList *list, const Record *record);

/* Append the entries that `keeps` selects, as one array. Returns like an encoder. */
int endpoint_list_encode_array(const EndpointList *list,
                               bool (*keeps)(const EndpointEntry *entry, const void *userdata),
                               const void *userdata, Buf *out);

/* Append the list for Prometheus's HTTP service discovery: a group of one target for each TCP port, or
 * only for those called `port_name` unless that is NULL. Returns like an encoder. */
int endpoint_list_encode_targets(const EndpointList *list, const char *port_name, Buf *out);
