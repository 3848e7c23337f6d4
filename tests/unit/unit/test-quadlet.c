/* SPDX-License-Identifier: Apache-2.0 */

#include <errno.h>
#include <stdio.h>

#include "lib/unit/needs.h"
#include "lib/unit/options/exclusive.h"
#include "lib/unit/options/requirements.h"
#include "lib/unit/quadlet.h"
#include "tests/unit/fault.h"

static UnitFile *parse(const char *text) {
        UnitFile *file;

        ck_assert_int_eq(unit_file_parse(text, strlen(text), &file, NULL), 0);
        return file;
}

START_TEST(test_quadlet_services_and_twins) {
        /* A name, its service, its twins. */
        static const char *const rows[][2 + QUADLET_TWINS_MAX + 1] = {
                { "a.container", "a.service", "a.service" },
                { "a@1.service", "a@1.service", "a@1.container" },
                { "a@1.volume", "a-volume@1.service", "a-volume@1.service",
                  "a-volume@1.container" },
                { "a-pod.service", "a-pod.service", "a-pod.container", "a.pod" },
                { "a.timer", "a.timer" },
        };
        QuadletName room;

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                ck_assert_str_eq(quadlet_service(rows[i][0], &room), rows[i][1]);
                for (size_t k = 0; k <= QUADLET_TWINS_MAX; k++)
                        ck_assert_pstr_eq(quadlet_other_name(rows[i][0], k, &room), rows[i][2 + k]);
        }
}
END_TEST

START_TEST(test_what_a_quadlet_file_names) {
        static const char *const rows[][2] = {
                { "[Container]\nNetwork=a.network:ip=10.0.0.1\nNetwork=a.network\n", "a.network" },
                { "[Container]\nNetwork=a.network\nNetwork=\nNetwork=b.container\n",
                  "b.container" },
                { "[Container]\nImage=a.image\nImage=b.image\n", "b.image" },
                { "[Container]\nVolume=a@%i.volume:/a:ro\n", "a@1.volume" },
                { "[Container]\nMount=type=volume,src=a.volume,dst=/a\n", "a.volume" },
                { "[Container]\nVolume=/srv/a.volume:/a\nVolume=.a.volume:/a\nNetwork=host\n" },
                { "[Container]\nImage=a.pod\n[Pod]\nNetwork=a.network\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][0]);
                _cleanup_(strlist_done) StrList names = { 0 };

                ck_assert_int_eq(quadlet_named(file, "web@1.container", &names), 0);
                ck_assert_uint_eq(names.n_items, rows[i][1] != NULL);
                ck_assert(!rows[i][1] || strlist_has(&names, rows[i][1]));
        }
}
END_TEST

/* A text, and its canonical form; none if that is the one that systemd's rules give. */
static const char *const continued[][2] = {
        { "[C]\nA=a \\ \n  b\nB=c\n", "[C]\nA=a b\nB=c\n" },
        { "[C]\r\nA=a \\\t\r\n# x\r\n  b\\ \r\n c\r\n", "[C]\nA=a bc\n" },
        { "[C]\nA=a \\\n\n  b\nB=c\n", "[C]\nA=a b\nB=c\n" },
        { "[C]\nA=a\\\\\nb\n", "[C]\nA=a\\b\n" },
        { "[C]\nA=sh -c \\ \n '[ -e x ]' \\ \n [y\n", "[C]\nA=sh -c '[ -e x ]' [y\n" },
        { "[C]\nA=a \\\n", "[C]\nA=a\n" },
        { "[C]\n# x \\\nA=a \\\n  b\n" },
        { "[C]\nA=--a \\ \n  --b=c\nB=c\n" },
        { "[C]\nA=--a \\\n\n  --b=c\n" },
        { "# \\\n" },
};

static int read_continued(void *context) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL, *expected = NULL;
        const char *const *row = context, *form = row[1] ?: row[0];
        int r = quadlet_parse(row[0], strlen(row[0]), &file, NULL);

        if (r == 0)
                r = unit_file_parse(form, strlen(form), &expected, NULL);
        fault_assert(r < 0 || unit_file_equals(file, expected));
        return r;
}

START_TEST(test_lines_are_continued_as_by_podman) {
        static const char text[] = "[C]\nA=a \\ \n b\n\nB=c\nx\n";
        _cleanup_(unit_file_freep) UnitFile *file = NULL;

        for (size_t i = 0; i < ELEMENTSOF(continued); i++)
                (void)fault_sweep(read_continued, (void *)continued[i]);

        ck_assert_int_eq(quadlet_parse(text, strlen(text), &file, NULL), 0);
        ck_assert_uint_eq(file->options[1].line, 5);
        ck_assert_uint_eq(file->ignored_line, 6);
}
END_TEST

START_TEST(test_health_options_may_be_quoted) {
        _cleanup_(unit_file_freep) UnitFile *awaits = parse("[Container]\nNotify=\"healthy\"\n");
        _cleanup_(unit_file_freep) UnitFile *none = parse("[Container]\nHealthCmd=\"none\"\n");

        ck_assert(quadlet_awaits_health(awaits) && quadlet_checks_health(awaits));
        ck_assert(!quadlet_awaits_health(none) && !quadlet_checks_health(none));
}
END_TEST

START_TEST(test_refused_quadlet_files) {
        static const char *const rows[][3] = {
                { "a.container", "[Container]\nExec=x\n", "Image=" },
                { "a.container", "[Container]\nImage=x\nServiceName=../b\n", "ServiceName=" },
                { "a.container", "[Container]\nImage=x\nServiceName=b@\n", "without" },
                { "a@.container", "[Container]\nImage=x\nServiceName=b\n", "end in" },
                { "a.network", "[Unit]\nDescription=x\n", "[Network]" },
                { "a.image", "[Image]\nImage=x\n[X-Fleet]\nFile=y\n", "File=" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(unit_file_freep) UnitFile *file = parse(rows[i][1]);
                Diag diag = { 0 };

                ck_assert_int_eq(quadlet_check(file, rows[i][0], &diag), -EINVAL);
                ck_assert_ptr_nonnull(strstr(diag.message, rows[i][2]));
        }
}
END_TEST

START_TEST(test_quadlet_limits) {
        _cleanup_(unit_file_freep) UnitFile *file = parse("[Pod]\nPodName=a\n");
        char name[UNIT_NAME_MAX_BYTES];

        (void)snprintf(name, sizeof(name), "%0*d.pod", QUADLET_NAME_MAX_BYTES - 3, 0);
        ck_assert_int_eq(quadlet_check(file, name, NULL), -EINVAL);
        ck_assert_int_eq(quadlet_check(file, name + 1, NULL), 0);
        for (int i = 0; i <= QUADLET_NAMED_MAX; i++) {
                ck_assert_int_eq(quadlet_check(file, "a.pod", NULL), 0);
                (void)snprintf(name, sizeof(name), "%d.network", i);
                ck_assert_int_eq(unit_file_add(file, "Pod", "Network", name), 0);
        }
        ck_assert_int_eq(quadlet_check(file, "a.pod", NULL), -EINVAL);
}
END_TEST

static int read_implied(void *file) {
        _cleanup_(requirements_freep) Requirements *wanted = NULL;
        _cleanup_(unit_needs_done) UnitNeeds needs = { 0 };

        if (requirements_new(&wanted, file, "a.container") < 0 ||
            unit_needs(file, "a.container", &needs) < 0)
                return -ENOMEM;
        fault_assert(wanted->machine_of.n_items == 1 && strlist_has(&wanted->machine_of, "a.pod"));
        fault_assert(comparison_holds(wanted->metadata, "5.4.2") &&
                     !comparison_holds(wanted->metadata, NULL));
        fault_assert(unit_needs_stop_with(&needs, "a.pod") &&
                     unit_needs_stop_with(&needs, "db.container"));
        return 0;
}

START_TEST(test_what_a_container_implies) {
        _cleanup_(unit_file_freep) UnitFile *file = parse(
                "[Unit]\nRequires=db.service\n[Container]\nImage=a.image\nPod=a.pod\n");
        uint32_t stop_s;

        (void)fault_sweep(read_implied, file);
        ck_assert_int_eq(exclusive_stop_time(file, &stop_s, NULL), 0);
        ck_assert_uint_eq(stop_s, 540); /* two commands and four signals */
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_quadlet_services_and_twins,   test_what_a_quadlet_file_names,
                test_refused_quadlet_files,        test_lines_are_continued_as_by_podman,
                test_health_options_may_be_quoted, test_quadlet_limits,
                test_what_a_container_implies
        };

        return tests_run("unit quadlet", tests, ELEMENTSOF(tests));
}
