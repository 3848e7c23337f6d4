/* SPDX-License-Identifier: Apache-2.0 */

/* Globs of Conflicts and Replaces (section 6 of tests/compatibility.md): '*' matches a run without a
 * slash, '?' one character other than a slash; there are classes and the backslash. A pattern must
 * match the whole string.
 *
 * First the pattern is checked to its end, since a malformed one matches nothing, whatever the
 * string. Then the matcher walks both. On a mismatch it goes back to the last '*' only, and lets it
 * take one byte more. Earlier ones need no second chance: between two '*' a slash only matches
 * literally, so moving that part to the right finds nothing that the last '*' could not reach. That
 * bounds the time by the product of the lengths, which matters since patterns come from users.
 *
 * It works on bytes. Unit names are ASCII, and on an ASCII string a class or range with other
 * characters gives the same result by bytes as by characters.
 */

#include "lib/unit/unit-name.h"

/* Steps over one character of a class, which may be escaped. Returns NULL if it is malformed or the
 * pattern ends. */
static const char *class_take_character(const char *pattern, unsigned char *ret_character) {
        if (*pattern == '-' || *pattern == ']')
                return NULL;
        if (*pattern == '\\')
                pattern++;
        if (!*pattern)
                return NULL;

        *ret_character = (unsigned char)*pattern;
        return pattern + 1;
}

/* Does the class contain `c`? `pattern` is just past its '['. Returns what follows its ']', or NULL
 * if the class is malformed. */
static const char *class_match(const char *pattern, char c, bool *ret_matches) {
        bool is_negated = *pattern == '^', contains = false;

        if (is_negated)
                pattern++;

        do {
                unsigned char low, high;

                pattern = class_take_character(pattern, &low);
                if (!pattern)
                        return NULL;

                high = low;
                if (*pattern == '-') {
                        pattern = class_take_character(pattern + 1, &high);
                        if (!pattern)
                                return NULL;
                }

                if ((unsigned char)c >= low && (unsigned char)c <= high)
                        contains = true;
        } while (*pattern != ']');

        *ret_matches = contains != is_negated && c != '/';
        return pattern + 1;
}

bool unit_glob_is_valid(const char *pattern) {
        while (pattern && *pattern) {
                const char c = *pattern++;
                bool ignored;

                if (c == '[')
                        pattern = class_match(pattern, 'x', &ignored);
                else if (c == '\\' && !*pattern++)
                        return false;
        }
        return pattern;
}

/* Matches `c`, which is not the string's end, against one element of a valid pattern, which is not
 * a '*'. Returns what follows the element, or NULL if it does not match. */
static const char *element_match(const char *pattern, char c) {
        bool matches;

        if (*pattern == '?')
                return c != '/' ? pattern + 1 : NULL;
        if (*pattern == '[') {
                pattern = class_match(pattern + 1, c, &matches);
                return matches ? pattern : NULL;
        }
        if (*pattern == '\\')
                pattern++;
        return *pattern == c ? pattern + 1 : NULL;
}

static bool is_special(char c) {
        return c == '*' || c == '?' || c == '[' || c == '\\';
}

bool unit_glob_matches(const char *pattern, const char *string) {
        const char *after_star = NULL, *star_string = NULL;

        /* Most patterns differ from most names before their first special character. */
        for (; *pattern && !is_special(*pattern); pattern++, string++)
                if (*pattern != *string)
                        return false;
        if (!unit_glob_is_valid(pattern))
                return false;

        while (*string || *pattern) {
                const char *next;

                if (*pattern == '*') {
                        after_star = ++pattern;
                        star_string = string;
                        continue;
                }

                next = *string ? element_match(pattern, *string) : NULL;
                if (next) {
                        pattern = next;
                        string++;
                        continue;
                }

                if (!after_star || !*star_string || *star_string == '/')
                        return false;
                pattern = after_star;
                string = ++star_string;
        }
        return true;
}
