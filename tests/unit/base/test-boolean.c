/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "lib/base/macro.h"
#include "lib/base/text.h"
#include "tests/unit/fault.h"

/* Every spelling that systemd takes is read, in any case, and nothing else. */
START_TEST(test_boolean_parse) {
        static const struct {
                const char *text;
                int value;
        } rows[] = {
                { "1", 1 },          { "yes", 1 },        { "y", 1 },        { "true", 1 },
                { "t", 1 },          { "on", 1 },         { "0", 0 },        { "no", 0 },
                { "n", 0 },          { "false", 0 },      { "f", 0 },        { "off", 0 },
                { "Y", 1 },          { "oFF", 0 },        { "", -EINVAL },   { "2", -EINVAL },
                { "yess", -EINVAL }, { " yes", -EINVAL }, { "01", -EINVAL },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                ck_assert_int_eq(boolean_parse(rows[i].text), rows[i].value);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_boolean_parse };

        return tests_run("boolean", tests, ELEMENTSOF(tests));
}
