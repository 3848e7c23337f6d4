/* SPDX-License-Identifier: Apache-2.0 */

/* Units share equal drop-ins, and are still independent of each other. */

#include "lib/host/files/drop-in.h"

#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "tests/unit/fault.h"

static char links[] = "/tmp/fleet-drop-in-XXXXXX";

/* Returns the file's inode. */
static ino_t expect(const char *name, const char *text) {
        char path[PATH_MAX];
        struct stat st;

        ck_assert_int_eq(drop_in_locate(links, name, "x.conf", path), 0);
        ck_assert_msg(file_has_text(path, text), "%s lacks %s", path, text);
        ck_assert_int_eq(lstat(path, &st), 0);
        return st.st_ino;
}

static ino_t set(const char *name, const char *text) {
        ck_assert_int_eq(drop_in_set(links, name, "x.conf", text), 0);
        return text ? expect(name, text) : 0;
}

START_TEST(test_sharing) {
        ino_t one, two;

        ck_assert_ptr_nonnull(mkdtemp(links));
        one = set("a.service", "one");
        ck_assert(set("b.service", "one") == one);
        ck_assert(set("a.service", "one") == one);
        (void)set("a.service", NULL);
        ck_assert(set("c.service", "one") == one);

        two = set("c.service", "two");
        ck_assert(expect("b.service", "one") == one);
        ck_assert(set("a.service", "two") == two);
        /* With an older file in its place, systemd would not notice the change. */
        ck_assert(set("b.service", "two") != two);

        (void)set("a.service", NULL);
        (void)set("b.service", NULL);
        (void)set("c.service", NULL);
        ck_assert_int_eq(rmdir(links), 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_sharing };

        return tests_run("drop-in", tests, ELEMENTSOF(tests));
}
