/* SPDX-License-Identifier: Apache-2.0 */

/* File= as the cluster has it. */

#include "lib/unit/options/attached.h"

#include <errno.h>
#include <stdio.h>

#include "tests/unit/fault.h"

#define HASH "da39a3ee5e6b4b0d3255bfef95601890afd80709"

/* What is accepted and refused, and the reason. */
START_TEST(test_attached_check) {
        static const struct {
                const char *text, *why;
        } rows[] = {
                { "File=shop.env " HASH, NULL },
                { "File=shop.env " HASH "\nFile=a@b_c+d-1 " HASH, NULL },
                { "Conflicts=x", NULL },
                { "File=shop.env", "File=shop.env: the content of the file was not sent" },
                { "File=", "was not sent" },
                { "File=shop.env  " HASH, "was not sent" },
                { "File=shop.env " HASH "0", "was not sent" },
                { "File=../etc/passwd " HASH, "must have at most" },
                { "File=a/b " HASH "\nFile=a/b " HASH "\nFile=a/.c/... " HASH, NULL },
                { "File=/a " HASH, "stay in the unit's folder" },
                { "File=a/../../b " HASH, "must have at most" },
                { "File=a/./b " HASH, "must have at most" },
                { "File=a/ " HASH, "must have at most" },
                { "File=." HASH " " HASH, "must have at most" },
                { "File=a/b " HASH "\nFile=a " HASH, "two files called a" },
                { "File=a " HASH "\nFile=a/b " HASH, "two files called a/b" },
                { "File=a% " HASH, "must have at most" },
                { "File=ab " HASH "\nFile=a " HASH "\nFile=b " HASH, NULL },
                { "File=a " HASH "\nFile=b " HASH "\nFile=b " HASH, "two files called b" },
                { "[Service]\nFile=a", NULL },
                { "File=.hidden " HASH, NULL },
                { "File= " HASH, "was not sent" },
                { "File=a " HASH "\nFile=ab " HASH "\nFile=a " HASH, "two files called a" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                Diag diag = { 0 };
                char text[512];

                (void)snprintf(text, sizeof(text), "[X-Fleet]\n%s\n", rows[i].text);
                ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
                ck_assert_int_eq(attached_check(file, &diag), rows[i].why ? -EINVAL : 0);
                ck_assert_msg(!rows[i].why || strstr(diag.message, rows[i].why), "%s: %s", text,
                              diag.message);
        }
}
END_TEST

/* There is a limit to their number, and to their names. */
START_TEST(test_too_many_attached) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        char value[512];

        ck_assert_int_eq(unit_file_new(&file), 0);
        for (int i = 0; i < ATTACHED_MAX; i++) {
                (void)snprintf(value, sizeof(value), "f%d " HASH, i);
                ck_assert_int_eq(unit_file_add(file, "X-Fleet", "File", value), 0);
        }
        ck_assert_int_eq(attached_check(file, NULL), 0);
        ck_assert_int_eq(unit_file_add(file, "X-Fleet", "File", "g " HASH), 0);
        ck_assert_int_eq(attached_check(file, NULL), -EINVAL);

        memset(value, 'a', sizeof(value));
        ck_assert(!attached_name_is_valid(value, 0));
        ck_assert(attached_name_is_valid(value, ATTACHED_NAME_MAX_BYTES));
        ck_assert(!attached_name_is_valid(value, ATTACHED_NAME_MAX_BYTES + 1));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_attached_check, test_too_many_attached };

        return tests_run("unit attached", tests, ELEMENTSOF(tests));
}
