/* SPDX-License-Identifier: Apache-2.0 */

/* GET backup, and what a doctor run makes of the automatic backups. */

#include <stdio.h>

#include "api/doctor/checks.h"
#include "tests/unit/api/fixture.h"
#include "tests/unit/fault.h"

#define BACKUP "/fleet/v1/backup"

enum { N_ASSIGNMENTS = 900, HOUR_S = 3600, NOW_S = 1000000 };

static size_t count(const char *text, const char *part) {
        size_t n = 0;

        for (; (text = strstr(text, part)); text++)
                n++;
        return n;
}

START_TEST(test_pages_are_of_one_moment) {
        _cleanup_(buf_done) Buf all = buf_make(8 << 20);
        Fixture *f = fixture_new(100);
        char key[64], value[1000] = "", path[256] = BACKUP;
        unsigned n_pages = 0;

        memset(value, 'x', sizeof(value) - 1);
        for (int i = 0; i < N_ASSIGNMENTS; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/schedule/m%d/u%d.service", i % 7, i);
                put(f, key, value);
        }
        put(f, "/fleet/origin", "{\"revision\":1000000}");
        put(f, "/fleet/cluster", "{\"epoch\":3,\"later\":true}");
        put(f, "/fleet/machine/m1", "{}");
        put(f, "/fleet/state/m1/a.service", "{}");
        put(f, "/fleet/unit/a.service", "before");
        put(f, "/other/unit/b.service", "{}");

        for (const char *token = ""; token; n_pages++) {
                Reply reply = request(f, "GET", path, NULL, NULL);

                ck_assert_int_eq(reply.status, 200);
                ck_assert_int_eq(buf_append_string(&all, reply.body), 0);
                token = strstr(reply.body, "nextPageToken\n");
                if (token)
                        (void)snprintf(path, sizeof(path), BACKUP "?nextPageToken=%.*s",
                                       (int)strcspn(token + 14, "\n"), token + 14);
                token = token ? "" : NULL;
                reply_free(&reply);
                put(f, "/fleet/unit/a.service", "after");
        }
        ck_assert_uint_gt(n_pages, 1);
        ck_assert_uint_eq(count(all.data, "\nschedule/"), N_ASSIGNMENTS);
        ck_assert_uint_eq(count(all.data, "\nrecord "), N_ASSIGNMENTS + 2);
        ck_assert_ptr_nonnull(strstr(all.data, "head 8 7\nrevision\n1000"));
        ck_assert_ptr_nonnull(strstr(all.data, "\ncluster\n{\"epoch\":3,\"later\":true}\n"));
        ck_assert_ptr_nonnull(strstr(all.data, "member 10 2\nmachine/m1\n{}\n"));
        ck_assert_ptr_nonnull(strstr(all.data, "record 14 6\nunit/a.service\nbefore\n"));
        fixture_free(f);
}
END_TEST

START_TEST(test_tokens_of_a_backup) {
        static const char *const bad[] = { "",    "1",    "1-",  "-756e69742f", "0-756e69742f",
                                           "1-7", "1-zz", "1-78" };
        Fixture *f = fixture_new(100);
        char path[128];

        for (size_t i = 0; i < ELEMENTSOF(bad); i++) {
                (void)snprintf(path, sizeof(path), BACKUP "?nextPageToken=%s", bad[i]);
                expect(f, "GET", path, NULL, 400, NULL);
        }
        expect(f, "GET", BACKUP "?nextPageToken=99999-756e69742f", NULL, 410, NULL);
        fixture_free(f);
}
END_TEST

static uint64_t ask_changed(Fixture *f) {
        Reply reply = request(f, "GET", BACKUP "?changed=true", NULL, NULL);
        uint64_t revision;

        ck_assert(reply.status == 200 && strstr(reply.body, "\nrevision\n"));
        revision = strtoull(strstr(reply.body, "\nrevision\n") + 10, NULL, 10);
        reply_free(&reply);
        return revision;
}

START_TEST(test_only_releases_and_secrets_count_as_changes) {
        Fixture *f = fixture_new(100);
        uint64_t before;
        char key[64];

        put(f, "/fleet/origin", "{\"revision\":1000000}");
        ck_assert_uint_eq(ask_changed(f), 0);
        for (int i = 100; i < 400; i++) {
                (void)snprintf(key, sizeof(key), "/fleet/current/s%d", i);
                put(f, key, "{}");
        }
        before = ask_changed(f);
        ck_assert_uint_gt(before, 1000300);
        put(f, "/fleet/state/m1/a.service", "{}");
        ck_assert_uint_eq(ask_changed(f), before);
        put(f, "/fleet/releases/shop", "{}");
        ck_assert_uint_eq(ask_changed(f), before + 2);
        put(f, "/fleet/current/s100", "{}");
        ck_assert_uint_eq(ask_changed(f), before + 3);
        fixture_free(f);
}
END_TEST

static const struct {
        uint64_t age_s;
        size_t n_machines, n_copies;
        bool shares, has_units;
        const char *fault, *what; /* in the only finding; NULL = there is none */
} rows[] = {
        { 25 * HOUR_S, 1, 0, true, true },
        { HOUR_S, 2, 1, true, true },
        { HOUR_S, 4, 2, true, true },
        { 60, 4, 0, true, true },
        { HOUR_S, 4, 0, false, true },
        { 50 * HOUR_S, 1, 0, false, false },
        { 50 * HOUR_S, 1, 0, false, true, NULL, "is 50 hours old" },
        { HOUR_S, 4, 1, true, true, NULL, "has 1 of 2 copies" },
        { HOUR_S, 1, 0, false, true, "no room", "fails on a machine: no room" },
};

static void check_row(size_t row) {
        _cleanup_(doctor_outcome_done) DoctorOutcome outcome = { 0 };
        DoctorView view = { .answers.n_nodes = rows[row].n_machines,
                            .units.n_nodes = rows[row].has_units };
        DoctorMachine *machines[4];
        DoctorAnswer *answers[4];

        for (size_t i = 0; i < ELEMENTSOF(answers); i++) {
                machines[i] = calloc(1, sizeof(DoctorMachine) + 1);
                answers[i] = calloc(1, sizeof(DoctorAnswer));
                ck_assert(machines[i] && answers[i]);
                machines[i]->record.api = "https://m:4443";
                answers[i]->machine = machines[i];
                answers[i]->report = (ReportRecord){
                        .wall_ms = UINT64_C(1000) * NOW_S,
                        .backup_s = i <= rows[row].n_copies ? NOW_S - rows[row].age_s : 0,
                        .backup_fault = i == 0 ? rows[row].fault : NULL,
                        .makes_backups = i == 0,
                        .shares_backups = i == 0 && rows[row].shares,
                };
                if (i > 0 && i < rows[row].n_machines)
                        answers[i - 1]->next = answers[i];
        }
        view.first_answer = answers[0];
        check_backups(&(Findings){ .outcome = &outcome }, &view);
        ck_assert_uint_eq(outcome.n_findings, rows[row].what ? 1 : 0);
        if (rows[row].what)
                ck_assert(strstr(outcome.findings[0].what, rows[row].what) &&
                          outcome.checks[0].n_problems == 1);
        for (size_t i = 0; i < ELEMENTSOF(answers); i++) {
                free(machines[i]);
                free(answers[i]);
        }
}

START_TEST(test_doctor_judges_backups) {
        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                check_row(i);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_pages_are_of_one_moment, test_tokens_of_a_backup,
                                       test_only_releases_and_secrets_count_as_changes,
                                       test_doctor_judges_backups };

        return tests_run("api backup", tests, ELEMENTSOF(tests));
}
