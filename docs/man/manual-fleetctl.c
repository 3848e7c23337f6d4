/* SPDX-License-Identifier: Apache-2.0 */

#include "docs/man/manual.h"
#include "docs/man/roff.h"
#include "fleetctl/command.h"
#include "lib/base/collections/foreach.h"

static void print_flags(FILE *out, const FlagTable *table) {
        FOREACH_IN_ARRAY (const Flag, flag, table->flags, table->n_flags) {
                char tag[128], text[1024];

                if (!flag->help)
                        continue;
                (void)help_format_flag(flag, tag, sizeof(tag));
                (void)snprintf(text, sizeof(text), "%s.%s%s%s\n", flag->help,
                               flag->fallback ? " Default: " : "",
                               flag->fallback ? flag->fallback : "", flag->fallback ? "." : "");
                roff_item(out, tag, text);
        }
}

static void print_examples(FILE *out, const Command *command) {
        for (size_t i = 0; i < COMMAND_EXAMPLES_MAX && command->examples[i].purpose; i++) {
                const CommandExample *example = &command->examples[i];

                (void)fputs(".PP\n", out);
                roff_word(out, example->purpose);
                (void)fputs(":\n.RS\n.nf\nfleetctl ", out);
                roff_word(out, command->name);
                if (*example->arguments)
                        (void)fputc(' ', out);
                roff_word(out, example->arguments);
                (void)fputs("\n.fi\n.RE\n", out);
        }
}

void manual_commands(FILE *out) {
        for (size_t i = 0; i < n_commands; i++) {
                const Command *command = commands[i];

                (void)fputs(".SS \\fBfleetctl ", out);
                roff_word(out, command->name);
                (void)fputs("\\fR ", out);
                roff_word(out, command->usage);
                (void)fputs("\n", out);
                roff_word(out, command->summary);
                (void)fputs(".\n.PP\n", out);
                roff_text(out, command->description);
                print_examples(out, command);
                if (command->flags)
                        print_flags(out, command->flags);
        }
}

void manual_command_groups(FILE *out) {
        for (size_t i = 0; i < n_commands; i++) {
                const char *heading = command_heading(commands[i]);

                if (heading && i > 0)
                        (void)fputc('\n', out);
                if (heading)
                        roff_item(out, heading, "");
                else
                        (void)fputs(", ", out);
                roff_word(out, commands[i]->name);
        }
        (void)fputc('\n', out);
}

void manual_global_flags(FILE *out) {
        print_flags(out, &global_flags);
}

void manual_environment(FILE *out) {
        FOREACH_IN_ARRAY (const Flag, flag, global_flags.flags, global_flags.n_flags) {
                char name[FLAG_ENVIRONMENT_BYTES], text[128];

                if (!flag->has_environment || !flag->help)
                        continue;
                flag_environment_name(flag, name);
                (void)snprintf(text, sizeof(text), "Same as --%s.\n", flag->name);
                roff_item(out, name, text);
        }
}
