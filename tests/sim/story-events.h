/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Stories in which the leaders keep the history (--history). Only the leader writes it. In the end, each
 * change of a unit, a state or a machine, and each choice of a machine, is in it exactly once, or lies
 * in a gap or a crash loop; and then nothing more is written. */

#include "lib/model/entity/event.h"
#include "lib/store/store.h"

struct Story;

/* A change that must be in the history. */
typedef struct StoryEvent {
        EventKind kind;
        uint64_t revision;
        char unit[64], machine[40]; /* empty if its key has none */
} StoryEvent;

/* All so far. */
typedef struct StoryEvents {
        StoryEvent *due; /* owned array */
        size_t n_due;
        uint64_t written_us; /* the last write of the history */
} StoryEvents;

/* Take note of a change that this client has made. */
void story_events_note(struct Story *story, unsigned client, const StoreKv *kv, bool is_deletion);

/* Check the history, in calm weather. */
void story_events_check(struct Story *story);
