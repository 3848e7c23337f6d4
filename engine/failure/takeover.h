/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The leader takes over the stored updates whose owner is gone (lib/model/record/updates/update.h).
 * It only makes itself the owner; fleetctl does the rest, as a child of the daemon.
 *
 * An owner is gone if it has handed the update over, or if the record has not changed for
 * UPDATE_SILENCE_S by the leader's own clock. The same goes for the leader's child, so its crash or
 * hang leads to another takeover. */

#include "engine/term.h"
#include "engine/view/cluster.h"

/* The leader has taken over a stored update: run `fleetctl resume-update NUMBER TERM`, in place of any
 * earlier run for this update. */
typedef void (*TakeoverHandler)(uint32_t number, uint64_t term, void *userdata);

/* The leader's state for taking updates over. Embed it; the members are private. */
typedef struct Takeovers {
        const Term *term;       /* borrowed */
        const Cluster *cluster; /* borrowed */
        const char *machine;    /* borrowed: this machine's ID */
        TakeoverHandler on_takeover;
        void *userdata;
        List updates;        /* Watched.node: the updates that have work */
        RegistryWrite write; /* only one takeover is written at a time */
        uint32_t number;     /* the update that `write` takes over; 0 = `write` pauses or ends it */
        uint64_t next_term;  /* the update's term once `write` has succeeded */
        uint64_t restored_s; /* the store was restored before this time; 0 = it was not */
} Takeovers;

/* Initialize. If `on_takeover` is NULL, no update is ever taken over. */
void takeovers_init(Takeovers *takeovers, const Term *term, const Cluster *cluster,
                    const char *machine, TakeoverHandler on_takeover, void *userdata);

/* Call these from the watcher of update/: when a list begins, for each record, and when the list is
 * complete. takeovers_apply() returns 0 or -ENOMEM. */
void takeovers_reset(Takeovers *takeovers);
[[nodiscard]] int takeovers_apply(Takeovers *takeovers, const Record *record);
void takeovers_synced(Takeovers *takeovers);

/* Is any update active, or in a retry? */
bool takeovers_are_possible(const Takeovers *takeovers);

/* Note that the store was restored. Updates last written before now are paused, not taken over. */
void takeovers_note_restore(Takeovers *takeovers);

/* The `fleetctl resume-update` for this term has failed: retry soon. See engine_takeover_failed(). */
void takeovers_note_failure(Takeovers *takeovers, uint32_t number, uint64_t term, const char *why);

/* The watcher has stopped: forget the updates, and cancel the write. */
void takeovers_end(Takeovers *takeovers);

/* Free the memory, once no request is pending. */
void takeovers_done(Takeovers *takeovers);
