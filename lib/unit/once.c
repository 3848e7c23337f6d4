/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/once.h"

#include "lib/base/macro.h"

bool unit_remains_after_exit(const UnitFile *file) {
        return unit_file_is_true(file, "Service", "RemainAfterExit");
}

bool unit_runs_once(const UnitFile *file) {
        return streq_optional(unit_file_get_last(file, "Service", "Type"), "oneshot") &&
               !unit_remains_after_exit(file);
}

bool unit_is_persistent_timer(const UnitFile *file) {
        return unit_file_get_last(file, "Timer", "OnCalendar") &&
               unit_file_is_true(file, "Timer", "Persistent");
}
