/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The record of a unit's versions. */

#include <stdint.h>

#include "lib/base/collections/strlist.h"
#include "lib/model/json/schema.h"
#include "lib/unit/unit-file.h"

/* The value of the record engine/sets once the index in-set/ lists every unit of every set. */
#define SET_INDEX_COMPLETE "complete"

enum {
        VERSIONS_MAX = 6,           /* the current content and five former ones */
        VERSION_BY_MAX_BYTES = 128, /* longest name of an author */
        UNIT_SET_MAX_BYTES = 128,   /* longest name of a set */
};

/* One content of a unit. */
typedef struct Version {
        char file[UNIT_HASH_BYTES]; /* hash of the content */
        StrList files;              /* hashes of the files attached to it (File=) */
        const char *by;             /* who submitted it, or NULL */
        uint64_t at_s;              /* when, in seconds since the epoch; 0 = not known */
        bool has_failed;            /* an update to this content has failed */
        bool is_untried; /* a stored update has brought it, and has not seen it pass or fail */
        /* Its health check asks for its domain. Not so if it was first stored before 2.4.0: it may
         * never pass that check, and must still start after a reboot or a rollback. */
        bool checks_domain;
} Version;

/* versions/<unit>: the set that a unit belongs to, and its latest contents. Written by the API, in
 * the transaction that writes the unit; deleted with the unit. A record of its own, because daemons
 * that do not know these members would drop them from unit/. */
typedef struct VersionsRecord {
        const char *set;   /* NULL if the unit belongs to no set */
        Version *versions; /* owned array, newest first; each content is there once */
        size_t n_versions; /* <= VERSIONS_MAX */
        /* Hash of the content that this write marks as good or failed, for the history; else empty. */
        char judged[UNIT_HASH_BYTES];
} VersionsRecord;
DECLARE_RECORD(VersionsRecord, versions_record)

/* Put a copy of the version in front, and drop the oldest if there are too many. An earlier entry with
 * the same content is removed. Returns 0 or -ENOMEM, with the record as it was. */
[[nodiscard]] int versions_record_add(VersionsRecord *record, const Version *version);

/* Make `file`, the content that the record unit/ names, the newest version. The two differ if the unit
 * was written by a daemon that records no versions. Returns 0 or -ENOMEM. */
[[nodiscard]] int versions_record_correct(VersionsRecord *record, const char *file);

/* Is this a valid set name? At most UNIT_SET_MAX_BYTES letters, digits and "-_.", not beginning with a
 * dot. */
bool unit_set_is_valid(const char *set);
