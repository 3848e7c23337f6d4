/* SPDX-License-Identifier: Apache-2.0 */

/* When systemd must reload, so that it has the content of a unit's file loaded, and what a refused
 * reload leaves behind. */

#include <errno.h>

#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/sleep 1\n";
static const char other[] = "[Service]\nExecStart=/bin/sleep 2\n";
static const char installed[] =
        "[Service]\nExecStart=/bin/sleep 1\n\n[Install]\nWantedBy=multi-user.target\n";
static const char refuse_link[] = "[Service]\nExecStart=/bin/true\n\n[X-Fake]\nRefuseLink=yes\n";

static bool has_other_hash(void *userdata) {
        void **arguments = userdata;
        const Harness *harness = arguments[0];

        return !streq(host_find(harness->host, "a.service")->hash, arguments[1]);
}

/* Changed files of loaded units share one reload. A change during a reload gets the next one. */
START_TEST(test_reload_is_shared) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask asks[3] = { 0 };
        const char *const names[] = { "a.service", "b.service", "c.service" };

        for (size_t i = 0; i < 3; i++) {
                ck_assert_int_eq(do_load(harness, names[i], plain), 0);
                ck_assert_int_eq(do_start(harness, names[i]), 0);
        }
        fake_systemd_hold(harness->systemd, "Reload");
        ask_load(harness, &asks[0], names[0], other);
        ask_load(harness, &asks[1], names[1], other);
        harness_until_called(harness, "Reload", 1);
        ask_load(harness, &asks[2], names[2], other);
        harness_until_called(harness, "LinkUnitFiles c.service", 2);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 1);
        ck_assert_uint_eq(asks[0].n_done + asks[1].n_done + asks[2].n_done, 0);
        ck_assert(harness_has_file(harness, ".reload"));

        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        for (size_t i = 0; i < 3; i++) {
                ck_assert_int_eq(harness_wait(harness, &asks[i]), 0);
                ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, names[i]), other);
        }
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 2);
        ck_assert(!harness_has_file(harness, ".reload"));
        harness_close(harness);
}
END_TEST

/* If systemd refuses a reload, the files again match what it has loaded, and the old content can
 * still be loaded. Temporary causes are told from permanent ones, with the same message each time.
 * Once a reload is possible, the next load brings the new content. */
START_TEST(test_refused_reload) {
        const struct {
                const char *error;
                int status;
        } rows[] = {
                { "org.freedesktop.systemd1.DiskFull", HOST_E_LACK },
                { "org.freedesktop.DBus.Error.LimitsExceeded", HOST_E_LACK },
                { "org.freedesktop.DBus.Error.NoMemory", HOST_E_LACK },
                { "System.Error.ENOSPC", HOST_E_LACK },
                { "System.Error.EIO", HOST_E_LACK },
                { "org.freedesktop.DBus.Error.AccessDenied", HOST_E_LOAD },
                { "org.freedesktop.systemd1.NoSuchUnit", HOST_E_LOAD },
        };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(plain, strlen(plain), hash);
        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                Ask asks[2] = { 0 };

                fake_systemd_refuse_reloads(harness->systemd, rows[i].error);
                for (size_t k = 0; k < 2; k++) {
                        ask_load(harness, &asks[k], "a.service", other);
                        ck_assert_int_eq(harness_wait(harness, &asks[k]), rows[i].status);
                }
                if (i == 0)
                        ck_assert_str_eq(asks[0].why, asks[1].why);
                ck_assert_str_eq(host_find(harness->host, "a.service")->hash, hash);
                ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
                ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        }

        fake_systemd_refuse_reloads(harness->systemd, NULL);
        ck_assert_int_eq(do_load(harness, "a.service", other), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), other);
        harness_close(harness);
}
END_TEST

/* If a reload is refused, a running unit keeps the file that was restored underneath it, and a unit
 * that is new here still needs the reload, even after a restart of the daemon. */
START_TEST(test_refused_reload_without_an_old_file) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(plain, strlen(plain), hash);
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        fake_systemd_pin(harness->systemd, "b.service");
        ck_assert_int_eq(do_unload(harness, "b.service"), 0);

        fake_systemd_refuse_reloads(harness->systemd, "org.freedesktop.systemd1.DiskFull");
        harness_write_file(harness, "a.service", other);
        harness_until(harness, has_other_hash, (void *[]){ harness, hash });
        ck_assert_int_eq(do_load(harness, "a.service", plain), HOST_E_LACK);
        ck_assert_str_eq(host_find(harness->host, "a.service")->hash, hash);
        for (int i = 0; i < 2; i++) {
                ck_assert_int_eq(do_load(harness, "b.service", other), HOST_E_LACK);
                ck_assert_int_eq(do_load(harness, "b.service", other), HOST_E_LACK);
                harness_stop(harness);
                harness_start(harness);
                harness_until_ready(harness);
        }
        /* A unit that systemd does not have loaded needs no reload, even while one is due. */
        ck_assert_int_eq(do_load(harness, "c.service", plain), 0);
        harness_stop(harness);
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_int_eq(do_load(harness, "c.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "c.service", other), 0);

        fake_systemd_refuse_reloads(harness->systemd, NULL);
        ck_assert_int_eq(do_load(harness, "b.service", other), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "b.service"), other);
        harness_close(harness);
}
END_TEST

/* A unit that systemd keeps loaded after an unload, because another refers to it, starts with the
 * new content when the name is loaded again. */
START_TEST(test_kept_unit_gets_new_content) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        ck_assert_int_eq(do_load(harness, "a.service", other), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), other);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 1);
        harness_close(harness);
}
END_TEST

/* No reload is needed for a unit that systemd knows only as "not-found", because another mentions
 * it, or that systemd has unloaded. */
START_TEST(test_no_reload_without_need) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);

        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "b.service", other), 0);
        ck_assert_int_eq(do_start(harness, "b.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "b.service"), other);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 0);
        harness_close(harness);
}
END_TEST

/* After a load is cancelled between writing the file and the reload, the file does not count as
 * loaded: loading it again reloads. */
START_TEST(test_cancelled_load_is_not_forgotten) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        fake_systemd_hold(harness->systemd, "LinkUnitFiles");
        ask_load(harness, &ask, "a.service", other);
        harness_until_called(harness, "LinkUnitFiles a.service", 2);
        host_cancel(&ask.request);
        ck_assert_int_eq(harness_wait(harness, &ask), -ECANCELED);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);

        ck_assert_int_eq(do_load(harness, "a.service", other), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), other);
        ck_assert(!harness_has_file(harness, ".reload"));
        harness_close(harness);
}
END_TEST

/* A file that is written while systemd reloads is not part of that reload. If its own load is
 * cancelled, it does not count as loaded, and loading it again reloads. */
START_TEST(test_change_during_a_reload) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        const char *const names[] = { "a.service", "b.service" };
        Ask asks[2] = { 0 };

        for (size_t i = 0; i < 2; i++) {
                ck_assert_int_eq(do_load(harness, names[i], plain), 0);
                ck_assert_int_eq(do_start(harness, names[i]), 0);
        }
        fake_systemd_hold(harness->systemd, "Reload");
        ask_load(harness, &asks[0], names[0], other);
        harness_until_called(harness, "Reload", 1);
        ask_load(harness, &asks[1], names[1], other);
        harness_until_called(harness, "LinkUnitFiles b.service", 2);
        host_cancel(&asks[1].request);
        ck_assert_int_eq(harness_wait(harness, &asks[1]), -ECANCELED);

        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &asks[0]), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, names[0]), other);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, names[1]), plain);
        ck_assert(harness_has_file(harness, ".reload"));

        ck_assert_int_eq(do_load(harness, names[1], other), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, names[1]), other);
        ck_assert(!harness_has_file(harness, ".reload"));
        harness_close(harness);
}
END_TEST

/* A start after a load that was given up brings the new content: systemd reloads first. */
START_TEST(test_start_after_a_cancelled_load) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_hold(harness->systemd, "LinkUnitFiles");
        ask_load(harness, &ask, "a.service", other);
        harness_until_called(harness, "LinkUnitFiles a.service", 2);
        host_cancel(&ask.request);
        ck_assert_int_eq(harness_wait(harness, &ask), -ECANCELED);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);

        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), other);
        harness_close(harness);
}
END_TEST

/* If the daemon dies between writing a file and the reload, and the next one's reload is refused,
 * the unit is not started with its old content. Other units start. */
START_TEST(test_crash_before_a_refused_reload) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        const char *const names[] = { "a.service", "b.service" };
        Ask ask = { 0 };

        for (size_t i = 0; i < 2; i++) {
                fake_systemd_pin(harness->systemd, names[i]);
                ck_assert_int_eq(do_load(harness, names[i], plain), 0);
        }
        fake_systemd_hold(harness->systemd, "LinkUnitFiles");
        ask_load(harness, &ask, names[0], other);
        harness_until_called(harness, "LinkUnitFiles a.service", 2);
        harness_stop(harness);
        fake_systemd_hold(harness->systemd, NULL);

        fake_systemd_refuse_reloads(harness->systemd, "org.freedesktop.systemd1.DiskFull");
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_int_eq(do_start(harness, names[0]), HOST_E_LACK);
        ck_assert_int_eq(do_restart(harness, names[0]), HOST_E_LACK);
        ck_assert_int_eq(do_start(harness, names[1]), 0);
        ck_assert_uint_eq(fake_systemd_unit_starts(harness->systemd, names[0]), 0);

        fake_systemd_refuse_reloads(harness->systemd, NULL);
        ck_assert_int_eq(do_start(harness, names[0]), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, names[0]), other);
        harness_close(harness);
}
END_TEST

/* If someone reloads before systemd refuses a change, systemd has the refused content loaded. The
 * restored file does not count as loaded then. */
START_TEST(test_reload_before_a_refusal) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_hold(harness->systemd, "LinkUnitFiles");
        ask_load(harness, &ask, "a.service", refuse_link);
        harness_until_called(harness, "LinkUnitFiles", 2);
        fake_systemd_reload(harness->systemd);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_LOAD);

        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), refuse_link);
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        harness_close(harness);
}
END_TEST

/* systemd can load the old file right before it is replaced, because another unit refers to it. */
START_TEST(test_reference_before_a_change) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", installed), 0);
        fake_systemd_hold(harness->systemd, "DisableUnitFiles");
        ask_load(harness, &ask, "a.service", plain);
        harness_until_called(harness, "DisableUnitFiles", 1);
        fake_systemd_pin(harness->systemd, "a.service");
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &ask), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        harness_close(harness);
}
END_TEST

/* In the same way, it can load a file right before it refuses to link it. */
START_TEST(test_reference_before_a_refusal) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_hold(harness->systemd, "LinkUnitFiles");
        ask_load(harness, &ask, "a.service", refuse_link);
        harness_until_called(harness, "LinkUnitFiles", 2);
        fake_systemd_pin(harness->systemd, "a.service");
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_LOAD);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        harness_close(harness);
}
END_TEST

/* An error other than "no such unit" does not mean that systemd does not have the unit loaded. */
START_TEST(test_probe_without_an_answer) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        harness_refuse(harness, "GetUnit", 1);
        ck_assert_int_eq(do_load(harness, "a.service", other), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), other);
        harness_close(harness);
}
END_TEST

/* A restart of a running unit brings the content of a load that was given up. */
START_TEST(test_restart_after_a_cancelled_load) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        fake_systemd_hold(harness->systemd, "LinkUnitFiles");
        ask_load(harness, &ask, "a.service", other);
        harness_until_called(harness, "LinkUnitFiles a.service", 2);
        host_cancel(&ask.request);
        ck_assert_int_eq(harness_wait(harness, &ask), -ECANCELED);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);

        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), plain);
        ck_assert_int_eq(do_restart(harness, "a.service"), 0);
        ck_assert_str_eq(fake_systemd_loaded_text(harness->systemd, "a.service"), other);
        harness_close(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_reload_is_shared,
                test_refused_reload,
                test_refused_reload_without_an_old_file,
                test_kept_unit_gets_new_content,
                test_no_reload_without_need,
                test_cancelled_load_is_not_forgotten,
                test_change_during_a_reload,
                test_start_after_a_cancelled_load,
                test_crash_before_a_refused_reload,
                test_reload_before_a_refusal,
                test_reference_before_a_change,
                test_reference_before_a_refusal,
                test_probe_without_an_answer,
                test_restart_after_a_cancelled_load,
        };

        return tests_run("host systemd reload", tests, ELEMENTSOF(tests));
}
