/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/unit/options/health-check.h"

#include "lib/unit/change.h"
#include "tests/unit/fault.h"

#define CHECK     "[X-Fleet]\nHealthCheck="
#define CONTAINER "[Container]\nImage=a\n"

static UnitFile *parse(const char *text) {
        UnitFile *file;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_valid_checks) {
        static const struct {
                const char *name, *text, *argument;
                uint16_t port;
                HealthCheckPlace place;
        } rows[] = {
                { "a.service", CHECK "tcp\nPort=53/udp 80 81\n", NULL, 80 },
                { "a.service", CHECK "tcp b\nPort=80 b:81\n", NULL, 81 },
                { "a.service", CHECK "tcp 82\nPort=80\n", NULL, 82, HEALTH_CHECK_LOCAL },
                { "a.service", CHECK "http\nPort=80\n", "/", 80 },
                { "a@7.service", CHECK "http /%i?a=%20\nPort=80%i\n", "/7?a=%20", 807 },
                { "a@.service", CHECK "http /\nPort=80%i\n", "/" },
                { "a.service", CHECK "exec sh -c 'a ; b' \\; %n\n", "sh -c 'a ; b' \\; %n" },
                { "a.container", CONTAINER "PublishPort=88:80\n" CHECK "tcp\nPort=80\n", NULL, 88 },
                { "a.container", CONTAINER "PublishPort=88:80\n" CHECK "tcp 80\n", NULL, 88,
                  HEALTH_CHECK_LOCAL },
                { "a.container", CONTAINER CHECK "tcp 81\nPort=80\n", NULL, 81,
                  HEALTH_CHECK_CONTAINER },
                { "a.timer", CHECK "tcp\nHealthCheck=\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);
                _cleanup_(health_check_done) HealthCheck check = { 0 };

                ck_assert_msg(health_check_read(file, rows[i].name, &check, NULL) == 0, "row %zu",
                              i);
                ck_assert_int_eq(health_check_validate(file, NULL, NULL), 0);
                ck_assert_pstr_eq(check.argument, rows[i].argument);
                ck_assert_uint_eq(check.port, rows[i].port);
                ck_assert_int_eq(check.place, rows[i].place);
        }
}
END_TEST

START_TEST(test_invalid_checks) {
        static const char *const rows[][3] = {
                { "a.service", CHECK "ping\n", "must be \"tcp\"" },
                { "a.service", CHECK "tcp\nPort=53/udp\n", "needs a TCP port" },
                { "a.service", CHECK "tcp 65536\n", "is not a port" },
                { "a.service", CHECK "tcp 80 81\n", "is too much" },
                { "a.service", CHECK "http healthz\nPort=80\n", "a path begins with" },
                { "a.service", CHECK "http 80 /\x01\n", "characters of a URL" },
                { "a.service", CHECK "exec\n", "needs a command" },
                { "a.service", CHECK "exec +/bin/a\n", "without quotes or a prefix" },
                { "a.service", CHECK "exec \"!/bin/a\"\n", "without quotes or a prefix" },
                { "a.service", CHECK "exec a '\\'' ; +b\n", "takes one command" },
                { "a.service", CHECK "exec a 'b\n", "open quotation" },
                { "a.service", CHECK "tcp 1\nHealthCheckInterval=0\n",
                  "HealthCheckInterval= must" },
                { "a.service", CHECK "tcp 1\nHealthCheckTimeout=infinity\n", "Timeout= must" },
                { "a.service", CHECK "tcp 1\nHealthCheckFailures=-1\n", "Failures= must" },
                { "a.service", CHECK "tcp 1\nHealthCheckAction=stop\n", "restart or mark" },
                { "a.service", "[Service]\nType=oneshot\n" CHECK "tcp 1\n", "with a job" },
                { "a.socket", CHECK "tcp 1\n", "only for services and containers" },
                { "a.pod", CHECK "tcp 1\n", "only for services and containers" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][1]);
                Diag diag = { 0 };

                ck_assert_msg(health_check_validate(file, rows[i][0], &diag) == -EINVAL &&
                                      strstr(diag.message, rows[i][2]),
                              "row %zu: %s", i, diag.message);
        }
}
END_TEST

START_TEST(test_only_what_is_checked_needs_a_restart) {
        static const struct {
                const char *lines;
                UnitChange change;
        } rows[] = {
                { CHECK "tcp\nPort=80\nHealthCheckInterval=1\n", UNIT_CHANGE_NOTHING },
                { CHECK "tcp\nPort=81\n", UNIT_CHANGE_RESTART },
                { CHECK "http\nPort=80\n", UNIT_CHANGE_RESTART },
                { CHECK "\nPort=80\n", UNIT_CHANGE_RESTART },
                { CHECK "tcp\nPort=80\nHealthCheckAction=mark\n", UNIT_CHANGE_RESTART },
        };
        _cleanup_(unit_file_freep) UnitFile *old_file = parse(CHECK "tcp\nPort=80\n");

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].lines);

                ck_assert_int_eq(unit_file_change(old_file, file), rows[i].change);
        }
}
END_TEST

START_TEST(test_a_container_has_podmans_check) {
        static const struct {
                const char *text;
                uint32_t interval_ms, n_failures, grace_ms; /* all 0 = it has none */
        } rows[] = {
                { CONTAINER "HealthCmd=a\n", 30000, 3, 90000 },
                { CONTAINER "Notify=healthy\n", 30000, 3, 90000 },
                { CONTAINER "HealthCmd=a\nHealthInterval=1s\nHealthRetries=1\n", 1000, 1, 15000 },
                { CONTAINER "HealthCmd=a\nHealthInterval=disable\nHealthStartPeriod=1m30s\n", 30000,
                  3, 180000 },
                { CONTAINER "HealthCmd=a\nHealthStartupCmd=b\n[Service]\nTimeoutStartSec=10\n",
                  30000, 3, 100000 },
                { CONTAINER },
                { CONTAINER "HealthCmd=none\n" },
                { CONTAINER "HealthCmd=a\n" CHECK "tcp 80\n" },
                { CONTAINER "HealthCmd=a\n[Service]\nType=oneshot\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);
                HealthCheck check = { 0 };

                ck_assert_int_eq(health_check_read_podman(file, "a.container", &check),
                                 rows[i].n_failures > 0);
                ck_assert_uint_eq(check.interval_ms, rows[i].interval_ms);
                ck_assert_uint_eq(check.n_failures, rows[i].n_failures);
                ck_assert_uint_eq(check.grace_ms, rows[i].grace_ms);
                ck_assert(!check.restarts);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_valid_checks, test_invalid_checks,
                                       test_a_container_has_podmans_check,
                                       test_only_what_is_checked_needs_a_restart };

        return tests_run("health check", tests, ELEMENTSOF(tests));
}
