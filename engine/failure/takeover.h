/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader takes over the stored updates whose owner is gone (lib/model/record/update.h). It only
 * makes itself the owner; fleetctl does the rest, as a child of the daemon.
 *
 * An owner is gone if it has handed the update over, or if the record has not changed for
 * UPDATE_SILENCE_S by the leader's own clock. The same goes for the leader's child, so its crash or
 * hang leads to another takeover. */

#include "engine/term.h"
#include "engine/view/cluster.h"

/* The leader has taken over a stored update: run `fleetctl resume-update NUMBER TERM`, in place of any
 * earlier run for this update. */
typedef void (*TakeoverHandler)(uint32_t number, uint64_t term, void *userdata);

/* Embed it. The members are private. */
typedef struct Takeovers {
        const Term *term;       /* borrowed */
        const Cluster *cluster; /* borrowed */
        const char *machine;    /* borrowed: this one's ID */
        TakeoverHandler on_takeover;
        void *userdata;
        List updates;        /* the active ones */
        RegistryWrite write; /* of one takeover at a time */
        uint32_t number;     /* of the update that this gives an owner; or 0 */
        uint64_t next_term;  /* likewise */
        uint64_t restored_s; /* the store was restored before this time; 0 = it was not */
} Takeovers;

/* Set it up. With NULL for `on_takeover`, it takes nothing over. */
void takeovers_init(Takeovers *takeovers, const Term *term, const Cluster *cluster,
                    const char *machine, TakeoverHandler on_takeover, void *userdata);

/* Pass on what a watcher of update/ reports: a list begins, a record, the list is complete.
 * takeovers_apply() returns 0 or -ENOMEM. */
void takeovers_reset(Takeovers *takeovers);
int takeovers_apply(Takeovers *takeovers, const Record *record);
void takeovers_synced(Takeovers *takeovers);

/* Is any update active? */
static inline bool takeovers_are_possible(const Takeovers *takeovers) {
        return !list_is_empty(&takeovers->updates);
}

/* The store was restored: updates that nobody has written since are paused, and not taken over. */
void takeovers_note_restore(Takeovers *takeovers);

/* See engine_takeover_failed(). */
void takeovers_note_failure(Takeovers *takeovers, uint32_t number, uint64_t term, const char *why);

/* The watcher has stopped: forget the updates, and cancel the write. */
void takeovers_end(Takeovers *takeovers);

/* Free the memory, once no request is pending. */
void takeovers_done(Takeovers *takeovers);
