/* SPDX-License-Identifier: Apache-2.0 */

/* Bash completion, generated from the tables of commands and flags. The script around it is
 * fleetctl.bash.in. */

#include "docs/man/manual.h"
#include "fleetctl/command.h"
#include "lib/base/collections/foreach.h"

void completion_commands(FILE *out) {
        for (size_t i = 0; i < n_commands; i++)
                if (command_is_listed(commands[i]))
                        (void)fprintf(out, "%s%s", i > 0 ? " " : "", commands[i]->name);
}

/* Prints the flags as the user types them; a flag with a value ends in "=". */
static void print_flags(FILE *out, const FlagTable *table) {
        FOREACH_IN_ARRAY (const Flag, flag, table->flags, table->n_flags) {
                if (!flag->help)
                        continue;
                (void)fprintf(out, " --%s%s", flag->name, flag->metavar ? "=" : "");
                if (flag->letter)
                        (void)fprintf(out, " -%c", flag->letter);
        }
}

void completion_global_flags(FILE *out) {
        print_flags(out, &global_flags);
}

void completion_cases(FILE *out) {
        static const char *const args[] = {
                [COMMAND_ARGS_NONE] = "none",         [COMMAND_ARGS_UNITS] = "units",
                [COMMAND_ARGS_FILES] = "files",       [COMMAND_ARGS_PATHS] = "paths",
                [COMMAND_ARGS_MACHINES] = "machines", [COMMAND_ARGS_PLACES] = "places",
                [COMMAND_ARGS_COMMANDS] = "commands",
        };

        for (size_t i = 0; i < n_commands; i++) {
                (void)fprintf(out, "        %s) args=%s flags='", commands[i]->name,
                              args[commands[i]->args]);
                if (commands[i]->flags)
                        print_flags(out, commands[i]->flags);
                (void)fputs("' ;;\n", out);
        }
}
