/* SPDX-License-Identifier: Apache-2.0 */

/* The shortcut past jansson's lexer: what it takes, and what it leaves to jansson. */

#include "lib/base/macro.h"
#include "lib/model/json/in.h"
#include "tests/unit/fault.h"

#define KEY_63 "012345678901234567890123456789012345678901234567890123456789012"

/* Without a NUL behind the text, so that a sanitizer notices a read beyond its end. */
static json_t *parse(const char *text, size_t n_bytes) {
        _cleanup_(freep) char *copy = malloc(n_bytes > 0 ? n_bytes : 1);

        ck_assert_ptr_nonnull(copy);
        memcpy(copy, text, n_bytes);
        return json_plain_parse(copy, n_bytes);
}

START_TEST(test_plain_texts_give_janssons_tree) {
        static const char *const texts[] = {
                "{}",
                "{\"\":\"\",\"a\":\"b c~\",\"n\":0,\"t\":true,\"f\":false}",
                "{\"a\":999999999999999999}",
                "{\"a\":1,\"b\":2,\"a\":3}",
                "{\"a\":[],\"b\":[{\"c\":[{\"d\":10},{}]},\"e\"]}",
                ("{\"" KEY_63 "\":1}"),
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                json_auto_t *quick = parse(texts[i], strlen(texts[i]));
                json_auto_t *full = json_loads(texts[i], 0, NULL);

                ck_assert_msg(json_equal(quick, full), "%s", texts[i]);
                for (size_t n = 0; n < strlen(texts[i]); n++)
                        ck_assert_msg(!parse(texts[i], n), "%.*s", (int)n, texts[i]);
        }
}
END_TEST

START_TEST(test_other_texts_are_left_to_jansson) {
        static const char *const texts[] = {
                "[]",
                "{} ",
                "{}{}",
                "{\"a\": 1}",
                "{\"a\":1,}",
                "{\"a\":[1,]}",
                "{\"a\":[1}}",
                "{\"a\"1}",
                "{a:1}",
                "{\"a\":}",
                "{\"a\":null}",
                "{\"a\":truer}",
                "{\"a\":-1}",
                "{\"a\":01}",
                "{\"a\":1.5}",
                "{\"a\":1e3}",
                "{\"a\":9999999999999999999}",
                "{\"a\":\"\\n\"}",
                "{\"a\":\"\t\"}",
                "{\"a\":\"\xc3\xa4\"}",
                "{\"a\":[[[[[]]]]]}",
                ("{\"" KEY_63 "3\":1}"),
        };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                ck_assert_msg(!parse(texts[i], strlen(texts[i])), "%s", texts[i]);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_plain_texts_give_janssons_tree,
                                       test_other_texts_are_left_to_jansson };

        return tests_run("plain JSON", tests, ELEMENTSOF(tests));
}
