/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* machine/<id>: a machine of the cluster (docs/internals/records.md). On the machine's lease; written
 * by that machine's agent. */

#include <stdint.h>

#include "lib/model/json/schema.h"
#include "lib/model/level.h"
#include "lib/model/metadata.h"

enum { REFUSALS_MAX = 64 }; /* most units in a list */

/* A unit that a machine refuses because it has a local unit of that name, or because its systemd
 * gave up on it. */
typedef struct Refusal {
        const char *unit;    /* owned: its name */
        const char *why;     /* owned: the reason, as text for people */
        uint64_t generation; /* of the request that was refused; a later one may try again */
        /* Only in MachineRecord.found, for a copy of local data that is newer than the store's: the
         * revision, plus the store's base, at which the unit last had an assignment with it. */
        uint64_t newer_data;
} Refusal;

/* A list of refusals; a zeroed one is empty. */
typedef struct Refusals {
        Refusal *entries; /* owned array */
        size_t n_entries;
} Refusals;

/* Free everything; the list is empty afterwards. */
void refusals_done(Refusals *refusals);

/* Add a refusal, replacing an earlier one for the unit. Returns 0, -ENOMEM, or -ENOSPC if the list is
 * full. */
[[nodiscard]] int refusals_set(Refusals *refusals, const char *unit, uint64_t generation,
                               const char *why);

/* The same, for a copy of a whole entry. */
[[nodiscard]] int refusals_put(Refusals *refusals, const Refusal *refusal);

/* Returns the unit's entry, or NULL. Borrowed. */
Refusal *refusals_find(const Refusals *refusals, const char *unit);

/* Returns the reason if this request for the unit was refused, else NULL. Borrowed. */
const char *refusals_get(const Refusals *refusals, const char *unit, uint64_t generation);

/* Copy. Returns 0 or -ENOMEM. */
[[nodiscard]] int refusals_copy(const Refusals *refusals, Refusals *ret_copy);

/* The record. */
typedef struct MachineRecord {
        const char *address;   /* address at which other machines and users reach it, or NULL */
        const char *api;       /* URL at which it serves the API by TLS, or NULL */
        const char *hostname;  /* its name for people, or NULL */
        const char *version;   /* of fleetd, or NULL */
        const char *boot_id;   /* /proc/sys/kernel/random/boot_id (random(4)), or NULL */
        Metadata metadata;     /* configured metadata */
        Metadata facts;        /* detected by the machine itself: arch, cores, memory */
        Refusals refused;      /* units that it cannot run */
        const char *unhealthy; /* why it cannot start units, or NULL */
        Refusals unstarted; /* while unhealthy: its units that systemd was never asked to start */
        /* After a restore: the units that this machine has without an assignment. The leader places
         * each here if the unit's record has the entry's generation, or if the unit has no machine. An
         * entry with generation 0 also confirms an assignment to this machine
         * (ScheduleRecord.is_unconfirmed). One with `newer_data` overrules the unit's home. */
        Refusals found;
        bool is_leaving;       /* it is leaving the cluster and handing over its units */
        bool has_store;        /* it has the built-in store */
        bool has_authority;    /* it has the keys of the authorities */
        bool has_auto_ttl;     /* it follows the cluster's TTL (lib/model/cluster-ttl.h) */
        bool declines_standby; /* it cannot be standby: disable_engine or disable_watches */
        FeatureLevel level;    /* feature level of its fleetd */
        uint32_t ttl_s;        /* the TTL granted to this record's lease; 0 = not known */
} MachineRecord;
DECLARE_RECORD(MachineRecord, machine_record)

/* The command that gives a machine made from a copied image an ID of its own. D-Bus may keep the
 * old ID in a file, from which systemd-machine-id-setup would take it again. */
#define MACHINE_NEW_ID_COMMAND \
        "rm -f /etc/machine-id /var/lib/dbus/machine-id && systemd-machine-id-setup, and reboot"

/* The metadata that a machine has without configuration: its facts and its host name. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int machine_record_facts(const MachineRecord *record, Metadata *ret_facts);
