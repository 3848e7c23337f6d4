/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Expands words as a shell does if they are not quoted: braces produce several words, and patterns
 * match names. Pure: nothing here knows the cluster. */

#include "lib/base/buf.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

enum {
        EXPAND_MAX_WORDS = 10000,     /* words produced by the braces of one command */
        EXPAND_MAX_WORD_BYTES = 4096, /* length of a word with braces */
        EXPAND_MAX_BRACES = 64,       /* groups expanded for one resulting word */
};

/* Append the words that the braces in `word` produce, in the order of a shell: "{a,b}" gives each
 * alternative, "{1..3}" and "{a..e}" each item of a range, "{1..9..2}" every second one, and
 * "{01..10}" pads with zeros. Other braces stay as they are, and so does a word without braces.
 * Returns 0, or -E2BIG with a message if a limit above is exceeded. Words that `ret_words`
 * already contains count towards EXPAND_MAX_WORDS. */
[[nodiscard]] int expand_braces(const char *word, StrList *ret_words, Diag *diag);

/* A pattern for unit names. Owns its strings; a zeroed one is empty. */
typedef struct UnitPattern {
        char *glob;    /* in the form that unit_glob_matches() takes */
        char *service; /* `glob` plus ".service"; NULL if `glob` ends in a unit type */
} UnitPattern;

/* Does the last part of `word` contain '*', '?' or '['? Unit names never do. */
bool unit_pattern_is_one(const char *word);

/* Make a pattern from the last part of a word. '*' and '?' work as in a shell, and so do the
 * classes "[a-z]", "[!a]" and "[^a]"; a backslash is literal, because unit names contain them. A
 * word without wildcards matches the unit of that name. The caller calls unit_pattern_done().
 * Returns 0, or -EINVAL with a message for a class without its closing bracket. */
[[nodiscard]] int unit_pattern_init(UnitPattern *pattern, const char *word, Diag *diag);

/* Free the strings and zero the pattern. */
void unit_pattern_done(UnitPattern *pattern);

/* Does the pattern match this unit? As in names, a final ".service" may be left out. */
bool unit_pattern_matches(const UnitPattern *pattern, const char *name);

/* Append the name's prefix (see unit_name_family_bytes()), unless the list already ends with it. */
void name_add_family(const char *name, StrList *prefixes);

/* Append the prefix shared by all unit names that `word`, a name or a pattern, can match. */
void unit_pattern_add_prefix(const char *word, StrList *prefixes);

/* Append a summary of `names`, after sorting them naturally (2 before 10): one or two names, a range
 * without gaps ("web@1.service .. web@5.service"), or two names and how many more. */
void names_print(const char **names, size_t n_names, Buf *out);
