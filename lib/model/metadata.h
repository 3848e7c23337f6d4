/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Metadata of a machine: keys with values, sorted by key. The configured entries are in the
 * machine's record. Entries set over the API are merged over them, and an empty value there hides
 * the configured key (section 4.8 of tests/compatibility.md). */

#include "lib/base/diag.h"
#include "lib/unit/options/requirements.h"

/* One key with its value. The Metadata owns the strings. */
typedef struct MetadataEntry {
        const char *key;
        const char *value; /* empty = a tombstone, only in metadata set over the API */
} MetadataEntry;

/* A set of entries in byte order of their keys; a zeroed one is empty. */
typedef struct Metadata {
        MetadataEntry *entries; /* owned array */
        size_t n_entries;
} Metadata;

/* Free everything; the set is empty afterwards. */
void metadata_done(Metadata *metadata);

/* Set a key, replacing any earlier value. Copies both strings. Returns 0 or -ENOMEM. */
[[nodiscard]] int metadata_set(Metadata *metadata, const char *key, const char *value);

/* Returns the value of a key, or NULL. Borrowed. */
const char *metadata_get(const Metadata *metadata, const char *key);

/* Merge `over` over `base` into `ret_merged`; tombstones in `over` remove keys. Returns 0 or
 * -ENOMEM. */
[[nodiscard]] int metadata_merge(const Metadata *base, const Metadata *over, Metadata *ret_merged);

/* Do both have the same keys, with the same values? */
bool metadata_equal(const Metadata *a, const Metadata *b);

/* Copy. Returns 0 or -ENOMEM. */
[[nodiscard]] int metadata_copy(const Metadata *metadata, Metadata *ret_copy);

/* The first key in MachineMetadata= that this metadata does not satisfy, or NULL. Of several "="
 * comparisons for one key, one must hold; every other comparison must hold (rule 5.2 of
 * tests/compatibility.md). Borrowed from the requirements. */
const char *metadata_unmet_key(const Metadata *metadata, const Requirements *requirements);

/* Parse the configuration's "k=v,k=v" (section 8 of tests/compatibility.md). Keys and values are
 * trimmed, the last of duplicate keys wins, and a value may contain '='. A pair without '=' is an
 * error, and `diag` names it. Returns 0, -EINVAL or -ENOMEM. */
[[nodiscard]] int metadata_parse(const char *text, Metadata *ret_metadata, Diag *diag);
