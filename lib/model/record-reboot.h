/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* reboot/<machine>: the order to end one boot of a machine (docs/records.md). The API shows and takes
 * the same JSON. Encoder and decoder behave as those of record.h.
 *
 *          daemon          API
 *   ASKED --------> READY -----> DUE ....> DOWN ....> BACK
 *     |                           |
 *     +-------> REFUSED <---------+ daemon
 */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/diag.h"
#include "lib/base/strlist.h"

/* How far it has come. The API infers DOWN, and as a rule BACK, from the machine's record. */
typedef enum RebootStage {
        REBOOT_NONE,    /* there is no order */
        REBOOT_ASKED,   /* the daemon is to say whether it could */
        REBOOT_READY,   /* it could */
        REBOOT_REFUSED, /* it cannot, for the reason in `why` */
        REBOOT_DUE,     /* it is to reboot now */
        REBOOT_DOWN,    /* the machine is not in the cluster, or is leaving it */
        REBOOT_BACK,    /* it is there with another boot */
        _REBOOT_STAGE_MAX,
} RebootStage;

/* The order. Strings are owned, and may be NULL. */
typedef struct RebootRecord {
        RebootStage stage;
        const char *boot_id;  /* the boot that is to end */
        const char *hostname; /* by which people name the machine while it is away */
        const char *by;       /* who asked */
        const char *why;
        uint64_t asked_s; /* since the epoch; for people */
        StrList units;    /* from DUE on: those that were still active there */
        bool is_needed;   /* from READY on: the machine asks for a reboot */
        bool has_store;   /* from READY on: it has the built-in store */
} RebootRecord;

/* Free the members and zero them; to JSON; from JSON. */
void reboot_record_done(RebootRecord *record);
int reboot_record_encode(const RebootRecord *record, char **ret_json);
int reboot_record_decode(const char *json, size_t n_bytes, RebootRecord *ret_record, Diag *diag);
