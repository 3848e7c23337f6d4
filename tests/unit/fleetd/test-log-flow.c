/* SPDX-License-Identifier: Apache-2.0 */

/* How long the daemon waits for its log, and what it loses, on a virtual clock. */

#include "fleetd/log/flow.h"

#include <stdio.h>

#include "tests/sim/virtual-env.h"
#include "tests/unit/fault.h"

static const LogSubject nothing;

typedef struct Target {
        VirtualEnv env;
        LogFlow flow;
        uint64_t line_us; /* how long it takes for a line */
        unsigned n_taken;
        char last[128]; /* line */
} Target;

static bool take(int, const LogSubject *, const char *text, uint64_t until_us, void *userdata) {
        Target *target = userdata;
        const uint64_t taken_us = target->env.now_us + target->line_us;

        if (taken_us > until_us && target->line_us > 0) {
                if (until_us > target->env.now_us)
                        target->env.now_us = until_us;
                return false;
        }
        target->env.now_us = taken_us;
        target->n_taken++;
        (void)snprintf(target->last, sizeof(target->last), "%s", text);
        return true;
}

static void set_up(Target *target) {
        *target = (Target){ 0 };
        virtual_env_init(&target->env, 1);
        target->flow = (LogFlow){
                .env = &target->env.env, .target = "the target", .write = take, .userdata = target
        };
}

static uint64_t log_lines(Target *target, unsigned n) {
        const uint64_t began_us = target->env.now_us;

        for (unsigned i = 0; i < n; i++)
                log_flow_write(&target->flow, LOG_INFO, &nothing, "line");
        return target->env.now_us - began_us;
}

START_TEST(test_hangs) {
        Target target;

        set_up(&target);
        ck_assert_uint_eq(log_lines(&target, 1), 0);
        target.line_us = 60 * US_PER_S;
        ck_assert_uint_eq(log_lines(&target, 500), LOG_FLOW_LINE_MS * US_PER_MS);
        log_flow_report_lost(&target.flow);
        ck_assert_uint_eq(target.n_taken, 1);

        target.line_us = 0;
        log_flow_report_lost(&target.flow);
        ck_assert_str_eq(target.last, "500 lines were lost while the target did not take any");
        ck_assert_uint_eq(log_lines(&target, 1), 0);
        ck_assert_str_eq(target.last, "line");
        ck_assert_uint_eq(target.n_taken, 3);
}
END_TEST

/* A reader that takes each line just in time. */
START_TEST(test_is_slow) {
        Target target;

        set_up(&target);
        target.line_us = (LOG_FLOW_LINE_MS - 1) * US_PER_MS;
        ck_assert_uint_eq(log_lines(&target, 1000), LOG_FLOW_WAIT_MS * US_PER_MS);
        ck_assert_uint_eq(target.n_taken, 5);
        ck_assert_uint_eq(target.flow.n_lost, 995);

        target.line_us = 0;
        ck_assert_uint_eq(log_lines(&target, 1), 0);
        ck_assert_uint_eq(target.n_taken, 7);

        /* It has used up the time of this period, but not that of the next one. */
        target.line_us = US_PER_MS;
        ck_assert_uint_eq(log_lines(&target, 1), 0);
        ck_assert_uint_eq(target.n_taken, 7);
        target.line_us = 0;
        log_flow_report_lost(&target.flow);
        ck_assert_str_eq(target.last, "1 line was lost while the target did not take any");
        target.env.now_us += LOG_FLOW_PERIOD_MS * US_PER_MS;
        target.line_us = US_PER_MS;
        ck_assert_uint_eq(log_lines(&target, 10), 10 * US_PER_MS);
        ck_assert_uint_eq(target.n_taken, 18);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_hangs, test_is_slow };

        return tests_run("log-flow", tests, ELEMENTSOF(tests));
}
