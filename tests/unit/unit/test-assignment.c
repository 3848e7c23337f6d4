/* SPDX-License-Identifier: Apache-2.0 */

/* Which assignments are in force, by assignments.txt, whose path is in $ASSIGNMENTS. */

#include <stdio.h>

#include "lib/unit/activation.h"
#include "lib/unit/options/update.h"
#include "lib/unit/sandbox.h"
#include "lib/unit/unit-file.h"
#include "tests/unit/fault.h"

enum { ASSIGNMENTS_MAX = 8 };

static void check_row(const char *row) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        char section[16], name[32], value[32];
        bool is_marked[ASSIGNMENTS_MAX] = { false };

        ck_assert_int_eq(unit_file_new(&file), 0);
        ck_assert_int_eq(sscanf(row, "%15s", section), 1);
        for (const char *at = row; (at = strstr(at, " | "));) {
                const char *end;

                at += strlen(" | ");
                ck_assert_uint_lt(file->n_options, ASSIGNMENTS_MAX);
                is_marked[file->n_options] = *at == '+';
                ck_assert_int_eq(sscanf(at + (*at == '+'), "%31[^=]", name), 1);
                at = strchr(at, '=') + 1;
                end = strstr(at, " | ") ?: strchr(at, '\n');
                (void)snprintf(value, sizeof(value), "%.*s", (int)(end - at), at);
                ck_assert_int_eq(unit_file_add(file, section, name, value), 0);
        }

        for (size_t i = 0; i < file->n_options; i++)
                ck_assert_msg(unit_option_is_in_force(file, &file->options[i]) == is_marked[i],
                              "assignment %zu of %s", i + 1, row);
}

START_TEST(test_assignments_in_force) {
        FILE *table = fopen(getenv("ASSIGNMENTS") ?: "", "re");
        size_t n_rows = 0;

        ck_assert_ptr_nonnull(table);
        for (char row[256]; fgets(row, sizeof(row), table);)
                if (!strchr("#\n", *row)) {
                        check_row(row);
                        n_rows++;
                }
        (void)fclose(table);
        ck_assert_uint_gt(n_rows, 0);
}
END_TEST

START_TEST(test_a_value_on_a_continuation_line) {
        static const char text[] = "[Service]\nType=\\\n \\\n\toneshot\n";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_pstr_eq(unit_file_get_last(file, "Service", "Type"), "oneshot");
}
END_TEST

START_TEST(test_a_keyword_before_a_last_backslash) {
        static const char text[] = "[Service]\nType=oneshot \\\n\nType=simple \\\n more\\\n\n"
                                   "Restart=\\\n on-failure\\\n \\\n\nRemainAfterExit=Yes \\";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_pstr_eq(unit_file_get_last(file, "Service", "Type"), "oneshot");
        ck_assert_pstr_eq(unit_file_get_last(file, "Service", "Restart"), "on-failure");
        ck_assert(unit_remains_after_exit(file));
}
END_TEST

START_TEST(test_a_name_or_time_before_a_last_backslash) {
        static const char text[] = "[Service]\nUser=root \\\n\nTimeoutStartSec=1h\\\n 1s \\\n\n"
                                   "[Timer]\nUnit=work.service \\";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(freep) char *service = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_int_eq(unit_activates(file, "daily.timer", &service), 0);
        ck_assert_pstr_eq(service, "work.service");
        ck_assert(sandbox_runs_as_root(file));
        ck_assert_uint_eq(unit_start_timeout_ms(file), 3601000);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_assignments_in_force,
                                       test_a_keyword_before_a_last_backslash,
                                       test_a_name_or_time_before_a_last_backslash,
                                       test_a_value_on_a_continuation_line };

        return tests_run("assignment", tests, ELEMENTSOF(tests));
}
