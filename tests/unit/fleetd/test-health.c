/* SPDX-License-Identifier: Apache-2.0 */

/* The pure parts of fleet-health, and the drop-in that binds a unit to it. */

#include "lib/host/files/generated.h"
#include "programs/health/companion.h"
#include "programs/health/reply.h"
#include "programs/health/tally.h"
#include "tests/unit/fault.h"

#define CHECKED "[X-Fleet]\nHealthCheck=tcp 80\n"

static const uint64_t second_us = US_PER_S;

/* Probes time out one after the other, as unit.c schedules them. */
static uint64_t time_to_notice_us(const HealthCheck *check) {
        const uint64_t interval_us = (uint64_t)check->interval_ms * US_PER_MS;
        uint64_t began_us = 0, now_us = 0;
        Tally tally = { 0 };

        tally_pass(&tally, 0);
        while (!tally_is_failing(&tally)) {
                began_us = began_us + interval_us > now_us ? began_us + interval_us : now_us;
                now_us = tally_deadline_us(&tally, check, began_us);
                tally_fail(&tally, check, true, now_us);
        }
        return now_us;
}

START_TEST(test_silence_is_noticed_whatever_the_timeout) {
        for (uint32_t interval_ms = 100; interval_ms < 20000; interval_ms *= 3)
                for (uint32_t timeout_ms = 100; timeout_ms < 100000; timeout_ms += timeout_ms / 3)
                        for (uint32_t n = 1; n < 6; n++) {
                                const uint64_t us = time_to_notice_us(
                                        &(HealthCheck){ .interval_ms = interval_ms,
                                                        .timeout_ms = timeout_ms,
                                                        .n_failures = n });
                                const uint64_t least_us = (uint64_t)interval_ms * n * US_PER_MS;

                                ck_assert(us >= least_us && us <= least_us + second_us);
                        }
}
END_TEST

START_TEST(test_only_failures_in_a_row_count) {
        HealthCheck check = { .interval_ms = 1000, .timeout_ms = 1000, .n_failures = 2 };
        Tally tally = { 0 };

        for (uint64_t now_us = 0; now_us < 10 * second_us; now_us += 2 * second_us) {
                tally_pass(&tally, now_us);
                tally_fail(&tally, &check, false, now_us + second_us);
                ck_assert_int_eq(tally.verdict, CHECK_PASSING);
        }
        tally_fail(&tally, &check, false, 10 * second_us);
        ck_assert_int_eq(tally.verdict, CHECK_FAILING);
        ck_assert(!tally_wants_restart(&tally, &check, 10 * second_us));
        check.restarts = true;
        ck_assert(tally_wants_restart(&tally, &check, 10 * second_us));

        tally_restart(&tally, 10 * second_us);
        ck_assert(!tally_wants_restart(&tally, &check, 11 * second_us));
        ck_assert(tally_wants_restart(&tally, &check, 12 * second_us));
}
END_TEST

START_TEST(test_failures_during_a_reload_do_not_count) {
        const HealthCheck check = {
                .interval_ms = 1000, .timeout_ms = 1000, .n_failures = 2, .restarts = true
        };
        Tally tally = { 0 };

        tally_pass(&tally, 0);
        ck_assert(!tally_set_reloading(&tally, true, 0));
        for (uint64_t s = 1; s < 30; s++)
                tally_fail(&tally, &check, true, s * second_us);
        ck_assert(tally_set_reloading(&tally, false, 30 * second_us));
        tally_fail(&tally, &check, true, 31 * second_us);
        ck_assert_int_eq(tally.verdict, CHECK_PASSING);
        tally_fail(&tally, &check, true, 32 * second_us);
        ck_assert(tally_wants_restart(&tally, &check, 32 * second_us));

        ck_assert(!tally_set_reloading(&tally, true, 32 * second_us));
        ck_assert(tally_is_failing(&tally) && !tally_wants_restart(&tally, &check, 99 * second_us));
}
END_TEST

START_TEST(test_a_new_version_has_as_long_as_its_failures_would_take) {
        const HealthCheck check = { .interval_ms = 5000, .timeout_ms = 5000, .n_failures = 3 };
        Tally tally = { 0 };

        tally_pass(&tally, 0);
        tally_renew(&tally, 100 * second_us);
        for (uint64_t s = 100; s < 115; s++)
                tally_fail(&tally, &check, false, s * second_us);
        ck_assert_int_eq(tally.verdict, CHECK_STARTING);
        tally_fail(&tally, &check, false, 115 * second_us);
        ck_assert_int_eq(tally.verdict, CHECK_FAILING);
}
END_TEST

START_TEST(test_pauses_grow_until_the_unit_is_stable) {
        static const unsigned pauses_s[] = { 0, 2, 4, 8, 16, 30, 30 };
        Tally tally = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(pauses_s); i++) {
                tally_pass(&tally, i * second_us);
                ck_assert_uint_eq(tally_fall(&tally, i * second_us), pauses_s[i] * second_us);
                ck_assert_int_eq(tally.verdict == CHECK_HOPELESS, i >= TALLY_HOPELESS);
        }
        tally_pass(&tally, 10 * second_us);
        tally_pass(&tally, 10 * second_us + TALLY_STABLE_US);
        ck_assert_uint_eq(tally_fall(&tally, 100 * second_us), 0);
}
END_TEST

START_TEST(test_status_lines) {
        static const struct {
                const char *text;
                int result; /* the code, or an error */
        } rows[] = {
                { "HTTP/1.1 200 OK\r\n", 200 },
                { "HTTP/1.0 503\n", 503 },
                { "HTTP/1.1 103 Hints\r\nLink: a\r\n\r\nHTTP/1.1 404 No\r\n", 404 },
                { "HTTP/1.1 100 Go on\r\n", -EAGAIN },
                { "HTTP/1.1 200 OK", -EAGAIN },
                { "HTTP/1.1 2000\r\n", -EBADMSG },
                { "HTTP/1.1 099\r\n", -EBADMSG },
                { "SSH-2.0", -EBADMSG },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                ReplyStatus status;
                const int r = reply_parse(rows[i].text, strlen(rows[i].text), &status);

                ck_assert_int_eq(r < 0 ? r : (int)status.code, rows[i].result);
        }
}
END_TEST

START_TEST(test_results_are_plain_text) {
        static const char bytes[] = " a\r\n\x1b[1m\xc2\x9b\xff\0\xc3\xa4\n";
        char text[CHECK_TEXT_BYTES];

        check_clean_text(bytes, sizeof(bytes) - 1, text);
        ck_assert_str_eq(text, "a [1m ? \xc3\xa4");
}
END_TEST

START_TEST(test_drop_in_lets_systemd_restart) {
        static const struct {
                const char *text, *has, *lacks;
        } rows[] = {
                { CHECKED, "Restart=on-failure\nRestartSec=1s\n[Unit]\nStartLimitIntervalSec=0",
                  "+" },
                { CHECKED "[Service]\nRestart=always\n", "StartLimitIntervalSec=0", "\nRestart=" },
                { CHECKED "[Service]\nTimeoutStartSec=40\n", "pause/%n\nExecCondition=-", "+" },
                { CHECKED "TryElsewhere=yes\n", "Restart=on-failure", "StartLimit" },
                { CHECKED "TryElsewhere=yes\nData=local\n", "StartLimitIntervalSec=0", "+" },
                { CHECKED "HealthCheckAction=mark\n", "pass-or-exit", "\nRestart=" },
                { CHECKED "[Service]\nRemainAfterExit=yes\n", " pass ", "pass-or-exit" },
#define ROW(lines, has, lacks) { CHECKED "[Service]\n" lines "\n", has, lacks }
                ROW("RootImage=/a\nRestart=always", "RestartSec=1s", "await"),
                ROW("NoExecPaths=/\nExecPaths=/opt", "ActiveEarly=1", "await"),
                ROW("TemporaryFileSystem=%t:ro", "ActiveEarly=1", "await"),
                ROW("InaccessiblePaths=-/run/fleet/", "ActiveEarly=1", "await"),
                ROW("StandardOutput=truncate:/a", "await pause", "ExecStartPost"),
                ROW("User=a\nLogsDirectory=a", "ActiveEarly=1", "ExecStartPost"),
                ROW("User=a\nLogsDirectory=a\nLogsDirectoryMode=700", "ActiveEarly=1",
                    "ExecStartPost"),
                ROW("PermissionsStartOnly=yes\nPermissionsStartOnly=", "ActiveEarly=1", "await"),
                ROW("PermissionsStartOnly=yes\nPermissionsStartOnly=no", "pass-or-exit", "Early"),
                ROW("ExitType=cgroup", " pass ", "pass-or-exit"),
                ROW("ConfigurationDirectory=a", "ExecStartPost", "Early"),
#undef ROW
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf out = buf_make(4096);

                ck_assert_int_eq(check_print_drop_in("a@.service", rows[i].text, &out, NULL), 0);
                ck_assert_uint_eq(out.n_bytes, 0);
                ck_assert_int_eq(check_print_drop_in("a.service", rows[i].text, &out, NULL), 0);
                ck_assert_msg(strstr(out.data, rows[i].has) && !strstr(out.data, rows[i].lacks),
                              "row %zu: %s", i, out.data);
        }
}
END_TEST

START_TEST(test_drop_in_of_a_container) {
        _cleanup_(buf_done) Buf text = buf_make(4096), out = buf_make(4096);

        ck_assert_int_eq(generated_seal("a.container", "[Container]\nPublishPort=88:80\n" CHECKED,
                                        "[X-Container]\nContainerName=b\n[Service]\n"
                                        "ExecStart=/bin/podman --root /c run --rm d\n",
                                        &text),
                         0);
        ck_assert_int_eq(check_print_drop_in("a.service", text.data, &out, NULL), 0);
        ck_assert(strstr(out.data, "\nPort=88\n"));
        ck_assert(strstr(out.data, "=/bin/podman --root /c --events-backend=none exec b\n"));
}
END_TEST

START_TEST(test_an_imported_container_has_the_check_of_its_image) {
        /* What the service has from the image; what the drop-in has, if there is one. */
        static const char *const rows[][2] = {
                { "[X-Container]\nHealthCmd=CMD a\nHealthInterval=2000000us\nHealthStartPeriod=600000000us\n",
                  "\nGraceMs=606000\nAwaited=0\n" },
                { "[X-Container]\nHealthRetries=9\n", NULL },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf text = buf_make(4096), out = buf_make(4096);

                ck_assert_int_eq(generated_seal("a.container",
                                                "[Unit]\nX-ImageCheck=true\n[Container]\nImage=a\n",
                                                rows[i][0], &text),
                                 0);
                ck_assert_int_eq(check_print_drop_in("a.service", text.data, &out, NULL), 0);
                ck_assert(rows[i][1] ? strstr(out.data, rows[i][1]) != NULL : out.n_bytes == 0);
        }
}
END_TEST

START_TEST(test_companion_has_the_settings_but_not_the_commands) {
        static const char text[] = "[Unit]\nOnFailure=b.service\n[Service]\nExecStart=one\n"
                                   "ExecStopPost=+two\nRestart=always\nRestrictRealtime=yes\n"
                                   "NewRestriction=%N %%n %i\nRuntimeDirectory=%p c:d\n";
        static const char *const wanted[] = {
                "\nRestrictRealtime=yes\n",
                "\nNewRestriction=a@1 %%n %i\n",
                "\nUser=u\n",
                "\nEnvironment=RUNTIME_DIRECTORY=%t/a:%t/c\n",
                "\nExecStart=check a@1.service\n",
        };
        static const char *const unwanted[] = { "OnFailure", "=one\n",     "two",
                                                "Restart=",  "Directory=", "Bind" };
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(buf_done) Buf out = buf_make(4096);
        const CheckSpec spec = { .check.argument = (char[]){ "check %n" } };

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_int_eq(
                companion_print(&(Companion){ "a@1.service", &spec, file, "u", "s.slice", "/o" },
                                &out, &(bool){ 0 }),
                0);
        for (size_t i = 0; i < ELEMENTSOF(wanted); i++)
                ck_assert_msg(strstr(out.data, wanted[i]), "%s", wanted[i]);
        for (size_t i = 0; i < ELEMENTSOF(unwanted); i++)
                ck_assert_msg(!strstr(out.data, unwanted[i]), "%s", unwanted[i]);
}
END_TEST

static int mapped_mode(const char *path) {
        return streq(path, "/var/lib/private/mapped") ? 0710 : -1;
}

START_TEST(test_companion_sees_the_directories_and_leaves_them_alone) {
        static const struct {
                const char *lines, *has, *lacks;
        } rows[] = {
                { "StateDirectory=a\nStateDirectoryMode=0700\nRemoveIPC=yes",
                  "STATE_DIRECTORY=%S/a\n", "Remove" },
                { "LogsDirectory=a\nLogsDirectory=\nLogsDirectory=b\nProtectSystem=strict",
                  "BindPaths=-%L/b\n", "%L/a" },
                { "CacheDirectory=a::ro\nRootDirectory=/r", "BindReadOnlyPaths=-%C/a\n",
                  "CacheDirectory" },
                { "StateDirectory=a\nDynamicUser=yes", "=%S/private:ro\nBindPaths=-%S/private/a\n",
                  "StateDirectory" },
                { "RuntimeDirectory=a\nDynamicUser=yes", "BindPaths=-%t/a\n", "private" },
                { "StateDirectory=mapped\nDynamicUser=yes",
                  "StateDirectory=mapped\nStateDirectoryMode=0710\n", "Bind" },
        };
        const CheckSpec spec = { .check.argument = (char[]){ "check" } };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(buf_done) Buf text = buf_make(4096), out = buf_make(4096);
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                bool has_modes;

                ck_assert_int_eq(buf_printf(&text, "[Service]\n%s\n", rows[i].lines), 0);
                ck_assert_int_eq(unit_file_parse(text.data, text.n_bytes, &file, NULL), 0);
                ck_assert_int_eq(companion_print(&(Companion){ "a.service", &spec, file, "", "",
                                                               "/o", 0, mapped_mode },
                                                 &out, &has_modes),
                                 0);
                ck_assert_msg(strstr(out.data, rows[i].has) && !strstr(out.data, rows[i].lacks),
                              "row %zu: %s", i, out.data);
                ck_assert_int_eq(has_modes, strstr(out.data, "DirectoryMode=") != NULL);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_silence_is_noticed_whatever_the_timeout,
                                       test_only_failures_in_a_row_count,
                                       test_failures_during_a_reload_do_not_count,
                                       test_a_new_version_has_as_long_as_its_failures_would_take,
                                       test_pauses_grow_until_the_unit_is_stable,
                                       test_status_lines,
                                       test_results_are_plain_text,
                                       test_drop_in_lets_systemd_restart,
                                       test_drop_in_of_a_container,
                                       test_an_imported_container_has_the_check_of_its_image,
                                       test_companion_has_the_settings_but_not_the_commands,
                                       test_companion_sees_the_directories_and_leaves_them_alone };

        return tests_run("fleet-health", tests, ELEMENTSOF(tests));
}
