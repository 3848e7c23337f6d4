/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetd/jobs/renewal.h"

#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/base/text.h"
#include "tests/sim/virtual-env.h"
#include "tests/unit/fault.h"

enum { HOUR_S = 3600, DAY_S = 24 * HOUR_S, YEAR_S = 365 * DAY_S, LIMIT_S = 600 };

/* It notes its arguments, and then does what the file "act" beside it says. */
static const char script[] = "#!/bin/sh\ncd \"${0%/*}\" && printf '%s;' \"$*\" >>runs && . ./act\n";

static char folder[] = "/tmp/fleet-renewal-XXXXXX";

static char *path_of(const char *name) {
        return text_format("%s/%s", folder, name);
}

static void put(const char *name, const char *text) {
        _cleanup_(freep) char *path = path_of(name);

        ck_assert_int_eq(file_write(path, text, strlen(text), 0700), 0);
}

/* Moves the clock to the run that is due in `delay_s`, and awaits its end. */
static void expect_run(VirtualEnv *env, Loop *loop, uint64_t delay_s, const char *arguments) {
        _cleanup_(freep) char *path = path_of("runs"), *runs = NULL;

        ck_assert_uint_eq(loop_next_due_us(loop), env->now_us + delay_s * US_PER_S);
        env->now_us += delay_s * US_PER_S;
        do
                ck_assert_int_ge(loop_turn(loop, US_PER_MS), 0);
        while (loop_next_due_us(loop) == env->now_us + (uint64_t)LIMIT_S * US_PER_S ||
               loop_next_due_us(loop) <= env->now_us);
        ck_assert_int_eq(file_read(path, 100, &runs, NULL), 0);
        ck_assert_str_eq(runs, arguments);
        ck_assert_int_eq(unlink(path), 0);
}

static void run_story(VirtualEnv *env, Loop *loop, Renewal *renewal) {
        uint64_t expires_s;

        put("act", "echo 31536000 1000 0");
        expect_run(env, loop, 0, "renew ;");
        renewal_set_address(renewal, "");
        renewal_retry(renewal);
        expect_run(env, loop, 1000, "renew ;");
        renewal_set_address(renewal, "192.0.2.1");
        expect_run(env, loop, 0, "renew 192.0.2.1;");

        put("act", "echo 31536000 0 0; echo no authority >&2; exit 1");
        env->wall_offset_us += (uint64_t)DAY_S * US_PER_S;
        expires_s = env_wall_us(&env->env) / US_PER_S + 10 * DAY_S + HOUR_S;
        renewal_run_soon(renewal);
        expect_run(env, loop, 0, "renew 192.0.2.1;");
        ck_assert_pstr_eq(renewal_fault(renewal, 1),
                          "its certificate has expired, and cannot be renewed: no authority");
        for (uint64_t delay_s = 2; delay_s <= 8; delay_s *= 2) {
                ck_assert_ptr_null(renewal_fault(renewal, expires_s));
                expect_run(env, loop, delay_s, "renew 192.0.2.1;");
        }
        ck_assert_pstr_eq(
                renewal_fault(renewal, expires_s),
                "its certificate expires in 10 days, and cannot be renewed: no authority");

        put("act", "echo 31536000 1000 1");
        renewal_retry(renewal);
        expect_run(env, loop, 0, "renew 192.0.2.1;");
        ck_assert_ptr_null(renewal_fault(renewal, expires_s));

        put("act", "exec sleep 1000");
        env->now_us += (uint64_t)1000 * US_PER_S;
        ck_assert_int_ge(loop_turn(loop, 0), 0);
        env->now_us += (uint64_t)LIMIT_S * US_PER_S;
        ck_assert_int_ge(loop_turn(loop, 0), 0);
        ck_assert_pstr_eq(renewal_fault(renewal, 1), "its certificate has expired, and cannot be "
                                                     "renewed: it has not ended within 600 s");
        ck_assert_uint_eq(loop_next_due_us(loop), env->now_us + 2 * (uint64_t)US_PER_S);
}

START_TEST(test_renewal_runs_when_due_moved_or_failed) {
        _cleanup_(freep) char *program = NULL, *act = NULL, *runs = NULL;
        _cleanup_(loop_freep) Loop *loop = NULL;
        Renewal *renewal;
        VirtualEnv env;

        ck_assert_ptr_nonnull(mkdtemp(folder));
        put("program", script);
        program = path_of("program");
        act = path_of("act");
        virtual_env_init(&env, 1);
        ck_assert_int_eq(loop_new(&loop, &env.env), 0);
        ck_assert_int_eq(renewal_new(&renewal, loop, program), 0);
        run_story(&env, loop, renewal);
        renewal_free(renewal);
        while (waitid(P_ALL, 0, &(siginfo_t){ 0 }, WEXITED | WNOHANG | WNOWAIT) == 0)
                ck_assert_int_ge(loop_turn(loop, US_PER_MS), 0); /* reaps the one that was killed */
        runs = path_of("runs");
        (void)unlink(runs); /* the last run may have been killed before it wrote this */
        ck_assert(unlink(program) == 0 && unlink(act) == 0 && rmdir(folder) == 0);
}
END_TEST

START_TEST(test_renewal_delays_fit_the_lifetime) {
        ck_assert_uint_eq(renewal_delay_s(100, YEAR_S, 0), HOUR_S);
        ck_assert_uint_eq(renewal_delay_s(100, 0, 0), HOUR_S);
        ck_assert_uint_eq(renewal_delay_s(100, 120, 0), 6);
        ck_assert_uint_eq(renewal_delay_s(1, YEAR_S, DAY_S), 2);
        ck_assert_uint_eq(renewal_delay_s(0, 120, 0), 6);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_renewal_runs_when_due_moved_or_failed,
                                       test_renewal_delays_fit_the_lifetime };

        return tests_run("renewal", tests, ELEMENTSOF(tests));
}
