/* SPDX-License-Identifier: Apache-2.0 */

/* The parser for bodies of requests: see json_in_parse_body().
 *
 * jansson's tree of "[{},{},...]" takes 75 times the size of the text. So this parser checks the
 * elements of an array, frees them, and keeps only their place in the text. json_in_get_item()
 * parses them again, one at a time. The arena of in.c cannot free single elements, so these trees
 * use malloc().
 */

#include <assert.h>

#include "lib/model/json/in.h"

enum {
        TREE_VALUES_MAX = 4096, /* values in memory at a time: about 1.2 MB */
        /* What an array element costs of `budget_bytes`. No real request averages shorter elements than
         * {"name":"A","section":"B"} and "a.path", each with its comma. */
        OBJECT_MIN_BYTES = 24,
        ELEMENT_MIN_BYTES = 8,
};

/* In the tree, a stub replaces each array: its offset in the text, its length, and one element. */
enum { STUB_OFFSET, STUB_COUNT, STUB_ITEM };

static struct {
        const char *text, *at, *end;
        size_t n_values;      /* values parsed so far */
        size_t n_tree_values; /* of these, the ones that are still in memory */
        int64_t budget_bytes;
        int error; /* -ENOMEM or -E2BIG; otherwise a failure means bad syntax */
} body;

static json_t *take_value(unsigned n_levels);

static void *allocate(size_t n_bytes) {
        void *piece = malloc(n_bytes);

        if (!piece)
                body.error = -ENOMEM;
        return piece;
}

/* Skips blanks. Returns the next byte, or NUL at the end. */
static char peek(void) {
        while (body.at < body.end && *body.at && strchr(" \t\r\n", *body.at))
                body.at++;
        return body.at < body.end ? *body.at : '\0';
}

static bool take_byte(char byte) {
        const bool is_next = peek() == byte;

        body.at += is_next;
        return is_next;
}

/* Parses a scalar. Strings of printable ASCII bypass jansson's lexer, which is slow. */
static json_t *take_scalar(void) {
        const char *first = body.at, *at = first + 1;
        json_error_t error;
        json_t *value;

        while (*first == '"' && at < body.end && *at >= ' ' && *at <= '~' && *at != '\\')
                if (*at++ == '"') {
                        body.at = at;
                        return json_stringn_nocheck(first + 1, (size_t)(at - first) - 2);
                }
        value = json_loadb(first, (size_t)(body.end - first),
                           JSON_DECODE_ANY | JSON_DISABLE_EOF_CHECK, &error);
        body.at += error.position;
        return value;
}

static json_t *take_object(unsigned n_levels) {
        json_auto_t *object = json_object();

        if (take_byte('}'))
                return TAKE(object);
        do {
                json_auto_t *key = peek() == '"' ? take_scalar() : NULL;

                if (!key || !take_byte(':') ||
                    json_object_set_new_nocheck(object, json_string_value(key),
                                                take_value(n_levels)) < 0)
                        return NULL;
        } while (take_byte(','));
        return take_byte('}') ? TAKE(object) : NULL;
}

static json_t *take_array(unsigned n_levels) {
        const json_int_t offset = body.at - body.text;
        const size_t n_tree_values = body.n_tree_values;
        json_int_t n = 0;

        for (; !take_byte(']'); n++) {
                json_auto_t *item = n == 0 || take_byte(',') ? take_value(n_levels) : NULL;

                if (!item)
                        return NULL;
                body.n_tree_values = n_tree_values;
                body.budget_bytes -= json_is_object(item) ? OBJECT_MIN_BYTES : ELEMENT_MIN_BYTES;
        }
        return json_pack("[IIn]", offset, n);
}

static json_t *take_value(unsigned n_levels) {
        body.n_values++;
        if (++body.n_tree_values > TREE_VALUES_MAX || body.budget_bytes < 0)
                body.error = -E2BIG;
        if (body.error < 0 || n_levels == 0 || !peek())
                return NULL;
        if (take_byte('{'))
                return take_object(n_levels - 1);
        return take_byte('[') ? take_array(n_levels - 1) : take_scalar();
}

int json_in_parse_body(const char *json, size_t n_bytes, json_type type, json_t **ret_root,
                       Diag *diag) {
        json_auto_t *root = NULL;

        if (n_bytes <= TREE_VALUES_MAX)
                return json_in_parse(json, n_bytes, type, ret_root, diag);

        body = (typeof(body)){ json, json, json + n_bytes,
                               .budget_bytes = (int64_t)n_bytes +
                                               (int64_t)TREE_VALUES_MAX * OBJECT_MIN_BYTES };
        json_set_alloc_funcs(allocate, free);
        root = take_value(JSON_PARSER_MAX_DEPTH);
        if (body.error == -E2BIG)
                return diag_set(
                        diag, -E2BIG,
                        "the body has more JSON values than a request of its size can need");
        if (body.error < 0)
                return body.error;
        if (body.n_values <= TREE_VALUES_MAX) {
                json_decref(TAKE(root));
                return json_in_parse(json, n_bytes, type, ret_root, diag);
        }
        if (!root || peek() || body.at < body.end || json_typeof(root) != type)
                return diag_set(diag, -EBADMSG, "invalid JSON at byte %td, or not an %s",
                                body.at - json, type == JSON_OBJECT ? "object" : "array");

        body.budget_bytes = INT64_MAX; /* lift the limit: all elements have been counted */
        *ret_root = TAKE(root);
        return 0;
}

bool json_in_has_stubs(void) {
        json_malloc_t current;

        json_get_alloc_funcs(&current, NULL);
        return current == allocate;
}

size_t json_in_count(const json_t *array) {
        if (!json_in_has_stubs())
                return json_array_size(array);
        return (size_t)json_integer_value(json_array_get(array, STUB_COUNT));
}

int json_in_get_item(json_t *array, size_t i, json_t **ret_item) {
        json_t *offset;

        assert(i < json_in_count(array));

        if (!json_in_has_stubs()) {
                *ret_item = json_array_get(array, i);
                return 0;
        }
        offset = json_array_get(array, STUB_OFFSET);
        body.at = body.text + json_integer_value(offset);
        body.n_tree_values = 0;
        (void)take_byte(',');
        (void)json_array_set_new(array, STUB_ITEM, json_null());
        *ret_item = take_value(JSON_PARSER_MAX_DEPTH);
        (void)json_integer_set(offset, body.at - body.text);
        return json_array_set_new(array, STUB_ITEM, *ret_item) < 0 ? -ENOMEM : body.error;
}
