/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* This machine's part in a checkup of the cluster: whenever checkup/ask is written, the daemon
 * writes a report about itself (docs/records.md). Without a checkup, it writes none. A daemon that
 * is kept out of the cluster also answers if it holds a lease. */

#include <stdint.h>

#include "lib/base/macro.h"
#include "lib/model/record.h"
#include "lib/registry/registry.h"

typedef struct Checkup Checkup;

/* How a checkup gets the daemon's answer. */
typedef struct CheckupSource {
        /* Fill in every field except `asked`, `memory`, `wall_ms` and `store_version`. Strings are borrowed
         * until the next turn of the loop. Returns the lease to answer on; 0 = none, so no answer
         * is sent. */
        int64_t (*fill)(ReportRecord *ret_report, void *userdata);
        /* Fill the empty list, for a checkup that wants memory. Returns 0 or -ENOMEM. */
        int (*measure)(Usages *ret_usages, void *userdata);
        /* The record asks for no report, but rings this machine (agent/reboot.h). */
        void (*on_ring)(void *userdata);
        void *userdata;
} CheckupSource;

/* Watch checkup/ask and answer each new checkup; earlier ones are not answered. `registry` is
 * borrowed; `machine` and `source` are copied. Returns 0 or -ENOMEM. */
int checkup_new(Checkup **ret_checkup, Registry *registry, const char *machine,
                const CheckupSource *source);

/* Stop answering. */
void checkup_stop(Checkup *checkup);

/* Free a stopped checkup, after the store has closed. Takes NULL; returns NULL. */
Checkup *checkup_free(Checkup *checkup);
DEFINE_CLEANUP(Checkup, checkup_free)
