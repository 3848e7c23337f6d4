/* SPDX-License-Identifier: Apache-2.0 */

/* The parser for plain JSON: see json_plain_parse(). */

#include "lib/base/macro.h"
#include "lib/model/json/in.h"

enum {
        PLAIN_LEVELS_MAX = 5,  /* nesting: a page, its units, a unit, its options, an option */
        PLAIN_DIGITS_MAX = 18, /* any such number fits an int64_t */
        PLAIN_KEY_BYTES = 64,
};

/* The rest of the text. */
typedef struct Cursor {
        const char *at, *end;
} Cursor;

static json_t *take_value(Cursor *cursor, unsigned n_levels);

static bool take_byte(Cursor *cursor, char byte) {
        if (cursor->at == cursor->end || *cursor->at != byte)
                return false;
        cursor->at++;
        return true;
}

static bool take_word(Cursor *cursor, const char *word) {
        size_t n_bytes = strlen(word);

        if ((size_t)(cursor->end - cursor->at) < n_bytes || memcmp(cursor->at, word, n_bytes) != 0)
                return false;
        cursor->at += n_bytes;
        return true;
}

/* Call after an opening quote. Returns the string, without a NUL, or NULL if it is not plain. */
static const char *take_string(Cursor *cursor, size_t *ret_n_bytes) {
        const char *first = cursor->at, *at = first;

        while (at < cursor->end && *at >= ' ' && *at <= '~' && *at != '"' && *at != '\\')
                at++;
        *ret_n_bytes = (size_t)(at - first);
        cursor->at = at;
        return take_byte(cursor, '"') ? first : NULL;
}

/* A fraction, exponent or excess digits are left unread, so that the caller fails to find a comma. */
static json_t *take_number(Cursor *cursor) {
        const char *first = cursor->at;
        json_int_t number = 0;

        if (take_byte(cursor, '0'))
                return json_integer(0);
        while (cursor->at < cursor->end && cursor->at - first < PLAIN_DIGITS_MAX &&
               *cursor->at >= '0' && *cursor->at <= '9')
                number = number * 10 + (*cursor->at++ - '0');
        return cursor->at > first ? json_integer(number) : NULL;
}

static bool take_member(Cursor *cursor, json_t *object, unsigned n_levels) {
        char key[PLAIN_KEY_BYTES];
        size_t n_bytes;
        const char *name = take_byte(cursor, '"') ? take_string(cursor, &n_bytes) : NULL;

        if (!name || n_bytes >= sizeof(key) || !take_byte(cursor, ':'))
                return false;
        memcpy(key, name, n_bytes);
        key[n_bytes] = '\0';
        return json_object_set_new_nocheck(object, key, take_value(cursor, n_levels)) == 0;
}

/* Parses an object or array after its opening bracket. `closing` is '}' or ']'. */
static json_t *take_container(Cursor *cursor, char closing, unsigned n_levels) {
        json_auto_t *container = closing == '}' ? json_object() : json_array();
        bool is_plain;

        if (!container || take_byte(cursor, closing))
                return TAKE(container);
        do
                is_plain = closing == '}' ? take_member(cursor, container, n_levels)
                                          : json_array_append_new(
                                                    container, take_value(cursor, n_levels)) == 0;
        while (is_plain && take_byte(cursor, ','));
        return is_plain && take_byte(cursor, closing) ? TAKE(container) : NULL;
}

static json_t *take_value(Cursor *cursor, unsigned n_levels) {
        if (take_byte(cursor, '"')) {
                size_t n_bytes;
                const char *string = take_string(cursor, &n_bytes);

                return string ? json_stringn_nocheck(string, n_bytes) : NULL;
        }
        if (n_levels > 0 && take_byte(cursor, '{'))
                return take_container(cursor, '}', n_levels - 1);
        if (n_levels > 0 && take_byte(cursor, '['))
                return take_container(cursor, ']', n_levels - 1);
        if (take_word(cursor, "true"))
                return json_true();
        return take_word(cursor, "false") ? json_false() : take_number(cursor);
}

json_t *json_plain_parse(const char *json, size_t n_bytes) {
        Cursor cursor = { .at = json, .end = json + n_bytes };
        json_auto_t *root = take_byte(&cursor, '{')
                                    ? take_container(&cursor, '}', PLAIN_LEVELS_MAX - 1)
                                    : NULL;

        return cursor.at == cursor.end ? TAKE(root) : NULL;
}
