/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/folder/source.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"
#include "tests/unit/fleetctl/scratch-tree.h"

/* Reads a unit file that is faulty or missing. */
static void check_fault(const char *path, int result, const char *message) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        Diag diag = { 0 };

        ck_assert_int_eq(source_read_unit(path, NULL, &file, &diag), result);
        ck_assert_str_eq(diag.message, message);
        ck_assert_ptr_null(file);
}

/* A missing file or a directory counts as no file. A parse error names the line, and a file without
 * options is refused. */
START_TEST(test_unit) {
        static const ScratchEntry entries[] = {
                { "folder.service", NULL },
                { "broken.service", "[Unit]\nA=b\n[Service\n" },
                { "empty.service", "# nothing\n[Unit]\n" },
                { "null.service", "-> /dev/null" },
                { "good.service", "[X-Fleet]\nExclusive=y\n" },
                { NULL },
        };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        scratch_enter(entries);
        check_fault("a.service", SOURCE_E_NO_FILE, "");
        check_fault("x/a.service", SOURCE_E_NO_FILE, "");
        check_fault("folder.service", SOURCE_E_NO_FILE, "");
        check_fault("broken.service", -EBADMSG, "line 3: unable to find end of section");
        check_fault("empty.service", -EBADMSG, "the file sets no options");
        check_fault("null.service", -EBADMSG, "the file sets no options");

        /* Older daemons know "true", not "y". */
        ck_assert_int_eq(source_read_unit("good.service", NULL, &file, NULL), 0);
        ck_assert_uint_eq(file->n_options, 1);
        ck_assert_str_eq(file->options[0].value, "true");
        scratch_leave();
}
END_TEST

static void check_content(const UnitFile *file, const char *content) {
        _cleanup_(buf_done) Buf text = buf_make(10000);

        ck_assert_int_eq(unit_file_print(file, &text), 0);
        ck_assert_str_eq(text.data, content);
}

/* An empty drop-in, or one that is a link to /dev/null, turns off one of its name with a less
 * specific owner. */
START_TEST(test_beside) {
        static const ScratchEntry entries[] = {
                { "d/web@.service", "[Service]\nExecStart=a\n[X-Fleet]\nInstances=3\n" },
                { "d/service.d/a.conf", "[Service]\nA=1\n" },
                { "d/service.d/b.conf", "[Service]\nB=1\n" },
                { "d/service.d/c.conf", "[Service]\nC=1\n" },
                { "d/service.d/README", "x" },
                { "d/web@.service.d/a.conf", "-> /dev/null" },
                { "d/web@1.service.d/b.conf", "# nothing\n" },
                { "web@1.service.d/x.conf", "[Service]\nX=1\n" },
                { NULL },
        };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        scratch_enter(entries);
        ck_assert_int_eq(beside_read_unit("d/web@.service", "web@1.service", &file, NULL), 0);
        scratch_leave();
        check_content(file, "[Service]\nExecStart=a\nC=1\n");
}
END_TEST

/* A faulty drop-in is named. */
START_TEST(test_source_faulty_drop_in) {
        static const ScratchEntry entries[] = {
                { "d/a.service", "[Service]\nExecStart=a\n" },
                { "d/a.service.d/x.conf", "[Service]\n[X\n" },
                { NULL },
        };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        Diag diag = { 0 };

        scratch_enter(entries);
        ck_assert_int_eq(beside_read_unit("d/a.service", "a.service", &file, &diag), -EBADMSG);
        scratch_leave();
        ck_assert_str_eq(diag.message,
                         "d/a.service.d/x.conf: line 2: unable to find end of section");
}
END_TEST

/* What comes from elsewhere gets only the drop-ins of its own name, and only once. */
START_TEST(test_add_own) {
        static const ScratchEntry entries[] = {
                { "a@.service.d/x.conf", "[Service]\nX=1\n" },
                { "a@1.service.d/y.conf", "[Service]\nY=1\n" },
                { NULL },
        };
        _cleanup_(unit_file_freep) UnitFile *file = NULL, *with = NULL, *again = NULL;

        ck_assert_int_eq(unit_file_new(&file), 0);
        ck_assert_int_eq(unit_file_add(file, "Service", "ExecStart", "a"), 0);

        scratch_enter(entries);
        ck_assert_int_eq(beside_add_own("a@1.service", "a@1.service", file, &with, NULL), 0);
        check_content(with, "[Service]\nExecStart=a\nY=1\n");
        ck_assert_int_eq(beside_add_own("a@1.service", "a@1.service", with, &again, NULL), 0);
        ck_assert_ptr_null(again);
        ck_assert_int_eq(beside_add_own("a@2.service", "a@2.service", file, &again, NULL), 0);
        ck_assert_ptr_null(again);
        scratch_leave();
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_unit, test_beside, test_source_faulty_drop_in,
                                       test_add_own };

        return tests_run("source", tests, ELEMENTSOF(tests));
}
