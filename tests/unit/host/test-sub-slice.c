/* SPDX-License-Identifier: Apache-2.0 */

/* Which instances get sub-slices, and when. That systemd then behaves is for
 * tests/functional/test_dense.py to show. */

#include "lib/host/files/sub-slice.h"

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/system/file.h"
#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

static const char plain[] = "[Service]\nExecStart=/bin/a\n";
static const char other[] = "[Service]\nExecStart=/bin/b\n";
static const char sliced[] = "[Service]\nExecStart=/bin/a\nSlice=own.slice\n";
static const char weighted[] = "[Service]\nExecStart=/bin/a\nCPUWeight=50\n";

static UnitFile *parse(const char *text) {
        UnitFile *file = NULL;

        if (text)
                ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_who_gets_a_sub_slice) {
        static const struct {
                const char *name, *text;
                size_t n_outside;
                bool has_one, is_fixed, is_wanted;
        } rows[] = {
                { "a@1.service", plain, 199, false, false, false },
                { "a@1.service", plain, 200, false, false, true },
                { "a@1.service", plain, 199, true, false, false },
                { "a@1.service", plain, 200, false, true, false },
                { "a@1.service", plain, 0, true, true, true },
                { "a@1.service", sliced, 200, false, false, false },
                { "a@1.service", sliced, 200, true, true, false },
                { "a@1.service", weighted, 200, true, false, false },
                { "a@1.service", weighted, 200, true, true, true },
                { "a@1.service", NULL, 200, true, true, false },
                { "a@.service", plain, 200, false, false, false },
                { "a.service", plain, 200, false, false, false },
                { "a@1.timer", plain, 200, false, false, false },
                { "a@1.socket", plain, 200, false, false, false },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i].text);
                const SubSliceSituation situation = { rows[i].name, file, rows[i].n_outside,
                                                      rows[i].has_one, rows[i].is_fixed };

                ck_assert_msg(sub_slice_is_wanted(&situation) == rows[i].is_wanted, "row %zu", i);
        }
}
END_TEST

START_TEST(test_names_of_sub_slices) {
        char slice[UNIT_NAME_MAX_BYTES], name[UNIT_NAME_MAX_BYTES];

        ck_assert_int_eq(sub_slice_name("web@a-b@c.service", false, 1, slice), 0);
        ck_assert_str_eq(slice, "system-web-fleet1.slice");
        ck_assert_int_eq(sub_slice_name("a-b\\x20c.d:e_f@1.service", true, 12, slice), 0);
        ck_assert_str_eq(slice, "app-a\\x2db\\x5cx20c.d:e_f-fleet12.slice");

        /* With ".d", the name must fit a file system. */
        for (int n = 230; n < 245; n++) {
                (void)snprintf(name, sizeof(name), "%0*d-@1.service", n - 4, 0);
                ck_assert_int_eq(sub_slice_name(name, false, 1, slice),
                                 n <= 233 ? 0 : -ENAMETOOLONG);
        }
}
END_TEST

static const char *instance(unsigned number) {
        static char name[32];

        (void)snprintf(name, sizeof(name), "a@%u.service", number);
        return name;
}

static bool file_has(const Harness *harness, const char *name, const char *part) {
        _cleanup_(freep) char *text = NULL;

        return file_read(harness_path(harness, name), 4096, &text, NULL) == 0 && strstr(text, part);
}

/* Returns the number of the sub-slice that the instance's drop-in names, or 0. */
static unsigned slice_of(const Harness *harness, unsigned number) {
        char name[96];

        (void)snprintf(name, sizeof(name), "systemd/user/%s.d/+fleet-slice.conf", instance(number));
        if (file_has(harness, name, "\nSlice=app-a-fleet1.slice\n"))
                return 1;
        if (file_has(harness, name, "\nSlice=app-a-fleet2.slice\n"))
                return 2;
        ck_assert(!harness_has(harness, name));
        return 0;
}

static Harness *open_with(unsigned n_instances) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        Ask *asks = calloc(n_instances, sizeof(Ask));

        ck_assert_ptr_nonnull(asks);
        for (unsigned i = 0; i < n_instances; i++)
                ask_load(harness, &asks[i], instance(i + 1), plain);
        for (unsigned i = 0; i < n_instances; i++)
                ck_assert_int_eq(harness_wait(harness, &asks[i]), 0);
        free(asks);
        return harness;
}

static void restart_daemon(Harness *harness) {
        harness_stop(harness);
        harness_start(harness);
        harness_until_ready(harness);
}

START_TEST(test_sub_slices_fill_and_go) {
        static const char second[] = "systemd/user/app-a-fleet2.slice.d/fleet.conf";
        Harness *harness = open_with(301);

        for (unsigned i = 1; i <= 301; i++)
                ck_assert_uint_eq(slice_of(harness, i), i <= 200 ? 0 : i <= 300 ? 1 : 2);
        ck_assert(file_has(harness, second, "StopWhenUnneeded=yes"));
        ck_assert(!file_has(harness, second, "CPUWeight"));
        ck_assert_int_eq(do_load(harness, "ab@1.service", plain), 0);
        ck_assert(!harness_has(harness, "systemd/user/app-ab-fleet1.slice.d"));

        ck_assert_int_eq(do_unload(harness, instance(301)), 0);
        ck_assert(!harness_has(harness, "systemd/user/a@301.service.d"));
        ck_assert(!harness_has(harness, "systemd/user/app-a-fleet2.slice.d"));
        ck_assert_int_eq(do_load(harness, instance(301), "[Service]\nDelegate=yes\n"), 0);
        ck_assert(file_has(harness, second, "[Slice]\nCPUWeight=10000\n"));

        ck_assert_int_eq(do_unload(harness, instance(250)), 0);
        ck_assert_int_eq(do_load(harness, instance(302), plain), 0);
        ck_assert_uint_eq(slice_of(harness, 302), 1);
        ck_assert_int_eq(do_load(harness, instance(302), sliced), 0);
        ck_assert_uint_eq(slice_of(harness, 302), 0);
        harness_close(harness);
}
END_TEST

/* Fewer instances: one leaves its sub-slice at a start for which systemd reads its files. */
START_TEST(test_a_running_instance_keeps_its_sub_slice) {
        Harness *harness = open_with(203);

        ck_assert_int_eq(do_start(harness, instance(201)), 0);
        fake_systemd_pin(harness->systemd, instance(202));
        ck_assert_int_eq(do_unload(harness, instance(1)), 0);
        restart_daemon(harness);
        ck_assert_int_eq(do_load(harness, instance(201), other), 0);
        fake_systemd_forget_calls(harness->systemd);
        ck_assert_int_eq(do_restart(harness, instance(201)), 0);
        ck_assert_uint_eq(slice_of(harness, 201), 1);
        ck_assert_int_eq(do_start(harness, instance(202)), 0);
        ck_assert_uint_eq(slice_of(harness, 202), 1);

        ck_assert_int_eq(do_stop(harness, instance(201)), 0);
        ck_assert_int_eq(do_start(harness, instance(201)), 0);
        ck_assert_uint_eq(slice_of(harness, 201), 0);
        ck_assert_int_eq(do_start(harness, instance(203)), 0);
        ck_assert_uint_eq(slice_of(harness, 203), 1);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 0);
        harness_close(harness);
}
END_TEST

/* An earlier version gives no instance a sub-slice, and leaves the drop-in of one that it unloads. */
START_TEST(test_sub_slices_after_an_earlier_version) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(plain);
        Harness *harness = open_with(201);
        char links[128];

        (void)snprintf(links, sizeof(links), "%s", harness_path(harness, "systemd/user"));
        ck_assert_int_eq(do_start(harness, instance(201)), 0);
        ck_assert_int_eq(sub_slice_leave(links, instance(201)), 0);
        ck_assert_int_eq(sub_slice_join(links, true, "gone@1.service", file), 0);
        ck_assert_int_eq(sub_slice_join(links, true, "crashed@1.service", file), 0);
        ck_assert_int_eq(
                unlink(harness_path(harness, "systemd/user/crashed@1.service.d/+fleet-slice.conf")),
                0);
        restart_daemon(harness);
        ck_assert(!harness_has(harness, "systemd/user/gone@1.service.d"));
        ck_assert(!harness_has(harness, "systemd/user/app-gone-fleet1.slice.d"));
        ck_assert(!harness_has(harness, "systemd/user/app-crashed-fleet1.slice.d"));

        ck_assert_int_eq(do_load(harness, instance(201), other), 0);
        ck_assert_int_eq(do_start(harness, instance(201)), 0);
        ck_assert_uint_eq(slice_of(harness, 201), 0);
        ck_assert_int_eq(do_stop(harness, instance(201)), 0);
        ck_assert_int_eq(do_start(harness, instance(201)), 0);
        ck_assert_uint_eq(slice_of(harness, 201), 1);
        ck_assert_int_eq(do_start(harness, instance(1)), 0);
        ck_assert_uint_eq(slice_of(harness, 1), 0);
        harness_close(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_who_gets_a_sub_slice,
                test_names_of_sub_slices,
                test_sub_slices_fill_and_go,
                test_a_running_instance_keeps_its_sub_slice,
                test_sub_slices_after_an_earlier_version,
        };

        return tests_run("sub-slice", tests, ELEMENTSOF(tests));
}
