/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Reads the facts of units (lib/host/facts.h) from systemd's properties. */

#include "lib/host/facts.h"
#include "lib/host/systemd/private.h"

/* A unit before its states are set. */
typedef struct SystemdBefore {
        const char *active, *sub; /* interned */
        HostPhase phase;
} SystemdBefore;

/* Returns that. */
static inline SystemdBefore systemd_before(const HostUnit *unit) {
        return (SystemdBefore){ unit->active, unit->sub, host_unit_phase(unit) };
}

/* Take the facts from a unit's properties, after its states were set from them. `own` has those of the
 * unit's type, and may be `common` or NULL. */
void systemd_facts_read(HostSystemd *host, HostEntry *entry, const SystemdBefore *before,
                        sd_bus_message *common, sd_bus_message *own);

/* The states of a unit were set without its properties: ask for them if that is needed. */
void systemd_facts_miss(HostSystemd *host, HostEntry *entry, HostPhase former);

/* See HostVtable. */
void systemd_facts_check(Host *base);

/* The connection has ended: drop the call in flight. Any unit may change unnoticed from now on. */
void systemd_facts_drop(HostSystemd *host);
