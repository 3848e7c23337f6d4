/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Whether the store is still the one that the registry knows; private to lib/registry.
 *
 * A store that was emptied or restored from a snapshot has a different history: changes made after
 * the snapshot are missing, and their revisions are assigned to other changes. Trusting it would
 * stop every unit that it does not know. */

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/loop/loop.h"
#include "lib/registry/registry.h"

typedef struct RestoreCheck RestoreCheck;

/* What is known of the store's history; embedded in the registry. */
typedef struct RestoreDetector {
        enum {
                HISTORY_KNOWN,    /* the store continues the known history */
                HISTORY_UNCLEAR,  /* connection lost: the store has to be checked again */
                HISTORY_DIVERGED, /* the store has a different history */
        } state;
        bool is_deletion;      /* the witness is a deletion */
        bool is_recalled;      /* it is from an earlier run, perhaps of another store... */
        int64_t recalled_base; /* ...which had this `origin` */
        int64_t revision; /* of the witness, the newest change known; 0 = there is no witness */
        Buf key;          /* of the witness */
        int64_t seen;     /* newest revision reported by the store */
        int64_t low;      /* revision at which the store was found to be below `seen`; 0 = never */
        int64_t now;      /* revision of the store when its history was last checked */
        int64_t lost;     /* if that is different: a revision it should have but does not */
        enum {
                EPOCH_UNCHECKED, /* this registry does not care */
                EPOCH_GIVEN,     /* no store has been accepted yet */
                EPOCH_ACCEPTED,
        } epoch_state;
        uint64_t epoch;       /* see registry_epoch() */
        uint64_t store_epoch; /* see registry_store_epoch() */
        RestoreCheck *check;  /* the pending check, or NULL */
        LoopTimer retry;      /* set after a failed check */
} RestoreDetector;

/* Start without a witness: the first store is trusted. */
void restore_detect_init(Registry *registry);

/* Free the contents. */
void restore_detect_done(Registry *registry);

/* The store has connected or disconnected. After it reconnects, its history is checked. Watchers
 * then resume, or start over and learn that the history is different. */
void restore_detect_on_connection(Registry *registry, bool is_connected);

/* May reports from the store be trusted? */
bool restore_detect_is_trusted(const Registry *registry);

/* The store has reported or confirmed that `key` was written or deleted at `revision`. Ignored
 * while the history is not known to be the same. */
void restore_detect_note_change(Registry *registry, StoreBytes key, int64_t revision,
                                bool is_deletion);

/* The store has answered with `revision`, although it had reported a newer one before the
 * request. From then on it is not trusted, unless a witness above `revision` is confirmed
 * after a reconnection. */
void restore_detect_found_low(Registry *registry, int64_t revision);
