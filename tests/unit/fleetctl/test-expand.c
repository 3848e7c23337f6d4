/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/units/expand.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buf.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

static char *joined(const StrList *words) {
        Buf text = buf_make(SIZE_MAX / 4);

        for (size_t i = 0; i < words->n_items; i++)
                ck_assert_int_eq(buf_printf(&text, "%s%s", i > 0 ? " " : "", words->items[i]), 0);
        return buf_take_string(&text);
}

/* Braces are expanded as in a shell, and other braces are left alone. */
START_TEST(test_braces) {
        static const struct {
                const char *word, *result;
        } cases[] = {
                { "web.service", "web.service" },
                { "", "" },
                { "web@{1..3}", "web@1 web@2 web@3" },
                { "web@{3..1}.service", "web@3.service web@2.service web@1.service" },
                { "{a,b}", "a b" },
                { "x{,y}", "x xy" },
                { "d/{a,b}@{1,2}", "d/a@1 d/a@2 d/b@1 d/b@2" },
                { "{a,b{1..2},c}", "a b1 b2 c" },
                { "{{a,b},c}", "a b c" },
                { "w{08..11}", "w08 w09 w10 w11" },
                { "w{1..03}", "w01 w02 w03" },
                { "{-1..1}", "-1 0 1" },
                { "{a..e..2}", "a c e" },
                { "{9..1..4}", "9 5 1" },
                { "{1..5..-2}", "1 3 5" },
                { "{1..2..0}", "1 2" },
                { "{7..7}", "7" },
                { "{1..2}{a..b}", "1a 1b 2a 2b" },
                { "{x}", "{x}" },
                { "{x{1,2}}", "{x1} {x2}" },
                { "{", "{" },
                { "}{", "}{" },
                { "{}", "{}" },
                { "{a,b", "{a,b" },
                { "{a,{b}", "{a,{b}" },
                { "{a,b}}", "a} b}" },
                { "{1..}", "{1..}" },
                { "{1.3}", "{1.3}" },
                { "{1..a}", "{1..a}" },
                { "{a..Z}", "{a..Z}" },
                { "{1..2..}", "{1..2..}" },
                { "{1..2..3..4}", "{1..2..3..4}" },
                { "{1..99999999999999999999}", "{1..99999999999999999999}" },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(strlist_done) StrList words = { 0 };
                _cleanup_(freep) char *result = NULL;

                ck_assert_int_eq(expand_braces(cases[i].word, &words, NULL), 0);
                result = joined(&words);
                ck_assert_str_eq(result, cases[i].result);
        }
}
END_TEST

/* Braces that produce too many words are an error, reported before they take memory. */
START_TEST(test_braces_are_limited) {
        static const char *const words[] = {
                "web@{1..1000000000}",
                "web@{0..10000}",
                "{1..999999999999999999}",
                "{-999999999999999999..999999999999999999}",
                "{1..101}{1..100}",
                "{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}{,}",
        };

        for (size_t i = 0; i < ELEMENTSOF(words); i++) {
                _cleanup_(strlist_done) StrList result = { 0 };
                Diag diag = { 0 };

                ck_assert_int_eq(expand_braces(words[i], &result, &diag), -E2BIG);
                ck_assert_ptr_nonnull(strstr(diag.message, "more than 10000 units"));
                ck_assert_uint_le(result.n_items, EXPAND_MAX_WORDS);
        }
}
END_TEST

/* The limit applies to all words of a command together; up to the limit everything works. */
START_TEST(test_limit_is_for_the_command) {
        _cleanup_(strlist_done) StrList result = { 0 };

        ck_assert_int_eq(expand_braces("{1..9999}", &result, NULL), 0);
        ck_assert_int_eq(expand_braces("{1..2}", &result, NULL), -E2BIG);
        ck_assert_uint_eq(result.n_items, EXPAND_MAX_WORDS);
}
END_TEST

/* Words that are too long or have too many braces are refused as well. */
START_TEST(test_long_words) {
        static char word[EXPAND_MAX_WORD_BYTES + 2], deep[3 * EXPAND_MAX_BRACES + 4];
        _cleanup_(strlist_done) StrList result = { 0 };
        Diag diag = { 0 };

        memset(word, '{', sizeof(word) - 1);
        ck_assert_int_eq(expand_braces(word, &result, &diag), -E2BIG);
        word[EXPAND_MAX_WORD_BYTES] = '\0';
        ck_assert_int_eq(expand_braces(word, &result, NULL), 0);

        for (size_t i = 0; i <= EXPAND_MAX_BRACES; i++)
                memcpy(deep + 3 * i, "{,}", 3);
        ck_assert_int_eq(expand_braces(deep, &result, &diag), -E2BIG);
}
END_TEST

/* Patterns match as in a shell, except that the unit's type may be left out. */
START_TEST(test_patterns) {
        static const struct {
                const char *pattern, *name;
                bool matches;
        } cases[] = {
                { "*", "a.service", true },
                { "*", "a.timer", true },
                { "web@*", "web@1.service", true },
                { "web@*", "web.service", false },
                { "web@?", "web@1.service", true },
                { "web@?", "web@12.service", false },
                { "web@[12].service", "web@2.service", true },
                { "web@[!12]", "web@2.service", false },
                { "web@[^12]", "web@3.service", true },
                { "*.timer", "a.timer", true },
                { "*.timer", "a.timer.service", false },
                { "dir/sub/we?", "web.service", true },
                { "web*\\x2d1", "web-a\\x2d1.service", true },
                { "[\\]x", "\\x.service", true },
                { "web", "web.service", true },
                { "web", "web.timer", false },
                { "a/web.timer", "web.timer", true },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(unit_pattern_done) UnitPattern pattern = { 0 };

                ck_assert_int_eq(unit_pattern_init(&pattern, cases[i].pattern, NULL), 0);
                ck_assert_msg(unit_pattern_matches(&pattern, cases[i].name) == cases[i].matches,
                              "%s against %s", cases[i].pattern, cases[i].name);
        }
}
END_TEST

/* Only the last part of a word makes it a pattern; folders may have any name. */
START_TEST(test_what_is_a_pattern) {
        Diag diag = { 0 };
        UnitPattern pattern = { 0 };

        ck_assert(unit_pattern_is_one("a*"));
        ck_assert(unit_pattern_is_one("d/a[1]"));
        ck_assert(!unit_pattern_is_one("d[1]/a"));
        ck_assert(!unit_pattern_is_one("a@1.service"));
        ck_assert_int_eq(unit_pattern_init(&pattern, "web@[1", &diag), -EINVAL);
        ck_assert_str_eq(diag.message, "web@[1: not a pattern: a [ has no ]");
        unit_pattern_done(&pattern);
}
END_TEST

START_TEST(test_only_instances_of_one_template_are_a_range) {
        _cleanup_(buf_done) Buf out = buf_make(200);

        names_print((const char *[]){ "a@1.service", "a@2.service", "a@3.service" }, 3, &out);
        ck_assert_str_eq(out.data, "a@1.service .. a@3.service");
        buf_clear(&out);
        names_print((const char *[]){ "a@1.service", "b@2.service", "c@3.service" }, 3, &out);
        ck_assert_str_eq(out.data, "a@1.service, b@2.service and 1 more");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_braces,
                                       test_braces_are_limited,
                                       test_limit_is_for_the_command,
                                       test_long_words,
                                       test_patterns,
                                       test_what_is_a_pattern,
                                       test_only_instances_of_one_template_are_a_range };

        return tests_run("expand", tests, ELEMENTSOF(tests));
}
