/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/update.h"

#include <errno.h>

#include "lib/base/collections/strlist.h"
#include "lib/base/macro.h"
#include "lib/unit/change.h"
#include "lib/unit/options/requirements.h"
#include "tests/unit/fault.h"

#define FLEET "[X-Fleet]\n"

enum { MINUTE_MS = 60 * 1000, DEFAULT_MS = 10 * MINUTE_MS };

static const struct {
        const char *text;
        UpdateOptions options;
        const char *message; /* how the refusal begins; NULL = there is none */
} rows[] = {
        { "[Service]\nExecStart=/bin/a\n", { 2000, false, 0, DEFAULT_MS } },
        { "[Service]\nHealthyFor=9\n", { 2000, false, 0, DEFAULT_MS } },
        { FLEET "HealthyFor=1min 30s\nUpdateTimeout=5\nUpdateParallel=3\n",
          { 90000, true, 3, 5000 } },
        { FLEET "HealthyFor=0\n", { 0, true, 0, DEFAULT_MS } },
        { FLEET "HealthyFor=1d\n", { UPDATE_HEALTHY_MAX_MS, true, 0, DEFAULT_MS } },
        { FLEET "HealthyFor=x\nHealthyFor=500ms\n", { 500, true, 0, DEFAULT_MS } },
        { FLEET "HealthyFor=9\nUpdateParallel=4\nHealthyFor=\nUpdateParallel=\n",
          { 2000, false, 0, DEFAULT_MS } },
        { FLEET "UpdateOrder=start-first\n", { 2000, false, 0, DEFAULT_MS, true } },
        { FLEET "UpdateOrder=start-first\nUpdateOrder=\n", { 2000, false, 0, DEFAULT_MS } },
        { FLEET "UpdateOrder=first\n", { 2000, false, 0, DEFAULT_MS }, "UpdateOrder= must" },
        { FLEET "UpdateTimeout=infinity\n", { 2000, false, 0, 0 } },
        { FLEET "UpdateTimeout=0\n", { 2000, false, 0, 0 } },
        { FLEET "UpdateTimeout=1us\n", { 2000, false, 0, 1 } },
        { FLEET "UpdateParallel=1000000\n", { 2000, false, 1000000, DEFAULT_MS } },
        { FLEET "Global=true\n", { 2000, false, 1, DEFAULT_MS } },
        { FLEET "Exclusive=true\n", { 2000, false, 1, DEFAULT_MS } },
        { "[Service]\nStateDirectory=db\n", { 2000, false, 1, DEFAULT_MS } },
        { FLEET "Data=local\nUpdateParallel=2\n", { 2000, false, 2, DEFAULT_MS } },

        /* The default timeout: the stop, the start, a minute, and a pull. */
        { "[Service]\nTimeoutStartSec=20min\nTimeoutStopSec=1min\n",
          { 2000, false, 0, 22L * MINUTE_MS } },
        { "[Service]\nTimeoutStartSec=1\nTimeoutSec=20min\n", { 2000, false, 0, 41L * MINUTE_MS } },
        { "[Service]\nTimeoutStartSec=infinity\n", { 2000, false, 0, DEFAULT_MS } },
        { "[Container]\nImage=a\n", { 2000, false, 0, 34L * MINUTE_MS } },
        { "[Image]\nImage=a\n", { 2000, false, 0, 34L * MINUTE_MS } },
        { "[Container]\nImage=a\n" FLEET "UpdateTimeout=1min\n", { 2000, false, 0, MINUTE_MS } },

        /* An invalid value gives way to the default, and the first one is named. */
        { FLEET "HealthyFor=1d 1s\nUpdateParallel=2\n",
          { 2000, false, 2, DEFAULT_MS },
          "HealthyFor= must" },
        { FLEET "HealthyFor=infinity\n", { 2000, false, 0, DEFAULT_MS }, "HealthyFor= must" },
        { FLEET "HealthyFor=x\nUpdateTimeout=x\nUpdateParallel=x\n",
          { 2000, false, 0, DEFAULT_MS },
          "HealthyFor= must" },
        { FLEET "UpdateTimeout=-1\nUpdateParallel=x\n",
          { 2000, false, 0, DEFAULT_MS },
          "UpdateTimeout= must" },
        { FLEET "HealthyFor=0\nPort=80\n", { 1, false, 0, DEFAULT_MS } },
        { FLEET "HealthyFor=0\nPort=80\nPortCheck=no\n", { 0, true, 0, DEFAULT_MS } },
        { FLEET "UpdateParallel=0\n", { 2000, false, 0, DEFAULT_MS }, "UpdateParallel= must" },
        { FLEET "UpdateParallel=50%\n", { 2000, false, 0, DEFAULT_MS }, "UpdateParallel= must" },
        { FLEET "UpdateParallel=1000001\n",
          { 2000, false, 0, DEFAULT_MS },
          "UpdateParallel= must" },
};

static UnitFile *parse(const char *text) {
        UnitFile *file;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_update_rows) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);
                const UpdateOptions *expected = &rows[i].options;
                UpdateOptions options;
                Diag diag = { 0 };

                ck_assert_msg(update_options_read(file, &options, &diag) ==
                                      (rows[i].message ? -EINVAL : 0),
                              "%s", rows[i].text);
                ck_assert_msg(begins_with(diag.message, rows[i].message ?: ""), "%s", diag.message);
                ck_assert_msg(options.healthy_ms == expected->healthy_ms &&
                                      options.has_healthy == expected->has_healthy &&
                                      options.n_parallel == expected->n_parallel &&
                                      options.starts_first == expected->starts_first &&
                                      options.timeout_ms == expected->timeout_ms,
                              "%s", rows[i].text);
        }
}
END_TEST

START_TEST(test_options_restart_and_move_nothing) {
        _cleanup_(unit_file_freep) UnitFile *plain = parse("[Service]\nExecStart=/bin/a\n" FLEET
                                                           "MachineOf=b.service\n");
        _cleanup_(unit_file_freep) UnitFile *paced = parse(
                "[Service]\nExecStart=/bin/a\n" FLEET
                "HealthyFor=9\nMachineOf=b.service\nUpdateTimeout=9\nUpdateParallel=9\n");
        _cleanup_(strlist_done) StrList unknown = { 0 };

        ck_assert_int_eq(unit_file_change(plain, paced), UNIT_CHANGE_NOTHING);
        ck_assert_int_eq(unit_file_change(paced, plain), UNIT_CHANGE_NOTHING);
        ck_assert(!unit_file_may_move(plain, paced));
        ck_assert(!unit_file_may_move(paced, plain));
        ck_assert_int_eq(requirements_unknown_keys(paced, &unknown), 0);
        ck_assert_uint_eq(unknown.n_items, 0);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_update_rows, test_options_restart_and_move_nothing };

        return tests_run("update", tests, ELEMENTSOF(tests));
}
