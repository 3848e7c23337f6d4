/* SPDX-License-Identifier: Apache-2.0 */

/* Placement by memory. */

#include <errno.h>
#include <stdio.h>

#include "lib/unit/options/memory.h"
#include "tests/unit/engine/table.h"
#include "tests/unit/fault.h"

static const JobState L = JOB_STATE_LAUNCHED;

#define LOW(size) "[Service]\nMemoryLow=" size

static const TableRow rows[] = {
        { "a small machine does not fit",
          { { "m1", "memory=2048" }, { "m2", "memory=8192" } },
          { { "a", "Memory=8G" } },
          "a=m2" },
        { "the reason says how much there was",
          { { "m1", "memory=2048" }, { "m2", "" } },
          { { "a", "Memory=1.5G" }, { "b", "Memory=513M" } },
          "a=m1 b=-",
          "b",
          "m1: Memory=513M wanted, has 512M left of 2G; m2: Memory=513M wanted, has no metadata "
          "memory in MiB" },
        { "a unit that does not run yet makes room",
          { { "m1", "memory=8192" }, { "m2", "memory=2048" } },
          { { "a", "Memory=1G" }, { "b", "Memory=8G" } },
          "a=m2 b=m1" },
        { "one that runs does not",
          { { "m1", "memory=8192" }, { "m2", "memory=2048" } },
          { { "a", "Memory=8G" }, { "b", "Memory=1G", "m1" } },
          "a=- b=m1" },
        { "what runs stays on a machine that is too full",
          { { "m1", "memory=1024" }, { "m2", "memory=8192" } },
          { { "a", "Memory=1G", "m1" }, { "b", "Memory=2G", "m1" } },
          "a=m1 b=m1" },
        { "units that go together need the sum",
          { { "m1", "memory=3072" }, { "m2", "memory=4096" } },
          { { "a", "Memory=2G" }, { "b", "Memory=2G\nMachineOf=a.service" } },
          "a=m2 b=m2" },
        { "global units come first",
          { { "m1", "memory=2048" }, { "m2", "memory=512" } },
          { { "a", "Memory=2G" }, { "g", "Memory=1G\nGlobal=true" } },
          "a=- g=m1" },
        { "a hint steers",
          { { "m1", "memory=2048" }, { "m2", "memory=8192" } },
          { { "a", LOW("4G") }, { "b", "[Service]\nMemoryMin=4G" } },
          "a=m2 b=m2" },
        { "to where others have not asked for it",
          { { "m1", "memory=4096" }, { "m2", "memory=4096" } },
          { { "a", LOW("3G"), "m1" }, { "b", "", "m2" }, { "c", LOW("2G") } },
          "a=m1 b=m2 c=m2" },
        { "and refuses nothing",
          { { "m1", "memory=2048" }, { "m2", "memory=4096" } },
          { { "a", LOW("8G") }, { "b", "Memory=4G" }, { "c", "Conflicts=a*\n" LOW("8G") } },
          "a=m2 b=m2 c=m1" },
        { "Memory= goes before a hint",
          { { "m1", "memory=2048" }, { "m2", "memory=8192" } },
          { { "a", "Memory=1G\n" LOW("4G") } },
          "a=m1" },
};

START_TEST(test_memory_decides_where) {
        table_check(rows, ELEMENTSOF(rows));
}
END_TEST

START_TEST(test_new_content_asks_for_other_memory) {
        _cleanup_(cluster_done) Cluster cluster;

        cluster_init(&cluster, 1);
        view_machine(&cluster, "m1", "memory=4096");
        view_unit(&cluster, "a", "Memory=3G", L, 1);
        view_unit(&cluster, "b", "Memory=2G", L, 1);
        EXPECT(&cluster, "a=m1 b=-");
        view_unit(&cluster, "a", "Memory=1G", L, 2);
        EXPECT(&cluster, "a=m1 b=m1");
        view_machine(&cluster, "m2", "memory=4096");
        view_unit(&cluster, "a", "Memory=2G", L, 3);
        EXPECT(&cluster, "a=m1 b=m1");
        view_unit(&cluster, "a", "Memory=3G", L, 4);
        EXPECT(&cluster, "a=m2 b=m1");

        view_metadata(&cluster, "m2", "memory=1024");
        view_unit(&cluster, "a", "Memory=3G\nConflicts=x", L, 5);
        EXPECT(&cluster, "a=m2 b=m1");

        view_machine_gone(&cluster, "m1");
        view_unit(&cluster, "b", "Memory=5G", L, 2);
        EXPECT(&cluster, "a=m2 b=m1");
        view_machine(&cluster, "m1", "memory=4096");
        EXPECT(&cluster, "a=m2 b=-");
}
END_TEST

START_TEST(test_full_and_drained_machines_are_counted) {
        _cleanup_(cluster_done) Cluster cluster;

        cluster_init(&cluster, 1);
        for (unsigned i = 10; i < 24; i++) {
                char id[16];

                (void)snprintf(id, sizeof(id), "m%u", i);
                view_machine(&cluster, id, "memory=1024");
                view_drain(&cluster, id, i % 5 == 0);
        }
        view_unit(&cluster, "a", "Memory=2G", L, 1);
        EXPECT(&cluster, "a=-");
        ck_assert(begins_with(
                view_why(&cluster, "a"),
                "m10, m15: is drained; m11, m12, m13, m14, m16, m17: Memory=2G wanted"));
        ck_assert_str_eq(strrchr(view_why(&cluster, "a"), ';'),
                         "; and 6 more: 1 drained, 5 with too little memory left");
}
END_TEST

static int check_memory(const char *value) {
        _cleanup_(unit_file_freep) UnitFile *file = NULL;
        _cleanup_(requirements_freep) Requirements *requirements = NULL;
        int r;

        ck_assert_int_eq(unit_file_new(&file), 0);
        ck_assert_int_eq(unit_file_add(file, "X-Fleet", "Memory", value), 0);
        ck_assert_int_eq(requirements_new(&requirements, file, NULL), 0);
        r = requirements_check(requirements, file, NULL);
        return r < 0 ? r : (int)requirements->memory_mib;
}

START_TEST(test_sizes_of_memory) {
        static const char *const bad[] = { "8192", "8GB",  "8g",    "-1G",     "50%",
                                           "G",    "1,5G", "1025T", "infinity" };

        ck_assert_int_eq(check_memory("1K"), 1);
        ck_assert_int_eq(check_memory("1025K"), 2);
        ck_assert_int_eq(check_memory("0.25 G"), 256);
        ck_assert_int_eq(check_memory("1024T"), MEMORY_MAX_MIB);
        ck_assert_int_eq(check_memory("0"), 0);
        ck_assert_int_eq(check_memory(""), 0);
        for (size_t i = 0; i < ELEMENTSOF(bad); i++)
                ck_assert_msg(check_memory(bad[i]) == -EINVAL, "%s", bad[i]);
}
END_TEST

int main(void) {
        const TTest *tests[] = {
                test_memory_decides_where,
                test_new_content_asks_for_other_memory,
                test_full_and_drained_machines_are_counted,
                test_sizes_of_memory,
        };

        return tests_run("engine memory", tests, ELEMENTSOF(tests));
}
