/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Copies a cluster's records from one store to another. This is for a command: it has its own loop
 * and waits for each request. docs/internals/records.md lists the records that are copied and explains
 * closed stores.
 */

#include "lib/registry/blocking.h"

enum {
        /* The copy is complete, but the source has changed since. */
        REGISTRY_MIGRATE_E_CHANGED = 1,

        /* TTL of the copied leases: the daemons have to connect to the target within this time. */
        REGISTRY_MIGRATE_LEASE_S = 300,
};

/* What to copy, and how. */
typedef struct RegistryMigrateOptions {
        const char *copier; /* borrowed: who copies; goes into the reason in `closed` */
        bool moves;         /* the daemons will switch to the target: close the source, and copy the
                          machines' leases with the records attached to them */
        bool replaces; /* first remove the target's records; also proceed if an interrupted copy
                          has left either store closed */
} RegistryMigrateOptions;

/* The result of a copy. */
typedef struct RegistryMigrateReport {
        int64_t revision;  /* the source's revision at which the records were copied */
        size_t n_records;  /* records without a lease */
        size_t n_machines; /* machines copied with their leases, and the unit states they report */
        size_t n_states;
        size_t n_endpoints;
} RegistryMigrateReport;

/* Copy the records between two stores, which must have the same loop and the same prefix. The
 * target is closed meanwhile, so that no daemon mistakes a part for the whole. It is checked and
 * opened at the end, and stays closed if the copy fails. A source that was closed for the copy is
 * opened again if the copy fails. Returns 0; REGISTRY_MIGRATE_E_CHANGED with a message, if the
 * source was not closed and has changed meanwhile; or a negative errno with a message:
 *
 *   -EEXIST   the target is not empty
 *   -EBUSY    machines are members of the target, or one of the stores is closed */
[[nodiscard]] int registry_migrate(BlockingStore *from, BlockingStore *to,
                                   const RegistryMigrateOptions *options,
                                   RegistryMigrateReport *ret_report, Diag *diag);

/* Open a closed store, whatever the reason it was closed for. Returns 0, -ENOENT if it is open, or
 * another negative errno, each with a message. */
[[nodiscard]] int registry_open_store(BlockingStore *store, Diag *diag);
