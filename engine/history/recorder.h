/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes the history (docs/records.md) while this machine leads. It has a watch and transactions of its
 * own, and nothing waits for it. */

#include "engine/term.h"

typedef struct Recorder Recorder;

/* Make one that is stopped. It borrows `term`. Returns NULL if out of memory. */
Recorder *recorder_new(const Term *term);

/* Free it, once the scope is closed. Takes NULL; returns NULL. */
Recorder *recorder_free(Recorder *recorder);

/* Begin to record in the current term, unless it does already. `is_elected_now`: the term has only just
 * begun, so the changes since its fence are recent. */
void recorder_start(Recorder *recorder, bool is_elected_now);

/* Stop, and leave what is unwritten to the next leader. May be repeated. */
void recorder_stop(Recorder *recorder);

/* The engine has listed everything again, as it does after the store has reconnected and when watches
 * are turned on or off. */
void recorder_on_synced(Recorder *recorder);
