/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/file.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

static char root[] = "/tmp/fleet-file-XXXXXX";

static void expect_text(const char *path, const char *expected) {
        _cleanup_(freep) char *text = NULL;
        size_t n_bytes;

        ck_assert_int_eq(file_read(path, 100, &text, &n_bytes), 0);
        ck_assert_str_eq(text, expected);
        ck_assert_uint_eq(n_bytes, strlen(expected));
}

START_TEST(test_replaces_the_content) {
        char path[64], fresh[64];
        struct stat st;

        (void)snprintf(path, sizeof(path), "%s/a", root);
        (void)snprintf(fresh, sizeof(fresh), "%s/a.new", root);
        ck_assert_int_eq(file_write(path, "long text\n", 10, 0600), 0);
        expect_text(path, "long text\n");
        ck_assert_int_eq(stat(path, &st), 0);
        ck_assert_uint_eq(st.st_mode & 0777, 0600);
        ck_assert_int_eq(file_write(path, "short", 5, 0600), 0);
        expect_text(path, "short");
        ck_assert_int_lt(access(fresh, F_OK), 0);
        ck_assert_int_eq(unlink(path), 0);
}
END_TEST

/* A failure leaves nothing behind. */
START_TEST(test_cannot_write) {
        char path[64], fresh[64], long_path[PATH_MAX];

        (void)snprintf(path, sizeof(path), "%s/folder", root);
        (void)snprintf(fresh, sizeof(fresh), "%s/folder.new", root);
        ck_assert_int_eq(mkdir(path, 0700), 0);
        ck_assert_int_eq(file_write(path, "text", 4, 0600), -EISDIR);
        ck_assert_int_lt(access(fresh, F_OK), 0);
        ck_assert_int_eq(rmdir(path), 0);

        ck_assert_int_eq(file_write("/nonexistent/a", "text", 4, 0600), -ENOENT);
        memset(long_path, 'a', sizeof(long_path));
        long_path[sizeof(long_path) - 1] = '\0';
        ck_assert_int_eq(file_write(long_path, "text", 4, 0600), -ENAMETOOLONG);
}
END_TEST

START_TEST(test_file_limit) {
        char path[64], *text;

        (void)snprintf(path, sizeof(path), "%s/a", root);
        ck_assert_int_eq(file_write(path, "12345", 5, 0600), 0);
        ck_assert_int_eq(file_read(path, 4, &text, NULL), -EFBIG);
        ck_assert_int_eq(unlink(path), 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_replaces_the_content, test_cannot_write,
                                       test_file_limit };
        int r;

        if (!mkdtemp(root))
                return 1;
        r = tests_run("base file", tests, ELEMENTSOF(tests));
        return rmdir(root) < 0 ? 1 : r;
}
