/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Writes the history (docs/internals/records.md) while this machine leads. It has a watch and
 * transactions of its own, and nothing waits for it. */

#include "engine/term.h"

typedef struct Recorder Recorder;

/* If `runs`, record events in the current term; otherwise stop, and leave unwritten events to the next
 * leader. May be called repeatedly. Creates `*io_recorder`, which borrows `term`, when it is first
 * needed; if memory runs out, nothing is recorded. `is_elected_now` says that the term has only just
 * begun, so the changes since the election are recent. */
void recorder_set_running(Recorder **io_recorder, const Term *term, bool runs, bool is_elected_now);

/* Free the recorder, which may be NULL. Close the term's StoreScope first. */
void recorder_free(Recorder *recorder);

/* Call it when the engine has listed everything again, as it does after the store has reconnected and
 * when watches are turned on or off. */
void recorder_on_synced(Recorder *recorder);
