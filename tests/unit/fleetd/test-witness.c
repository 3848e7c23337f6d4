/* SPDX-License-Identifier: Apache-2.0 */

#include "machine/state/witness.h"

#include <sys/wait.h>

#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "lib/base/text.h"
#include "tests/unit/fault.h"

/* The released format, which is all that older versions read and write. */
#define FIRST "own c 3 7 0 20 0 -\n"

static Witness at(int64_t revision) {
        return (Witness){ "own", 0xc, .epoch = 3, .file = 7, .revision = revision, .key = "-" };
}

static int64_t noted(void) {
        Witness witness;

        ck_assert_int_eq(witness_read(&witness), 0);
        return witness.revision;
}

/* Returns the text of the file afterwards, which the caller frees. */
static char *advance(int64_t revision) {
        const Witness witness = at(revision);
        char *text;

        ck_assert_int_eq(witness_advance(&witness), 0);
        ck_assert_int_eq(noted(), revision);
        ck_assert_int_eq(state_read(STATE_WITNESS, &text, NULL), 0);
        ck_assert_mem_eq(text, FIRST, strlen(FIRST));
        return text;
}

START_TEST(test_a_torn_witness_is_never_ahead) {
        _cleanup_(freep) char *before = NULL, *after = NULL;

        ck_assert_int_eq(state_write(STATE_WITNESS, FIRST, NULL), 0);
        before = advance(199);
        after = advance(200);
        for (size_t i = strlen(FIRST); i < strlen(after); i++) {
                _cleanup_(freep) char *cut = strndup(after, i);
                _cleanup_(freep) char *mixed = text_format("%s%s", cut, before + i);

                ck_assert_int_eq(state_write(STATE_WITNESS, cut, NULL), 0);
                ck_assert_int_eq(noted(), 20);
                ck_assert_int_eq(state_write(STATE_WITNESS, mixed, NULL), 0);
                ck_assert(noted() == 20 || streq(mixed, before) || streq(mixed, after));
                free(advance(201));
        }
}
END_TEST

START_TEST(test_only_the_witness_of_the_same_store_advances) {
        Witness witness = at(30);

        ck_assert_int_eq(state_remove(STATE_WITNESS, NULL), 0);
        ck_assert_int_eq(witness_advance(&witness), -ENOENT);
        ck_assert_int_eq(state_write(STATE_WITNESS, "nonsense\n", NULL), 0);
        ck_assert_int_eq(witness_advance(&witness), -ESTALE);

        ck_assert_int_eq(state_write(STATE_WITNESS, FIRST, NULL), 0);
        witness.file++;
        ck_assert_int_eq(witness_advance(&witness), -ESTALE);
        ck_assert_int_eq(noted(), 20);

        witness = at(30);
        witness.epoch++;
        ck_assert_int_eq(witness_advance(&witness), -ESTALE);
        ck_assert_int_eq(noted(), 30);

        witness = at(20);
        ck_assert_int_eq(witness_write(&witness, NULL), 0);
        ck_assert(file_has_text(state_path(STATE_WITNESS).text, FIRST));
}
END_TEST

static int64_t latest(const char *lock_path) {
        Witness witness;

        ck_assert_int_eq(witness_read_latest(lock_path, &witness), 0);
        return witness.revision;
}

START_TEST(test_the_copy_counts_while_its_daemon_runs) {
        char path[] = "/tmp/fleet-witness-lock-XXXXXX";
        _cleanup_(fd_closep) const int fd = mkstemp(path);
        _cleanup_(freep) char *directory = strdup(getenv("STATE_DIRECTORY") ?: "");
        Witness witness = at(1000);
        pid_t child;

        ck_assert_int_eq(state_write(STATE_WITNESS, FIRST, NULL), 0);
        ck_assert_int_eq(latest(path), 20);
        witness_publish(fd, &witness);
        ck_assert_int_eq(latest(path), 1000);
        witness = at(30); /* a shorter text */
        witness_publish(fd, &witness);
        ck_assert_int_eq(latest(path), 30);

        ck_assert_int_eq(setenv("STATE_DIRECTORY", "/nonexistent", 1), 0);
        ck_assert_int_eq(witness_read_latest(path, &(Witness){ 0 }), -ENOENT);
        ck_assert_int_eq(setenv("STATE_DIRECTORY", directory, 1), 0);

        ck_assert_int_eq(witness_remove(path, NULL), 0);
        ck_assert_int_eq(witness_read_latest(path, &(Witness){ 0 }), -ENOENT);

        ck_assert_int_eq(state_write(STATE_WITNESS, FIRST, NULL), 0);
        child = fork();
        if (child == 0) {
                witness_publish(fd, &witness);
                _exit(0);
        }
        ck_assert_int_eq(waitpid(child, NULL, 0), child);
        ck_assert_int_eq(latest(path), 20);
        (void)unlink(path);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_torn_witness_is_never_ahead,
                                       test_only_the_witness_of_the_same_store_advances,
                                       test_the_copy_counts_while_its_daemon_runs };
        char folder[] = "/tmp/fleet-witness-XXXXXX";
        int r;

        if (!mkdtemp(folder) || setenv("STATE_DIRECTORY", folder, 1) < 0)
                return EXIT_FAILURE;
        r = tests_run("witness", tests, ELEMENTSOF(tests));
        (void)file_remove_tree(folder);
        return r;
}
