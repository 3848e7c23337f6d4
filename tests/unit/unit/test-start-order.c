/* SPDX-License-Identifier: Apache-2.0 */

/* WaitFor=, and its circles. */

#include <errno.h>
#include <stdio.h>

#include "lib/unit/needs.h"
#include "lib/unit/options/wait-for.h"
#include "tests/unit/fault.h"

#define WAITS(names) "[X-Fleet]\nWaitFor=" names "\n"

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_wait_for_is_read) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(
                WAITS("x.service") WAITS("") WAITS("a.service  db@%i.service") WAITS("a.service"));
        _cleanup_(strlist_done) StrList names = { 0 };

        ck_assert_int_eq(wait_for_check(file, NULL), 0);
        ck_assert_int_eq(wait_for_read(file, "web@7.service", &names), 0);
        ck_assert_uint_eq(names.n_items, 2);
        ck_assert_str_eq(names.items[1], "db@7.service");
}
END_TEST

START_TEST(test_bad_wait_for_is_refused) {
        static const char *const texts[] = { WAITS("db"), WAITS("a.service,b.service"),
                                             WAITS("web@*.service"), WAITS("a/b.service") };
        _cleanup_(unit_file_freep) UnitFile *many = parse("");

        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(texts[i]);

                ck_assert_msg(wait_for_check(file, NULL) == -EINVAL, "%s", texts[i]);
        }
        for (unsigned i = 0; i <= WAIT_FOR_MAX; i++) {
                char name[32];

                ck_assert_int_eq(wait_for_check(many, NULL), 0);
                (void)snprintf(name, sizeof(name), "u%u.service", i);
                ck_assert_int_eq(unit_file_add(many, "X-Fleet", "WaitFor", name), 0);
        }
        ck_assert_int_eq(wait_for_check(many, NULL), -EINVAL);
}
END_TEST

START_TEST(test_circles_of_wait_for) {
        static const struct {
                const char *units[2][2]; /* the first is new */
                const char *circle;
        } cases[] = {
                { { { "a.service", WAITS("a.service") } }, "a.service waits for a.service" },
                { { { "a@1.service", WAITS("a@.service") } }, "has the instance a@1.service" },
                { { { "a.container", WAITS("b.service") }, { "b.service", WAITS("a.service") } },
                  "a.container waits for b.service, which waits for a.container" },
                { { { "a.service", "[Unit]\nAfter=b.service\n" },
                    { "b.service", WAITS("a.service") } },
                  "a.service is After= b.service" },
                { { { "a.service", WAITS("b.service") "[Unit]\nBefore=b.service\n" },
                    { "b.service", "" } },
                  "b.service, which is in Before= of a.service" },
                { { { "a.service", WAITS("a.socket") }, { "a.socket", "" } }, "needs a.service" },
                { { { "a.service", WAITS("b.service") "[Unit]\nRequires=b.service\n" },
                    { "b.service", "" } } },
                { { { "a@2.service", WAITS("a@1.service") }, { "a@1.service", "" } } },
                { { { "a.service", WAITS("c.service") "[Unit]\nRequires=b.service\n" },
                    { "b.service", "[Unit]\nRequires=a.service\n" } } },
                { { { "a.service", WAITS("b.service") }, { "b.service", WAITS("b.service") } } },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(start_order_done) StartOrder order = { 0 };
                const char *name = NULL;
                Diag diag = { 0 };

                for (size_t k = 0; k < 2 && cases[i].units[k][0]; k++) {
                        _cleanup_(unit_file_freep) UnitFile *file = parse(cases[i].units[k][1]);

                        ck_assert_int_eq(
                                start_order_add(&order, cases[i].units[k][0], file, k == 0), 0);
                }
                ck_assert_int_eq(start_order_check(&order, &name, &diag),
                                 cases[i].circle ? -ELOOP : 0);
                ck_assert_msg(strstr(diag.message, cases[i].circle ?: ""), "%s", diag.message);
        }
}
END_TEST

/* Beyond the limit, only names that the graph lacks are ignored. */
START_TEST(test_limit_of_names_hides_no_added_unit) {
        _cleanup_(unit_file_freep) UnitFile *a = parse("[Unit]\nAfter=x.path y.path b.service\n");
        _cleanup_(unit_file_freep) UnitFile *b = parse(WAITS("a.service"));
        _cleanup_(start_order_done) StartOrder order = { .max_named_bytes = 1 };
        const char *name = NULL;

        ck_assert_int_eq(start_order_add(&order, "b.service", NULL, true), 0);
        ck_assert_int_eq(start_order_add(&order, "a.service", a, true), 0);
        ck_assert_int_eq(start_order_add(&order, "b.service", b, true), 0);
        ck_assert_uint_eq(order.named.n_items, 1);
        ck_assert_str_eq(order.named.items[0], "x.path");
        ck_assert_int_eq(start_order_check(&order, &name, NULL), -ELOOP);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_wait_for_is_read, test_bad_wait_for_is_refused,
                                       test_circles_of_wait_for,
                                       test_limit_of_names_hides_no_added_unit };

        return tests_run("start-order", tests, ELEMENTSOF(tests));
}
