/* SPDX-License-Identifier: Apache-2.0 */

/* help, --help, and fleetctl without a command; version and --version.
 *
 * Help has the sections of fleet 1.0: NAME, USAGE, VERSION, DESCRIPTION, COMMANDS, OPTIONS, GLOBAL
 * OPTIONS (section 2.4 of tests/compatibility.md), and adds EXAMPLES. The text comes from the same
 * rows that the parser uses, so the two cannot disagree. */

#include <assert.h>
#include <ctype.h>
#include <stdio.h>

#include "fleetctl/cli.h"
#include "lib/base/macro.h"

enum {
        LINE_COLUMNS = 80, /* the width of the narrowest terminals */
        INDENT = 4,
};

static void print_section(const char *title) {
        (void)printf("\n%s:\n", title);
}

int help_format_flag(const Flag *flag, char *text, size_t n_bytes) {
        char letter[8] = "";

        if (flag->letter)
                (void)snprintf(letter, sizeof(letter), "-%c, ", flag->letter);
        return snprintf(text, n_bytes, "%s--%s%s%s", letter, flag->name, flag->metavar ? "=" : "",
                        flag->metavar ? flag->metavar : "");
}

/* Prints text that starts at column `column`, wrapped at LINE_COLUMNS, and ends the line.
 * Continuation lines start at column `indent`. An empty line in the text is kept; other line breaks
 * count as blanks. */
static void print_wrapped(int column, int indent, const char *text) {
        const char *blank = "";

        while (*text) {
                int n = (int)strcspn(text, " \n");
                const char *next = text + n + strspn(text + n, " \n");

                if (*blank && column + 1 + n > LINE_COLUMNS) {
                        (void)printf("\n%*s", indent, "");
                        column = indent;
                        blank = "";
                }
                column += printf("%s%.*s", blank, n, text);
                blank = " ";
                if (*next && strncmp(text + n, "\n\n", 2) == 0) {
                        (void)printf("\n\n%*s", indent, "");
                        column = indent;
                        blank = "";
                }
                text = next;
        }
        (void)putchar('\n');
}

/* Formats a flag's help text, its default, and the environment variable that also sets it. */
static void describe_flag(const Flag *flag, char *text, size_t n_bytes) {
        char variable[FLAG_ENVIRONMENT_BYTES] = "";

        if (flag->has_environment)
                flag_environment_name(flag, variable);
        (void)snprintf(text, n_bytes, "%s%s%s%s%s%s%s", flag->help,
                       flag->fallback ? " (default " : "", flag->fallback ? flag->fallback : "",
                       flag->fallback ? ")" : "", *variable ? " [" : "", variable,
                       *variable ? "]" : "");
}

static void print_flags(const char *title, const FlagTable *table) {
        char name[128], text[1024];
        int width = 0;

        for (size_t i = 0; i < table->n_flags; i++) {
                int n = help_format_flag(&table->flags[i], name, sizeof(name));

                if (table->flags[i].help && n > width)
                        width = n;
        }
        if (width == 0)
                return;

        print_section(title);
        for (size_t i = 0; i < table->n_flags; i++) {
                if (!table->flags[i].help)
                        continue;
                (void)help_format_flag(&table->flags[i], name, sizeof(name));
                describe_flag(&table->flags[i], text, sizeof(text));
                (void)printf("%*s%-*s  ", INDENT, "", width, name);
                print_wrapped(INDENT + width + 2, INDENT + width + 2, text);
        }
}

static void print_global_names(void) {
        char name[128], text[1024];
        size_t n = 0;

        for (size_t i = 0; i < global_flags.n_flags; i++) {
                if (!global_flags.flags[i].help)
                        continue;
                (void)help_format_flag(&global_flags.flags[i], name, sizeof(name));
                n += (size_t)snprintf(text + n, sizeof(text) - n, "%s%s", n > 0 ? ", " : "", name);
                assert(n < sizeof(text));
        }

        print_section("GLOBAL OPTIONS");
        (void)printf("%*s", INDENT, "");
        print_wrapped(INDENT, INDENT, text);
        (void)puts("\nRun 'fleetctl help' for what these do.");
}

static void print_example(const Command *command, const CommandExample *example) {
        (void)printf("%*s%s:\n%*s", INDENT, "", example->purpose, 2 * INDENT, "");
        command_print_example(stdout, command, example);
        (void)putchar('\n');
}

/* No empty line separates the groups, because scripts read the list up to the first empty line. */
static void print_commands(void) {
        size_t width = 0;

        for (size_t i = 0; i < n_commands; i++)
                if (strlen(commands[i]->name) > width)
                        width = strlen(commands[i]->name);
        print_section("COMMANDS");
        for (size_t i = 0; i < n_commands; i++) {
                const char *heading = command_heading(commands[i]);

                if (!command_is_listed(commands[i]))
                        continue;
                if (heading)
                        (void)printf("  %s\n", heading);
                (void)printf("    %-*s  %s\n", (int)width, commands[i]->name, commands[i]->summary);
        }
}

static void print_all(void) {
        static const Command *const first_steps[] = { &cmd_apply, &cmd_list_services, &cmd_why };

        (void)fputs("NAME:\n    fleetctl - run systemd units on the machines of a fleet cluster\n",
                    stdout);
        print_section("USAGE");
        (void)puts("    fleetctl [GLOBAL OPTIONS] COMMAND [OPTIONS] [ARGUMENT...]");
        print_section("VERSION");
        (void)puts("    " FLEET_VERSION);
        print_section("EXAMPLES");
        for (size_t i = 0; i < ELEMENTSOF(first_steps); i++)
                print_example(first_steps[i], &first_steps[i]->examples[0]);
        print_commands();
        print_flags("GLOBAL OPTIONS", &global_flags);
        (void)puts("\nA global option can also be given as the environment variable in brackets.\n"
                   "Run 'fleetctl help COMMAND' for the options and examples of one command.");
}

void help_print_command(const Command *command) {
        int at;

        (void)printf("NAME:\n    fleetctl %s - %s\n", command->name, command->summary);
        print_section("USAGE");
        at = printf("%*sfleetctl %s%s", INDENT, "", command->name, command->usage[0] ? " " : "");
        print_wrapped(at, 2 * INDENT, command->usage);
        print_section("DESCRIPTION");
        (void)printf("%*s", INDENT, "");
        print_wrapped(INDENT, INDENT, command->description);
        print_section("EXAMPLES");
        for (size_t i = 0; i < COMMAND_EXAMPLES_MAX && command->examples[i].purpose; i++)
                print_example(command, &command->examples[i]);
        if (command->flags)
                print_flags("OPTIONS", command->flags);
        print_global_names();
}

static int run(Cli *cli) {
        const Command *command;
        Diag diag = { 0 };

        if (cli->args.n_items == 0) {
                print_all();
                return EXIT_OK;
        }

        command = command_find(cli->args.items[0]);
        /* A second word may be a verb of the command, as in "secret set". */
        if (cli->args.n_items > 1 && !(command && islower((unsigned char)*command->usage)))
                return cli_fail_arguments(&cmd_help);
        if (!command) {
                cli->command = NULL;
                return cli_fail_usage(cli, cli_unknown_command(cli->args.items[0], &diag), &diag);
        }
        help_print_command(command);
        return EXIT_OK;
}

const Command cmd_help = {
        .name = "help",
        .usage = "[COMMAND]",
        .summary = "Show all commands, or one in detail",
        .description = "Without COMMAND, lists all commands and global options.\n",
        .examples = { { "Show the options and examples of apply", "apply" } },
        TAKES(COMMAND_ARGS_COMMANDS, 0, 2, "At most one command can be explained at a time",
              EXIT_USAGE),
        .run = run,
};

static int run_version(Cli *) {
        (void)puts("fleetctl version " FLEET_VERSION);
        return EXIT_OK;
}

const Command cmd_version = {
        .name = "version",
        .usage = "",
        .summary = "Show the version of fleetctl",
        .description = "Shows the version of this program, without asking the cluster.\n",
        .examples = { { "Show the version", "" } },
        TAKES_ANY(COMMAND_ARGS_NONE),
        .run = run_version,
};
