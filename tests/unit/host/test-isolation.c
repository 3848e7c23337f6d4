/* SPDX-License-Identifier: Apache-2.0 */

/* The drop-in that keeps units running when a target is isolated. */

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/host/files/drop-in.h"
#include "tests/unit/fault.h"

static char folder[32], links[64], drop_ins[96], theirs[128];

static void open_folder(void) {
        (void)snprintf(folder, sizeof(folder), "/tmp/fleet-isolation-XXXXXX");
        ck_assert_ptr_nonnull(mkdtemp(folder));
        (void)snprintf(links, sizeof(links), "%s/system", folder);
        (void)snprintf(drop_ins, sizeof(drop_ins), "%s/a.service.d", links);
        (void)snprintf(theirs, sizeof(theirs), "%s/mine.conf", drop_ins);
}

static void close_folder(void) {
        ck_assert_int_eq(rmdir(links), 0);
        ck_assert_int_eq(rmdir(folder), 0);
}

static int set(const char *name, const char *text) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        if (text)
                ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return isolation_set(links, name, file);
}

/* Every unit gets the drop-in, except a template and a unit whose file sets IgnoreOnIsolate=
 * itself. */
START_TEST(test_who_has_it) {
        static const char plain[] = "[Service]\nExecStart=/bin/a\n";

        open_folder();
        ck_assert_int_eq(set("a.service", NULL), 0);
        ck_assert_int_eq(set("a.service", plain), 1);
        ck_assert(isolation_is_set(links, "a.service"));
        ck_assert_int_eq(set("a.service", plain), 0);
        ck_assert_int_eq(set("a.service", "[Unit]\nIgnoreOnIsolate=no\n"), 1);
        ck_assert(!isolation_is_set(links, "a.service"));
        ck_assert_int_eq(access(drop_ins, F_OK), -1);
        ck_assert_int_eq(set("a.service", "[Unit]\nIgnoreOnIsolate=yes\n"), 0);
        ck_assert_int_eq(set("a@.service", plain), 0);
        ck_assert_int_eq(set("a@b.service", plain), 1);
        ck_assert_int_eq(set("a@b.service", NULL), 1);
        ck_assert_int_eq(isolation_set(NULL, "a.service", NULL), 0);
        close_folder();
}
END_TEST

/* Drop-ins of others are kept. */
START_TEST(test_drop_ins_of_others) {
        int fd;

        open_folder();
        ck_assert_int_eq(set("a.service", "[Service]\n"), 1);
        fd = open(theirs, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
        ck_assert_int_ge(fd, 0);
        ck_assert_int_eq(close(fd), 0);
        ck_assert_int_eq(set("a.service", NULL), 1);
        ck_assert_int_eq(unlink(theirs), 0);
        ck_assert_int_eq(rmdir(drop_ins), 0);
        close_folder();
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_who_has_it, test_drop_ins_of_others };

        return tests_run("isolation", tests, ELEMENTSOF(tests));
}
