/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Folds the states of a unit that keeps failing on a machine into one entry with a count. No I/O.
 *
 * From its first failure, the entry is in the open batch, followed by the unit's latest state if that is
 * no failure. Both move to an ordinary batch when the unit gets another request or leaves the machine,
 * or has not failed for REPEAT_QUIET_MS. Beyond REPEATS_OPEN_MAX entries, a first failure goes to an
 * ordinary batch at once, and those after it are written only at the end. */

#include "engine/history/batches.h"
#include "lib/base/collections/hash-map.h"

/* Limits. */
enum {
        REPEAT_QUIET_MS = 15 * 60 * 1000,
        REPEAT_DELAY_MAX_MS = 60 * 1000, /* until a higher count is written */
        REPEATS_OPEN_MAX = 128,
        REPEATS_MAX = 16384, /* the failures of further units are not folded */
};

/* Zeroed, there are none. */
typedef struct Repeats {
        HashMap all; /* by machine and unit */
        size_t n_open;
        bool has_changed;  /* the open batch must be written... */
        uint64_t delay_ms; /* ...within this time */
} Repeats;

/* Free everything. */
void repeats_done(Repeats *repeats);

/* Take an entry of the stored open batch, in the order of its lines. Returns 0 or -ENOMEM. */
int repeats_load(Repeats *repeats, const Event *entry);

/* Has the unit failed on this machine lately? */
bool repeats_have(const Repeats *repeats, const char *machine, const char *unit);

/* Fold the event, or queue it in `batches`. Takes any kind. Returns 0 or -ENOMEM. */
int repeats_add(Repeats *repeats, Batches *batches, const Event *event);

/* Queue the entries that have been quiet at this time; UINT64_MAX = all. Returns 0 or -ENOMEM. */
int repeats_expire(Repeats *repeats, Batches *batches, uint64_t now_ms);

/* Add the entries to the open batch, as far as it has room. Returns 0 or -ENOMEM. */
int repeats_fill(const Repeats *repeats, Batch *open);
