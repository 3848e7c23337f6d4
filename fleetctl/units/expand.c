/* SPDX-License-Identifier: Apache-2.0 */

/* Braces: the first group that can be expanded is replaced by each of its alternatives in turn, and
 * expansion continues from there, so nested groups need no special case. Every branch ends in one
 * word of the result. A range is counted before it is expanded, so one over a billion numbers fails
 * as quickly as one over three succeeds.
 *
 * Patterns: the matcher is that of Conflicts= (lib/unit/glob.c). It treats a backslash as an escape
 * and '^' as "none of", so backslashes are doubled and "[!" becomes "[^" beforehand. */

#include "fleetctl/units/expand.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>
#include <sys/param.h>

#include "fleetctl/alloc/alloc.h"
#include "lib/base/macro.h"
#include "lib/model/entity/service.h"
#include "lib/unit/unit-name.h"

enum {
        NUMBER_MAX_DIGITS = 18, /* fits an int64_t */
        ITEM_BYTES = 32,        /* longest item of a range, as text */
};

/* --- braces --- */

/* A range: "{1..9..2}" or "{a..e}". */
typedef struct Range {
        int64_t first, last;
        uint64_t step;
        int width; /* minimum digits, padded with zeros; 0 = no padding */
        bool is_letters;
} Range;

/* A group in a word, from its '{' to just after its '}'. */
typedef struct Group {
        const char *begin, *end;
        bool is_range; /* if not, it has alternatives */
        Range range;
} Group;

static int too_much(const char *word, Diag *diag) {
        return diag_set(diag, -E2BIG, "%.100s: the braces stand for more than %d units", word,
                        EXPAND_MAX_WORDS);
}

/* Reads a number of a range. Returns the text after it, or NULL. */
static const char *take_number(const char *text, int64_t *ret_number, int *ret_width) {
        bool is_negative = *text == '-';
        const char *digits = text + is_negative;
        size_t n = strspn(digits, "0123456789");

        if (n == 0 || n > NUMBER_MAX_DIGITS)
                return NULL;

        *ret_number = strtoll(text, NULL, 10);
        *ret_width = digits[0] == '0' && n > 1 ? (int)n + is_negative : 0;
        return digits + n;
}

static const char *take_letter(const char *text, int64_t *ret_letter) {
        if (!isalpha((unsigned char)*text))
                return NULL;
        *ret_letter = (unsigned char)*text;
        return text + 1;
}

static const char *take_dots(const char *text) {
        return text && text[0] == '.' && text[1] == '.' ? text + 2 : NULL;
}

/* Reads "..2" before the closing brace. A step of 0 counts as 1, and its sign is ignored. */
static bool take_step(const char *text, const char *close, uint64_t *ret_step) {
        int64_t step = 1;
        int width;

        if (text && text != close) {
                text = take_dots(text);
                text = text ? take_number(text, &step, &width) : NULL;
        }
        *ret_step = step == 0 ? 1 : (uint64_t)llabs(step);
        return text == close;
}

static bool range_read_numbers(const char *text, const char *close, Range *range) {
        int first_width = 0, last_width = 0;
        const char *next = take_dots(take_number(text, &range->first, &first_width));

        next = next ? take_number(next, &range->last, &last_width) : NULL;
        range->width = MAX(first_width, last_width);
        return next && take_step(next, close, &range->step);
}

static bool range_read_letters(const char *text, const char *close, Range *range) {
        const char *next = take_dots(take_letter(text, &range->first));

        next = next ? take_letter(next, &range->last) : NULL;
        range->is_letters = true;
        return next && !isupper((int)range->first) == !isupper((int)range->last) &&
               take_step(next, close, &range->step);
}

/* Reads the group whose '{' is at `begin`. Returns false if it cannot be expanded. */
static bool group_read(const char *begin, Group *ret_group) {
        size_t depth = 0;
        bool has_comma = false;
        const char *c;

        for (c = begin; *c; c++) {
                depth += *c == '{';
                has_comma |= *c == ',' && depth == 1;
                if (*c == '}' && --depth == 0)
                        break;
        }
        if (!*c)
                return false;

        *ret_group = (Group){ .begin = begin, .end = c + 1 };
        if (has_comma)
                return true;
        ret_group->is_range = true;
        return range_read_numbers(begin + 1, c, &ret_group->range) ||
               range_read_letters(begin + 1, c, &ret_group->range);
}

static bool group_find(const char *text, Group *ret_group) {
        for (text = strchr(text, '{'); text; text = strchr(text + 1, '{'))
                if (group_read(text, ret_group))
                        return true;
        return false;
}

/* The expansion of one word. */
typedef struct Expansion {
        const char *original; /* for messages */
        StrList *words;       /* result; borrowed */
        size_t n_braces;      /* groups replaced so far in the current word */
        Diag *diag;
} Expansion;

static int expand_from(Expansion *expansion, const char *word, size_t done);

/* Puts `item` in place of the group and expands the rest. */
static int expand_item(Expansion *expansion, const char *word, const Group *group, const char *item,
                       size_t n_item) {
        size_t n_before = (size_t)(group->begin - word);
        _cleanup_(freep) char *next = xformat("%.*s%.*s%s", (int)n_before, word, (int)n_item, item,
                                              group->end);

        return expand_from(expansion, next, n_before);
}

static int expand_alternatives(Expansion *expansion, const char *word, const Group *group) {
        const char *item = group->begin + 1;
        size_t depth = 0;
        int r = 0;

        for (const char *c = item; r == 0 && c < group->end; c++) {
                bool is_end = depth == 0 && (*c == ',' || c + 1 == group->end);

                depth += *c == '{';
                if (is_end) {
                        r = expand_item(expansion, word, group, item, (size_t)(c - item));
                        item = c + 1;
                } else if (*c == '}')
                        depth--;
        }
        return r;
}

static int expand_range(Expansion *expansion, const char *word, const Group *group) {
        const Range *range = &group->range;
        bool falls = range->last < range->first;
        uint64_t span = falls ? (uint64_t)(range->first - range->last)
                              : (uint64_t)(range->last - range->first);
        int r = 0;

        if (span / range->step >= EXPAND_MAX_WORDS)
                return too_much(expansion->original, expansion->diag);

        for (uint64_t i = 0; r == 0 && i <= span / range->step; i++) {
                int64_t offset = (int64_t)(i * range->step);
                int64_t value = falls ? range->first - offset : range->first + offset;
                char item[ITEM_BYTES];
                int n;

                if (range->is_letters)
                        n = snprintf(item, sizeof(item), "%c", (int)value);
                else
                        n = snprintf(item, sizeof(item), "%0*lld", range->width, (long long)value);
                r = expand_item(expansion, word, group, item, (size_t)n);
        }
        return r;
}

/* Expands the groups of `word` after the first `done` bytes. */
static int expand_from(Expansion *expansion, const char *word, size_t done) {
        Group group;
        int r;

        if (!group_find(word + done, &group)) {
                if (expansion->words->n_items >= EXPAND_MAX_WORDS)
                        return too_much(expansion->original, expansion->diag);
                xstrlist_add(expansion->words, word);
                return 0;
        }

        if (expansion->n_braces == EXPAND_MAX_BRACES)
                return diag_set(expansion->diag, -E2BIG, "%.100s: more than %d braces in one word",
                                expansion->original, EXPAND_MAX_BRACES);
        expansion->n_braces++;
        r = group.is_range ? expand_range(expansion, word, &group)
                           : expand_alternatives(expansion, word, &group);
        expansion->n_braces--;
        return r;
}

int expand_braces(const char *word, StrList *ret_words, Diag *diag) {
        Expansion expansion = { .original = word, .words = ret_words, .diag = diag };
        Group group;

        if (strchr(word, '{') && strlen(word) > EXPAND_MAX_WORD_BYTES)
                return diag_set(diag, -E2BIG, "%.100s...: longer than %d bytes", word,
                                EXPAND_MAX_WORD_BYTES);
        if (group_find(word, &group))
                return expand_from(&expansion, word, 0);
        xstrlist_add(ret_words, word);
        return 0;
}

/* --- patterns --- */

bool unit_pattern_is_one(const char *word) {
        return strpbrk(basename(word), "*?[") != NULL;
}

static char *to_glob(const char *name) {
        Buf glob = xbuf_make();

        for (const char *c = name; *c; c++)
                if (*c == '\\')
                        xbuf_append_string(&glob, "\\\\");
                else if (*c == '!' && c > name && c[-1] == '[')
                        xbuf_append_string(&glob, "^");
                else
                        xbuf_append(&glob, c, 1);
        return xbuf_take_string(&glob);
}

int unit_pattern_init(UnitPattern *pattern, const char *word, Diag *diag) {
        _cleanup_(freep) char *mangled = NULL;
        const char *name = basename(word);

        pattern->glob = to_glob(name);
        must(unit_name_mangle(word, &mangled));

        if (!unit_glob_is_valid(pattern->glob))
                return diag_set(diag, -EINVAL, "%.200s: not a pattern: a [ has no ]", word);
        if (!streq(mangled, name))
                pattern->service = to_glob(mangled);
        return 0;
}

void unit_pattern_done(UnitPattern *pattern) {
        free(pattern->glob);
        free(pattern->service);
        *pattern = (UnitPattern){ 0 };
}

bool unit_pattern_matches(const UnitPattern *pattern, const char *name) {
        return unit_glob_matches(pattern->glob, name) ||
               (pattern->service && unit_glob_matches(pattern->service, name));
}

void name_add_family(const char *name, StrList *prefixes) {
        const size_t n_bytes = unit_name_family_bytes(name);
        const char *last = prefixes->n_items > 0 ? prefixes->items[prefixes->n_items - 1] : NULL;

        if (!last || strlen(last) != n_bytes || !begins_with(name, last))
                xstrlist_add_bytes(prefixes, name, n_bytes);
}

void unit_pattern_add_prefix(const char *word, StrList *prefixes) {
        _cleanup_(freep) char *name = NULL;

        must(unit_name_mangle(word, &name));
        xstrlist_add_bytes(prefixes, name, strcspn(name, "*?["));
}

/* --- abbreviations --- */

static int compare_names(const void *a, const void *b) {
        return strverscmp(*(const char *const *)a, *(const char *const *)b);
}

/* Reads the number of an instance such as web@12.service. */
static bool read_number(const char *name, unsigned long *ret_number) {
        const char *digits = strchr(name, '@');
        char *end;

        if (!digits || digits[1] < '0' || digits[1] > '9')
                return false;
        *ret_number = strtoul(digits + 1, &end, 10);
        return *end == '.';
}

static bool is_range(const char **names, size_t n_names) {
        unsigned long first, number;

        if (!read_number(names[0], &first))
                return false;
        for (size_t i = 1; i < n_names; i++)
                if (!read_number(names[i], &number) || number != first + i ||
                    !streq(service_name(names[i]).text, service_name(names[0]).text))
                        return false;
        return true;
}

void names_print(const char **names, size_t n_names, Buf *out) {
        assert(n_names > 0);

        ARRAY_SORT(names, n_names, compare_names);

        if (n_names == 1)
                xbuf_append_string(out, names[0]);
        else if (n_names == 2)
                xbuf_printf(out, "%s, %s", names[0], names[1]);
        else if (is_range(names, n_names))
                xbuf_printf(out, "%s .. %s", names[0], names[n_names - 1]);
        else
                xbuf_printf(out, "%s, %s and %zu more", names[0], names[1], n_names - 2);
}
