/* SPDX-License-Identifier: Apache-2.0 */

/* How queries for a conflicting run end. tests/functional/test_cold_backups.py has what they find on a
 * real systemd. */

#include <stdio.h>

#include "lib/host/systemd/private.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/fake-private.h"
#include "tests/unit/host/harness.h"

typedef struct Question {
        HostConflictQuery query;
        unsigned n_done;
        int status;
        char run[64];
} Question;

static void on_answer(HostConflictQuery *query, const HostConflict *answer) {
        Question *question = container_of(query, Question, query);

        question->n_done++;
        question->status = answer->status;
        (void)snprintf(question->run, sizeof(question->run), "%s", answer->run ?: "");
}

static void ask(Harness *harness, Question *question, const char *name) {
        *question = (Question){ .query = { name, .done = on_answer } };
        ck_assert_int_eq(host_find_conflict(harness->host, &question->query), 1);
}

static void expect(Harness *harness, const Question *question, int status, const char *run) {
        harness_pass(harness, 10);
        ck_assert_uint_eq(question->n_done, 1);
        ck_assert_int_eq(question->status, status);
        ck_assert_str_eq(question->run, run);
}

static void answer_job(Harness *harness, const char *name) {
        fake_answer(harness->systemd, harness_intercept(harness, "ListJobs"), "a(usssoo)", 1, 7,
                    name, "start", "running", "/", "/");
}

static sd_bus_message *await_read(Harness *harness, const char *name) {
        _cleanup_(freep) char *path = fake_unit_path(name);
        sd_bus_message *call = harness_intercept(harness, "GetAll");

        ck_assert_str_eq(sd_bus_message_get_path(call), path);
        return call;
}

static void answer_names(Harness *harness, const char *name, const char *key, const char *other) {
        fake_answer(harness->systemd, await_read(harness, name), "a{sv}", 1, key, "as", 1, other);
}

static void answer_backup(Harness *harness) {
        fake_answer(harness->systemd, await_read(harness, "backup.service"), "a{sv}", 3, "Type",
                    "s", "oneshot", "ActiveState", "s", "activating", "Job", "(uo)", 7, "/");
}

static void close_idle(Harness *harness) {
        harness_pass(harness, 10);
        ck_assert_ptr_null(systemd_of(harness->host)->conflicts);
        harness_close(harness);
}

START_TEST(test_without_a_run_two_calls_answer_all_queries) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        Question a, b;

        ask(harness, &a, "a.service");
        ask(harness, &b, "b.service");
        answer_job(harness, "fleet-barrier-0123456789abcdef.service");
        fake_answer(harness->systemd, harness_intercept(harness, "ListUnitsByPatterns"),
                    "a(ssssssouso)", 0);
        expect(harness, &a, 0, "");
        expect(harness, &b, 0, "");
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "GetAll"), 0);
        close_idle(harness);
}
END_TEST

START_TEST(test_each_query_of_a_round_finds_the_run) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        Question a, b;

        ask(harness, &a, "a.service");
        ask(harness, &b, "b.container");
        answer_job(harness, "backup.service");
        for (int i = 0; i < 2; i++) {
                answer_names(harness, i == 0 ? "a.service" : "b.service", "Wants", "db.service");
                ck_assert_uint_eq(a.n_done, 0);
                answer_names(harness, "db.service", "ConflictedBy", "backup.service");
                answer_backup(harness);
        }
        expect(harness, &a, 0, "backup.service");
        expect(harness, &b, 0, "backup.service");
        close_idle(harness);
}
END_TEST

START_TEST(test_a_withdrawn_query_gets_no_answer_and_holds_up_no_other) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        Question answered, current, last;

        ask(harness, &answered, "a.service");
        ask(harness, &current, "b.service");
        ask(harness, &last, "c.service");
        answer_job(harness, "backup.service");
        answer_names(harness, "a.service", "Conflicts", "backup.service");
        answer_backup(harness);
        (void)await_read(harness, "b.service");
        host_cancel_query(harness->host, &answered.query);
        host_cancel_query(harness->host, &current.query);
        answer_names(harness, "c.service", "Wants", "c.service");
        expect(harness, &last, 0, "");
        ck_assert_uint_eq(answered.n_done + current.n_done, 0);
        close_idle(harness);
}
END_TEST

START_TEST(test_no_answer_does_not_count_as_no_run) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);
        Question first, next;

        ask(harness, &first, "a.service");
        fake_answer_error(harness->systemd, harness_intercept(harness, "ListJobs"),
                          SD_BUS_ERROR_NO_REPLY, "no answer in time");
        expect(harness, &first, -EAGAIN, "");

        ask(harness, &first, "a.service");
        (void)harness_intercept(harness, "ListJobs");
        ask(harness, &next, "b.service");
        harness_set_connected(harness, false);
        expect(harness, &first, -ENOTCONN, "");
        expect(harness, &next, -ENOTCONN, "");
        ck_assert_int_eq(host_find_conflict(harness->host, &first.query), -ENOTCONN);
        close_idle(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_without_a_run_two_calls_answer_all_queries,
                test_each_query_of_a_round_finds_the_run,
                test_a_withdrawn_query_gets_no_answer_and_holds_up_no_other,
                test_no_answer_does_not_count_as_no_run,
        };

        return tests_run("host systemd conflicts", tests, ELEMENTSOF(tests));
}
