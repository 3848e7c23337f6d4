/* SPDX-License-Identifier: Apache-2.0 */

#include "fleetctl/cli.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <wordexp.h>

#include "lib/base/macro.h"
#include "tests/unit/fault.h"

static int parse(const char *const *words, Cli *cli, Diag *diag) {
        size_t n = 0;

        while (words[n])
                n++;
        return cli_parse(cli, (char *const *)words, n, diag);
}

/* Global flags may come before or after the command, its own flags only after it. */
START_TEST(test_place_of_flags) {
        static const struct {
                const char *words[6];
                int result;
        } cases[] = {
                { { "--endpoint", "http://h:1", "list-units", "-l" }, 0 },
                { { "list-units", "--endpoint=http://h:1", "-l" }, 0 },
                { { "list-units", "-l", "--endpoint", "http://h:1" }, 0 },
                { { "-l", "list-units" }, -EINVAL },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                _cleanup_(cli_done) Cli cli = { 0 };

                ck_assert_int_eq(parse(cases[i].words, &cli, NULL), cases[i].result);
                if (cases[i].result < 0)
                        continue;
                ck_assert_ptr_eq(cli.command, &cmd_list_units);
                ck_assert(cli.options.full);
                ck_assert_str_eq(cli.options.endpoint, "http://h:1");
                ck_assert_uint_eq(cli.args.n_items, 0);
        }
}
END_TEST

/* Words after the command are its arguments, even if they are names of commands. */
START_TEST(test_arguments) {
        static const char *const words[] = { "start", "--no-block", "stop", "x", NULL };
        _cleanup_(cli_done) Cli cli = { 0 };

        ck_assert_int_eq(parse(words, &cli, NULL), 0);
        ck_assert_ptr_eq(cli.command, &cmd_start);
        ck_assert(cli.options.no_block);
        ck_assert_uint_eq(cli.args.n_items, 2);
        ck_assert_str_eq(cli.args.items[0], "stop");
}
END_TEST

/* No words, or only flags, are no error: fleetctl then shows help or the version. */
START_TEST(test_no_command) {
        static const char *const none[] = { NULL }, *const help[] = { "-h", NULL },
                                 *const version[] = { "--version", NULL };
        Cli cli = { 0 };

        ck_assert_int_eq(parse(none, &cli, NULL), 0);
        ck_assert_ptr_null(cli.command);
        ck_assert_int_eq(parse(help, &cli, NULL), 0);
        ck_assert(cli.options.help);
        ck_assert_int_eq(parse(version, &cli, NULL), 0);
        ck_assert(cli.options.version);
}
END_TEST

/* The message for an unknown command names it and suggests similar ones: by prefix or typing
 * error. */
START_TEST(test_cli_unknown_command) {
        static const struct {
                const char *word;
                const char *message;
        } cases[] = {
                { "strat",
                  "unknown command \"strat\" for \"fleetctl\"\nDid you mean this?\n\tstart" },
                { "list-un", "unknown command \"list-un\" for \"fleetctl\"\nDid you mean "
                             "this?\n\tlist-units\n\tlist-unit-files" },
                { "evcit",
                  "unknown command \"evcit\" for \"fleetctl\"\nDid you mean this?\n\tevict" },
                { "aply",
                  "unknown command \"aply\" for \"fleetctl\"\nDid you mean this?\n\tapply" },
                { "xyzzy", "unknown command \"xyzzy\" for \"fleetctl\"" },
                { "", "unknown command \"\" for \"fleetctl\"" },
        };

        for (size_t i = 0; i < ELEMENTSOF(cases); i++) {
                const char *words[] = { cases[i].word, NULL };
                _cleanup_(cli_done) Cli cli = { 0 };
                Diag diag = { 0 };

                ck_assert_int_eq(parse(words, &cli, &diag), -EINVAL);
                ck_assert_str_eq(diag.message, cases[i].message);
        }
}
END_TEST

static bool is_suggested(const char *word, const char *name) {
        char line[64];
        Diag diag = { 0 };

        (void)cli_unknown_command(word, &diag);
        (void)snprintf(line, sizeof(line), "\t%s", name);
        for (const char *at = diag.message; (at = strstr(at, line)); at++)
                if (at[strlen(line)] == '\n' || at[strlen(line)] == '\0')
                        return true;
        return false;
}

/* No beginning of a command, and no word with a letter more, less or different, leads to one that
 * does harm; only a double letter may be written once. A command counts as harmful unless this test
 * lists it, so a new command must be judged. */
START_TEST(test_suggestions_do_no_harm) {
        static const char harmless[] = " submit start cat plan export history diff secret "
                                       "secrets-key verify why status journal ssh exec run "
                                       "events top ui doctor backup undrain invite set-role "
                                       "create-token login whoami use-cluster "
                                       "data import lock network fd-forward version help ";
        static const char *const words[] = { "reload", "edit",   "show",   "upload",
                                             "spot",   "remote", "log-out" };

        for (size_t i = 0; i < n_commands; i++) {
                const char *name = commands[i]->name;
                char word[64];

                (void)snprintf(word, sizeof(word), " %s ", name);
                if (begins_with(name, "list-") || strstr(harmless, word))
                        continue;
                for (size_t k = 0; k < ELEMENTSOF(words); k++)
                        ck_assert_msg(!is_suggested(words[k], name), "%s: %s", words[k], name);
                for (int at = 0; name[at]; at++)
                        for (int edit = 0; edit < 4; edit++) {
                                const char *rests[] = { "", name + at + 1, name + at + 1,
                                                        name + at };
                                const bool is_double = edit == 1 &&
                                                       (name[at] == name[at + 1] ||
                                                        (at > 0 && name[at] == name[at - 1]));

                                (void)snprintf(word, sizeof(word), "%.*s%s%s", at, name,
                                               edit < 2 ? "" : "q", rests[edit]);
                                ck_assert_msg(is_suggested(word, name) == is_double, "%s: %s", word,
                                              name);
                        }
        }
}
END_TEST

/* Every row is complete: the command can be found, has help, and reports too few arguments. */
START_TEST(test_rows_are_complete) {
        ck_assert_uint_eq(n_commands, 62);
        for (size_t i = 0; i < n_commands; i++) {
                const Command *command = commands[i];

                ck_assert_ptr_eq(command_find(command->name), command);
                ck_assert_ptr_nonnull(command->usage);
                ck_assert_uint_gt(strlen(command->summary), 10);
                ck_assert_int_eq(command->description[strlen(command->description) - 1], '\n');
                ck_assert_ptr_nonnull(command->run);
                ck_assert_uint_le(command->min_args, command->max_args);
                ck_assert(command->args_message ||
                          (command->min_args == 0 && command->max_args == COMMAND_ARGS_ANY));
                for (size_t f = 0; command->flags && f < command->flags->n_flags; f++) {
                        const Flag *flag = &command->flags->flags[f];

                        ck_assert_int_eq(flag->kind == FLAG_BOOL || flag->kind == FLAG_OPTIONAL,
                                         !flag->metavar);
                }
        }
}
END_TEST

/* Splits the example as a shell does, and checks it as main() does before it runs a command. */
static void check_example(const Command *command, const CommandExample *example) {
        _cleanup_(cli_done) Cli cli = { 0 };
        Diag diag = { 0 };
        wordexp_t words;
        char line[256];

        (void)snprintf(line, sizeof(line), "%s %s", command->name, example->arguments);
        ck_assert_msg(wordexp(line, &words, WRDE_NOCMD | WRDE_UNDEF) == 0, "%s", line);
        ck_assert_msg(cli_parse(&cli, words.we_wordv, words.we_wordc, &diag) == 0, "%s: %s", line,
                      diag.message);
        ck_assert_ptr_eq(cli.command, command);
        ck_assert_msg(cli.args.n_items >= command->min_args &&
                              cli.args.n_items <= command->max_args,
                      "%s: %s", line, command->args_message);
        ck_assert_msg(!command->check || command->check(&cli.options, &diag) >= 0, "%s: %s", line,
                      diag.message);
        wordfree(&words);
}

START_TEST(test_every_command_has_examples_that_parse) {
        for (size_t i = 0; i < n_commands; i++) {
                const Command *command = commands[i];

                ck_assert_msg(command->examples[0].purpose, "%s has no example", command->name);
                for (size_t k = 0; k < COMMAND_EXAMPLES_MAX && command->examples[k].purpose; k++)
                        check_example(command, &command->examples[k]);
        }
}
END_TEST

int main(void) {
        const TTest *const tests[] = {
                test_place_of_flags,
                test_arguments,
                test_no_command,
                test_cli_unknown_command,
                test_rows_are_complete,
                test_suggestions_do_no_harm,
                test_every_command_has_examples_that_parse,
        };

        return tests_run("cli", tests, ELEMENTSOF(tests));
}
