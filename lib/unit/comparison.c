/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/comparison.h"

#include <errno.h>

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

static bool read_integer(const char *text, long long *ret_number) {
        char *end;

        errno = 0;
        *ret_number = strtoll(text, &end, 10);
        return errno == 0 && end != text && *end == '\0';
}

bool comparison_lacks_integer(const MetadataComparison *comparison) {
        long long number;

        return (comparison->kind == COMPARISON_AT_LEAST ||
                comparison->kind == COMPARISON_AT_MOST) &&
               !read_integer(comparison->value, &number);
}

bool comparison_holds(const MetadataComparison *comparison, const char *value) {
        long long has, bound;

        if (comparison->kind == COMPARISON_PRESENT)
                return value;
        if (comparison->kind == COMPARISON_EQUAL)
                return streq_optional(value, comparison->value);
        if (comparison->kind == COMPARISON_UNEQUAL)
                return !streq_optional(value, comparison->value);
        if (!value || !read_integer(value, &has) || !read_integer(comparison->value, &bound))
                return false;
        return comparison->kind == COMPARISON_AT_LEAST ? has >= bound : has <= bound;
}
