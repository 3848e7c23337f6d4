/* SPDX-License-Identifier: Apache-2.0 */

/* Metadata: a sorted array of owned pairs.
 *
 * Machines have only a few keys, and the engine looks them up per unit and machine, so a sorted
 * array with binary search is faster than any structure of nodes. Sorted order makes
 * comparing and printing single passes, and keys that are added in order (our own JSON has sorted
 * keys) go to the end.
 *
 * Invariants: keys are unique and in byte order; no string is NULL. A function that fails leaves
 * its arguments and its result unchanged.
 */

#include "lib/model/metadata.h"

#include "lib/base/collections/array.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/system/file.h"

static void metadata_entry_done(MetadataEntry *entry) {
        free_text(entry->key);
        free_text(entry->value);
}

void metadata_done(Metadata *metadata) {
        for (size_t i = 0; i < metadata->n_entries; i++)
                metadata_entry_done(&metadata->entries[i]);
        free(metadata->entries);
        *metadata = (Metadata){ 0 };
}

static bool is_before(const void *item, const void *key) {
        return strcmp(((const MetadataEntry *)item)->key, key) < 0;
}

/* Returns the position of `key`, or where to insert it. */
static size_t metadata_position(const Metadata *metadata, const char *key, bool *ret_is_there) {
        size_t n = metadata->n_entries, i = n;

        /* Keys that are added in order need no search. */
        if (n > 0 && !is_before(&metadata->entries[n - 1], key))
                i = sorted_position(key, metadata->entries, n, sizeof(MetadataEntry), is_before);

        *ret_is_there = i < n && streq(metadata->entries[i].key, key);
        return i;
}

int metadata_set(Metadata *metadata, const char *key, const char *value) {
        MetadataEntry entry = { .value = strdup(value) };
        bool is_there;
        size_t at;

        if (!entry.value)
                return -ENOMEM;

        at = metadata_position(metadata, key, &is_there);
        if (is_there) {
                free_text(metadata->entries[at].value);
                metadata->entries[at].value = entry.value;
                return 0;
        }

        entry.key = strdup(key);
        if (!entry.key || !ARRAY_INSERT(metadata->entries, metadata->n_entries, at)) {
                metadata_entry_done(&entry);
                return -ENOMEM;
        }
        metadata->entries[at] = entry;
        return 0;
}

const char *metadata_get(const Metadata *metadata, const char *key) {
        bool is_there;
        size_t at = metadata_position(metadata, key, &is_there);

        return is_there ? metadata->entries[at].value : NULL;
}

int metadata_merge(const Metadata *base, const Metadata *over, Metadata *ret_merged) {
        _cleanup_(metadata_done) Metadata merged = { 0 };

        FOREACH_IN_ARRAY (const MetadataEntry, entry, base->entries, base->n_entries)
                if (!metadata_get(over, entry->key) &&
                    metadata_set(&merged, entry->key, entry->value) < 0)
                        return -ENOMEM;
        FOREACH_IN_ARRAY (const MetadataEntry, entry, over->entries, over->n_entries)
                if (*entry->value && metadata_set(&merged, entry->key, entry->value) < 0)
                        return -ENOMEM;

        *ret_merged = merged;
        merged = (Metadata){ 0 };
        return 0;
}

bool metadata_equal(const Metadata *a, const Metadata *b) {
        if (a->n_entries != b->n_entries)
                return false;

        for (size_t i = 0; i < a->n_entries; i++)
                if (!streq(a->entries[i].key, b->entries[i].key) ||
                    !streq(a->entries[i].value, b->entries[i].value))
                        return false;
        return true;
}

int metadata_copy(const Metadata *metadata, Metadata *ret_copy) {
        return metadata_merge(metadata, &(Metadata){ 0 }, ret_copy);
}

static bool is_an_alternative(const Requirements *requirements, const char *key,
                              const char *value) {
        for (size_t i = 0; value && i < requirements->n_metadata; i++) {
                const MetadataComparison *wanted = &requirements->metadata[i];

                if (wanted->kind == COMPARISON_EQUAL && streq(wanted->key, key) &&
                    comparison_holds(wanted, value))
                        return true;
        }
        return false;
}

const char *metadata_unmet_key(const Metadata *metadata, const Requirements *requirements) {
        FOREACH_IN_ARRAY (const MetadataComparison, wanted, requirements->metadata,
                          requirements->n_metadata) {
                const char *value = metadata_get(metadata, wanted->key);

                if (comparison_holds(wanted, value))
                        continue;
                if (wanted->kind != COMPARISON_EQUAL ||
                    !is_an_alternative(requirements, wanted->key, value))
                        return wanted->key;
        }
        return NULL;
}

int metadata_parse(const char *text, Metadata *ret_metadata, Diag *diag) {
        _cleanup_(metadata_done) Metadata metadata = { 0 };
        _cleanup_(freep) char *copy = strdup(text);

        if (!copy)
                return -ENOMEM;

        for (char *rest = copy; rest;) {
                char *value = text_trim(strsep(&rest, ",")), *key = strsep(&value, "=");

                /* An empty part between two commas, or after the last one, is ignored. */
                if (!value && *key)
                        return diag_set(diag, -EINVAL,
                                        "metadata \"%.200s\" is not a key=value pair", key);
                if (value && metadata_set(&metadata, text_trim(key), text_trim(value)) < 0)
                        return -ENOMEM;
        }

        *ret_metadata = metadata;
        metadata = (Metadata){ 0 };
        return 0;
}
