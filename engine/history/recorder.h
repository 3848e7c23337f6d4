/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes the history (docs/records.md) while this machine leads. It has a watch and transactions of its
 * own, and nothing waits for it. */

#include "lib/registry/registry.h"
#include "lib/store/scope.h"

typedef struct Recorder Recorder;

/* Make one that is stopped. Its requests belong to `scope`. Returns NULL if out of memory. */
Recorder *recorder_new(Registry *registry, StoreScope *scope);

/* Free it, once the scope is closed. Takes NULL; returns NULL. */
Recorder *recorder_free(Recorder *recorder);

/* Record as the leader with this fence; 0 = stop, and leave what is unwritten to the next leader.
 * `is_elected_now`: the changes from the fence on have only just happened. */
void recorder_set_fence(Recorder *recorder, int64_t fence, bool is_elected_now);

/* The engine has listed everything again, as it does after the store has reconnected and when watches
 * are turned on or off. */
void recorder_on_synced(Recorder *recorder);
