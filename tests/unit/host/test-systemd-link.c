/* SPDX-License-Identifier: Apache-2.0 */

/* The connection to systemd: the ways to it, the back-off, and how much goes over it at once. */

#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/log.h"
#include "lib/host/systemd/private.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/fake-private.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/a\n";
static const char other[] = "[Service]\nExecStart=/bin/b\n";

/* Opens a host whose manager can only be reached over the message bus. */
static Harness *open_on_a_bus(void) {
        Harness *harness = harness_new(HARNESS_VIRTUAL);
        _cleanup_(freep) char *bus = strdup(harness_path(harness, "bus"));

        ck_assert_int_eq(rename(harness_path(harness, "systemd/private"), bus), 0);
        harness_start(harness);
        harness_pass(harness, 40);
        ck_assert(host_is_ready(harness->host));
        return harness;
}

static void tell_new_owner(Harness *harness) {
        fake_sent(sd_bus_emit_signal(harness->systemd->bus, "/org/freedesktop/DBus",
                                     "org.freedesktop.DBus", "NameOwnerChanged", "sss",
                                     systemd_service, "", ":1.2"));
        harness_pass(harness, 10);
        ck_assert(!host_is_ready(harness->host));
}

/* Signals may be lost if systemd leaves the bus, or if the bus refuses a rule. */
START_TEST(test_message_bus_as_second_way) {
        Harness *harness = open_on_a_bus();

        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "AddMatch"), 5);
        harness_refuse(harness, "AddMatch", 1);
        tell_new_owner(harness);
        harness_pass(harness, 500);
        ck_assert(host_is_ready(harness->host));
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Hello"), 3);
        harness_close(harness);
}
END_TEST

/* The bus is tried if the private socket leads nowhere, but not merely because a connection ended. */
START_TEST(test_private_socket_comes_first) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(symlink("systemd/private", harness_path(harness, "bus")), 0);
        for (unsigned n_refused = 0; n_refused < 2; n_refused++) {
                harness_refuse(harness, "Subscribe", n_refused);
                tell_new_owner(harness);
                harness_until_ready(harness);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Hello"), n_refused);
        }
        harness_close(harness);
}
END_TEST

/* The pause doubles from 0.1 s to 2 s, less up to half by chance. Each outage begins anew. */
START_TEST(test_back_off_from_systemd) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        harness->n_told = 0;
        for (unsigned outage = 1; outage <= 2; outage++) {
                uint64_t bound_us = 100 * US_PER_MS;

                harness_set_connected(harness, false);
                for (unsigned i = 0; i < 70; i++) {
                        uint64_t pause_us;

                        for (int turn = 0; turn < 5; turn++)
                                ck_assert_int_eq(loop_turn(harness->loop, 0), 0);
                        pause_us = loop_next_due_us(harness->loop) - harness->env.now_us;
                        ck_assert_uint_ge(pause_us, bound_us / 2);
                        ck_assert_uint_lt(pause_us, bound_us);
                        harness->env.now_us += pause_us;
                        bound_us = bound_us < US_PER_S ? 2 * bound_us : 2 * US_PER_S;
                }
                harness_set_connected(harness, true);
                harness_until_ready(harness);
                ck_assert_uint_eq(harness->n_lost, outage);
        }
        ck_assert_uint_eq(harness->n_told, 0);
        harness_close(harness);
}
END_TEST

/* Until all states are known, nothing is reported and nothing is carried out. */
START_TEST(test_nothing_before_the_host_is_ready) {
        static const char *const members[] = { "Subscribe", "Reload", "ListUnitsByNames",
                                               "LinkUnitFiles" };

        for (size_t i = 0; i < ELEMENTSOF(members); i++) {
                Harness *harness = harness_new(HARNESS_VIRTUAL);

                harness_write_file(harness, "a.service", plain);
                harness_write_file(harness, ".reload", "");
                fake_systemd_hold(harness->systemd, members[i]);
                harness_start(harness);
                harness_until_called(harness, members[i], 1);
                harness_write_file(harness, "a.service", other);
                harness_pass(harness, 20);
                ck_assert_int_eq(do_start(harness, "a.service"), -ENOTCONN);
                ck_assert_uint_eq(harness->n_told + harness->n_ready, 0);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, members[i]), 1);
                harness_close(harness);
        }
}
END_TEST

/* Missing links are made again on every connection, in one call, even if that failed last time. */
START_TEST(test_links_are_healed_on_every_connection) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "gone.service", plain), 0);
        ck_assert_int_eq(unlink(harness_path(harness, "deep/units/gone.service")), 0);
        for (unsigned i = 0; i < 2; i++) {
                harness_remove_directory(harness_path(harness, "systemd/user"));
                harness_refuse(harness, "LinkUnitFiles", i == 0);
                fake_systemd_forget_calls(harness->systemd);
                tell_new_owner(harness);
                harness_until_ready(harness);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "LinkUnitFiles"),
                                  i == 0 ? 3 : 1);
                ck_assert_str_eq(host_find(harness->host, "b.service")->load, "loaded");
        }
        harness_close(harness);
}
END_TEST

enum { MANY = SYSTEMD_BATCH_MAX + 1 };

static void ask_load_plain(Harness *harness, Ask *ask, const char *name) {
        ask_load(harness, ask, name, plain);
}

static void ask_many(Harness *harness, Ask *asks, void (*ask)(Harness *, Ask *, const char *)) {
        fake_systemd_forget_calls(harness->systemd);
        for (unsigned i = 0; i < MANY; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%u.service", i);
                asks[i] = (Ask){ 0 };
                ask(harness, &asks[i], name);
        }
        harness_pass(harness, 200);
}

static void wait_for_many(Harness *harness, Ask *asks) {
        for (unsigned i = 0; i < MANY; i++)
                ck_assert_int_eq(harness_wait(harness, &asks[i]), 0);
}

static size_t count_lines(const char *text) {
        size_t n = 0;

        for (; *text; text++)
                n += *text == '\n';
        return n;
}

/* One unit more than fits in a call. Only a message bus limits the jobs. */
START_TEST(test_more_units_than_a_batch) {
        _cleanup_(freep) Ask *asks = calloc(MANY, sizeof(Ask));

        for (int is_bus = 0; is_bus < 2; is_bus++) {
                Harness *harness = is_bus ? open_on_a_bus() : harness_open(HARNESS_VIRTUAL);

                ask_many(harness, asks, ask_load_plain);
                wait_for_many(harness, asks);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "LinkUnitFiles"), 2);
                harness_stop(harness);
                fake_systemd_forget_calls(harness->systemd);
                harness_start(harness);
                harness_until_ready(harness);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "ListUnitsByNames"), 2);
                harness_check_idle(harness);

                fake_systemd_hold(harness->systemd, "StartUnit");
                fake_systemd_hold_jobs(harness->systemd, true);
                ask_many(harness, asks, ask_start);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "StartUnit"),
                                  SYSTEMD_CALLS_MAX);
                fake_systemd_hold(harness->systemd, NULL);
                fake_systemd_release(harness->systemd);
                harness_pass(harness, 200);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "StartUnit"),
                                  is_bus ? SYSTEMD_BUS_JOBS_MAX : MANY);
                fake_systemd_hold_jobs(harness->systemd, false);
                wait_for_many(harness, asks);

                ask_many(harness, asks, ask_stop);
                wait_for_many(harness, asks);
                ask_many(harness, asks, ask_unload);
                wait_for_many(harness, asks);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "ListUnitsByNames"), 2);
                ck_assert_uint_eq(count_lines(fake_systemd_calls(harness->systemd)), 2);
                harness_close(harness);
        }
}
END_TEST

/* The seconds that are left for the first call of this member. sd-bus counts them in real time. */
static uint64_t deadline_s(Harness *harness, const char *member) {
        uint64_t left_us;

        fake_systemd_forget_calls(harness->systemd);
        fake_systemd_hold(harness->systemd, member);
        harness_until_called(harness, member, 1);
        harness_pass(harness, 5);
        left_us = loop_next_due_us(harness->loop) - harness->env.now_us;
        fake_systemd_release(harness->systemd);
        fake_systemd_hold(harness->systemd, NULL);
        return left_us / US_PER_S;
}

/* A call outlasts a reload of 45 s, and a reload outlasts any call. */
START_TEST(test_patience_with_systemd) {
        Harness *harness = harness_new(HARNESS_VIRTUAL);
        Ask ask = { 0 };

        harness_write_file(harness, "a.service", plain);
        harness_write_file(harness, ".reload", "");
        harness_start(harness);
        ck_assert_uint_gt(deadline_s(harness, "Subscribe"), 45);
        ck_assert_uint_gt(deadline_s(harness, "Reload"), 90);
        ck_assert_uint_gt(deadline_s(harness, "ListUnitsByNames"), 45);
        harness_until_ready(harness);
        fake_systemd_pin(harness->systemd, "a.service");
        ask_load(harness, &ask, "a.service", other);
        ck_assert_uint_gt(deadline_s(harness, "GetUnit"), 45);
        ck_assert_uint_gt(deadline_s(harness, "LinkUnitFiles"), 45);
        ck_assert_uint_gt(deadline_s(harness, "Reload"), 90);
        harness_close(harness);
}
END_TEST

static void on_end(HostEnd end, void *userdata) {
        *(int *)userdata = (int)end;
}

/* The question why this process ends gets an answer, whenever the connection is lost. */
START_TEST(test_question_about_the_end_is_cut_off) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        fake_systemd_set_own_job(harness->systemd, "stop");
        for (unsigned n_ms = 0; n_ms < 4; n_ms++) {
                int end = -1;

                host_ask_end(harness->host, on_end, &end);
                harness_pass(harness, n_ms);
                harness_set_connected(harness, false);
                harness_set_connected(harness, true);
                harness_pass(harness, 200);
                ck_assert_int_eq(end, HOST_END_UNKNOWN);
                harness_check_idle(harness);
        }
        harness_close(harness);
}
END_TEST

/* Only linking waits for the probes of other loads. */
START_TEST(test_unload_does_not_wait_for_probes) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_hold(harness->systemd, "GetUnit");
        ask_load(harness, &ask, "b.service", plain);
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        harness_close(harness);
}
END_TEST

static unsigned n_warnings;

static void count_warnings(int priority, const LogSubject *, const char *text) {
        n_warnings += priority == LOG_WARNING && strstr(text, "too early");
}

START_TEST(test_a_hold_beyond_the_limit_of_the_bus_is_logged) {
        Harness *harness = open_on_a_bus();

        log_set_sink(count_warnings);
        log_set_max_priority(LOG_WARNING);
        for (unsigned i = 1; i <= 65; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%u.service", i);
                host_hold(harness->host, name);
                host_hold(harness->host, "u1.service");
                ck_assert_uint_eq(n_warnings, i > 64);
        }
        log_set_sink(NULL);
        harness_close(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_hold_beyond_the_limit_of_the_bus_is_logged,
                test_message_bus_as_second_way,
                test_private_socket_comes_first,
                test_back_off_from_systemd,
                test_nothing_before_the_host_is_ready,
                test_links_are_healed_on_every_connection,
                test_more_units_than_a_batch,
                test_patience_with_systemd,
                test_question_about_the_end_is_cut_off,
                test_unload_does_not_wait_for_probes,
        };

        return tests_run("host systemd link", tests, ELEMENTSOF(tests));
}
