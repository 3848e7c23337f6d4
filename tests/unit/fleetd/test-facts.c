/* SPDX-License-Identifier: Apache-2.0 */

#include <sys/sysinfo.h>

#include "machine/state/identity.h"
#include "tests/unit/fault.h"

START_TEST(test_architectures_have_the_names_of_systemd) {
        static const char *const rows[][2] = { { "x86_64", "x86-64" },
                                               { "i686", "x86" },
                                               { "aarch64", "arm64" },
                                               { "armv7l", "arm" },
                                               { "riscv64", "riscv64" } };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                ck_assert_str_eq(facts_architecture(rows[i][0]), rows[i][1]);
}
END_TEST

START_TEST(test_facts_of_this_machine) {
        _cleanup_(metadata_done) Metadata facts = { 0 };
        struct sysinfo info;

        ck_assert_int_eq(facts_read(&facts), 0);
        ck_assert_int_eq(sysinfo(&info), 0);
        ck_assert_ptr_nonnull(metadata_get(&facts, "arch"));
        ck_assert_int_eq(strtol(metadata_get(&facts, "cores"), NULL, 10), get_nprocs());
        ck_assert_uint_eq(strtoul(metadata_get(&facts, "memory"), NULL, 10),
                          info.totalram * info.mem_unit >> 20);
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_architectures_have_the_names_of_systemd,
                                       test_facts_of_this_machine };

        return tests_run("facts", tests, ELEMENTSOF(tests));
}
