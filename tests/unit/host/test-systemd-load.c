/* SPDX-License-Identifier: Apache-2.0 */

/* Loading and unloading with the systemd backend and a fake systemd: the calls, their number and
 * order, and how refused ones are undone. */

#include <errno.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/sleep 1\n";
static const char other[] = "[Service]\nExecStart=/bin/sleep 2\n";
static const char installed[] =
        "[Service]\nExecStart=/bin/sleep 1\n\n[Install]\nWantedBy=multi-user.target\n";
static const char exclusive[] = "[Service]\nExecStart=/bin/sleep 1\n\n[X-Fleet]\nExclusive=true\n";
static const char failing[] = "[Service]\nExecStart=/bin/false\n\n[X-Fake]\nFail=yes\n";
static const char refuse_link[] = "[Service]\nExecStart=/bin/true\n\n[X-Fake]\nRefuseLink=yes\n";
static const char refuse_enable[] =
        "[Service]\n\n[Install]\nAlias=x.socket\n\n[X-Fake]\nRefuseEnable=yes\n";

/* Loads of one turn share one call of each kind, and none causes a reload. */
START_TEST(test_loads_are_gathered) {
        enum { N = 300 }; /* more than are probed at once */
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask asks[N] = { 0 };

        for (unsigned i = 0; i < N; i++) {
                char name[32];

                (void)snprintf(name, sizeof(name), "u%03u.service", i);
                ask_load(harness, &asks[i], name, i % 2 ? plain : installed);
        }
        for (unsigned i = 0; i < N; i++)
                ck_assert_int_eq(harness_wait(harness, &asks[i]), 0);

        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "LinkUnitFiles"), 1);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "EnableUnitFiles"), 1);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "GetUnit"), N);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 0);
        ck_assert_uint_le(fake_systemd_count(harness->systemd, "ListUnitsByNames"), 2);
        ck_assert(fake_systemd_is_enabled(harness->systemd, "u000.service"));
        ck_assert(!fake_systemd_is_enabled(harness->systemd, "u001.service"));
        harness_close(harness);
}
END_TEST

/* A file that systemd refuses to link is removed, and only its load fails, not those that shared the
 * call. One that it refuses to enable is loaded. */
START_TEST(test_refused_unit_fails_alone) {
        const char *const texts[] = { plain, refuse_link, installed, refuse_enable, installed };
        const char *const names[] = { "a.service", "b.service", "c.service", "d.service",
                                      "e.service" };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask asks[ELEMENTSOF(texts)] = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(texts); i++)
                ask_load(harness, &asks[i], names[i], texts[i]);
        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                bool is_refused = texts[i] == refuse_link;

                ck_assert_int_eq(harness_wait(harness, &asks[i]), is_refused ? HOST_E_LOAD : 0);
                ck_assert_int_eq(harness_has_file(harness, names[i]), !is_refused);
                ck_assert_int_eq(!!host_find(harness->host, names[i]), !is_refused);
        }
        ck_assert_ptr_nonnull(strstr(asks[1].why, "a file cannot be linked"));
        ck_assert(fake_systemd_is_enabled(harness->systemd, names[4]));
        ck_assert(!fake_systemd_is_enabled(harness->systemd, names[3]));
        harness_close(harness);
}
END_TEST

/* A long message from systemd is truncated at a character boundary. */
START_TEST(test_long_reason) {
        enum { N = 5000 };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        char *words = calloc(N + 1, 2);
        Ask ask = { 0 };

        for (size_t i = 0; i < N; i++)
                memcpy(words + 2 * i, "\xc3\xa4", 2);
        for (size_t i = 0; i < 2; i++) {
                size_t n_bytes;

                fake_systemd_set_refusal(harness->systemd, words + 2 * i);
                words[2 * i + 1] = 'x';
                words[2 * i] = 'x';
                ask_load(harness, &ask, "a.service", refuse_link);
                ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_LOAD);
                n_bytes = strlen(ask.why);
                ck_assert_uint_le(n_bytes, HOST_WHY_MAX_BYTES);
                ck_assert_uint_ge(n_bytes, HOST_WHY_MAX_BYTES - 3);
                ck_assert_str_eq(ask.why + n_bytes - 5, "\xc3\xa4...");
                ask = (Ask){ 0 };
        }
        free(words);
        harness_close(harness);
}
END_TEST

/* If systemd refuses a changed file, the old one is restored, with its hash, and the
 * listener is told. */
START_TEST(test_refused_change_is_undone) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        char hash[UNIT_HASH_BYTES];
        unsigned n_told;

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        n_told = harness->n_told;
        ck_assert_int_eq(do_load(harness, "a.service", refuse_link), HOST_E_LOAD);
        ck_assert_uint_eq(harness->n_told, n_told + 2);
        unit_text_hash(plain, strlen(plain), hash);
        ck_assert_str_eq(host_find(harness->host, "a.service")->hash, hash);
        ck_assert(harness_has_file(harness, "a.service"));
        harness_close(harness);
}
END_TEST

/* Unloads share a call. Only a failed unit has its failed state reset. A link that is already
 * missing is not an error. */
START_TEST(test_unloads_are_gathered) {
        const char *const names[] = { "a.service", "b.service", "c.service" };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask asks[3] = { 0 };

        for (size_t i = 0; i < 3; i++)
                ck_assert_int_eq(do_load(harness, names[i], i == 1 ? failing : plain), 0);
        ck_assert_int_eq(do_start(harness, "b.service"), HOST_E_JOB);
        fake_systemd_forget_calls(harness->systemd);
        ask_unload(harness, &asks[0], names[0]);
        ask_unload(harness, &asks[2], names[2]);
        ck_assert_int_eq(harness_wait(harness, &asks[0]), 0);
        ck_assert_int_eq(harness_wait(harness, &asks[2]), 0);
        ck_assert_str_eq(
                fake_systemd_calls(harness->systemd),
                "DisableUnitFiles a.service c.service\nListUnitsByNames a.service c.service\n");

        fake_systemd_forget_calls(harness->systemd);
        ck_assert_int_eq(do_unload(harness, "b.service"), 0);
        ck_assert_str_eq(
                fake_systemd_calls(harness->systemd),
                "ResetFailedUnit b.service\nDisableUnitFiles b.service\nListUnitsByNames b.service\n");
        for (size_t i = 0; i < 3; i++) {
                ck_assert(!harness_has_file(harness, names[i]));
                ck_assert(!fake_systemd_is_linked(harness->systemd, names[i]));
        }
        harness_close(harness);
}
END_TEST

/* What the old file had enabled is disabled, whether the new one has another [Install] or none. */
START_TEST(test_dropped_install_is_disabled) {
        static const char moved[] =
                "[Service]\nExecStart=/bin/sleep 1\n\n[Install]\nWantedBy=other.target\n";
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", installed), 0);
        ck_assert(fake_systemd_is_enabled(harness->systemd, "a.service"));
        ck_assert_int_eq(do_load(harness, "a.service", moved), 0);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "DisableUnitFiles"), 1);
        ck_assert(fake_systemd_is_enabled(harness->systemd, "a.service"));
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert(!fake_systemd_is_enabled(harness->systemd, "a.service"));
        ck_assert(fake_systemd_is_linked(harness->systemd, "a.service"));
        harness_close(harness);
}
END_TEST

/* Loading the same file again does not write or probe it, only links it and reads its states. */
START_TEST(test_same_file_again) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_forget_calls(harness->systemd);
        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_str_eq(fake_systemd_calls(harness->systemd),
                         "LinkUnitFiles a.service\nListUnitsByNames a.service\n");
        harness_close(harness);
}
END_TEST

/* Without free descriptors, nothing can be written: the load fails with that reason, leaves nothing
 * behind, keeps existing files, and succeeds when retried. */
START_TEST(test_systemd_load_out_of_descriptors) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        struct rlimit limit, none;

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &limit), 0);
        none = limit;
        none.rlim_cur = 0;
        ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &none), 0);
        ck_assert_int_eq(do_load(harness, "b.service", plain), HOST_E_LACK);
        ck_assert_int_eq(do_load(harness, "a.service", other), HOST_E_LACK);
        ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &limit), 0);
        ck_assert(harness_has_file(harness, "a.service"));
        ck_assert(!harness_has_file(harness, "b.service"));
        ck_assert_ptr_null(host_find(harness->host, "b.service"));

        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "a.service", other), 0);
        ck_assert_int_eq(do_start(harness, "b.service"), 0);
        harness_close(harness);
}
END_TEST

/* Names that systemd cannot have are refused before any call. */
START_TEST(test_bad_names) {
        const char *const names[] = { "../a.service", ".a.service", "a", "a/b.service", "",
                                      "a.scope",      "a.busname" };
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                ck_assert_int_eq(do_load(harness, names[i], plain), HOST_E_LOAD);
        ck_assert_str_eq(fake_systemd_calls(harness->systemd), "ListUnitsByPatterns\nSubscribe\n");
        harness_close(harness);
}
END_TEST

/* Makes a unit's file unwritable, or writable again. */
static void block_file(const Harness *harness, const char *name, bool is_blocked) {
        char path[160];

        (void)snprintf(path, sizeof(path), "%s/deep/units/.%s.new", harness->directory, name);
        ck_assert_int_eq(is_blocked ? mkdir(path, 0755) : rmdir(path), 0);
}

static bool is_bound(const Harness *harness, const char *name) {
        char path[160];

        (void)snprintf(path, sizeof(path), "%s/systemd/user/%s.d/50-fleet-exclusive.conf",
                       harness->directory, name);
        return access(path, F_OK) >= 0;
}

/* If the new file cannot be written, the unit's binding to the guard still matches the existing
 * file. */
START_TEST(test_binding_follows_the_file) {
        const char *const texts[] = { plain, exclusive };
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        char path[160];

        (void)snprintf(path, sizeof(path), "%s/systemd/user", harness->directory);
        ck_assert_int_eq(mkdir(path, 0755), 0);
        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                ck_assert_int_eq(do_load(harness, "a.service", texts[i]), 0);
                ck_assert_int_eq(is_bound(harness, "a.service"), texts[i] == exclusive);
                block_file(harness, "a.service", true);
                ck_assert_int_eq(do_load(harness, "a.service", texts[!i]), HOST_E_LOAD);
                block_file(harness, "a.service", false);
                ck_assert_int_eq(is_bound(harness, "a.service"), texts[i] == exclusive);
        }
        block_file(harness, "b.service", true);
        ck_assert_int_eq(do_load(harness, "b.service", exclusive), HOST_E_LOAD);
        ck_assert(!is_bound(harness, "b.service"));
        block_file(harness, "b.service", false);
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        ck_assert(!is_bound(harness, "a.service"));
        (void)rmdir(path);
        harness_close(harness);
}
END_TEST

/* If systemd cannot disable a unit for lack of a resource, nothing is removed, and a later unload
 * succeeds. */
START_TEST(test_unload_for_lack_of_memory) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", installed), 0);
        harness_refuse(harness, "DisableUnitFiles", 1);
        ck_assert_int_eq(do_unload(harness, "a.service"), HOST_E_LACK);
        ck_assert(harness_has_file(harness, "a.service"));
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        ck_assert(!fake_systemd_is_enabled(harness->systemd, "a.service"));
        harness_close(harness);
}
END_TEST

/* The state of a unit becomes known even if its load is cancelled. */
START_TEST(test_cancelled_load_is_read) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);
        Ask ask = { 0 };

        fake_systemd_hold(harness->systemd, "LinkUnitFiles");
        ask_load(harness, &ask, "a.service", plain);
        harness_until_called(harness, "LinkUnitFiles", 1);
        fake_systemd_hold(harness->systemd, NULL);
        fake_systemd_release(harness->systemd);
        host_cancel(&ask.request);
        ck_assert_int_eq(harness_wait(harness, &ask), -ECANCELED);
        harness_until_active(harness, "a.service", "inactive");
        ck_assert_str_eq(host_find(harness->host, "a.service")->load, "loaded");
        harness_close(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_loads_are_gathered,
                test_refused_unit_fails_alone,
                test_long_reason,
                test_refused_change_is_undone,
                test_unloads_are_gathered,
                test_dropped_install_is_disabled,
                test_same_file_again,
                test_systemd_load_out_of_descriptors,
                test_bad_names,
                test_binding_follows_the_file,
                test_unload_for_lack_of_memory,
                test_cancelled_load_is_read,
        };

        return tests_run("host systemd load", tests, ELEMENTSOF(tests));
}
