/* SPDX-License-Identifier: Apache-2.0 */

#include <string.h>

#include "lib/unit/change.h"
#include "tests/unit/fault.h"

static const char old_text[] = "[Unit]\nDescription=one\n[Service]\nExecStart=/bin/a\n"
                               "Environment=A=1\nMemoryMax=1G\n[X-Fleet]\nMachineOf=b.service\n";

/* A new text, and what it takes to apply it. */
typedef struct Row {
        const char *text;
        UnitChange change;
} Row;

static const Row rows[] = {
        { old_text, UNIT_CHANGE_NOTHING },
        { "[Unit]\nDescription=two\nDocumentation=man:a(1)\n[Service]\nExecStart=/bin/a\n"
          "Environment=A=1\nMemoryMax=1G\n[Install]\nWantedBy=multi-user.target\n",
          UNIT_CHANGE_NOTHING },
        { "[Service]\nExecStart=/bin/a\nCPUWeight=50\nEnvironment=A=1\nMemoryMax=2G\n",
          UNIT_CHANGE_RELOAD },
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=1\n", UNIT_CHANGE_RELOAD },
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=2\nMemoryMax=1G\n", UNIT_CHANGE_RESTART },
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=1\nLimitNOFILE=9\nMemoryMax=1G\n",
          UNIT_CHANGE_RESTART },
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=1\nNice=5\n", UNIT_CHANGE_RESTART },
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=1\nSlice=x.slice\n", UNIT_CHANGE_RESTART },
        { "[Service]\nEnvironment=A=1\nExecStart=/bin/a\n", UNIT_CHANGE_RESTART },
        { "[Service]\nExecStart=/bin/a\n", UNIT_CHANGE_RESTART },
        { "[Service]\nDescription=two\nExecStart=/bin/a\nEnvironment=A=1\nMemoryMax=1G\n",
          UNIT_CHANGE_RESTART },
        /* The same value under another name, or in another section. */
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=1\nMemoryHigh=1G\n", UNIT_CHANGE_RELOAD },
        { "[Service]\nExecStop=/bin/a\nEnvironment=A=1\n", UNIT_CHANGE_RESTART },
        { "[Service]\nExecStart=/bin/a\n[Socket]\nEnvironment=A=1\n", UNIT_CHANGE_RESTART },
        { "[Unit]\nRequires=b.service\n[Service]\nExecStart=/bin/a\nEnvironment=A=1\n",
          UNIT_CHANGE_RESTART },
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=1\nIOWeight=1\nCPUQuota=5%\nTasksMax=9\n",
          UNIT_CHANGE_RELOAD },
        /* A file that the unit brings along. */
        { "[Service]\nExecStart=/bin/a\nEnvironment=A=1\nMemoryMax=1G\n"
          "[X-Fleet]\nFile=a da39a3ee5e6b4b0d3255bfef95601890afd80709\n",
          UNIT_CHANGE_RESTART },
};

static UnitFile *parse(const char *text) {
        UnitFile *file;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_change_rows) {
        _cleanup_(unit_file_freep) UnitFile *old_file = parse(old_text);

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);

                ck_assert_msg(unit_file_change(old_file, file) == rows[i].change, "row %zu", i);
                ck_assert_msg(unit_file_change(file, old_file) == rows[i].change, "row %zu", i);
        }
}
END_TEST

/* A reload sets and changes these limits; only a restart lifts them. */
START_TEST(test_lifted_limits) {
        static const struct {
                const char *from, *to;
                UnitChange change;
        } lifts[] = {
#define SERVICE "[Service]\nExecStart=/bin/a\n"
                { SERVICE, SERVICE "AllowedCPUs=1\nIOReadIOPSMax=/dev/a 5\n", UNIT_CHANGE_RELOAD },
                { SERVICE "AllowedCPUs=1 2\n", SERVICE "AllowedCPUs=3\n", UNIT_CHANGE_RELOAD },
                { SERVICE "AllowedCPUs=1\n", SERVICE, UNIT_CHANGE_RESTART },
                { SERVICE "AllowedMemoryNodes=0\n", SERVICE "AllowedCPUs=0\n",
                  UNIT_CHANGE_RESTART },
                { SERVICE "AllowedCPUs=1\n", SERVICE "AllowedCPUs=1\nAllowedCPUs=\n",
                  UNIT_CHANGE_RESTART },
                { SERVICE "AllowedCPUs=1\n", SERVICE "AllowedCPUs=\nAllowedCPUs=2\n",
                  UNIT_CHANGE_RELOAD },
                { SERVICE "AllowedCPUs=1\nAllowedCPUs=\n", SERVICE, UNIT_CHANGE_RELOAD },
                { SERVICE "IOReadIOPSMax=/dev/a 5\n",
                  SERVICE "IOReadIOPSMax=/dev/a 70\nIOReadIOPSMax=/dev/b 5\n", UNIT_CHANGE_RELOAD },
                { SERVICE "IOReadIOPSMax=/dev/a 5\n", SERVICE "IOReadIOPSMax=/dev/a1 5\n",
                  UNIT_CHANGE_RESTART },
                { SERVICE "IODeviceWeight=/dev/a 5\nIODeviceWeight=/dev/b 5\n",
                  SERVICE "IODeviceWeight=/dev/a 5\n", UNIT_CHANGE_RESTART },
                { SERVICE "IOWriteBandwidthMax=\"/a b\" 5M\n",
                  SERVICE "IOWriteBandwidthMax=\"/a c\" 5M\n", UNIT_CHANGE_RESTART },
#undef SERVICE
        };

        for (size_t i = 0; i < ELEMENTSOF(lifts); i++) {
                _cleanup_(unit_file_freep) UnitFile *from = parse(lifts[i].from);
                _cleanup_(unit_file_freep) UnitFile *to = parse(lifts[i].to);

                ck_assert_msg(unit_file_change(from, to) == lifts[i].change, "row %zu", i);
        }
}
END_TEST

/* Only what a unit asks of machines can make it move. */
START_TEST(test_may_move) {
        _cleanup_(unit_file_freep) UnitFile *old_file = parse(old_text);
        _cleanup_(unit_file_freep) UnitFile *content = parse(
                "[Service]\nExecStart=/bin/b\n[X-Fleet]\nMachineOf=b.service\n");
        _cleanup_(unit_file_freep) UnitFile *place = parse(
                "[Service]\nExecStart=/bin/a\n[X-Fleet]\nMachineOf=c.service\n");

        ck_assert(!unit_file_may_move(old_file, content));
        ck_assert(unit_file_may_move(old_file, place));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_change_rows, test_lifted_limits, test_may_move };

        return tests_run("change", tests, ELEMENTSOF(tests));
}
