/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Unit names: their rules (section 4.6 of tests/compatibility.md), their parts (5.3), and the name
 * that a word of the command line stands for (2.6). */

#include <stddef.h>

#include "lib/base/diag.h"

enum {
        UNIT_NAME_MAX_BYTES = 256, /* longest name, without the NUL (tests/compatibility.md 4.6) */
        /* Longest name that a machine can load: the name of a temporary file adds five bytes. */
        UNIT_NAME_LOADABLE_MAX_BYTES = 250,
};

/* Check a name by the rules of section 4.6 of tests/compatibility.md, in their order. Returns 0, or
 * -EINVAL with the rule's message in `diag` (may be NULL). A valid name has no slash and no NUL, so
 * it can serve as a file name and as a component of a key. */
[[nodiscard]] int unit_name_check(const char *name, Diag *diag);

/* Like unit_name_check(), but also refuses the names under which no machine can load a unit file. The
 * API and the store accept these, as in fleet 1.0, so such a unit can still be shown and destroyed. */
[[nodiscard]] int unit_name_check_loadable(const char *name, Diag *diag);

/* The parts of a name (tests/compatibility.md, 5.3), as pointers into the name and lengths. */
typedef struct UnitNameParts {
        const char *prefix;    /* before the first '@', or before the last dot when there is none */
        const char *instance;  /* between the first '@' and the last dot; NULL without '@' */
        const char *suffix;    /* after the last dot, NUL-terminated */
        size_t prefix_bytes;   /* length of prefix */
        size_t instance_bytes; /* length of instance; 0 for a template */
} UnitNameParts;

/* Split a name. Any string with a dot can be split. Returns 0 or -EINVAL. */
[[nodiscard]] int unit_name_split(const char *name, UnitNameParts *ret_parts);

/* Is it a template, "p@.suffix"? */
bool unit_name_is_template(const char *name);

/* Is it an instance, "p@i.suffix" with a non-empty i? */
bool unit_name_is_instance(const char *name);

/* Length of the prefix that a template and its instances share ("web@"), or else of the name. */
size_t unit_name_family_bytes(const char *name);

/* The name of an instance's template, "p@.suffix"; the caller frees it. Returns 0, -EINVAL if
 * `name` is no instance, or -ENOMEM. */
[[nodiscard]] int unit_name_template(const char *name, char **ret_template);

/* The unit name that a word of the command line stands for: its basename, with ".service" appended
 * unless it ends in a unit type (section 2.6 of tests/compatibility.md; every type that the API
 * accepts counts, not only those that fleet 1.0's client knew). The caller frees it. Returns 0 or
 * -ENOMEM. The result need not be a valid name. */
[[nodiscard]] int unit_name_mangle(const char *word, char **ret_name);

/* Is `suffix` (without the dot) a unit type that the API accepts (tests/compatibility.md, 4.6)? */
bool unit_suffix_is_valid(const char *suffix);

/* Does `pattern` match the whole of `string`? Patterns are those of Conflicts and Replaces (section
 * 6 of tests/compatibility.md): '*' matches any run without a slash, '?' one character, '[a-z]' and
 * '[^a]' are classes, and '\' makes the next character literal. A malformed pattern matches
 * nothing. The time is at worst proportional to the product of both lengths. */
bool unit_glob_matches(const char *pattern, const char *string);

/* Is the pattern well-formed: does every class end, and does something follow every backslash? */
bool unit_glob_is_valid(const char *pattern);

/* Specifiers in the values of a unit file stand for parts of the unit's name. */

/* Set `ret_value` to a copy of `value` in which the specifiers %n %N %p %i are replaced for the
 * unit `unit_name` (rule 5.3 of tests/compatibility.md). Nothing is replaced if `unit_name` is NULL
 * or cannot be split, and replacing stops once the value has grown by 128 KiB. A continued value
 * becomes one line, as for systemd. The caller frees the copy. Returns 0 or -ENOMEM. */
[[nodiscard]] int specifier_expand(const char *value, const char *unit_name, char **ret_value);
