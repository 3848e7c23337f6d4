/* SPDX-License-Identifier: Apache-2.0 */

/* Two units never have one folder by accident. */

#include "tests/unit/agent/fixture.h"
#include "tests/unit/fault.h"

static const char text[] = "[Service]\nStateDirectory=db\n[X-Fake]\nStopDelayMs=5000\n";

START_TEST(test_a_renamed_unit_waits_for_the_stop_of_the_old_one) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, "old.service", text, JOB_STATE_LAUNCHED, 1, "\"data\":7,");
        sim_remove_row(&sim, 0, "old.service");
        put_row(&sim, "other.service", "[Service]\nStateDirectory=other\n", JOB_STATE_LAUNCHED, 1,
                "\"data\":8,");
        set_row_with(&sim, "new.service", text, JOB_STATE_LAUNCHED, 1, "\"data\":7,");
        ck_assert(is_active(&sim, "other.service"));
        ck_assert_uint_eq(n_starts(&sim, "new.service"), 0);
        expect_state(&sim, "new.service", "waits for another unit that has its data");
        rig_run_ms(&sim.rig, 7000);
        ck_assert(is_active(&sim, "new.service"));
        expect_no_state(&sim, "new.service", "waits");
        sim_done(&sim);
}
END_TEST

START_TEST(test_units_share_a_folder_on_purpose) {
        Sim sim;

        set_up(&sim);
        set_row_with(&sim, "a.service", text, JOB_STATE_LAUNCHED, 1, "\"data\":7,");
        set_row_with(&sim, "b.service", text, JOB_STATE_LAUNCHED, 1, "\"data\":8,");
        ck_assert(is_active(&sim, "a.service") && is_active(&sim, "b.service"));
        sim_done(&sim);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_renamed_unit_waits_for_the_stop_of_the_old_one,
                                       test_units_share_a_folder_on_purpose };

        return tests_run("agent data", tests, ELEMENTSOF(tests));
}
