/* SPDX-License-Identifier: Apache-2.0 */

#include "lib/model/clear-text.h"

#include "tests/unit/fault.h"

START_TEST(test_which_addresses_are_public) {
        static const char *const public[] = { "192.0.2.1",       "100.63.255.255", "100.128.0.0",
                                              "172.15.0.1",      "172.32.0.1",     "11.0.0.1",
                                              "198.20.0.1",      "2001:db8::1",    "3fff::1",
                                              "::ffff:192.0.2.1" };
        static const char *const others[] = { "10.255.0.1",
                                              "100.64.0.0",
                                              "100.127.255.255",
                                              "172.16.0.1",
                                              "172.31.255.255",
                                              "192.168.0.1",
                                              "127.0.0.1",
                                              "169.254.0.1",
                                              "198.19.0.1",
                                              "240.0.0.1",
                                              "fd7a:115c:a1e0::1",
                                              "fe80::1",
                                              "::1",
                                              "::ffff:10.0.0.1",
                                              "m1",
                                              "",
                                              NULL };

        for (size_t i = 0; i < ELEMENTSOF(public); i++)
                ck_assert_msg(clear_text_is_public(public[i]), "%s", public[i]);
        for (size_t i = 0; i < ELEMENTSOF(others); i++)
                ck_assert_msg(!clear_text_is_public(others[i]), "row %zu", i);
}
END_TEST

/* A letter for each machine: p has a public address, and l a local one. A capital runs the entry. */
static bool find_in(const char *machines, bool only_first, Diag *ret_where) {
        ClearText cluster = { 0 };

        for (const char *c = machines; *c; c++)
                clear_text_add(&cluster, (MachineName){ { 'm', (char)('1' + (c - machines)) } },
                               strchr("pP", *c) ? "192.0.2.1" : "10.0.0.1", strchr("PL", *c));
        return clear_text_find(&cluster, only_first, ret_where);
}

START_TEST(test_only_requests_to_another_public_machine_count) {
        static const struct {
                const char *machines;
                bool is_found, concerns_first;
        } rows[] = { { "" },
                     { "P" },
                     { "Pll" },
                     { "pp" },
                     { "LLL" },
                     { "PP", true, true },
                     { "PL", true, true },
                     { "LLLp", true, true },
                     { "pllL", true, true },
                     { "lPP", true, false },
                     { "llLLLppp", true, false } };
        Diag where = { 0 };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++)
                ck_assert_msg(find_in(rows[i].machines, false, &where) == rows[i].is_found &&
                                      find_in(rows[i].machines, true, &where) ==
                                              rows[i].concerns_first,
                              "%s", rows[i].machines);
        ck_assert(find_in("PlL", false, &where));
        ck_assert_str_eq(where.message, "from m3 to m1 at its public address 192.0.2.1");
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_which_addresses_are_public,
                                       test_only_requests_to_another_public_machine_count };

        return tests_run("clear-text", tests, ELEMENTSOF(tests));
}
