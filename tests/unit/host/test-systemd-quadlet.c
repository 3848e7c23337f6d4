/* SPDX-License-Identifier: Apache-2.0 */

/* What the host makes of the files that fleet-quadlet leaves; tests/containers has the real one. */

#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

/* A run of the helper that fails. */
typedef struct Failure {
        const char *file; /* that it writes; NULL = it crashes */
        const char *why;  /* in that file, and in the outcome */
        int status;
} Failure;

typedef struct Helper {
        Harness *harness;
        const Failure *failure;
} Helper;

static FakeVerdict play_helper(const char *member, void *userdata) {
        const Helper *helper = userdata;

        if (!streq(member, "StartTransientUnit"))
                return (FakeVerdict){ .fate = FAKE_FATE_DONE };
        if (helper->failure->file)
                harness_write_path(harness_path(helper->harness, helper->failure->file),
                                   helper->failure->why);
        return (FakeVerdict){ .fate = FAKE_FATE_REFUSED,
                              .error = "org.freedesktop.DBus.Error.Failed" };
}

START_TEST(test_only_the_last_run_of_the_helper_counts) {
        static const char sources[] = "a.container\0[Container]\nImage=a\n";
        static const Failure failures[] = {
                { "quadlet/a.container/refusal", "podman refuses it", HOST_E_LOAD },
                { "quadlet/a.container/delay", "cannot pull a", HOST_E_LACK },
                { NULL, "cannot prepare it", HOST_E_LACK },
        };
        Helper helper = { .harness = harness_open(HARNESS_VIRTUAL) };

        fake_systemd_set_judge(helper.harness->systemd, play_helper, &helper);
        for (size_t i = 0; i < ELEMENTSOF(failures); i++) {
                Ask ask;

                helper.failure = &failures[i];
                ask_prepare(helper.harness, &ask, sources, sizeof(sources));
                ck_assert_int_eq(harness_wait(helper.harness, &ask), failures[i].status);
                ck_assert_msg(begins_with(ask.why, failures[i].why), "%s", ask.why);
        }
        harness_close(helper.harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_only_the_last_run_of_the_helper_counts };

        return tests_run("systemd quadlet", tests, ELEMENTSOF(tests));
}
