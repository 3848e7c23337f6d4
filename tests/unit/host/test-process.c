/* SPDX-License-Identifier: Apache-2.0 */

/* Only a living child of PID 1 that has left systemd's code counts as a program that runs. */

#include "lib/host/systemd/steps.h"

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

START_TEST(test_progress_of_a_process) {
        static const struct {
                const char *stat;
                ProcessProgress progress;
        } rows[] = {
                { "7 (sleep) S 1 7 7 0 -1 4194560 9", PROCESS_EXECUTED },
                { "7 (a) Z 2 (b) R 1 7 7 0 -1 4194560 9", PROCESS_EXECUTED },
                { "7 (7z) D 1 7 7 0 -1 4194560 9", PROCESS_EXECUTED },
                { "7 (systemd) R 1 1 1 0 -1 4194624 9", PROCESS_PREPARING },
                { "7 ((sleep)) R 1 7 7 0 -1 4194624 9", PROCESS_PREPARING },
                { "7 ((sleep)) R 1 7 7 0 -1 4194560 9", PROCESS_PREPARING },
                { "7 (systemd-executo) R 1 7 7 0 -1 4194560 9", PROCESS_UNKNOWN },
                { "7 (9) R 1 7 7 0 -1 4194560 9", PROCESS_UNKNOWN },
                { "7 (nginx) S 1 7 7 0 -1 4194624 9", PROCESS_UNKNOWN },
                { "7 (sleep) Z 1 7 7 0 -1 4194560 9", PROCESS_UNKNOWN },
                { "7 (sleep) R 1 7 7 0 -1 4194564 9", PROCESS_UNKNOWN },
                { "7 (sleep) S 12 7 7 0 -1 4194560 9", PROCESS_UNKNOWN },
                { "7 (sleep) S 1 7 7 0 -1 41", PROCESS_UNKNOWN },
                { "7 (sleep) ", PROCESS_UNKNOWN },
                { ") S 1 7 7 0 -1 0 (", PROCESS_UNKNOWN },
                { "", PROCESS_UNKNOWN },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                ck_assert_msg(process_progress(rows[i].stat) == rows[i].progress, "%s",
                              rows[i].stat);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_progress_of_a_process };

        return tests_run("process", tests, ELEMENTSOF(tests));
}
