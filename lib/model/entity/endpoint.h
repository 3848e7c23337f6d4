/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The answer to GET endpoints (docs/reference/api.md). */

#include "lib/model/record/record.h"

/* A healthy copy of a unit with Port=. Strings are owned. */
typedef struct EndpointEntry {
        const char *name; /* the unit's name in DNS, without the domain */
        const char *unit;
        const char *machine_id;
        EndpointRecord record;
        StrList domains; /* the unit's Domain= names; only fleetctl fills this in */
} EndpointEntry;

/* Sorted by name, machine and unit. */
typedef struct EndpointList {
        EndpointEntry *items; /* owned array */
        size_t n_items;
} EndpointList;
DECLARE_ENTITY(EndpointList, endpoint_list)

/* Append an entry copied from a valid endpoint/ record. Returns 0 or -ENOMEM. */
[[nodiscard]] int endpoint_list_add(EndpointList *list, const Record *record);

/* Append the entries that `keeps` selects, as one array. Returns like an encoder. */
[[nodiscard]] int endpoint_list_encode_array(const EndpointList *list,
                                             bool (*keeps)(const EndpointEntry *entry,
                                                           const void *userdata),
                                             const void *userdata, Buf *out);

/* Append the list as JSON for Prometheus's HTTP service discovery: one target group for each TCP port,
 * or only for ports named `port_name` if that is set. Returns like an encoder. */
[[nodiscard]] int endpoint_list_encode_targets(const EndpointList *list, const char *port_name,
                                               Buf *out);
