/* SPDX-License-Identifier: Apache-2.0 */

/* The pure parts of `fleetd init` and `fleetd join`. */

#include <errno.h>
#include <stdio.h>
#include <unistd.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "programs/admin/join/edit.h"
#include "programs/admin/join/options.h"
#include "programs/admin/join/setup.h"
#include "tests/unit/fault.h"

START_TEST(test_edits_keep_the_rest) {
        static const struct {
                const char *before, *key, *value, *after;
        } rows[] = {
                { "", "a", "1", "a=1\n" },
                { "# mine\nb=2", "a", "1", "# mine\nb=2\na=1\n" },
                { " a = \"1\"\r\n", "a", "1", " a = \"1\"\r\n" },
                { "a=0\nb=2\n\ta =2\nc=3\n", "a", "1", "#a=0\nb=2\n#\ta =2\na=1\nc=3\n" },
                { "a=0", "a", "1", "#a=0\na=1\n" },
                { "#a=0\nab=0\n", "a", "1", "#a=0\nab=0\na=1\n" },
                { "\xef\xbb\xbf"
                  "a=0\n",
                  "a", "1", "#a=0\na=1\n" },
                { "a=0\nb=2\n", "a", NULL, "#a=0\nb=2\n" },
                { "b=2", "a", NULL, "b=2" },
                { "metadata=a=1 # mine\n", "metadata", "a=1", "metadata=a=1 # mine\n" },
                { "", "metadata", "a=1 #2", "metadata=\"a=1 #2\"\n" },
                { "", "a", "\"1\"", "a='\"1\"'\n" },
                { "a=1\n", "a", "", "#a=1\na=\n" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(edit_done) Edit edit = { .text = strdup(rows[i].before) };
                _cleanup_(freep) char *value = NULL;

                for (int round = 0; round < 2; round++) {
                        edit_set(&edit, rows[i].key, rows[i].value);
                        ck_assert_int_eq(edit.error, 0);
                        ck_assert_str_eq(edit.text, rows[i].after);
                }
                value = edit_get(edit.text, rows[i].key);
                ck_assert_pstr_eq(value, rows[i].value);
        }
}
END_TEST

START_TEST(test_a_value_adds_no_line) {
        _cleanup_(edit_done) Edit edit = { .text = strdup("a=1\nb=2\n") };

        edit_delete(&edit, "a");
        edit_copy(&edit, "c=3\n", "c");
        edit_copy(&edit, "c=3\n", "b");
        edit_set(&edit, "d", "4\nstore_listen=1");
        edit_set(&edit, "e", "5");
        ck_assert_int_eq(edit.error, -EINVAL);
        ck_assert_str_eq(edit.text, "b=2\nc=3\n");
}
END_TEST

START_TEST(test_who_is_awaited) {
        KeyEntry entry = { .key = { .kind = HOLDER_MACHINE, .name = "aa" } };
        const KeyList none = { 0 }, keys = { .items = &entry, .n_items = 1 };
        Machine machine = { .id = "aa", .primary_ip = "10.0.0.2" };
        _cleanup_(strlist_done) StrList awaited = { 0 };
        char text[300], id[8];

        ck_assert_int_eq(awaited_note(&awaited, &machine, &keys), 0); /* it has not restarted yet */
        machine.api = "https://10.0.0.2:4443";
        ck_assert_int_eq(awaited_note(&awaited, &machine, &none), 0); /* its TLS is by hand */
        ck_assert_int_eq(
                awaited_note(&awaited, &(Machine){ .id = "a", .primary_ip = "\033[2J\n" }, &keys),
                0);
        awaited_format(&awaited, text, sizeof(text));
        ck_assert_str_eq(text, "aa (10.0.0.2), a (?[2J?)");

        ck_assert_int_eq(awaited_note(&awaited, &machine, &keys), 0);
        awaited_format(&awaited, text, sizeof(text));
        ck_assert_str_eq(text, "a (?[2J?)");

        for (int i = 0; i < 2 * AWAITED_MAX; i++) {
                (void)snprintf(id, sizeof(id), "%d", i);
                ck_assert_int_eq(awaited_note(&awaited, &(Machine){ .id = id }, &keys), 0);
        }
        awaited_format(&awaited, text, sizeof(text));
        ck_assert_ptr_nonnull(strstr(text, ", 6 (no address) and 392 more"));
        awaited_format(&awaited, text, 12);
        ck_assert_uint_eq(strlen(text), 11);
}
END_TEST

static int parse(const char *const *words, SetupOptions *ret_options, Diag *diag) {
        int n = 0;

        while (words[n])
                n++;
        return setup_options_parse(n, (char **)words, ret_options, diag);
}

START_TEST(test_options_of_join) {
        const char *const words[] = { "join",         "--address",      "2001:DB8::0:1",
                                      "m1",           "--token-file",   "-",
                                      "--timeout=5m", "--metadata=a=b", NULL };
        _cleanup_(setup_options_done) SetupOptions options = { 0 };

        ck_assert_int_eq(parse(words, &options, NULL), 0);
        ck_assert_str_eq(options.address, "2001:db8::1");
        ck_assert_str_eq(options.authority, "m1");
        ck_assert_str_eq(options.token_file, "-");
        ck_assert_str_eq(options.metadata, "a=b");
        ck_assert_uint_eq(options.timeout_us / US_PER_S, 300);
}
END_TEST

START_TEST(test_bad_options_quote_no_token) {
        static const struct {
                const char *words[5], *message;
        } rows[] = {
                { { "join" }, "give the address" },
                { { "join", "m1", "SECRET", "--token-file=f" }, "either a token or --token-file" },
                { { "join", "m1", "x", "SECRET" }, "too many arguments" },
                { { "join", "m1", "--token=SECRET" }, "no option --token" },
                { { "join", "--close" }, "no option --close" },
                { { "init", "SECRET" }, "too many arguments" },
                { { "init", "--address", "SECRET" }, "--address: write an IPv4" },
                { { "init", "--address=127.0.0.1" }, "that other machines can reach" },
                { { "init", "--address" }, "--address needs IP" },
                { { "init", "--force=no" }, "takes no value" },
                { { "init", "--metadata=a" }, "--metadata: " },
                { { "init", "--metadata=a=1\nb=2" }, "line break" },
                { { "init", "--metadata=a=1", "--metadata=b=2" }, "give it once" },
                { { "init", "--timeout=5x" }, "write a time" },
                { { "init", "--certificate-lifetime=119s" }, "from 120s" },
                { { "init", "--name=a b" }, "host name" },
                { { "init", "--no-token", "--token-file=f" }, "either" },
        };

        for (size_t i = 0; i < ELEMENTSOF(rows); i++) {
                _cleanup_(setup_options_done) SetupOptions options = { 0 };
                Diag diag = { 0 };

                ck_assert_int_eq(parse(rows[i].words, &options, &diag), -EINVAL);
                ck_assert_msg(strstr(diag.message, rows[i].message) &&
                                      !strstr(diag.message, "SECRET"),
                              "row %zu: %s", i, diag.message);
        }
}
END_TEST

#define TOKEN "fleet1-0123456789ab-SECRET"

START_TEST(test_join_hides_its_token) {
        char word[] = TOKEN, alone[] = TOKEN;
        const char *words[] = { "join", "m1", word, NULL }, *bad[] = { "join", alone, NULL };
        _cleanup_(setup_options_done) SetupOptions options = { 0 };
        Diag diag = { 0 };

        ck_assert_int_eq(parse(words, &options, NULL), 0);
        ck_assert_str_eq(options.token, TOKEN);
        ck_assert_ptr_null(strstr(word, "SECRET"));
        free_text(words[2]);

        ck_assert_int_eq(parse(bad, &options, &diag), -EINVAL);
        ck_assert_ptr_nonnull(strstr(diag.message, "give the address"));
        ck_assert_ptr_null(strstr(alone, "SECRET"));
        free_text(bad[1]);
}
END_TEST

START_TEST(test_join_asks_for_its_token) {
        const char *const words[] = { "join", "m1", NULL };
        _cleanup_(setup_options_done) SetupOptions options = { 0 };
        Diag diag = { 0 };
        int fds[2];

        ck_assert_int_eq(pipe(fds), 0);
        ck_assert_int_eq(dup2(fds[0], STDIN_FILENO), STDIN_FILENO);
        ck_assert_int_gt(dprintf(fds[1], TOKEN "\n"), 0);
        ck_assert_int_eq(parse(words, &options, NULL), 0);
        ck_assert_str_eq(options.token, TOKEN "\n");

        close(fds[1]);
        ck_assert_int_eq(parse(words, &options, &diag), -EINVAL);
        ck_assert_ptr_nonnull(strstr(diag.message, "on standard input"));
}
END_TEST

int main(void) {
        const TTest *const tests[] = { test_edits_keep_the_rest,
                                       test_a_value_adds_no_line,
                                       test_who_is_awaited,
                                       test_options_of_join,
                                       test_bad_options_quote_no_token,
                                       test_join_hides_its_token,
                                       test_join_asks_for_its_token };

        return tests_run("join", tests, ELEMENTSOF(tests));
}
