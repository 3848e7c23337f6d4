/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Takes one machine through its reboot. Its progress is in the store
 * (lib/model/record/record.h), so any later call can resume from there. The functions return 0, or a
 * negative errno with a message. */

#include "fleetctl/maintenance/maintenance.h"

/* A machine's turn. */
typedef struct RebootTurn {
        const char *id;
        MachineName name;    /* borrowed */
        RebootRecord record; /* owned; as last read */
        bool is_here;        /* this program runs on that machine */
} RebootTurn;

/* Create the reboot request unless one is in progress, and wait until the machine confirms it. */
int reboot_ask(Maintenance *maintenance, RebootTurn *turn);

/* Drain it, reboot it, wait until it is back and healthy, and undrain it; or report why it is skipped.
 * The request stays in the store, as proof that this was done. */
int reboot_carry_out(Maintenance *maintenance, RebootTurn *turn);

/* End the machine's drain, if that was for a reboot, and remove its reboot request. */
int reboot_forget(Maintenance *maintenance, const char *id);
