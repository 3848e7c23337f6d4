/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/diag.h"

#include <errno.h>
#include <string.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

/* Setting returns the code, and replaces the message. */
START_TEST(test_diag_set) {
        Diag diag = { 0 };

        ck_assert_int_eq(diag_set(&diag, -EINVAL, "first"), -EINVAL);
        ck_assert_int_eq(diag_set(&diag, -EBADMSG, "unit %s is %d", "a", 7), -EBADMSG);
        ck_assert_str_eq(diag.message, "unit a is 7");
}
END_TEST

/* Wrapping puts context in front, outermost first. */
START_TEST(test_wrap) {
        Diag diag = { 0 };

        diag_set(&diag, -EINVAL, "no such key");
        ck_assert_int_eq(diag_wrap(&diag, -EINVAL, "line %d", 3), -EINVAL);
        ck_assert_int_eq(diag_wrap(&diag, -EBADMSG, "file"), -EBADMSG);
        ck_assert_str_eq(diag.message, "file: line 3: no such key");
}
END_TEST

/* A caller that wants no message passes NULL, and still gets the code. */
START_TEST(test_null) {
        ck_assert_int_eq(diag_set(NULL, -EINVAL, "x"), -EINVAL);
        ck_assert_int_eq(diag_wrap(NULL, -EIO, "x"), -EIO);
}
END_TEST

/* A message that is too long is cut and stays a string, even if only its context is too long. */
START_TEST(test_long_text_is_cut) {
        char text[2 * sizeof(((Diag *)0)->message)];
        Diag diag = { 0 };

        memset(text, 'x', sizeof(text) - 1);
        text[sizeof(text) - 1] = '\0';

        diag_set(&diag, -EINVAL, "%s", text);
        ck_assert_uint_eq(strlen(diag.message), sizeof(diag.message) - 1);
        diag_wrap(&diag, -EINVAL, "front");
        ck_assert_uint_eq(strlen(diag.message), sizeof(diag.message) - 1);
        ck_assert_int_eq(strncmp(diag.message, "front: xxx", 10), 0);
        diag_wrap(&diag, -EINVAL, "%s", text);
        ck_assert_uint_eq(strlen(diag.message), sizeof(diag.message) - 1);
}
END_TEST

START_TEST(test_cause_is_the_message_or_else_the_errno) {
        ck_assert_str_eq(diag_cause(&(Diag){ "no such key" }, -EIO), "no such key");
        ck_assert_str_eq(diag_cause(&(Diag){ 0 }, -EIO), strerror(EIO));
        ck_assert_str_eq(diag_cause(NULL, -EIO), strerror(EIO));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_diag_set, test_wrap, test_null, test_long_text_is_cut,
                                       test_cause_is_the_message_or_else_the_errno };

        return tests_run("diag", tests, ELEMENTSOF(tests));
}
