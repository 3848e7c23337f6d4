/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Decides which units start from the schedule on disk. Pure. */

#include "agent/boot/copy.h"

/* Whether a unit starts from the schedule on disk, or why not. Except with BOOT_USE, it waits for the
 * store and is not even loaded, since systemd would start it for any unit that wants it. */
typedef enum BootVerdict {
        BOOT_USE, /* it is loaded, and started if its assignment says so */
        BOOT_INCOMPLETE,
        BOOT_EXCLUSIVE,
        BOOT_JOB,
        BOOT_PERSISTENT_TIMER,
        BOOT_NEVER_STARTED, /* this version has never passed its WaitFor= on this machine */
        BOOT_NEEDS_OTHER,
} BootVerdict;

/* A unit of the schedule on disk. */
typedef struct BootUnit {
        const char *name; /* borrowed from the text of the file */
        ScheduleRecord assignment;
        uint64_t revision;
        BootVerdict verdict;
        const char *needed; /* BOOT_NEEDS_OTHER: the needed unit that waits for the store */
} BootUnit;

/* All units of the schedule on disk, with their verdicts. Zeroed is empty. */
typedef struct BootChoice {
        BootUnit *units; /* owned; sorted by name */
        size_t n_units;
} BootChoice;

/* Decide on each unit. Returns 0, -ENOMEM, or -EBADMSG for a malformed assignment. Call
 * boot_choice_done() in any case. */
[[nodiscard]] int boot_choose(const Copy *copy, BootChoice *ret_choice);

/* Free and zero. */
void boot_choice_done(BootChoice *choice);

/* What a unit with this verdict waits for, and why; NULL for BOOT_USE. Static. */
const char *boot_verdict_to_string(BootVerdict verdict);
