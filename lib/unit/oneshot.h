/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Oneshot services that are not jobs. */

#include "lib/base/macro.h"
#include "lib/unit/unit-file.h"

/* The sub-state, with "inactive", of one that systemd has active although its commands have failed. */
#define ONESHOT_SUB_SKIPPED "skipped"

/* Is it a oneshot service with RemainAfterExit=yes? */
static inline bool unit_is_oneshot_service(const UnitFile *file) {
        return unit_remains_after_exit(file) &&
               streq_optional(unit_file_get_last(file, "Service", "Type"), "oneshot");
}

/* Is it a oneshot service that stays active only to show that it has run? One with ExecStop= holds
 * something, such as a mount, that other units cannot do without. */
static inline bool unit_is_remaining_oneshot(const UnitFile *file) {
        return unit_is_oneshot_service(file) && !unit_file_get_last(file, "Service", "ExecStop");
}
