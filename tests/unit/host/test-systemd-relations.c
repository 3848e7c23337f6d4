/* SPDX-License-Identifier: Apache-2.0 */

/* When the host reads how its units depend on each other, and when a batch delays their stops. */

#include <stdio.h>

#include "lib/base/log.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/a\n";
static const char needing[] = "[Unit]\nPartOf=db.service\nAfter=db.service\n"
                              "[Service]\nExecStart=/bin/a\n";

static const char *related(Harness *harness, const char *name, HostRelation relation) {
        harness_pass(harness, 200);
        return host_unit_related(host_find(harness->host, name), relation) ?: "";
}

static Harness *open_running(void) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "db.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "web.service", needing), 0);
        ck_assert_int_eq(do_start(harness, "db.service"), 0);
        ck_assert_int_eq(do_start(harness, "web.service"), 0);
        return harness;
}

START_TEST(test_relations_name_only_units_of_fleet_and_follow_the_file) {
        Harness *harness = open_running();

        ck_assert_str_eq(related(harness, "web.service", HOST_NEEDS), "db.service");
        ck_assert_str_eq(related(harness, "web.service", HOST_AFTER), "db.service");
        ck_assert_str_eq(related(harness, "web.service", HOST_BEFORE), "");
        ck_assert_ptr_null(host_find(harness->host, "db.service")->relations);

        ck_assert_int_eq(do_load(harness, "web.service", plain), 0);
        ck_assert_str_eq(related(harness, "web.service", HOST_NEEDS), "");
        ck_assert_ptr_null(host_find(harness->host, "web.service")->relations);
        harness_close(harness);
}
END_TEST

START_TEST(test_a_new_daemon_reads_them_again) {
        Harness *harness = open_running();

        harness_stop(harness);
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_str_eq(related(harness, "web.service", HOST_AFTER), "db.service");
        harness_close(harness);
}
END_TEST

START_TEST(test_stops_of_one_turn_wait_for_their_barrier) {
        Harness *harness = open_running();
        Ask db = { 0 }, web = { 0 };

        fake_systemd_forget_calls(harness->systemd);
        fake_systemd_hold(harness->systemd, "StartTransientUnit");
        ask_stop(harness, &db, "db.service");
        ask_stop(harness, &web, "web.service");
        harness_pass(harness, 200);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "StopUnit"), 0);

        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &db), 0);
        ck_assert_int_eq(harness_wait(harness, &web), 0);
        harness_until_called(harness, "KillUnit", 1);
        harness_close(harness);
}
END_TEST

START_TEST(test_units_stop_although_their_barrier_is_refused) {
        Harness *harness = open_running();
        Ask db = { 0 }, web = { 0 };

        harness_refuse(harness, "StartTransientUnit", 1);
        ask_stop(harness, &db, "db.service");
        ask_stop(harness, &web, "web.service");
        ck_assert_int_eq(harness_wait(harness, &db), 0);
        ck_assert_int_eq(harness_wait(harness, &web), 0);
        ck_assert_uint_eq(harness->n_refused, 0);
        harness_close(harness);
}
END_TEST

static unsigned n_warnings;

static void count_warnings(int priority, const LogSubject *, const char *text) {
        n_warnings += priority == LOG_WARNING && strstr(text, "Only 32 of 33");
}

START_TEST(test_many_relations_are_reported_or_logged) {
        for (int width = 2; width <= 242; width += 240) {
                _cleanup_(buf_done) Buf text = buf_make(65536);
                Harness *harness = harness_open(HARNESS_VIRTUAL);
                const size_t n_fitting = width == 2 ? 33 : 32;
                char name[256];

                log_set_sink(count_warnings);
                log_set_max_priority(LOG_WARNING);
                ck_assert_int_eq(buf_printf(&text, "%s[Unit]\n", plain), 0);
                for (int i = 0; i < 33; i++) {
                        (void)snprintf(name, sizeof(name), "%0*d.service", width, i);
                        ck_assert_int_eq(do_load(harness, name, plain), 0);
                        ck_assert_int_eq(buf_printf(&text, "Requires=%s\nPartOf=%s\n", name, name),
                                         0);
                }
                ck_assert_int_eq(do_load(harness, "web.service", text.data), 0);
                ck_assert_int_eq(do_start(harness, "web.service"), 0);
                ck_assert_uint_eq(strlen(related(harness, "web.service", HOST_NEEDS)) + 1,
                                  n_fitting * (strlen(name) + 1));
                ck_assert_int_eq(n_warnings > 0, n_fitting < 33);
                log_set_sink(NULL);
                harness_close(harness);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_many_relations_are_reported_or_logged,
                test_relations_name_only_units_of_fleet_and_follow_the_file,
                test_a_new_daemon_reads_them_again,
                test_stops_of_one_turn_wait_for_their_barrier,
                test_units_stop_although_their_barrier_is_refused,
        };

        return tests_run("host systemd relations", tests, ELEMENTSOF(tests));
}
