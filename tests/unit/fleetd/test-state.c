/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/setup/state.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

static char root[] = "/tmp/fleet-state-XXXXXX";

/* The first entry of a list counts, and nothing is created until there is something to store. */
START_TEST(test_finds_the_directory) {
        _cleanup_(state_done) State state = { 0 };
        char list[sizeof(root) + 32], path[sizeof(root) + 32];

        (void)snprintf(list, sizeof(list), "%s/a:/nowhere", root);
        (void)snprintf(path, sizeof(path), "%s/a/store.db", root);
        ck_assert_int_eq(state_init(&state, list), 0);
        ck_assert_str_eq(state.store_path, path);
        ck_assert_int_ne(access(state.directory, F_OK), 0);
}
END_TEST

/* Without a setting, the default directory is used. */
START_TEST(test_usual_directory) {
        _cleanup_(state_done) State state = { 0 };

        ck_assert_int_eq(state_init(&state, NULL), 0);
        ck_assert_str_eq(state.store_path, "/var/lib/fleet/store.db");
}
END_TEST

/* A note is kept for the next daemon; at first there is none. */
START_TEST(test_remembers) {
        _cleanup_(state_done) State state = { 0 };
        _cleanup_(freep) char *first = NULL, *second = NULL;
        char path[sizeof(root) + 32];

        (void)snprintf(path, sizeof(path), "%s/b", root);
        ck_assert_int_eq(state_init(&state, path), 0);
        ck_assert_int_eq(state_recall(&state, &first, NULL), -ENOENT);
        ck_assert_int_eq(state_remember(&state, "builtin", NULL), 0);
        ck_assert_int_eq(state_recall(&state, &first, NULL), 0);
        ck_assert_str_eq(first, "builtin");
        ck_assert_int_eq(state_remember(&state, "http://127.0.0.1:2379", NULL), 0);
        ck_assert_int_eq(state_remember(&state, "http://127.0.0.1:2379", NULL), 0);
        ck_assert_int_eq(state_recall(&state, &second, NULL), 0);
        ck_assert_str_eq(second, "http://127.0.0.1:2379");
}
END_TEST

/* If the directory cannot be created, the error names it. */
START_TEST(test_no_directory) {
        _cleanup_(state_done) State state = { 0 };
        Diag diag = { 0 };

        ck_assert_int_eq(state_init(&state, "/nowhere/at/all"), 0);
        ck_assert_int_eq(state_remember(&state, "builtin", &diag), -ENOENT);
        ck_assert_ptr_nonnull(strstr(diag.message, "/nowhere/at/all"));
}
END_TEST

/* An empty setting is none. */
START_TEST(test_empty_setting) {
        _cleanup_(state_done) State state = { 0 };

        ck_assert_int_eq(state_init(&state, ""), 0);
        ck_assert_str_eq(state.directory, "/var/lib/fleet");
}
END_TEST

/* The directory is private, and what a crash has left of a longer note does no harm. */
START_TEST(test_after_a_crash) {
        _cleanup_(state_done) State state = { 0 };
        _cleanup_(freep) char *text = NULL;
        char path[sizeof(root) + 32], left[sizeof(root) + 32];
        struct stat status;

        (void)snprintf(path, sizeof(path), "%s/c", root);
        ck_assert_int_eq(state_init(&state, path), 0);
        ck_assert_int_eq(state_remember(&state, "a much longer note", NULL), 0);
        ck_assert_int_eq(stat(path, &status), 0);
        ck_assert_uint_eq(status.st_mode & 0777, 0700);
        (void)snprintf(path, sizeof(path), "%s/c/store", root);
        (void)snprintf(left, sizeof(left), "%s/c/store.new", root);
        ck_assert_int_eq(rename(path, left), 0);
        ck_assert_int_eq(state_remember(&state, "builtin", NULL), 0);
        ck_assert_int_eq(state_recall(&state, &text, NULL), 0);
        ck_assert_str_eq(text, "builtin");
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_finds_the_directory, test_usual_directory, test_remembers,
                test_no_directory,        test_empty_setting,   test_after_a_crash,
        };
        char command[sizeof(root) + 16];
        int r;

        if (!mkdtemp(root))
                return EXIT_FAILURE;
        r = tests_run("state", tests, ELEMENTSOF(tests));
        (void)snprintf(command, sizeof(command), "rm -r %s", root);
        return system(command) == 0 ? r : EXIT_FAILURE;
}
