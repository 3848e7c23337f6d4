/* SPDX-License-Identifier: Apache-2.0 */

/* The files of the systemd backend: what others do to its folder, names that it cannot load, and
 * what it writes beside unit files. */

#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/unit/fault.h"
#include "tests/unit/host/harness.h"

#define OLD "356a192b7913b04c54574d18c28d46e6395428ab" /* the hash of "1" */
#define NEW "da4b9237bacccdf19c0760cab7aec4a8359010b0" /* of "2" */

static const char plain[] = "[Service]\nExecStart=/bin/a\n";

typedef struct Path {
        char text[256];
} Path;

static Path path_of(const Harness *harness, const char *name) {
        Path path;

        (void)snprintf(path.text, sizeof(path.text), "%s/%s", harness->directory, name);
        return path;
}

static void move(const Harness *harness, const char *from, const char *to) {
        ck_assert_int_eq(rename(path_of(harness, from).text, path_of(harness, to).text), 0);
}

static bool a_has_its_file(void *userdata) {
        const HostUnit *unit = host_find(((Harness *)userdata)->host, "a.service");
        char hash[UNIT_HASH_BYTES];

        unit_text_hash(plain, strlen(plain), hash);
        return unit && streq(unit->hash, hash);
}

static bool a_has_no_file(void *userdata) {
        return !host_find(((Harness *)userdata)->host, "a.service")->hash[0];
}

/* A file that is moved in becomes a unit, whose state is read. Other names mean nothing. */
START_TEST(test_file_moved_in_and_out) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        harness_write_file(harness, ".hidden.service", plain);
        harness_write_file(harness, "notes", plain);
        harness_write_path(path_of(harness, "outside").text, plain);
        move(harness, "outside", "deep/units/a.service");
        harness_until_active(harness, "a.service", "inactive");
        ck_assert(a_has_its_file(harness));
        ck_assert_uint_eq(harness_count_units(harness), 1);
        move(harness, "deep/units/a.service", "outside");
        harness_until(harness, a_has_no_file, harness);
        harness_close(harness);
}
END_TEST

/* A folder that is taken away is made again, and watched again. */
START_TEST(test_folder_taken_away) {
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        move(harness, "deep/units", "away");
        harness_until(harness, a_has_no_file, harness);
        ck_assert(harness_has(harness, "deep/units"));
        harness_write_file(harness, "a.service", plain);
        harness_until(harness, a_has_its_file, harness);
        harness_close(harness);
}
END_TEST

/* A link or a FIFO with a unit's name is removed, at the start and later. A folder stays. */
START_TEST(test_what_is_no_file) {
        Harness *harness = harness_new(HARNESS_SYSTEMD_PAIR);

        harness_write_file(harness, "notes", plain);
        ck_assert_int_eq(symlink("notes", path_of(harness, "deep/units/l.service").text), 0);
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert(!harness_has(harness, "deep/units/l.service"));

        ck_assert_int_eq(mkfifo(path_of(harness, "deep/units/f.service").text, 0600), 0);
        ck_assert_int_eq(mkdir(path_of(harness, "deep/units/d.service").text, 0700), 0);
        harness_write_file(harness, "a.service", plain);
        harness_until(harness, a_has_its_file, harness);
        ck_assert(!harness_has(harness, "deep/units/f.service"));
        ck_assert(harness_has(harness, "deep/units/d.service") &&
                  harness_has(harness, "deep/units/notes"));
        ck_assert_uint_eq(harness_count_units(harness), 1);
        harness_close(harness);
}
END_TEST

/* An operator's mask stays. A link that only looks like one is none. */
START_TEST(test_masked) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);
        Ask ask = { 0 };

        (void)mkdir(path_of(harness, "systemd/user").text, 0700);
        ck_assert_int_eq(symlink("/dev/null", path_of(harness, "systemd/user/a.service").text), 0);
        ck_assert_int_eq(symlink("/dev/null2", path_of(harness, "systemd/user/b.service").text), 0);
        ask_load(harness, &ask, "a.service", plain);
        ck_assert_int_eq(harness_wait(harness, &ask), HOST_E_LOAD);
        ck_assert_ptr_nonnull(strstr(ask.why, "systemctl unmask --runtime a.service"));
        ck_assert(!harness_has_file(harness, "a.service"));
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        ck_assert(harness_has(harness, "systemd/user/a.service"));
        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        harness_close(harness);
}
END_TEST

/* A template gets its file, and files of types that systemd has dropped are adopted. systemd is not
 * asked for their states, since it would refuse the whole call. */
START_TEST(test_names_that_systemd_cannot_load) {
        static const char *const names[] = { "a@.service", "a.busname", "a.snapshot" };
        Harness *harness = harness_open(HARNESS_SYSTEMD);

        ck_assert_int_eq(do_load(harness, names[0], plain), 0);
        harness_stop(harness);
        for (size_t i = 1; i < ELEMENTSOF(names); i++)
                harness_write_file(harness, names[i], plain);
        harness_start(harness);
        for (size_t i = 0; i < ELEMENTSOF(names); i++) {
                ck_assert(harness_has_file(harness, names[i]));
                ck_assert_str_eq(host_find(harness->host, names[i])->load, "");
        }
        harness_close(harness);
}
END_TEST

/* The next run of the daemon knows until when Exclusive units may run. */
START_TEST(test_guard_time_survives) {
        Harness *harness = harness_open(HARNESS_SYSTEMD);

        ck_assert_uint_eq(host_guarded_until_us(harness->host), 0);
        ck_assert_int_eq(host_guard_until(harness->host, 5000000001), 0);
        harness_stop(harness);
        harness_start(harness);
        ck_assert_uint_eq(host_guarded_until_us(harness->host), 5000000001);
        harness_close(harness);
}
END_TEST

static int attached_content(const Harness *harness) {
        FILE *file = fopen(path_of(harness, "files/a.service/env").text, "re");
        int c;

        ck_assert_ptr_nonnull(file);
        c = fgetc(file);
        ck_assert_int_eq(fclose(file), 0);
        return c;
}

/* A file that a unit brings along follows the unit's own file: in, back, on, and out. */
START_TEST(test_systemd_files_attached_file) {
        static const char first[] = "[Service]\nExecStart=/bin/a\n\n[X-Fleet]\nFile=env " OLD "\n";
        static const char refused[] = "[X-Fleet]\nFile=env " NEW "\n\n[X-Fake]\nRefuseLink=yes\n";
        static const char second[] = "[X-Fleet]\nFile=env " NEW "\n";
        Harness *harness = harness_open(HARNESS_SYSTEMD_PAIR);

        ck_assert_int_ne(do_load(harness, "a.service", first), 0);
        ck_assert_int_eq(host_attach(harness->host, "a.service", OLD, "1", 1), 0);
        ck_assert_int_eq(do_load(harness, "a.service", first), 0);
        ck_assert_int_eq(host_attach(harness->host, "a.service", NEW, "2", 1), 0);
        ck_assert_int_eq(do_load(harness, "a.service", refused), HOST_E_LOAD);
        ck_assert_int_eq(attached_content(harness), '1');
        ck_assert(harness_has(harness, "files/a.service/." OLD));

        ck_assert_int_eq(do_load(harness, "a.service", second), 0);
        ck_assert_int_eq(attached_content(harness), '2');
        ck_assert(!harness_has(harness, "files/a.service/." OLD));

        /* The same if systemd has the unit loaded, and must reload. */
        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(host_attach(harness->host, "a.service", OLD, "1", 1), 0);
        ck_assert_int_eq(do_load(harness, "a.service", first), 0);
        ck_assert(!harness_has(harness, "files/a.service/." NEW));
        ck_assert_int_eq(do_unload(harness, "a.service"), 0);
        ck_assert(!harness_has(harness, "files/a.service"));
        harness_close(harness);
}
END_TEST

/* Files that others write are reported once, even those of templates, which have no state. */
START_TEST(test_foreign_files_are_reported_once) {
        static const char *const texts[] = { plain, plain, "[Unit]\n" };
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "loaded@.service", plain), 0);
        ck_assert_uint_eq(harness->n_told, 1);
        for (size_t i = 0; i < ELEMENTSOF(texts); i++) {
                harness->n_told = 0;
                harness_write_file(harness, "a@.service", texts[i]);
                harness_pass(harness, 10);
                ck_assert_uint_eq(harness->n_told, i != 1);
        }
        harness_close(harness);
}
END_TEST

START_TEST(test_folder_is_exchanged) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        move(harness, "deep/units", "away");
        harness_write_file(harness, "a.service", plain);
        harness_until(harness, a_has_its_file, harness);
        harness_close(harness);
}
END_TEST

/* No file is replaced unless a crash would leave the mark, and no unload hides a file that stays. */
START_TEST(test_folders_in_the_way) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        fake_systemd_pin(harness->systemd, "a.service");
        ck_assert_int_eq(mkdir(harness_path(harness, "deep/units/.reload"), 0700), 0);
        ck_assert_int_eq(do_load(harness, "a.service", "[Unit]\n"), HOST_E_LOAD);
        ck_assert(a_has_its_file(harness));

        move(harness, "deep/units/a.service", "away");
        move(harness, "deep/units/.reload", "deep/units/a.service");
        ck_assert_int_eq(do_unload(harness, "a.service"), HOST_E_LOAD);
        ck_assert_ptr_nonnull(host_find(harness->host, "a.service"));

        /* A unit can do without the drop-in of isolation, but not without that of the guard. */
        harness_write_path(harness_path(harness, "systemd/user/x.service.d"), "");
        ck_assert_int_eq(do_load(harness, "x.service", "[X-Fleet]\nExclusive=true\n"), HOST_E_LOAD);
        ck_assert_int_eq(do_load(harness, "x.service", plain), 0);
        harness_close(harness);
}
END_TEST

/* A unit that sets IgnoreOnIsolate= itself never has the drop-in, and that is no reason to reload. */
START_TEST(test_adoption_without_a_drop_in) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.service", "[Unit]\nIgnoreOnIsolate=no\n"), 0);
        harness_stop(harness);
        harness_write_file(harness, "unlinked.service",
                           plain); /* nor is one that systemd cannot have */
        harness_start(harness);
        harness_until_ready(harness);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 0);
        harness_close(harness);
}
END_TEST

/* Returns a machine on which a.service and b.service run. */
static Harness *open_with_two(void) {
        Harness *harness = harness_open(HARNESS_VIRTUAL);

        ck_assert_int_eq(do_load(harness, "a.service", plain), 0);
        ck_assert_int_eq(do_load(harness, "b.service", plain), 0);
        ck_assert_int_eq(do_start(harness, "a.service"), 0);
        ck_assert_int_eq(do_start(harness, "b.service"), 0);
        return harness;
}

static void remove_file(Harness *harness, const char *path) {
        ck_assert_int_eq(unlink(harness_path(harness, path)), 0);
        harness_pass(harness, 20);
}

/* The removal is still in progress when the first file is put back, and takes that one again. */
START_TEST(test_reload_waits_for_all_files) {
        Harness *harness = open_with_two();
        Ask first = { 0 }, second = { 0 };

        remove_file(harness, "deep/units/a.service");
        ask_load(harness, &first, "a.service", plain);
        harness_pass(harness, 100);
        remove_file(harness, "deep/units/b.service");
        remove_file(harness, "deep/units/a.service");
        harness_pass(harness, 2000);
        ck_assert_uint_eq(fake_systemd_count(harness->systemd, "Reload"), 0);

        ask_load(harness, &second, "b.service", plain);
        ck_assert_int_eq(harness_wait(harness, &first), 0);
        ck_assert_int_eq(harness_wait(harness, &second), 0);
        ck_assert(harness_has_file(harness, "a.service"));
        ck_assert_uint_gt(fake_systemd_count(harness->systemd, "Reload"), 0);
        harness_close(harness);
}
END_TEST

START_TEST(test_file_that_stays_wrong_delays_one_reload) {
        Harness *harness = open_with_two();
        Ask ask = { 0 };

        harness_write_file(harness, "b.service", "[Unit]\n");
        harness_pass(harness, 20);
        ask_load(harness, &ask, "a.service", "[Service]\nExecStart=/bin/b\n");
        harness_pass(harness, 9000);
        ck_assert_uint_eq(ask.n_done, 0);
        harness_pass(harness, 2000);
        ck_assert_uint_eq(ask.n_done, 1);
        ck_assert_int_eq(ask.status, 0);

        ask = (Ask){ 0 };
        ask_load(harness, &ask, "a.service", plain);
        harness_pass(harness, 100);
        ck_assert_uint_eq(ask.n_done, 1);
        harness_close(harness);
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_file_moved_in_and_out,
                test_folder_taken_away,
                test_what_is_no_file,
                test_masked,
                test_names_that_systemd_cannot_load,
                test_guard_time_survives,
                test_systemd_files_attached_file,
                test_foreign_files_are_reported_once,
                test_folder_is_exchanged,
                test_folders_in_the_way,
                test_adoption_without_a_drop_in,
                test_reload_waits_for_all_files,
                test_file_that_stays_wrong_delays_one_reload,
        };

        return tests_run("host systemd files", tests, ELEMENTSOF(tests));
}
