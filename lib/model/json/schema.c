/* SPDX-License-Identifier: Apache-2.0 */

/* Frees, copies, compares, writes and reads structs by the tables of their fields. */

#include <assert.h>

#include "lib/base/collections/array.h"
#include "lib/model/json/fields.h"

/* Room for any struct that has a schema. */
typedef struct Scratch {
        alignas(max_align_t) char bytes[SCHEMA_MAX_BYTES];
} Scratch;

/* The elements of an array field. */
typedef struct Items {
        char *first;
        size_t n;
} Items;

static void *member_of(const Field *field, const void *value) {
        return (char *)value + field->offset;
}

/* Reads an array field. Its pointer has the elements' type, so it is read with memcpy(). */
static Items items_get(const Field *field, const void *value) {
        Items items = { .n = *(const size_t *)((const char *)value + field->count_offset) };

        memcpy(&items.first, member_of(field, value), sizeof(items.first));
        return items;
}

/* Gives the field `n` zeroed elements, or none if out of memory. Does not free earlier ones. */
static Items items_make(const Field *field, const FieldLink *link, void *value, size_t n) {
        Items items = { .first = n > 0 ? calloc(n, link->element->n_bytes) : NULL };

        items.n = items.first ? n : 0;
        memcpy(member_of(field, value), &items.first, sizeof(items.first));
        *(size_t *)((char *)value + field->count_offset) = items.n;
        return items;
}

static void *item_at(const FieldLink *link, Items items, size_t i) {
        return items.first + i * link->element->n_bytes;
}

const FieldLink *field_link(const Field *field, const FieldLink **links) {
        if (!field_has_ops(field) && field->type != FIELD_WORD && field->type != FIELD_ARRAY)
                return NULL;
        assert(*links && streq((*links)->key, field->key));
        return (*links)++;
}

/* Freeing */

void field_done(const Field *field, const FieldLink *link, void *value) {
        void *member = member_of(field, value);

        if (field->type == FIELD_TEXT)
                free_text(*(const char **)member);
        else if (field->type == FIELD_STRINGS)
                strlist_done(member);
        else if (field->type == FIELD_METADATA)
                metadata_done(member);
        else if (field->type == FIELD_CUSTOM && link->ops->done)
                link->ops->done(member);
        else if (field->type == FIELD_ARRAY) {
                Items items = items_get(field, value);

                for (size_t i = 0; i < items.n; i++)
                        schema_done(link->element, item_at(link, items, i));
                free(items.first);
        }
}

void schema_done(const Schema *schema, void *value) {
        const FieldLink *links = schema->links;

        for (size_t i = 0; i < schema->n_fields; i++)
                field_done(&schema->fields[i], field_link(&schema->fields[i], &links), value);
        memset(value, 0, schema->n_bytes);
}

/* Moves the value to `ret_value` if `r` is 0, and frees it otherwise. Returns `r`. */
static int deliver(const Schema *schema, int r, Scratch *value, void *ret_value) {
        if (r == 0)
                memcpy(ret_value, value, schema->n_bytes);
        else
                schema_done(schema, value);
        return r;
}

/* Copying */

static int array_copy(const Field *field, const FieldLink *link, const void *value, void *copy) {
        Items from = items_get(field, value), to = items_make(field, link, copy, from.n);
        int r = to.n == from.n ? 0 : -ENOMEM;

        for (size_t i = 0; r == 0 && i < to.n; i++)
                r = schema_copy(link->element, item_at(link, from, i), item_at(link, to, i));
        return r;
}

/* Turns one field of a shallow copy into a deep copy. Even after an error, the field shares no memory
 * with `value`, so the copy can be freed. */
static int field_copy(const Field *field, const FieldLink *link, const void *value, void *copy) {
        const void *from = member_of(field, value);
        void *to = member_of(field, copy);

        switch (field->type) {
        case FIELD_TEXT:
                return text_copy(*(const char *const *)from, to);
        case FIELD_STRINGS:
                *(StrList *)to = (StrList){ 0 };
                return strlist_copy(from, to);
        case FIELD_METADATA:
                *(Metadata *)to = (Metadata){ 0 };
                return metadata_copy(from, to);
        case FIELD_ARRAY:
                return array_copy(field, link, value, copy);
        case FIELD_CUSTOM:
                assert(link->ops->copy || !link->ops->done);
                return link->ops->copy ? link->ops->copy(from, to) : 0;
        default:
                return 0;
        }
}

int schema_copy(const Schema *schema, const void *value, void *ret_copy) {
        const FieldLink *links = schema->links;
        Scratch copy;
        int r = 0;

        /* Copy every field, even after an error: a skipped one would still point into `value`. */
        memcpy(&copy, value, schema->n_bytes);
        for (size_t i = 0; i < schema->n_fields; i++)
                if (field_copy(&schema->fields[i], field_link(&schema->fields[i], &links), value,
                               &copy) < 0)
                        r = -ENOMEM;
        return deliver(schema, r, &copy, ret_copy);
}

int schema_add_copy(const Schema *schema, const void *value, void *slot, size_t *n_items) {
        void *item = array_insert(slot, n_items, *n_items, schema->n_bytes);
        int r = item ? schema_copy(schema, value, item) : -ENOMEM;

        if (item && r < 0)
                (*n_items)--;
        return r;
}

/* Comparing */

static bool array_equals(const Field *field, const FieldLink *link, const void *a, const void *b) {
        Items x = items_get(field, a), y = items_get(field, b);

        for (size_t i = 0; x.n == y.n && i < x.n; i++)
                if (!schema_equals(link->element, item_at(link, x, i), item_at(link, y, i)))
                        return false;
        return x.n == y.n;
}

static bool field_equals(const Field *field, const FieldLink *link, const void *a, const void *b) {
        const void *x = member_of(field, a), *y = member_of(field, b);

        switch ((FieldType)field->type) {
        case FIELD_BOOL:
                return *(const bool *)x == *(const bool *)y;
        case FIELD_NUMBER:
                return *(const uint64_t *)x == *(const uint64_t *)y;
        case FIELD_NUMBER32:
        case FIELD_WORD:
                return *(const uint32_t *)x == *(const uint32_t *)y;
        case FIELD_STATE:
                return *(const JobState *)x == *(const JobState *)y;
        case FIELD_TEXT:
                return streq_optional(*(const char *const *)x, *(const char *const *)y);
        case FIELD_HASH:
                return streq(x, y);
        case FIELD_STRINGS:
                return strlist_equals(x, y);
        case FIELD_METADATA:
                return metadata_equal(x, y);
        case FIELD_ARRAY:
                return array_equals(field, link, a, b);
        case FIELD_CUSTOM:
                break;
        }
        return !link->ops->equals || link->ops->equals(x, y);
}

bool schema_equals(const Schema *schema, const void *a, const void *b) {
        const FieldLink *links = schema->links;

        for (size_t i = 0; i < schema->n_fields; i++)
                if (!field_equals(&schema->fields[i], field_link(&schema->fields[i], &links), a, b))
                        return false;
        return true;
}

/* Writing */

static void number_write(const Field *field, uint64_t number, JsonOut *out) {
        if (number > 0 || field->flags & FIELD_ALWAYS)
                json_out_number(out, field->key, number);
}

static void text_write(const Field *field, const char *text, JsonOut *out) {
        if (text && (*text || field->flags & FIELD_NULLABLE))
                json_out_any_string(out, field->key, text);
}

static void strings_write(const Field *field, const StrList *strings, JsonOut *out) {
        if (strings->n_items == 0 && !(field->flags & FIELD_ALWAYS))
                return;

        json_out_open_member(out, field->key, '[');
        for (size_t i = 0; i < strings->n_items; i++)
                json_out_element(out, strings->items[i]);
        json_out_close(out, ']');
}

static void array_write(const Field *field, const FieldLink *link, Items items, JsonOut *out) {
        if (items.n == 0 && !(field->flags & FIELD_ALWAYS))
                return;

        json_out_open_member(out, field->key, '[');
        for (size_t i = 0; i < items.n; i++)
                schema_write(link->element, item_at(link, items, i), out);
        json_out_close(out, ']');
}

void field_write(const Field *field, const FieldLink *link, const void *value, JsonOut *out) {
        const void *member = member_of(field, value);

        switch ((FieldType)(field_has_ops(field) ? FIELD_CUSTOM : field->type)) {
        case FIELD_BOOL:
                json_out_true(out, field->key, *(const bool *)member);
                break;
        case FIELD_NUMBER:
                number_write(field, *(const uint64_t *)member, out);
                break;
        case FIELD_NUMBER32:
                number_write(field, *(const uint32_t *)member, out);
                break;
        case FIELD_TEXT:
                text_write(field, *(const char *const *)member, out);
                break;
        case FIELD_HASH:
                text_write(field, member, out);
                break;
        case FIELD_STATE:
                text_write(field, job_state_to_string(*(const JobState *)member), out);
                break;
        case FIELD_STRINGS:
                strings_write(field, member, out);
                break;
        case FIELD_METADATA:
                json_out_metadata(out, field->key, member);
                break;
        case FIELD_WORD:
                if (*(const unsigned *)member > 0 || field->flags & FIELD_ALWAYS)
                        text_write(field, link->words->words[*(const unsigned *)member], out);
                break;
        case FIELD_ARRAY:
                array_write(field, link, items_get(field, value), out);
                break;
        case FIELD_CUSTOM:
                link->ops->write(out, field->key, member);
        }
}

void schema_write(const Schema *schema, const void *value, JsonOut *out) {
        const FieldLink *links = schema->links;

        json_out_open(out, '{');
        for (size_t i = 0; i < schema->n_fields; i++)
                field_write(&schema->fields[i], field_link(&schema->fields[i], &links), value, out);
        json_out_close(out, '}');
}

int schema_append(const Schema *schema, const void *value, Buf *out) {
        JsonOut json = json_out_begin(out);

        schema_write(schema, value, &json);
        return json_out_end(&json);
}

int schema_encode(const Schema *schema, const void *value, char **ret_json) {
        _cleanup_(buf_done) Buf buf = buf_make(RECORD_MAX_BYTES);
        int r = schema_append(schema, value, &buf);

        if (r == 0)
                *ret_json = buf_take_string(&buf);
        return r;
}

/* Reading */

static int number32_read(const Field *field, const json_t *object, uint32_t *member, Diag *diag) {
        uint32_t max = field->max > 0 ? field->max : UINT32_MAX;
        uint64_t number;
        int r = json_in_get_number(object, field->key, &number, diag);

        if (r == 0)
                *member = number < max ? (uint32_t)number : max;
        return r;
}

static int text_read(const Field *field, const json_t *object, const char **member, Diag *diag) {
        const bool keeps_empty = field->flags & FIELD_NOT_NULL ||
                                 (field->flags & FIELD_NULLABLE && json_in_get(object, field->key));
        const char *text;
        const int r = field->flags & FIELD_REQUIRED
                              ? json_in_require_string(object, field->key, &text, diag)
                              : json_in_get_string(object, field->key, &text, diag);

        if (r < 0)
                return r;
        return text_copy(*text || keeps_empty ? text : NULL, member);
}

static int hash_read(const Field *field, const json_t *object, char *member, Diag *diag) {
        int r = json_in_get_hash(object, field->key, member, diag);

        if (r == 0 && !*member && field->flags & FIELD_REQUIRED)
                return diag_set(diag, -EBADMSG, "\"%s\" is missing or empty", field->key);
        return r;
}

static int strings_read(const Field *field, const json_t *object, StrList *member, Diag *diag) {
        json_t *array;
        int r = json_in_get_array(object, field->key, &array, diag);

        for (size_t i = 0; r == 0 && i < json_in_count(array); i++) {
                json_t *item;

                r = json_in_get_item(array, i, &item);
                if (r == 0 && !json_is_string(item))
                        return diag_set(diag, -EBADMSG, "\"%s\" must be an array of strings",
                                        field->key);
                r = r ?: strlist_add(member, json_string_value(item));
        }
        return r;
}

unsigned field_word_find(const FieldWord *words, unsigned n_words, const char *word) {
        unsigned i = 0;

        while (i < n_words && !streq(words[i], word))
                i++;
        return i;
}

static int word_read(const Field *field, const FieldWords *words, const json_t *object,
                     unsigned *member, Diag *diag) {
        const json_t *value = json_in_get(object, field->key);
        const char *word = json_string_value(value) ?: "";
        const unsigned i = field_word_find(words->words, words->n_words, word);

        *member = i < words->n_words ? i : words->other;
        if (!words->fault)
                return 0;
        if (value && !json_is_string(value))
                return diag_set(diag, -EBADMSG, "\"%s\" must be a string", field->key);
        if (!*word && field->flags & FIELD_ALWAYS)
                return diag_set(diag, -EBADMSG, "\"%s\" is missing or empty", field->key);
        if (*word && i == words->n_words)
                return diag_set(diag, -EBADMSG, "\"%s\" %s", field->key, words->fault);
        return 0;
}

static int array_read(const Field *field, const FieldLink *link, const json_t *object, void *value,
                      Diag *diag) {
        json_t *array, *item;
        Items items;
        size_t n;
        int r;

        r = json_in_get_array(object, field->key, &array, diag);
        if (r < 0)
                return r;

        n = json_in_count(array);
        if (field->max > 0 && n > field->max)
                n = field->max;
        items = items_make(field, link, value, n);
        r = items.n == n ? 0 : -ENOMEM;
        for (size_t i = 0; r == 0 && i < n; i++) {
                r = json_in_get_item(array, i, &item);
                r = r ?: schema_read(link->element, item, item_at(link, items, i), diag);
                if (r == -EBADMSG)
                        return diag_wrap(diag, r, "%s[%zu]", field->key, i);
        }
        return r;
}

int field_read(const Field *field, const FieldLink *link, const json_t *object, void *value,
               Diag *diag) {
        void *member = member_of(field, value);

        switch ((FieldType)(field_has_ops(field) ? FIELD_CUSTOM : field->type)) {
        case FIELD_BOOL:
                return json_in_get_bool(object, field->key, member, diag);
        case FIELD_NUMBER:
                return json_in_get_number(object, field->key, member, diag);
        case FIELD_NUMBER32:
                return number32_read(field, object, member, diag);
        case FIELD_TEXT:
                return text_read(field, object, member, diag);
        case FIELD_HASH:
                return hash_read(field, object, member, diag);
        case FIELD_STATE:
                return json_in_require_state(object, field->key, member, diag);
        case FIELD_STRINGS:
                return strings_read(field, object, member, diag);
        case FIELD_METADATA:
                return json_in_get_metadata(object, field->key, member, diag);
        case FIELD_WORD:
                return word_read(field, link->words, object, member, diag);
        case FIELD_ARRAY:
                return array_read(field, link, object, value, diag);
        case FIELD_CUSTOM:
                break;
        }
        return link->ops->read ? link->ops->read(object, field->key, member, diag) : 0;
}

int schema_read(const Schema *schema, const json_t *object, void *value, Diag *diag) {
        const FieldLink *links = schema->links;
        int r = 0;

        if (!json_is_object(object))
                return diag_set(diag, -EBADMSG, "%s must be an object", schema->noun ?: "it");

        for (size_t i = 0; r == 0 && i < schema->n_fields; i++)
                r = field_read(&schema->fields[i], field_link(&schema->fields[i], &links), object,
                               value, diag);
        return r == 0 && schema->finish ? schema->finish(value, diag) : r;
}

static int root_read(const Schema *schema, const json_t *root, void *ret_value, Diag *diag) {
        Scratch value;

        memset(&value, 0, schema->n_bytes);
        return deliver(schema, schema_read(schema, root, &value, diag), &value, ret_value);
}

int schema_decode(const Schema *schema, const char *json, size_t n_bytes, void *ret_value,
                  Diag *diag) {
        json_auto_t *root = NULL;
        const int r = json_in_parse(json, n_bytes, JSON_OBJECT, &root, diag);

        return r ?: root_read(schema, root, ret_value, diag);
}

int schema_decode_body(const Schema *schema, const char *json, size_t n_bytes, void *ret_value,
                       Diag *diag) {
        json_auto_t *root = NULL;
        const int r = json_in_parse_body(json, n_bytes, JSON_OBJECT, &root, diag);

        return r ?: root_read(schema, root, ret_value, diag);
}
