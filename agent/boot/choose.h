/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides which units start from the schedule on disk. Pure. */

#include "agent/boot/copy.h"

/* What becomes of a unit. All but the first wait for the store, and are not even loaded: systemd would
 * start them for a unit that wants them. */
typedef enum BootVerdict {
        BOOT_USE, /* it is loaded, and started if its assignment says so */
        BOOT_INCOMPLETE,
        BOOT_EXCLUSIVE,
        BOOT_JOB,
        BOOT_PERSISTENT_TIMER,
        BOOT_NEVER_STARTED, /* its WaitFor= has no time limit yet */
        BOOT_NEEDS_OTHER,
} BootVerdict;

/* A unit of that schedule. */
typedef struct BootUnit {
        const char *name; /* borrowed from its text */
        ScheduleRecord assignment;
        uint64_t revision;
        BootVerdict verdict;
        const char *needed; /* BOOT_NEEDS_OTHER: the name of that one */
} BootUnit;

/* Zeroed is empty. */
typedef struct BootChoice {
        BootUnit *units; /* owned; sorted by name */
        size_t n_units;
} BootChoice;

/* Decide on each unit. Returns 0, -ENOMEM, or -EBADMSG for an assignment that is none. Call
 * boot_choice_done() in any case. */
int boot_choose(const Copy *copy, BootChoice *ret_choice);

/* Free and zero. */
void boot_choice_done(BootChoice *choice);

/* What a unit with this verdict waits for, and why; NULL for BOOT_USE. Static. */
const char *boot_verdict_to_string(BootVerdict verdict);
