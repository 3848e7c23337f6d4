/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/base/system/state.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "tests/unit/fault.h"

static char root[] = "/tmp/fleet-state-XXXXXX";

static void use_directory(const char *name) {
        _cleanup_(freep) char *list = text_format("%s/%s:/nowhere", root, name);

        ck_assert_int_eq(setenv("STATE_DIRECTORY", list, true), 0);
}

static StatePath beside(const char *path, const char *suffix) {
        StatePath result;

        (void)snprintf(result.text, sizeof(result.text), "%.4000s%s", path, suffix);
        return result;
}

static mode_t mode_of(StateFile file) {
        struct stat st;

        ck_assert_int_eq(stat(state_path(file).text, &st), 0);
        return st.st_mode & 0777;
}

/* The first entry of a list counts, and an empty setting is none. */
START_TEST(test_finds_the_directory) {
        use_directory("a");
        ck_assert(state_is_path(STATE_STORE, beside(root, "/a/store.db").text));
        ck_assert_int_eq(setenv("STATE_DIRECTORY", "", true), 0);
        ck_assert(state_is_path(STATE_STORE, "/var/lib/fleet/store.db"));
}
END_TEST

/* Every file has a name of its own. */
START_TEST(test_state_names) {
        for (StateFile a = 0; a < _STATE_FILE_MAX; a++)
                for (StateFile b = 0; b < a; b++)
                        ck_assert(*state_name(a) && !streq(state_name(a), state_name(b)));
}
END_TEST

/* A write makes the folders, private, and gives the file its mode; lines come back as they were. */
START_TEST(test_state_writes) {
        _cleanup_(strlist_done) StrList lines = { 0 };

        use_directory("b");
        ck_assert_int_eq(state_read_lines(STATE_AUTHORITIES, &lines, NULL), 0);
        ck_assert_int_eq(state_write(STATE_AUTHORITIES, "a:1\r\n\n b:2", NULL), 0);
        ck_assert_int_eq(state_write(STATE_MACHINE_KEY, "k", NULL), 0);
        ck_assert_uint_eq(mode_of(STATE_PKI), 0700);
        ck_assert_uint_eq(mode_of(STATE_AUTHORITIES), 0644);
        ck_assert_uint_eq(mode_of(STATE_MACHINE_KEY), 0600);
        ck_assert_int_eq(state_read_lines(STATE_AUTHORITIES, &lines, NULL), 0);
        ck_assert_int_eq(state_write_lines(STATE_PEERS, &lines, NULL), 0);
        ck_assert(file_has_text(state_path(STATE_PEERS).text, "a:1\nb:2\n"));
        ck_assert_int_eq(state_remove(STATE_PKI, NULL), 0);
        ck_assert(!state_has(STATE_PKI));
}
END_TEST

/* If the directory cannot be created, the error names the file. */
START_TEST(test_no_directory) {
        Diag diag = { 0 };

        ck_assert_int_eq(setenv("STATE_DIRECTORY", "/dev/null/x", true), 0);
        ck_assert_int_eq(state_write(STATE_PEERS, "", &diag), -ENOTDIR);
        ck_assert_ptr_nonnull(strstr(diag.message, "/dev/null/x/peers"));
}
END_TEST

/* What a killed writer has left is removed; what a running one is writing stays. */
START_TEST(test_after_a_crash) {
        StatePath dead, alive;

        use_directory("c");
        dead = beside(state_path(STATE_PEERS).text, ".partial-99999999");
        alive = beside(state_path(STATE_PEERS).text, ".partial-1");
        ck_assert_int_eq(durable_write(dead.text, "x", 1, 0600), 0);
        ck_assert_int_eq(durable_write(alive.text, "x", 1, 0600), 0);
        ck_assert_int_eq(state_write(STATE_PEERS, "y", NULL), 0);
        ck_assert_int_ne(access(dead.text, F_OK), 0);
        ck_assert_int_eq(durable_rename(alive.text, state_path(STATE_PEERS).text, false), -EEXIST);
        ck_assert(file_has_text(state_path(STATE_PEERS).text, "y"));
}
END_TEST

/* A store takes its log along, and never replaces one that was set aside in the same second. */
START_TEST(test_sets_aside) {
        StatePath log, first, second;

        use_directory("d");
        log = beside(state_path(STATE_STORE).text, "-wal");
        ck_assert_int_eq(state_write(STATE_STORE, "1", NULL), 0);
        ck_assert_int_eq(durable_write(log.text, "w", 1, 0600), 0);
        ck_assert_int_eq(state_set_aside(STATE_STORE, &first, NULL), 0);
        ck_assert_int_eq(state_write(STATE_STORE, "2", NULL), 0);
        ck_assert_int_eq(state_set_aside(STATE_STORE, &second, NULL), 0);
        ck_assert(file_has_text(first.text, "1") && file_has_text(second.text, "2"));
        ck_assert(file_has_text(beside(first.text, "-wal").text, "w"));

        ck_assert_int_eq(durable_write(log.text, "w", 1, 0600), 0);
        ck_assert_int_eq(state_set_aside(STATE_STORE, &first, NULL), 0);
        ck_assert(!*first.text && access(log.text, F_OK) < 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_finds_the_directory, test_state_names,   test_state_writes,
                test_no_directory,        test_after_a_crash, test_sets_aside,
        };
        char command[sizeof(root) + 16];
        int r;

        if (!mkdtemp(root))
                return EXIT_FAILURE;
        r = tests_run("state", tests, ELEMENTSOF(tests));
        (void)snprintf(command, sizeof(command), "rm -r %s", root);
        /* NOLINTNEXTLINE(bugprone-command-processor) */
        return system(command) == 0 ? r : EXIT_FAILURE;
}
