/* SPDX-License-Identifier: Apache-2.0 */

/* The systemd backend with a fake systemd in the same loop: the connection, the adoption of units,
 * and changes made by others. */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "lib/host/systemd/systemd.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/sleep 1\n";
static const char other[] = "[Service]\nExecStart=/bin/sleep 2\n";
static const char third[] = "[Service]\nExecStart=/bin/sleep 3\n";
static const char installed[] =
        "[Service]\nExecStart=/bin/sleep 1\n\n[Install]\nWantedBy=multi-user.target\n";
static const char refuse_enable[] =
        "[Service]\n\n[Install]\nAlias=x.socket\n\n[X-Fake]\nRefuseEnable=yes\n";
static const char refuse_link[] = "[Service]\nExecStart=/bin/true\n\n[X-Fake]\nRefuseLink=yes\n";

/* The host subscribes to signals before any other call, so it cannot miss the end of a job. */
START_TEST(test_subscribes_first) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_calls(harness->systemd), "ListUnitsByPatterns\nSubscribe\n"
                                                               "GetUnit a.service\n"
                                                               "LinkUnitFiles a.service\n"
                                                               "ListUnitsByNames a.service\n"
                                                               "StartUnit a.service replace\n"
                                                               "GetUnitProcesses a.service\n");
        harness_close(harness);
}
END_TEST

/* If a daemon dies between writing a file and the reload, it leaves a mark, and the next one
 * reloads before it reads any state. */
START_TEST(test_crash_before_reload) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        fake_systemd_hold(harness->systemd, "Reload");
        ask_load(harness, &ask, "a.service", other);
        harness_until_called(harness, "Reload", 1);
        harness_stop(harness);
        ck_assert(harness_has_file(harness, ".reload"));

        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_forget_calls(harness->systemd);
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), other);
        ck_assert_str_eq(fake_systemd_calls(harness->systemd),
                         "ListUnitsByPatterns\nSubscribe\nReload\nListUnitsByNames a.service\n");
        ck_assert(!harness_has_file(harness, ".reload"));
        harness_close(harness);
}
END_TEST

/* Adoption links the files whose links are missing. Other files are left alone, and a template has
 * no state. */
START_TEST(test_adoption_links_again) {
        Harness *harness = harness_new(HARNESS_SYSTEMD_PAIR);

        harness_write_file(harness, "a.service", plain);
        harness_write_file(harness, "t@.service", plain);
        harness_write_file(harness, "README", "no unit");
        harness_write_file(harness, ".b.service.new", "half");
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_uint_eq(harness_count_units(harness), 2);
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "loaded");
        ck_assert_str_eq(host_find(harness->host, "t@.service")->load, "");
        ck_assert_uint_eq(harness->n_told, 2);
        ck_assert_str_eq(fake_systemd_calls(harness->systemd), "ListUnitsByPatterns\nSubscribe\n"
                                                               "ListUnitsByNames a.service\n"
                                                               "LinkUnitFiles a.service\n"
                                                               "ListUnitsByNames a.service\n");
        ck_assert(harness_has_file(harness, "README"));
        ck_assert(!harness_has_file(harness, ".b.service.new"));
        harness_close(harness);
}
END_TEST

/* Changes of units that do not belong to fleet are not reported. */
START_TEST(test_foreign_units_are_ignored) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        unsigned n_told = harness->n_told;

        fake_systemd_tell_foreign(harness->systemd);
        ck_assert_int_eq(do_stop(harness, "foreign.service"), 0);
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_uint_eq(harness->n_told, n_told + 1);
        ck_assert_ptr_null(host_find(harness->host, "foreign.service"));
        harness_close(harness);
}
END_TEST

/* After a reload by someone else, the states are read again. */
START_TEST(test_foreign_reload_is_noticed) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        harness_write_file(harness, "a.service", "[X-Fake]\nBad=yes\n");
        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "b.service"), 0);
        fake_systemd_forget_calls(harness->systemd);
        /* For unit a, the reload that b needs is one by someone else. */
        ck_assert_int_eq(do_load(harness, "b.service", third), 0);
        harness_until_called(harness, "ListUnitsByNames", 1);
        ck_assert_int_eq(do_start(harness, "b.service"), 0);
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "bad-setting");
        harness_close(harness);
}
END_TEST

/* After a reload the states are read again, even if a new daemon has only just asked for them. */
START_TEST(test_foreign_reload_during_adoption) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        harness_stop(harness);
        fake_systemd_forget_calls(harness->systemd);
        fake_systemd_hold(harness->systemd, "ListUnitsByNames");
        harness_start(harness);
        harness_until_called(harness, "ListUnitsByNames", 1);
        fake_systemd_reload(harness->systemd);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        harness_until_ready(harness);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "ListUnitsByNames"), 2);
        harness_close(harness);
}
END_TEST

/* When the connection ends, all unanswered calls end with -ENOTCONN. */
START_TEST(test_loss_with_calls_in_flight) {
        static const char *const members[] = { "GetUnit", "LinkUnitFiles", "EnableUnitFiles",
                                               "ListUnitsByNames" };

        for (size_t i = 0; i < ELEMENTSOF(members); i++) {
                Harness *harness = harness_open(HARNESS_SYSTEMD);
                Ask asks[3] = { 0 };

                fake_systemd_hold(harness->systemd, members[i]);
                ask_load(harness, &asks[0], "a.service", installed);
                ask_load(harness, &asks[1], "b.service", installed);
                ask_start(harness, &asks[2], "a.service");
                harness_until_called(harness, members[i], 1);
                harness_set_connected(harness, false);
                for (size_t k = 0; k < ELEMENTSOF(asks); k++)
                        ck_assert_int_eq(harness_wait(harness, &asks[k]), -ENOTCONN);

                fake_systemd_hold(harness->systemd, NULL);
                harness_set_connected(harness, true);
                harness_until_ready(harness);
                ck_assert_int_eq(do_load(harness, "a.service", installed), 0);
                ck_assert_int_eq(do_start(harness, "a.service"), 0);
                harness_close(harness);
        }
}
END_TEST

/* A file that cannot be linked does not prevent the others from being linked. */
START_TEST(test_adoption_of_a_bad_file) {
        Harness *harness = harness_new(HARNESS_SYSTEMD_PAIR);

        harness_write_file(harness, "a.service", plain);
        harness_write_file(harness, "b.service", refuse_link);
        harness_write_file(harness, "c.service", plain);
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "loaded");
        ck_assert_str_eq(host_find(harness->host, "b.service")->load, "not-found");
        ck_assert_str_eq(host_find(harness->host, "c.service")->load, "loaded");
        harness_close(harness);
}
END_TEST

static bool has_hash(void *userdata) {
        void *const *arguments = userdata;
        const Harness *harness = arguments[0];

        return streq(host_find(harness->host, "a.service")->hash, arguments[1]);
}

static bool file_is_plain(void *path) {
        return file_has_text(path, plain);
}

/* A change to the file during a long job is undone at once. */
START_TEST(test_file_changed_during_a_job) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        char hash[UNIT_HASH_BYTES], path[PATH_MAX];
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        unit_text_hash(plain, strlen(plain), hash);
        ck_assert_int_eq(path_format(path, "%s/deep/units/a.service", harness->directory), 0);
        fake_systemd_hold_jobs(harness->systemd, true);
        ask_start(harness, &ask, "a.service");
        harness_until_called(harness, "StartUnit a.service", 1);
        harness_write_file(harness, "a.service", other);
        harness_until(harness, file_is_plain, path);
        ck_assert_str_eq(host_find(harness->host, "a.service")->hash, hash);
        ck_assert_uint_eq(ask.n_done, 0);
        fake_systemd_hold_jobs(harness->systemd, false);
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        harness_close(harness);
}
END_TEST

/* A change to the file during a load is noticed when the load has ended. */
START_TEST(test_adoption_restores_a_reverted_drop_in) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        const char *const names[] = { "a.service", "b.service" };
        char link[160], drop_in[200];

        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                ck_assert_int_eq(do_load(harness, names[i], plain), 0);
                ck_assert_int_eq(do_start(harness, names[i]), 0);
                (void)snprintf(link, sizeof(link), "%s/systemd/user/%s", harness->directory,
                               names[i]);
                (void)snprintf(drop_in, sizeof(drop_in), "%s.d/00-fleet.conf", link);
                ck_assert_int_eq(unlink(drop_in), 0);
        }
        for (int i = 0; i < 2; i++) {
                harness_stop(harness);
                fake_systemd_forget_calls(harness->systemd);
                harness_start(harness);
                harness_until_ready(harness);
                ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), i == 0);
        }
        ck_assert_uint_eq(fake_systemd_unit_starts(harness->systemd, "a.service"), 1);
        harness_close(harness);
}
END_TEST

START_TEST(test_file_changed_during_a_load) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        char hash[UNIT_HASH_BYTES];
        Ask ask = { 0 };

        unit_text_hash(other, strlen(other), hash);
        fake_systemd_hold(harness->systemd, "ListUnitsByNames");
        ask_load(harness, &ask, "a.service", plain);
        harness_until_called(harness, "ListUnitsByNames", 1);
        harness_write_file(harness, "a.service", other);
        /* The turns of the loop that this takes bring the news of the change. */
        ck_assert_int_eq(do_start(harness, "z.service"), HOST_E_NO_UNIT);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        harness_until(harness, has_hash, (void *[]){ harness, hash });
        harness_close(harness);
}
END_TEST

static bool was_lost(void *userdata) {
        return ((const Harness *)userdata)->n_lost > 0;
}

static bool is_loaded(void *userdata) {
        const Harness *harness = userdata;

        return streq(host_find(harness->host, "a.service")->load, "loaded");
}

/* A load links a file that systemd could not find, even one that it cannot enable. Its LoadState
 * follows. */
START_TEST(test_load_links_again) {
        Harness *harness = harness_new(HARNESS_SYSTEMD_PAIR);

        harness_write_file(harness, "a.service", refuse_link);
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "not-found");
        ck_assert_int_eq(do_load(harness, "a.service", refuse_enable), 0);
        harness_until(harness, is_loaded, harness);
        harness_close(harness);
}
END_TEST

/* When someone repairs a unit's file, its LoadState follows. */
START_TEST(test_file_mended_by_hand) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", "[X-Fake]\nBad=yes\n"), HOST_E_LOAD);
        ck_assert(!is_loaded(harness));
        harness_write_file(harness, "a.service", plain);
        harness_until(harness, is_loaded, harness);
        harness_close(harness);
}
END_TEST

/* After a lost connection, the states of all units are read again, even of one whose file is
 * gone. */
START_TEST(test_unit_without_a_file_is_read_again) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        char path[160];

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        (void)snprintf(path, sizeof(path), "%s/deep/units/a.service", harness->directory);
        ck_assert_int_eq(unlink(path), 0);
        harness_until(harness, has_hash, (void *[]){ harness, (char[]){ "" } });
        harness_set_connected(harness, false);
        fake_systemd_unit_dies(harness->systemd, "a.service");
        harness_until(harness, was_lost, harness);
        harness_set_connected(harness, true);
        harness_until_ready(harness);
        ck_assert_str_eq(host_find(harness->host, "a.service")->active, "failed");
        harness_close(harness);
}
END_TEST

/* The host is not ready before every state is known, however often systemd refuses to tell. */
START_TEST(test_reading_is_refused) {
        Harness *harness = harness_new(HARNESS_SYSTEMD);

        harness_write_file(harness, "a.service", plain);
        harness_refuse(harness, "ListUnitsByNames", 2);
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "loaded");
        harness_close(harness);
}
END_TEST

/* If reading states times out, the connection is dropped, and those units are read again on the
 * next one. */
START_TEST(test_reading_without_an_answer) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        Ask asks[2] = { 0 };

        fake_systemd_hold(harness->systemd, "ListUnitsByNames");
        ask_load(harness, &asks[0], "a.service", plain);
        ask_load(harness, &asks[1], "b.service", plain);
        harness_until_called(harness, "ListUnitsByNames", 1);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_give_up(harness->systemd);
        harness_until(harness, was_lost, harness);
        for (size_t i = 0; i < ELEMENTSOF(asks); i++)
                ck_assert_int_eq(harness_wait(harness, &asks[i]), -ENOTCONN);

        harness_until_ready(harness);
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "loaded");
        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        harness_close(harness);
}
END_TEST

static int run_new(void *context) {
        HostSystemdOptions options = { .units_directory = context,
                                       .use_user_manager = true,
                                       .bus_fd = -1 };
        Loop *loop;
        Host *host = NULL;
        int r;

        r = loop_new(&loop, env_system());
        if (r < 0)
                return r;
        r = host_systemd_new(&host, loop, &options);
        (void)host_free(host);
        (void)loop_free(loop);
        return r;
}

/* Running out of memory during construction leaves nothing behind. */
START_TEST(test_new_survives_oom) {
        ck_assert_int_eq(setenv("XDG_RUNTIME_DIR", "/nonexistent", 1), 0);
        ck_assert_uint_ge(fault_sweep(run_new, (char[]){ "/nonexistent/units" }), 2);
}
END_TEST

/* A relative units directory is refused. */
START_TEST(test_bad_options) {
        HostSystemdOptions options = { .units_directory = "units", .bus_fd = -1 };
        Loop *loop;
        Host *host;

        ck_assert_int_eq(loop_new(&loop, env_system()), 0);
        ck_assert_int_eq(host_systemd_new(&host, loop, &options), -EINVAL);
        (void)loop_free(loop);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_subscribes_first,           test_crash_before_reload,
                test_adoption_links_again,       test_foreign_units_are_ignored,
                test_foreign_reload_is_noticed,  test_foreign_reload_during_adoption,
                test_loss_with_calls_in_flight,  test_adoption_of_a_bad_file,
                test_file_changed_during_a_job,  test_adoption_restores_a_reverted_drop_in,
                test_file_changed_during_a_load, test_load_links_again,
                test_file_mended_by_hand,        test_unit_without_a_file_is_read_again,
                test_reading_is_refused,         test_reading_without_an_answer,
                test_new_survives_oom,           test_bad_options,
        };

        return tests_run("host systemd", tests, ELEMENTSOF(tests));
}
