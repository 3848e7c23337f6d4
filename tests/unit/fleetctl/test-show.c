/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/plan/changes.h"
#include "fleetctl/plan/difference.h"

#include "tests/unit/fault.h"
#include "tests/unit/fleetctl/world.h"

enum { TEXT_MAX_BYTES = 16 * 1024 };

#define UP(name, content) \
        { name, content, JOB_STATE_LAUNCHED, JOB_STATE_LAUNCHED, "infra", "active" }
#define RUN(name, content) \
        { name, content, JOB_STATE_LAUNCHED }
#define WEB(version) \
        "[Service]\nExecStart=/bin/app\nEnvironment=VERSION=" version "\nEnvironment=PORT=80"

static const Wanted wanted[] = {
        RUN("db.service", "[Service]\nExecStart=/bin/app 1\nMemoryMax=2G"),
        RUN("dns.service", "[Service]\nExecStart=/bin/app 1\n[X-Fleet]\nGlobal=true"),
        { "job.service", "1", JOB_STATE_LOADED },
        RUN("job.timer", "[Timer]\nOnCalendar=daily"),
        RUN("log.service", "1"),
        RUN("order.service", "[Service]\nExecStartPre=/bin/b\nExecStartPre=/bin/a"),
        { "web@.service", WEB("2"), JOB_STATE_INACTIVE },
        RUN("web@1.service", WEB("2")),
        RUN("web@10.service", WEB("2")),
        RUN("web@2.service", WEB("2")),
        RUN("web@9.service", WEB("2")),
        { 0 },
};

static const Present present[] = {
        UP("db.service", "[Service]\nExecStart=/bin/app 1\nMemoryMax=1G"),
        UP("log.service", "1"),
        UP("old.service", "1"),
        UP("order.service", "[Service]\nExecStartPre=/bin/a\nExecStartPre=/bin/b"),
        { "web@.service", WEB("1"), JOB_STATE_INACTIVE, JOB_STATE_INACTIVE, "infra", NULL },
        UP("web@1.service", WEB("1")),
        UP("web@10.service", WEB("1")),
        UP("web@2.service", WEB("1")),
        UP("web@9.service", WEB("1")),
        { 0 },
};

static void check_text(Prune prune, ShowOptions options, const char *expected) {
        _cleanup_(world_done) World world = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);

        world_make(&world, wanted, present);
        ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ .set = "infra", .prune = prune }),
                         0);
        options.n_strays = changes_count_strays(&world.changes, &world.cluster, options.set);
        show_changes(&world.changes, &options, &text);
        ck_assert_str_eq(text.data, expected);
}

/* Instances that change alike share a line, with their template; values are not shown. */
START_TEST(test_names_only) {
        check_text(
                PRUNE_SET, (ShowOptions){ .folder = "infra/", .set = "infra" },
                "~ db.service                               changed, limits only: takes effect "
                "without "
                "a restart\n"
                "      [Service] MemoryMax=...\n"
                "+ dns.service                              new, started on every machine that "
                "fits\n"
                "+ job.service                              new, loaded: another unit starts it\n"
                "+ job.timer                                new, started\n"
                "- old.service                              not in infra/ any more: destroyed\n"
                "~ order.service                            changed, restarted\n"
                "      the same lines in another order\n"
                "~ web@1.service, web@2.service and 2 more  changed, restarted one after the "
                "other\n"
                "      [Service] Environment=VERSION=...\n"
                "1 unit is as it should be.\n");
}
END_TEST

START_TEST(test_changed_files_are_named) {
        static const char *const texts[] = {
                "[X-Fleet]\nFile=a 1111111111111111111111111111111111111111\n",
                "[X-Fleet]\nFile=a 2222222222222222222222222222222222222222\n"
                "File=b/c 2222222222222222222222222222222222222222\n",
        };
        _cleanup_(unit_file_freep) UnitFile *before = NULL, *after = NULL;
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);
        Difference difference;

        ck_assert_int_eq(unit_file_parse(texts[0], strlen(texts[0]), &before, NULL), 0);
        ck_assert_int_eq(unit_file_parse(texts[1], strlen(texts[1]), &after, NULL), 0);
        difference_find(before, after, &difference);
        difference_print_names(&difference, "", &text);
        ck_assert_str_eq(text.data, "[X-Fleet] File=a ...\n[X-Fleet] File=b/c ...\n");
        difference_done(&difference);
}
END_TEST

START_TEST(test_values) {
        check_text(
                PRUNE_NONE, (ShowOptions){ .folder = ".", .set = "infra", .with_values = true },
                "~ db.service                               changed, limits only: takes effect "
                "without "
                "a restart\n"
                "      - [Service] MemoryMax=1G\n"
                "      + [Service] MemoryMax=2G\n"
                "+ dns.service                              new, started on every machine that "
                "fits\n"
                "+ job.service                              new, loaded: another unit starts it\n"
                "+ job.timer                                new, started\n"
                "~ order.service                            changed, restarted\n"
                "      the same lines in another order\n"
                "~ web@1.service, web@2.service and 2 more  changed, restarted one after the "
                "other\n"
                "      - [Service] Environment=VERSION=1\n"
                "      + [Service] Environment=VERSION=2\n"
                "1 unit is as it should be.\n"
                "1 unit of the set infra is not in .: --prune destroys it.\n");
}
END_TEST

/* What a unit file says cannot control the terminal. */
START_TEST(test_terminal) {
        static const Wanted new[] = {
                RUN("a.service", "[Service]\nExecStart=/bin/\033[2J\342\200\256a \\\n  b"), { 0 }
        };
        static const Present old[] = { UP("a.service", "1"), { 0 } };
        _cleanup_(world_done) World world = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);

        world_make(&world, new, old);
        ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ 0 }), 0);
        show_changes(&world.changes, &(ShowOptions){ ".", NULL, true }, &text);
        ck_assert_str_eq(text.data,
                         "~ a.service  changed, restarted\n"
                         "      - [Service] ExecStart=/bin/app 1\n"
                         "      + [Service] ExecStart=/bin/ [2J\\xe2\\x80\\xaea     b\n");
}
END_TEST

START_TEST(test_plan_as_json) {
        static const Wanted new[] = { RUN("a.service", "2"), RUN("b.service", "1"), { 0 } };
        static const Present old[] = { UP("a.service", "1"), { 0 } };
        _cleanup_(world_done) World world = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);

        world_make(&world, new, old);
        ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ 0 }), 0);
        plan_json(&world.changes, false, &text);
        ck_assert_str_eq(
                text.data,
                "[{\"after\":{\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\"}]},"
                "\"before\":{\"options\":[{\"name\":\"ExecStart\",\"section\":\"Service\"}]},"
                "\"change\":\"content\",\"effect\":\"restart\",\"unit\":{\"desiredState\":"
                "\"launched\",\"name\":\"a.service\",\"replaces\":"
                "\"ab71d0d90233c6f33e7bdbd10acd17b5d4275c5d\"}},{\"change\":\"create\",\"effect\":"
                "\"none\",\"unit\":{"
                "\"desiredState\":\"launched\",\"name\":\"b.service\",\"replaces\":\"none\"}}]\n");
}
END_TEST

START_TEST(test_changed_image_says_what_to_do) {
        _cleanup_(world_done) World world = { 0 };
        _cleanup_(buf_done) Buf text = buf_make(TEXT_MAX_BYTES);

        world_make(&world, (Wanted[]){ { "a.image", "[Image]\nImage=a:2" }, { 0 } },
                   (Present[]){ { "a.image", "[Image]\nImage=a:1" }, { 0 } });
        ck_assert_int_eq(world_compare(&world, &(ChangesOptions){ 0 }), 0);
        show_changes(&world.changes, &(ShowOptions){ "." }, &text);
        ck_assert_ptr_nonnull(strstr(text.data, "run fleetctl restart"));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_names_only,   test_changed_files_are_named,
                                       test_values,       test_terminal,
                                       test_plan_as_json, test_changed_image_says_what_to_do };

        return tests_run("show", tests, ELEMENTSOF(tests));
}
