/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The changes of all records, in the order in which they were made. A watcher (follow.h) keeps a view
 * current, and lists again if it must; this reports every change, and fails rather than skip any. */

#include "lib/registry/registry.h"
#include "lib/store/watch.h"

typedef struct RegistryChanges RegistryChanges;

/* The callbacks. Only on_commit() may stop the reports, and none may free `changes`. */
typedef struct RegistryChangesFns {
        /* A record was written or deleted. */
        void (*on_record)(RegistryChanges *changes, const Record *record);
        /* All changes up to this revision have been reported. */
        void (*on_commit)(RegistryChanges *changes, int64_t revision);
        /* The reports have stopped: the next revision was compacted, the store denies the watch, or
         * memory is out. */
        void (*on_end)(RegistryChanges *changes);
        /* Bit mask of the RecordKinds to decode and report. 0 = all. */
        uint64_t kinds;
} RegistryChangesFns;

/* Embed it and zero it before the first use. Only `compacted` is public. */
struct RegistryChanges {
        Registry *registry;            /* borrowed; NULL while stopped */
        const RegistryChangesFns *fns; /* static */
        StoreWatch watch;
        int64_t compacted; /* for on_end(): the revision that the store was compacted to, or 0 */
};

/* Report the changes after `revision`, from the loop. Returns 0, -ENOMEM or -ESHUTDOWN. */
[[nodiscard]] int registry_changes_start(Registry *registry, RegistryChanges *changes,
                                         int64_t revision, const RegistryChangesFns *fns);

/* Stop the reports; no callback follows. Does nothing if they are stopped. */
void registry_changes_stop(RegistryChanges *changes);
