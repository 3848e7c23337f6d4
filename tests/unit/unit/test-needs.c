/* SPDX-License-Identifier: Apache-2.0 */

#include <string.h>

#include "lib/unit/needs.h"
#include "tests/unit/fault.h"

/* A unit file, its unit's name, and the names that it needs, separated by blanks. */
typedef struct Row {
        const char *name;
        const char *text;
        const char *needs;
} Row;

static const Row rows[] = {
        { "a.service", "[Service]\nExecStart=/bin/true\n", "" },
        { "a.service", "[Unit]\nRequires=b.service c.socket\nWants=d.service\nAfter=e.service\n",
          "b.service c.socket" },
        { "a.service", "[Unit]\nBindsTo=b.service\nBindsTo=c.service\nRequisite=d.target\n",
          "d.target b.service c.service" },
        { "side@2.service", "[Unit]\nBindsTo=app@%i.service\n", "app@2.service" },
        { "a.service", "[Unit]\nRequires=b.service \\\n\tdev-sd\\x2d1.device\n",
          "b.service dev-sd\\x2d1.device" },
        { "a.service", "[Service]\nRequires=b.service\n", "" },
        { "job.timer", "[Timer]\nOnCalendar=daily\n", "job.service" },
        { "job@x.timer", "[Timer]\nOnCalendar=daily\n", "job@x.service" },
        { "job.timer", "[Timer]\nOnCalendar=daily\nUnit=other.service\n", "other.service" },
        { "web.path", "[Path]\nPathExists=/x\n[Unit]\nRequires=b.service\n",
          "b.service web.service" },
        { "web.socket", "[Socket]\nListenStream=80\n", "web.service" },
        { "web.socket", "[Socket]\nListenStream=80\nAccept=yes\n", "" },
        { "web.socket", "[Socket]\nListenStream=80\nAccept=Y\n", "" },
        { "web.socket", "[Socket]\nListenStream=80\nAccept=no\n", "web.service" },
        { "web.socket", "[Socket]\nListenStream=80\nService=w.service\n", "w.service" },
        { "web@1.socket", "[Socket]\nAccept=yes\n", "" },
        { "a.b.path", "[Path]\nUnit=%p-run.service\n", "a.b-run.service" },
        { "a.service", "[Unit]\nRequires=\"b.service\" \"c.service\"\nPartOf=d.service\n",
          "b.service c.service" },
        /* Of Unit= the first one counts, of Service= the last; systemd ignores an empty one. */
        { "job.timer", "[Timer]\nUnit=a.service\nUnit=b.service\n", "a.service" },
        { "job.timer", "[Timer]\nUnit=\nUnit=a.service\nUnit=\n", "a.service" },
        { "web.socket", "[Socket]\nService=a.service\nService=b.service\nService=\n", "b.service" },
        { "web.socket", "[Socket]\nAccept=yes\nAccept=no\n", "web.service" },
};

static void check_row(const Row *row) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        UnitNeeds needs;
        Buf joined = buf_make(SIZE_MAX);

        ck_assert_int_eq(unit_file_parse(row->text, strlen(row->text), &file, NULL), 0);
        ck_assert_int_eq(unit_needs(file, row->name, &needs), 0);
        for (size_t i = 0; i < needs.to_start.n_items; i++) {
                ck_assert_int_eq(buf_append_string(&joined, i > 0 ? " " : ""), 0);
                ck_assert_int_eq(buf_append_string(&joined, needs.to_start.items[i]), 0);
        }
        ck_assert_str_eq(joined.n_bytes > 0 ? joined.data : "", row->needs);
        buf_done(&joined);
        unit_needs_done(&needs);
}

START_TEST(test_needs_rows) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                check_row(&rows[i]);
}
END_TEST

/* After= is an order, and no need. */
START_TEST(test_after) {
        static const char text[] = "[Unit]\nAfter=a.service app@%i.service\nRequires=b.service\n"
                                   "After=c.service\n[Service]\nAfter=d.service\n";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(strlist_done) StrList names = { 0 };

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_int_eq(unit_needs_after(file, "side@2.service", &names), 0);
        ck_assert_uint_eq(names.n_items, 3);
        ck_assert_str_eq(names.items[0], "a.service");
        ck_assert_str_eq(names.items[1], "app@2.service");
        ck_assert_str_eq(names.items[2], "c.service");
}
END_TEST

static int run_needs(void *context) {
        UnitNeeds needs = { 0 };
        int r = unit_needs(context, "side@2.service", &needs);

        unit_needs_done(&needs);
        return r;
}

START_TEST(test_needs_without_memory) {
        static const char text[] = "[Unit]\nBindsTo=app@%i.service b.service\n[Timer]\nA=b\n";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_uint_gt(fault_sweep(run_needs, file), 3);
}
END_TEST

/* A unit stops with what it needs, and with what it is a part of. */
START_TEST(test_stop_with) {
        static const struct {
                const char *text;
                bool stops;
        } cases[] = {
                { "[Unit]\nPartOf=b.service\n", true },
                { "[Unit]\nRequires=b.service\n", true },
                { "[Unit]\nWants=b.service\n", false },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = NULL;
                _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };

                ck_assert_int_eq(unit_file_parse(cases[i].text, strlen(cases[i].text), &file, NULL),
                                 0);
                ck_assert_int_eq(unit_needs(file, "a.service", &needs), 0);
                ck_assert_int_eq(unit_needs_stop_with(&needs, "b.service"), cases[i].stops);
                ck_assert_int_eq(unit_needs_nothing(&needs), !cases[i].stops);
                ck_assert(!unit_needs_stop_with(&needs, "c.service"));
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_needs_rows,
                test_after,
                test_needs_without_memory,
                test_stop_with,
        };

        return tests_run("needs", tests, ELEMENTSOF(tests));
}
