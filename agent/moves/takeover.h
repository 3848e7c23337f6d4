/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells a leaving machine that serves the store when its units have started elsewhere, so that the
 * store may stop. It reads all machines' schedules and states, so it suits only small clusters. */

#include "lib/registry/registry.h"

typedef struct Takeover Takeover;

/* Start watching; call it before the machine is marked as leaving. `registry` and `machine` are
 * borrowed. `changed` is called from the loop after records have changed, and may free the object.
 * Returns 0 or a negative errno. */
[[nodiscard]] int takeover_new(Takeover **ret_takeover, Registry *registry, const char *machine,
                               void (*changed)(void *userdata), void *userdata);

/* Have the machine's units been read? They must not move before that. */
bool takeover_is_ready(const Takeover *takeover);

/* Has each unit of the machine been started or tried elsewhere, or found no other machine? */
bool takeover_is_done(const Takeover *takeover);

/* Stop watching and free it; NULL is allowed. Returns NULL. */
Takeover *takeover_free(Takeover *takeover);
