/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>

#include "lib/unit/change.h"
#include "lib/unit/options/names.h"
#include "tests/unit/fault.h"

#define SERVICE   "[Service]\nExecStart=shop db.fleet.internal\n"
#define CONTAINER "[Container]\nExec=shop db.fleet.internal\n"
#define NAMES     "[X-Fleet]\nNames=true\n"
#define WAITS     "[X-Fleet]\nWaitFor=db.service\n"

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_who_is_given_the_names) {
        static const struct {
                const char *text;
                bool is_given;
                const char *error, *hint;
        } rows[] = {
                { SERVICE NAMES, true },
                { SERVICE WAITS, true },
                { CONTAINER "Network=host\n" WAITS, true },
                { CONTAINER "DNS=10.0.0.1\nDNS=\nPodmanArgs=--dns-search=a\n" NAMES, true },
                { "[Pod]\nPodName=a\n" NAMES, true },
                { "[Unit]\nDescription=db.fleet.internal\n" },
                { SERVICE WAITS "Names=false\n" },
                { SERVICE, .hint = "add Names=true to [X-Fleet], or" },
                { SERVICE WAITS "WaitFor=\n", .hint = "ExecStart= has a name" },
                { SERVICE "[X-Fleet]\nNames=db\n", .error = "true or false" },
                { SERVICE "PrivateNetwork=yes\n" NAMES, .error = "PrivateNetwork=" },
                { SERVICE "PrivateNetwork=yes\n" WAITS, .hint = "PrivateNetwork=" },
                { SERVICE "BindReadOnlyPaths=/etc/resolv.conf\n" NAMES, .error = "mounts" },
                { SERVICE "ReadWritePaths=/etc/resolv.conf\n" NAMES, .error = "ReadWritePaths=" },
                { SERVICE "ExecStop=/bin/cat %d/key\n" WAITS, true, .hint = "ExecStop= reads" },
                { SERVICE "ExecStartPre=/bin/cat %d/key\n" WAITS, true },
                { SERVICE "ExecStop=/bin/cat %d/key\n" WAITS "Names=false\n" },
                { "[Timer]\nOnCalendar=daily\n" NAMES, .error = "only services" },
                { "[Timer]\nOnCalendar=daily\n" WAITS },
                { CONTAINER "DNS=10.0.0.1\n" NAMES, .error = "DNS=" },
                { CONTAINER "PodmanArgs=--dns 10.0.0.1\n" WAITS, .hint = "DNS=" },
                { CONTAINER "Network=none\n" NAMES, .error = "no network" },
                { CONTAINER "Network=a.container\n" NAMES, .error = "another container" },
                { CONTAINER "Pod=a.pod\n" WAITS, .hint = "in its pod" },
                { CONTAINER "Pod=a.pod\n" NAMES },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);
                Diag error = { 0 }, hint = { 0 };

                ck_assert_msg(names_are_given(file) == rows[i].is_given, "%s", rows[i].text);
                ck_assert_int_eq(names_check(file, &error), rows[i].error ? -EINVAL : 0);
                ck_assert_msg(strstr(error.message, rows[i].error ?: ""), "%s", error.message);
                ck_assert_msg((names_are_missed(file, &hint) ||
                               names_hide_credentials(file, &hint)) == !!rows[i].hint,
                              "%s", rows[i].text);
                ck_assert_msg(strstr(hint.message, rows[i].hint ?: ""), "%s", hint.message);
        }
}
END_TEST

START_TEST(test_names_and_addresses_come_with_a_start) {
        static const struct {
                const char *before, *after;
                UnitChange change;
        } rows[] = {
                { SERVICE, SERVICE NAMES, UNIT_CHANGE_RESTART },
                { SERVICE WAITS, SERVICE, UNIT_CHANGE_RESTART },
                { SERVICE NAMES, SERVICE WAITS, UNIT_CHANGE_NOTHING },
                { SERVICE, SERVICE WAITS "Names=no\nPort=80\n", UNIT_CHANGE_NOTHING },
                { CONTAINER, CONTAINER "[X-Fleet]\nPort=80\n", UNIT_CHANGE_RESTART },
                { CONTAINER "Network=host\n", CONTAINER "Network=host\n[X-Fleet]\nPort=80\n",
                  UNIT_CHANGE_NOTHING },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *before = parse(rows[i].before),
                                                    *after = parse(rows[i].after);

                ck_assert_msg(unit_file_change(before, after) == rows[i].change, "row %zu", i);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_who_is_given_the_names,
                                       test_names_and_addresses_come_with_a_start };

        return tests_run("unit names", tests, ELEMENTSOF(tests));
}
