/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* systemd's ActiveState (org.freedesktop.systemd1(5)). */

#include "lib/base/macro.h"

/* Has the unit started, and does it still run? "refreshing" is new in systemd 257. Accepts NULL. */
static inline bool active_state_is_up(const char *state) {
        return STREQ_ANY(state, "active", "reloading", "refreshing");
}

/* Does the unit neither run nor wait for its restart? True for NULL. */
static inline bool active_state_is_down(const char *state) {
        return !state || STREQ_ANY(state, "inactive", "failed");
}
