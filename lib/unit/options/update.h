/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* How a unit file wants to be updated: HealthyFor=, UpdateOrder=, UpdateTimeout= and UpdateParallel= in
 * [X-Fleet] (fleet.unit(5)). */

#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/unit/unit-file.h"

enum {
        UPDATE_HEALTHY_DEFAULT_MS = 2000, /* applies if the new copy replaces a running one */
        UPDATE_HEALTHY_MAX_MS = 24 * 60 * 60 * 1000,
        UPDATE_TIMEOUT_DEFAULT_MS = 10 * 60 * 1000,
};

/* The options, with their defaults filled in. */
typedef struct UpdateOptions {
        uint32_t healthy_ms; /* at most UPDATE_HEALTHY_MAX_MS */
        bool has_healthy;    /* the file sets HealthyFor= */
        /* For update_count_parallel(): UpdateParallel=; else 1 for a global or Exclusive unit, and for
         * one with local data; else 0. */
        uint32_t n_parallel;
        uint64_t timeout_ms; /* for one copy to come up; 0 = no limit */
        bool starts_first;   /* UpdateOrder=start-first */
        /* Its ports or its container's check say when a copy serves. Only a healthy period waits for
         * that, so a copy that replaces another has one of at least 1 ms. */
        bool needs_period;
} UpdateOptions;

/* Read the options. The default timeout grows with the unit's own timeouts, and with the time that an
 * image may take to be pulled. Returns 0, or -EINVAL with a message about the first invalid value, in
 * place of which `ret_options` has the default. */
[[nodiscard]] int update_options_read(const UnitFile *file, UpdateOptions *ret_options, Diag *diag);

/* How many of a service's `n_copies` an update may replace, or a drain may move, at a time:
 * `n_parallel`, or a quarter if that is 0. At least 1. */
size_t update_count_parallel(size_t n_parallel, size_t n_copies);

/* How long systemd lets a service start, if the machine has systemd's default; 0 = no limit. */
uint64_t unit_start_timeout_ms(const UnitFile *file);

/* How long a unit keeps running after it was withdrawn, before fleet stops it. */
typedef struct StopDelay {
        uint32_t ms;
        uint32_t last_ms; /* instead, if no other copy can take the new requests meanwhile */
        bool is_set;      /* the file has a valid StopDelay= */
} StopDelay;

/* Read StopDelay=. An invalid value gives the default. */
StopDelay stop_delay_read(const UnitFile *file);

/* Check StopDelay=. Returns 0, or -EINVAL with the reason. */
[[nodiscard]] int stop_delay_check(const UnitFile *file, Diag *diag);
