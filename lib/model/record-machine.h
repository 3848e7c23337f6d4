/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record of a machine. Its JSON is described in docs/records.md. Encoder and decoder behave as
 * those of record.h. */

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/diag.h"
#include "lib/model/level.h"
#include "lib/model/metadata.h"
#include "lib/model/refusals.h"

/* machine/<id>: a member of the cluster. On the machine's lease; written by that machine's
 * agent. */
typedef struct MachineRecord {
        const char *address;   /* address at which other machines and users reach it, or NULL */
        const char *api;       /* URL at which it serves the API by TLS, or NULL */
        const char *hostname;  /* its name for people, or NULL */
        const char *version;   /* of fleetd, or NULL */
        const char *boot_id;   /* /proc/sys/kernel/random/boot_id (random(4)), or NULL */
        Metadata metadata;     /* configured metadata */
        Metadata facts;        /* what it has found out about itself: arch, cores, memory */
        Refusals refused;      /* units that it cannot run */
        const char *unhealthy; /* why it cannot start units, or NULL */
        Refusals unstarted; /* while unhealthy: its units that systemd was never asked to start */
        bool is_leaving;    /* it is leaving the cluster and handing over its units */
        FeatureLevel level; /* what its fleetd understands */
} MachineRecord;

/* The command that gives a machine made from a copied image an ID of its own. D-Bus may keep the
 * old ID in a file, from which systemd-machine-id-setup would take it again. */
#define MACHINE_NEW_ID_COMMAND \
        "rm -f /etc/machine-id /var/lib/dbus/machine-id && systemd-machine-id-setup, and reboot"

/* Free the members and zero them; to JSON; from JSON. As described in record.h. */
void machine_record_done(MachineRecord *record);
int machine_record_encode(const MachineRecord *record, char **ret_json);
/* Copy it. Returns 0 or -ENOMEM. */
int machine_record_copy(const MachineRecord *record, MachineRecord *ret_copy);
int machine_record_decode(const char *json, size_t n_bytes, MachineRecord *ret_record, Diag *diag);

/* The metadata that a machine has without configuration: its facts and its host name. Returns 0 or
 * -ENOMEM. */
int machine_record_facts(const MachineRecord *record, Metadata *ret_facts);
