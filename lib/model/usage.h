/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The memory and CPU time of machines and units: in reports (docs/internals/records.md) and in GET
 * memory (docs/reference/api.md). */

#include <stdint.h>

#include "lib/model/json/schema.h"

/* The usage of a whole machine, or of a unit on it. A list owns the strings of its entries. */
typedef struct Usage {
        const char *machine;   /* its ID */
        const char *unit;      /* NULL = the whole machine */
        uint64_t reserved_mib; /* reserved by Memory= */
        uint64_t used_mib;     /* rounded up; 0 = none, or unknown */
        uint64_t cpu_ms;       /* CPU time since it started; 0 = unknown */

        /* Only for a whole machine; 0 = unknown. */
        uint64_t total_mib;
        uint64_t n_cpus;
        uint64_t uptime_ms; /* the machine's uptime at the measurement */
} Usage;

/* A list of usages; a zeroed one is empty. */
typedef struct Usages {
        Usage *items; /* owned array */
        size_t n_items;
} Usages;
DECLARE_ENTITY(Usages, usages)

/* Append a copy. Returns 0 or -ENOMEM. */
[[nodiscard]] int usages_add(Usages *usages, Usage usage);

/* Sort by unit, whole machines first, then by machine. */
void usages_sort(Usages *usages);

/* In a sorted list, find the entries of a unit (NULL: of whole machines) on a machine (NULL: on
 * all). Returns that part of the list, borrowed. */
Usages usages_find(const Usages *usages, const char *unit, const char *machine);
