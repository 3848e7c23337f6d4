/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The memory and CPU use of machines and units, from the last two measurements, and when the next one is
 * due. Each makes every daemon write to the store, so they are taken only while somebody looks, and the
 * less often the larger the cluster is. Pure. */

#include "lib/base/diag.h"
#include "lib/model/usage.h"

/* What a machine or a unit uses. */
typedef struct Use {
        uint64_t memory_mib; /* 0 = unknown */
        uint64_t total_mib;  /* that a machine has; 0 = unknown */
        /* A unit's share of one CPU, as in top(1); a machine's share of all its CPUs. */
        uint64_t cpu_permille;
        bool has_cpu;
} Use;

/* Zeroed is empty. Times are milliseconds since the epoch. */
typedef struct Meter {
        Usages latest, before; /* sorted */
        uint64_t measured_ms;  /* of `latest`; 0 = there is none */
        uint64_t tried_ms;     /* when the last measurement ended, even if it failed */
        uint64_t wanted_until_ms;
        Diag trouble; /* why the last one failed, or empty */
} Meter;

/* Drop the measurements. */
void meter_done(Meter *meter);

/* The time between two measurements of a cluster of this size. */
uint64_t meter_interval_ms(size_t n_machines, size_t n_units);

/* Should a measurement begin? */
bool meter_is_due(const Meter *meter, uint64_t interval_ms, uint64_t now_ms);

/* Take a sorted list as the latest measurement. */
void meter_take(Meter *meter, Usages *usages, uint64_t now_ms);

/* Drop measurements that are too old to show. Returns whether there were any. */
bool meter_expire(Meter *meter, uint64_t interval_ms, uint64_t now_ms);

/* What a unit uses on a machine, or (NULL) the whole machine. */
Use meter_read(const Meter *meter, const char *unit, const char *machine);
