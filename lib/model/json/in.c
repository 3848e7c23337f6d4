/* SPDX-License-Identifier: Apache-2.0 */

/* Parses JSON from peers with jansson, and gives typed access to members, with error messages that
 * name them.
 *
 * As lenient as Go's encoding/json was for fleet 1.0 (unknown members are ignored, null counts as
 * absent, the last of equal keys wins, keys match regardless of case), but strict about types.
 * jansson itself refuses dangerous input: NUL in strings, text that is not UTF-8, more than 2048
 * levels.
 *
 * jansson allocates several times for each member, so its trees live in an arena, which is freed with
 * the last of them. The arena also records failures: if an allocation fails while jansson's lexer
 * collects a string, the lexer ignores that and continues with a shorter string. jansson's hooks have
 * no context pointer, so the arena is process-wide, and only one thread may parse.
 */

#include "lib/model/json/in.h"

#include <assert.h>
#include <strings.h>

#include "lib/base/collections/arena.h"
#include "lib/base/collections/array.h"

static Arena trees;
static size_t n_pieces; /* allocations that jansson has not released */

static void *allocate(size_t n_bytes) {
        void *piece = arena_allocate(&trees, n_bytes);

        n_pieces += piece != NULL;
        return piece;
}

static void release(void *piece) {
        bool has_failed = trees.has_failed;

        arena_release(&trees, piece);
        if (--n_pieces > 0)
                return;
        arena_done(&trees);
        trees.has_failed = has_failed;
}

int json_in_parse(const char *json, size_t n_bytes, json_type type, json_t **ret_root, Diag *diag) {
        json_auto_t *root = NULL;
        json_error_t error;

        assert(json || n_bytes == 0);
        assert(type == JSON_OBJECT || type == JSON_ARRAY);

        /* Go's message for an empty body, which users search for. */
        if (n_bytes == 0)
                return diag_set(diag, -EBADMSG, "EOF");

        trees.has_failed = false;
        json_set_alloc_funcs(allocate, release);
        root = json_plain_parse(json, n_bytes);
        if (!root)
                root = json_loadb(json, n_bytes, 0, &error);
        if (trees.has_failed)
                return -ENOMEM;
        if (!root)
                return diag_set(diag, -EBADMSG, "invalid JSON in line %d, column %d: %s",
                                error.line, error.column, error.text);

        if (json_typeof(root) != type)
                return diag_set(diag, -EBADMSG, "the outermost JSON value must be an %s",
                                type == JSON_OBJECT ? "object" : "array");

        *ret_root = TAKE(root);
        return 0;
}

json_t *json_in_get(const json_t *object, const char *key) {
        json_t *value = json_object_get(object, key);

        for (void *member = value ? NULL : json_object_iter((json_t *)object); member;
             member = json_object_iter_next((json_t *)object, member)) {
                const char *other = json_object_iter_key(member);

                if (((*other ^ *key) & ~('a' ^ 'A')) == 0 && strcasecmp(other, key) == 0)
                        value = json_object_iter_value(member);
        }
        return json_is_null(value) ? NULL : value;
}

int json_in_get_array(const json_t *object, const char *key, json_t **ret_array, Diag *diag) {
        json_t *value = json_in_get(object, key);

        if (value && !json_is_array(value))
                return diag_set(diag, -EBADMSG, "\"%s\" must be an array", key);

        *ret_array = value;
        return 0;
}

int json_in_get_string(const json_t *object, const char *key, const char **ret_string, Diag *diag) {
        json_t *value = json_in_get(object, key);

        *ret_string = json_string_value(value) ?: "";
        if (value && !json_is_string(value))
                return diag_set(diag, -EBADMSG, "\"%s\" must be a string", key);
        return 0;
}

int json_in_require_string(const json_t *object, const char *key, const char **ret_string,
                           Diag *diag) {
        const int r = json_in_get_string(object, key, ret_string, diag);

        if (r == 0 && !**ret_string)
                return diag_set(diag, -EBADMSG, "\"%s\" is missing or empty", key);
        return r;
}

int json_in_get_bool(const json_t *object, const char *key, bool *ret_value, Diag *diag) {
        json_t *value = json_in_get(object, key);

        if (value && !json_is_boolean(value))
                return diag_set(diag, -EBADMSG, "\"%s\" must be true or false", key);

        *ret_value = json_is_true(value);
        return 0;
}

int json_in_get_number(const json_t *object, const char *key, uint64_t *ret_number, Diag *diag) {
        json_t *value = json_in_get(object, key);

        if (value && (!json_is_integer(value) || json_integer_value(value) < 0))
                return diag_set(diag, -EBADMSG, "\"%s\" must be an integer that is not negative",
                                key);

        *ret_number = (uint64_t)json_integer_value(value);
        return 0;
}

int json_in_get_hash(const json_t *object, const char *key, char ret_hash[UNIT_HASH_BYTES],
                     Diag *diag) {
        const char *string;
        int r = json_in_get_string(object, key, &string, diag);

        if (r < 0)
                return r;
        if (*string && !unit_hash_is_valid(string))
                return diag_set(diag, -EBADMSG, "\"%s\" must be 40 lower-case hex digits", key);

        memcpy(ret_hash, string, strlen(string) + 1);
        return 0;
}

int json_in_require_state(const json_t *object, const char *key, JobState *ret_state, Diag *diag) {
        const char *string;
        int r = json_in_get_string(object, key, &string, diag);
        const JobState state = job_state_from_string(string);

        if (r < 0)
                return r;
        if (state < 0)
                return diag_set(diag, -EBADMSG, "\"%s\" must be inactive, loaded or launched", key);

        *ret_state = state;
        return 0;
}

static int compare_keys(const void *a, const void *b) {
        const MetadataEntry *x = a, *y = b;

        return strcmp(x->key, y->key);
}

int json_in_read_metadata(const json_t *object, Metadata *ret_metadata, Diag *diag) {
        _cleanup_(metadata_done) Metadata metadata = { 0 };
        const char *key;
        json_t *value;

        if (ARRAY_RESERVE(metadata.entries, json_object_size(object)) < 0)
                return -ENOMEM;

        json_object_foreach ((json_t *)object, key, value) {
                MetadataEntry *entry = &metadata.entries[metadata.n_entries];

                if (!json_is_string(value))
                        return diag_set(diag, -EBADMSG, "metadata \"%s\" must be a string", key);

                metadata.n_entries++;
                *entry = (MetadataEntry){ strdup(key), strdup(json_string_value(value)) };
                if (!entry->key || !entry->value)
                        return -ENOMEM;
        }

        /* Sorting once at the end is fast for any number and order of members. */
        ARRAY_SORT(metadata.entries, metadata.n_entries, compare_keys);

        *ret_metadata = metadata;
        metadata = (Metadata){ 0 };
        return 0;
}

int json_in_get_metadata(const json_t *object, const char *key, Metadata *ret_metadata,
                         Diag *diag) {
        json_t *value = json_in_get(object, key);

        if (!value) {
                *ret_metadata = (Metadata){ 0 };
                return 0;
        }
        if (!json_is_object(value))
                return diag_set(diag, -EBADMSG, "\"%s\" must be an object of strings", key);
        return json_in_read_metadata(value, ret_metadata, diag);
}
