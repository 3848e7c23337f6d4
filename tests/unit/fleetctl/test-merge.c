/* SPDX-License-Identifier: Apache-2.0 */

/* When a line of a merged journal may be printed. */

#include "fleetctl/remote/journals.h"
#include "lib/base/macro.h"
#include "tests/unit/fault.h"

static void expect(MergeQueue queues[3], uint64_t now_us, const char *text) {
        _cleanup_(freep) MergeLine *line = merge_take(queues, 3, now_us);

        ck_assert_pstr_eq(line ? line->text : NULL, text);
}

START_TEST(test_a_line_waits_for_silent_machines_until_it_is_due) {
        MergeQueue queues[3] = { { .is_open = true }, { .is_open = true } };

        merge_queue_add(&queues[0], "later", 2, 100);
        expect(queues, 50, NULL);
        merge_queue_add(&queues[1], "earlier", 1, 150);
        expect(queues, 50, "earlier");
        expect(queues, 99, NULL);
        expect(queues, 100, "later");
        ck_assert_uint_eq(queues[0].n_bytes, 0);
}
END_TEST

START_TEST(test_a_slow_clock_holds_no_line_back) {
        MergeQueue queues[3] = { [2].is_open = true };

        merge_queue_add(&queues[0], "due", 1000, 100);
        merge_queue_add(&queues[1], "behind", 1, 199);
        expect(queues, 100, "behind");
        expect(queues, 100, "due");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_a_line_waits_for_silent_machines_until_it_is_due,
                                       test_a_slow_clock_holds_no_line_back };

        return tests_run("fleetctl merge", tests, ELEMENTSOF(tests));
}
