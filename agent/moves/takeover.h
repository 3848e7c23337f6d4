/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Tells a leaving machine that serves the store when the others no longer need it to take over its
 * units. It reads the schedule and the states of the whole cluster, so it is for small ones only. */

#include "lib/registry/registry.h"

typedef struct Takeover Takeover;

/* Start watching; call it before the machine is marked as leaving. `registry` and `machine` are
 * borrowed. `changed` is called from the loop after records have changed, and may free the object.
 * Returns 0 or a negative errno. */
int takeover_new(Takeover **ret_takeover, Registry *registry, const char *machine,
                 void (*changed)(void *userdata), void *userdata);

/* Are the machine's units known? Only from then on may they move. */
bool takeover_is_ready(const Takeover *takeover);

/* Has each of them either no other machine, or one that has started it or tried to? */
bool takeover_is_done(const Takeover *takeover);

/* Stop watching and free it; NULL is allowed. Returns NULL. */
Takeover *takeover_free(Takeover *takeover);
