/* SPDX-License-Identifier: Apache-2.0 */

/* Metadata: a sorted array of owned pairs.
 *
 * Machines have only a few keys, and the engine looks them up per unit and machine, so a sorted
 * array with binary search is faster than any structure of nodes. Sorted order makes merging,
 * comparing and printing single passes, and keys that are added in order (our own JSON has sorted
 * keys) go to the end.
 *
 * Invariants: keys are unique and in byte order; no string is NULL. A function that fails leaves
 * its arguments and its result unchanged.
 */

#include "lib/model/metadata.h"

#include <errno.h>

#include "lib/base/collections/array.h"
#include "lib/base/collections/sorted.h"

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

static int metadata_insert(Metadata *metadata, size_t at, MetadataEntry entry) {
        if (!ARRAY_INSERT(metadata->entries, metadata->n_entries, at))
                return -ENOMEM;
        metadata->entries[at] = entry;
        return 0;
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
        if (!entry.key || metadata_insert(metadata, at, entry) < 0) {
                metadata_entry_done(&entry);
                return -ENOMEM;
        }
        return 0;
}

const char *metadata_get(const Metadata *metadata, const char *key) {
        bool is_there;
        size_t at = metadata_position(metadata, key, &is_there);

        return is_there ? metadata->entries[at].value : NULL;
}

int metadata_merge(const Metadata *base, const Metadata *over, Metadata *ret_merged) {
        _cleanup_(metadata_done) Metadata merged = { 0 };
        size_t i = 0, j = 0;

        while (i < base->n_entries || j < over->n_entries) {
                const MetadataEntry *entry;
                int c, r = 0;

                if (i == base->n_entries || j == over->n_entries)
                        c = i == base->n_entries ? 1 : -1;
                else
                        c = strcmp(base->entries[i].key, over->entries[j].key);

                entry = c < 0 ? &base->entries[i] : &over->entries[j];
                i += c <= 0;
                j += c >= 0;

                if (c < 0 || *entry->value)
                        r = metadata_set(&merged, entry->key, entry->value);
                if (r < 0)
                        return r;
        }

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
        _cleanup_(metadata_done) Metadata copy = { 0 };

        for (size_t i = 0; i < metadata->n_entries; i++)
                if (metadata_set(&copy, metadata->entries[i].key, metadata->entries[i].value) < 0)
                        return -ENOMEM;

        *ret_copy = copy;
        copy = (Metadata){ 0 };
        return 0;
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
        for (size_t i = 0; i < requirements->n_metadata; i++) {
                const MetadataComparison *wanted = &requirements->metadata[i];
                const char *value = metadata_get(metadata, wanted->key);

                if (comparison_holds(wanted, value))
                        continue;
                if (wanted->kind != COMPARISON_EQUAL ||
                    !is_an_alternative(requirements, wanted->key, value))
                        return wanted->key;
        }
        return NULL;
}

/* Removes ASCII white space from both ends. */
static void trim(const char **start, size_t *n_bytes) {
        static const char space[] = " \t\n\v\f\r";

        while (*n_bytes > 0 && strchr(space, **start)) {
                (*start)++;
                (*n_bytes)--;
        }
        while (*n_bytes > 0 && strchr(space, (*start)[*n_bytes - 1]))
                (*n_bytes)--;
}

static int parse_pair(const char *pair, size_t n_bytes, Metadata *metadata, Diag *diag) {
        _cleanup_(freep) char *key = NULL;
        _cleanup_(freep) char *value = NULL;
        const char *equals = memchr(pair, '=', n_bytes), *value_start;
        size_t key_bytes, value_bytes;

        if (!equals)
                return diag_set(diag, -EINVAL, "metadata \"%.*s\" is not a key=value pair",
                                (int)(n_bytes < 200 ? n_bytes : 200), pair);

        key_bytes = (size_t)(equals - pair);
        value_start = equals + 1;
        value_bytes = n_bytes - key_bytes - 1;
        trim(&pair, &key_bytes);
        trim(&value_start, &value_bytes);

        key = strndup(pair, key_bytes);
        value = strndup(value_start, value_bytes);
        if (!key || !value)
                return -ENOMEM;
        return metadata_set(metadata, key, value);
}

int metadata_parse(const char *text, Metadata *ret_metadata, Diag *diag) {
        _cleanup_(metadata_done) Metadata metadata = { 0 };

        for (;;) {
                size_t n_bytes = strcspn(text, ","), pair_bytes = n_bytes;
                const char *pair = text;
                int r = 0;

                /* An empty part between two commas, or after the last one, is ignored. */
                trim(&pair, &pair_bytes);
                if (pair_bytes > 0)
                        r = parse_pair(pair, pair_bytes, &metadata, diag);
                if (r < 0)
                        return r;

                if (!text[n_bytes])
                        break;
                text += n_bytes + 1;
        }

        *ret_metadata = metadata;
        metadata = (Metadata){ 0 };
        return 0;
}
