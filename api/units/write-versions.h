/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* What a change of units must read and write so that the cluster keeps their former contents, and
 * knows which set they belong to (versions/ and kept/ in docs/records.md). */

#include "api/units/write.h"
#include "lib/registry/write.h"
#include "lib/unit/options/attached.h"
#include "lib/unit/options/secret.h"

enum {
        /* Units in a request whose versions are recorded: more do not fit into one transaction. Larger
         * requests name no set, send no new content with File=, and leave the versions as they are. */
        VERSIONS_BATCH_MAX = 1024,
};

/* A content that the request replaces. */
typedef struct FormerText {
        const char *hash; /* borrowed from its change */
        char *text;       /* owned; NULL = it is not in the store */
        size_t n_bytes;
} FormerText;

/* A file attached to new content. */
typedef struct NeededFile {
        const UnitWrite *change;
        AttachedFile file; /* borrows from the change */
} NeededFile;

/* A version of a secret that new content pins. */
typedef struct NeededSecret {
        const UnitWrite *change; /* the first with it */
        SecretPin pin;
        char version[SECRET_VERSION_BYTES];
} NeededSecret;

/* What one request reads. */
typedef struct VersionsRead {
        UnitWrite **changes; /* owned array of borrowed changes: those whose unit exists, and whose
                                 content or set may change */
        size_t n_changes;
        FormerText *formers; /* owned array: each content once */
        size_t n_formers;
        NeededFile *needed; /* owned array */
        size_t n_needed;
        const NeededFile *missing; /* the first one that is not in the store, or NULL */
        NeededSecret *secrets;     /* owned array: each version once */
        size_t n_secrets;
        const NeededSecret *missing_secret; /* as `missing` */
} VersionsRead;

/* Free everything; it is empty afterwards. */
void versions_read_done(VersionsRead *read);

/* Find out what to read for these decided changes. Returns 0 or -ENOMEM. */
int versions_read_plan(VersionsRead *read, UnitWrite *changes, size_t n_changes);

/* A unit whose File= no record of versions would name, because the request is too large; or NULL.
 * The leader would remove the file's content. Borrowed. */
const UnitWrite *versions_find_unrecorded(const VersionsRead *read, size_t n_changes);

/* Its number of reads; what the i-th one reads; and take the i-th result. Returns 0 or -ENOMEM. */
size_t versions_read_size(const VersionsRead *read);
void versions_read_range(const VersionsRead *read, size_t i, RegistryRange *range);
int versions_read_take(VersionsRead *read, size_t i, const RegistryPage *page);

/* Decide the versions of each unit after the change. `now_s` is the time since the epoch. Returns 0
 * or -ENOMEM. */
int versions_decide(UnitWrite *changes, size_t n_changes, uint64_t now_s);

/* Write the changes of sets into their index (engine/set-index.h) or, without `has_index`, compare that
 * there is none. */
void versions_write_index(RegistryWrite *txn, const UnitWrite *changes, size_t n_changes,
                          bool has_index);

/* Compare that nobody else has changed the versions since `revision` and, as far as there is room, that
 * the pinned secrets are still there. */
void versions_compare(const VersionsRead *read, RegistryWrite *txn, int64_t revision);
