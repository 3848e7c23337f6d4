/* SPDX-License-Identifier: Apache-2.0 */

/* How fleet-transfer deals with restic, which is a script here. */

#include <check.h>
#include <sched.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "programs/transfer/repository/restic.h"
#include "tests/unit/fault.h"

enum { MINUTE_S = 60, BEGIN_S = 1800000000, BACKUP_MINUTES = 40 };

static char top[PATH_MAX];
static time_t wall_s;
static Job job;
static const Restic restic = { &job };

/* The wall clock stands still between the ticks of a job. */
int clock_gettime(clockid_t clock_id, struct timespec *tp) {
        (void)timespec_get(tp, TIME_UTC);
        if (clock_id == CLOCK_REALTIME)
                tp->tv_sec = wall_s;
        return 0;
}

int unshare(int) {
        return 0;
}

int sethostname(const char *, size_t) {
        return 0;
}

const char cache_flag[] = "--cache-dir=cache";

int cache_open(void) {
        return 0;
}

bool cache_has_room(void) {
        return true;
}

void cache_close(int, bool) {
}

Path place_stage_path(const Place *) {
        return (Path){ 0 };
}

static void put(const char *path, const char *text) {
        ck_assert_int_eq(file_write(path, text, strlen(text), 0700), 0);
}

/* Each tick takes five minutes while the file `slow` exists, and renews the lock in `lock`. */
int places_check_space(void *, Diag *) {
        char text[64];

        if (access("slow", F_OK) < 0)
                return 0;
        wall_s += (time_t)5 * MINUTE_S;
        ck_assert(strftime(text, sizeof(text), "%FT%T.5Z", gmtime_r(&wall_s, &(struct tm){ 0 })) >
                  0);
        put("renewed", text);
        if (wall_s >= BEGIN_S + BACKUP_MINUTES * MINUTE_S)
                ck_assert_int_eq(unlink("slow"), 0);
        return 0;
}

static void begin(const char *script) {
        ck_assert(path_format(top, "/var/tmp/fleet-restic-XXXXXX") == 0 && mkdtemp(top) &&
                  chdir(top) == 0);
        ck_assert_int_eq(setenv("PATH", path_of("%s:/usr/bin:/bin", top).text, 1), 0);
        put("restic", path_of("#!/bin/sh\n%s\n", script).text);
        put("unshare", "#!/bin/sh\n");
        job = (Job){ "0123456789ab", .report_pause_us = UINT64_MAX };
        wall_s = BEGIN_S;
}

static void end(void) {
        ck_assert(chdir("/") == 0 && file_remove_tree(top) == 0);
}

START_TEST(test_a_backup_counts_only_while_its_own_lock_is_renewed) {
        static const struct {
                const char *owner, *time;
                int result;
        } rows[] = {
                { "fleet-0123456789ab", "$(cat renewed)", 0 },
                { "fleet-0123456789ab", "2027-01-15T08:00:00Z", -ENOLCK },
                { "fleet-ba9876543210", "$(cat renewed)", -ENOLCK },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(run_done) Run run = restic_command(&restic, "backup");

                begin(path_of("case $1 in\n"
                              "list) echo 1234;;\n"
                              "cat) printf '{\"hostname\":\"%s\",\"time\":\"%%s\"}' %s;;\n"
                              "backup) while [ -e slow ]; do sleep 0.01; done; echo made;;\n"
                              "esac",
                              rows[i].owner, rows[i].time)
                              .text);
                put("slow", "");
                ck_assert_int_eq(locks_run(&restic, &run, NULL, 0, &(Diag){ 0 }), rows[i].result);
                ck_assert_pstr_eq(run.output, rows[i].result == 0 ? "made\n" : NULL);
                end();
        }
}
END_TEST

START_TEST(test_a_run_that_fails_with_the_cache_is_repeated_without) {
        _cleanup_(run_done) Run run = restic_command(&restic, "forget");

        begin("case $* in *--no-cache*) cat tried;; *) echo $* >tried; exit 1;; esac");
        ck_assert_int_eq(locks_run(&restic, &run, NULL, 0, &(Diag){ 0 }), 0);
        ck_assert_str_eq(run.output, "forget --quiet --cache-dir=cache\n");
        end();
}
END_TEST

static int fail_test(Job *, Run *, Diag *) {
        ck_abort_msg("the dump has begun");
        return 0;
}

START_TEST(test_no_dump_begins_while_the_repository_is_locked) {
        _cleanup_(run_done) Run run = restic_command(&restic, "backup");

        begin("exit 11");
        ck_assert_int_eq(locks_run(&restic, &run, fail_test, 0, &(Diag){ 0 }), -EBUSY);
        end();
}
END_TEST

START_TEST(test_a_person_gets_the_reason_for_which_restic_retries) {
        _cleanup_(strlist_done) StrList ids = { 0 };
        Diag diag = { 0 };

        begin("for s in 1 2 4; do echo \"Stat(<config/>) returned error, retrying after ${s}s: unknown key\"; done >&2\n"
              "exec sleep 100");
        ck_assert_int_eq(restic_list(&restic, "locks", &ids, &diag), -ETIMEDOUT);
        ck_assert_str_eq(
                diag.message,
                "restic says: Stat(<config/>) returned error, retrying after 4s: unknown key");
        end();
}
END_TEST

#define NO_CONFIG "Fatal: unable to open config file: "

START_TEST(test_only_the_storage_proves_that_there_is_no_repository) {
        static const struct {
                int status;
                ResticCause cause;
                const char *errors;
        } rows[] = {
                { 10, RESTIC_NO_REPOSITORY, "" },
                { 1, RESTIC_NO_REPOSITORY, NO_CONFIG "stat /b/config: no such file or directory" },
                { 1, RESTIC_NO_REPOSITORY, NO_CONFIG "Lstat: file does not exist" },
                { 1, RESTIC_NO_REPOSITORY, NO_CONFIG "Stat: The specified key does not exist." },
                { 1, RESTIC_OTHER, NO_CONFIG "Stat: Access Denied.\nIs there a repository" },
                { 1, RESTIC_OTHER,
                  NO_CONFIG "Stat: The Access Key Id you provided does not exist in our records." },
                { 1, RESTIC_OTHER, NO_CONFIG "unexpected HTTP response (503)\n/it does not exist" },
                { 1, RESTIC_OTHER, "Fatal: /etc/password does not exist" },
                { 1, RESTIC_LOCKED,
                  "unable to create lock in backend: repository is already locked by PID 7" },
                { 11, RESTIC_LOCKED, "" },
                { 12, RESTIC_OTHER, "Fatal: wrong password or no key found" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                ck_assert_msg(restic_cause(rows[i].status, rows[i].errors) == rows[i].cause,
                              "row %zu", i);
}
END_TEST

START_TEST(test_errors_in_json_become_plain_text) {
        _cleanup_(freep) char *text = restic_plain_errors(
                "{\"message_type\":\"error\",\"error\":{\"message\":\"read \\u003ca\\u003e\"}}\n"
                "{\"message_type\":\"exit_error\",\"code\":1,\"message\":\"Fatal: one\\ntwo\"}\n");

        ck_assert_str_eq(text, "read <a> Fatal: one two");
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_a_backup_counts_only_while_its_own_lock_is_renewed,
                test_a_run_that_fails_with_the_cache_is_repeated_without,
                test_no_dump_begins_while_the_repository_is_locked,
                test_a_person_gets_the_reason_for_which_restic_retries,
                test_only_the_storage_proves_that_there_is_no_repository,
                test_errors_in_json_become_plain_text,
        };

        return tests_run("restic", tests, ELEMENTSOF(tests));
}
