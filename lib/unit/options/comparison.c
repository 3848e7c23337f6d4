/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/comparison.h"

#include <ctype.h>

#include "lib/base/macro.h"

static const char signs[][3] = {
        [COMPARISON_EQUAL] = "=",    [COMPARISON_UNEQUAL] = "!=", [COMPARISON_AT_LEAST] = ">=",
        [COMPARISON_AT_MOST] = "<=", [COMPARISON_PRESENT] = "",
};

static const char blanks[] = " \t";

static ComparisonKind kind_of(char before_equals) {
        for (size_t kind = 0; kind < ELEMENTSOF(signs); kind++)
                if (signs[kind][0] == before_equals)
                        return (ComparisonKind)kind;
        return COMPARISON_EQUAL;
}

int comparison_parse(const char *text, MetadataComparison *ret_comparison) {
        const char *key_end = strchr(text, '='), *value;
        MetadataComparison comparison;

        if (!key_end || key_end == text)
                return -EINVAL;

        value = key_end + 1;
        comparison.kind = kind_of(key_end[-1]);
        if (comparison.kind != COMPARISON_EQUAL) {
                value += strspn(value, blanks);
                key_end--;
                while (key_end > text && strchr(blanks, key_end[-1]))
                        key_end--;
        }
        if (key_end == text || !*value || strchr(value, '='))
                return -EINVAL;

        comparison.key = strndup(text, (size_t)(key_end - text));
        comparison.value = strdup(value);
        if (!comparison.key || !comparison.value) {
                comparison_done(&comparison);
                return -ENOMEM;
        }
        *ret_comparison = comparison;
        return 0;
}

void comparison_done(MetadataComparison *comparison) {
        free(TAKE(comparison->key));
        free(TAKE(comparison->value));
}

const char *comparison_sign(const MetadataComparison *comparison) {
        return signs[comparison->kind];
}

/* Reads an integer or the next part of a version, and moves `text` past it. "" is read as 0. */
static bool take_number(const char **text, long long *ret_number) {
        const char *start = *text;
        char *end;

        errno = 0;
        *ret_number = strtoll(start, &end, 10);
        *text = end;
        if (isdigit((unsigned char)*start) && *end == '.' && isdigit((unsigned char)end[1]))
                (*text)++;
        else if (*end)
                return false;
        return errno == 0;
}

/* Returns false unless each is an integer or a version. The order is signed like strcmp(3)'s. */
static bool compare(const char *a, const char *b, int *ret_order) {
        *ret_order = 0;
        if (!*a || !*b)
                return false;
        while (*a || *b) {
                long long x, y;

                if (!take_number(&a, &x) || !take_number(&b, &y))
                        return false;
                if (*ret_order == 0)
                        *ret_order = (x > y) - (x < y);
        }
        return true;
}

bool comparison_lacks_number(const MetadataComparison *comparison) {
        int order;

        return (comparison->kind == COMPARISON_AT_LEAST ||
                comparison->kind == COMPARISON_AT_MOST) &&
               !compare(comparison->value, "0", &order);
}

bool comparison_holds(const MetadataComparison *comparison, const char *value) {
        int order;

        if (comparison->kind == COMPARISON_PRESENT)
                return value;
        if (comparison->kind == COMPARISON_EQUAL)
                return streq_optional(value, comparison->value);
        if (comparison->kind == COMPARISON_UNEQUAL)
                return !streq_optional(value, comparison->value);
        if (!value || !compare(value, comparison->value, &order))
                return false;
        return comparison->kind == COMPARISON_AT_LEAST ? order >= 0 : order <= 0;
}
