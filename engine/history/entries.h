/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Turns the changes of the store into entries of the history: decides which are worth keeping, and adds
 * times, host names and authors. No I/O. */

#include "engine/history/batches.h"
#include "lib/base/collections/hash-map.h"

/* A "repeat" is one entry with a count that stands for all the states of a unit that keeps failing
 * on a machine.
 *
 * From the first failure on, the repeat is in the open batch, followed by the unit's latest state
 * unless that is a failure. Both move to an ordinary batch when the unit gets another request,
 * leaves the machine, or has not failed for REPEAT_QUIET_MS. If REPEATS_OPEN_MAX repeats are open,
 * a unit's first failure goes to an ordinary batch at once, and its later failures are written only
 * when the repeat ends. */
enum {
        REPEAT_QUIET_MS = 15 * 60 * 1000,
        REPEAT_DELAY_MAX_MS = 60 * 1000, /* longest delay before a higher count is written */
        REPEATS_OPEN_MAX = 128,
        REPEATS_MAX = 16384, /* beyond this, each failure gets an entry of its own */
};

/* The repeats that have not ended. A zeroed struct is empty. */
typedef struct Repeats {
        HashMap all; /* Repeat.node, by "machine/unit" */
        size_t n_open;
        bool has_changed;  /* the open batch must be written again */
        uint64_t delay_ms; /* how long that write may be delayed */
} Repeats;

/* The history in memory. Zero it before the first use. */
typedef struct Entries {
        HistoryHeadRecord head; /* for the next write; `revision` is set by the caller */
        int64_t late_until;     /* changes up to this revision are read late, not as they happen */
        int64_t fence;          /* the revision at which this leader was elected */
        HashMap machines;       /* KnownMachine.node: registered machines, and some that are gone */
        Batches batches;
        Repeats repeats;
        Event pause;            /* the ongoing gap while recording is paused; else EVENT_UNKNOWN */
        bool has_pause_changed; /* `pause` has changed since the last write */
        RemovedRecord removal;  /* the last record seen of a unit's removal */
        int64_t removal_at;     /* the revision of `removal` */
} Entries;

/* The kinds of records that entries_add() needs, as bits. */
#define ENTRIES_KIND(kind) (UINT64_C(1) << RECORD_##kind)
#define ENTRIES_KINDS                                                               \
        (ENTRIES_KIND(CLUSTER) | ENTRIES_KIND(PAUSE) | ENTRIES_KIND(LEADER) |       \
         ENTRIES_KIND(EVICT) | ENTRIES_KIND(JOB) | ENTRIES_KIND(MACHINE) |          \
         ENTRIES_KIND(OPERATION) | ENTRIES_KIND(PLACEMENT) | ENTRIES_KIND(REBOOT) | \
         ENTRIES_KIND(REMOVED) | ENTRIES_KIND(STATE) | ENTRIES_KIND(UNIT) |         \
         ENTRIES_KIND(TRANSFER) | ENTRIES_KIND(VERSIONS))

/* Free everything; zeroed afterwards. */
void entries_done(Entries *entries);

/* Load a stored record of the history: a batch's index, or the open batch. Returns 0 or -ENOMEM. */
[[nodiscard]] int entries_load(Entries *entries, const Record *record);

/* Mark all machines as gone. Call it before the machines are listed again. */
void entries_forget_machines(Entries *entries);

/* Note a machine record from a list. `is_ahead` means that the watch has yet to report the same record
 * as a change. Returns 0 or -ENOMEM. */
[[nodiscard]] int entries_list_machine(Entries *entries, const Record *record, bool is_ahead);

/* Add an entry for a changed record, if the change is worth keeping. Returns 0 or -ENOMEM. */
[[nodiscard]] int entries_add(Entries *entries, const Record *record, uint64_t now_ms);

/* Has the unit failed on this machine lately? */
bool repeats_have(const Repeats *repeats, const char *machine, const char *unit);

/* Record a gap for revisions `first` to `last`, from the last entry to now. Returns 0 or -ENOMEM. */
[[nodiscard]] int entries_add_gap(Entries *entries, int64_t first, int64_t last, const char *why,
                                  uint64_t now_ms);

/* Is recording paused? Changes are then dropped, and the history shows a gap. */
static inline bool entries_are_paused(const Entries *entries) {
        return entries->pause.kind == EVENT_GAP;
}

/* Pause recording after `revision`, or end the pause at `revision`. Both return 0 or -ENOMEM. */
[[nodiscard]] int entries_pause(Entries *entries, int64_t revision, const char *why,
                                uint64_t now_ms);
[[nodiscard]] int entries_resume(Entries *entries, int64_t revision, uint64_t now_ms);

/* How long the next write may wait; UINT64_MAX if there is nothing to write. */
uint64_t entries_delay_ms(const Entries *entries);

/* Add the unwritten batches to `write`, but not the head. If they do not all fit, the rest remains for
 * another call. Assumes that the write will succeed. Returns 0 or -ENOMEM. */
[[nodiscard]] int entries_fill(Entries *entries, RegistryWrite *write, uint64_t now_ms);
