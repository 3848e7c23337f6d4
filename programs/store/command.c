/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/store/command.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/macro.h"
#include "lib/base/system/state.h"

static const StoreSubcommand *const subcommands[] = {
        &store_subcommand_check, &store_subcommand_backup, &store_subcommand_restore,
        &store_subcommand_copy,  &store_subcommand_open,
};

const StoreSubcommand *store_subcommand_at(size_t i) {
        return i < ELEMENTSOF(subcommands) ? subcommands[i] : NULL;
}

static void print_subcommand(FILE *file, const StoreSubcommand *subcommand) {
        (void)fprintf(file, "  fleetd store %s%s%s%s\n      %s\n", subcommand->name,
                      subcommand->n_options > 0 ? " [OPTION..]" : "",
                      subcommand->operands ? " " : "",
                      subcommand->operands ? subcommand->operands : "", subcommand->summary);
        for (size_t i = 0; i < subcommand->n_options; i++) {
                const Option *option = &subcommand->options[i];
                char words[64];

                (void)snprintf(words, sizeof(words), "%s%s%s", option->name,
                               option->value ? " " : "", option->value ? option->value : "");
                (void)fprintf(file, "      %-20s %s\n", words, option->help);
        }
}

static void print_help(FILE *file) {
        (void)fputs("Usage: fleetd store SUBCOMMAND\n", file);
        for (size_t i = 0; i < ELEMENTSOF(subcommands); i++) {
                (void)fputc('\n', file);
                print_subcommand(file, subcommands[i]);
        }
        (void)fputs(
                "\nA store is: builtin, the file of this machine; the path of such a file; or the URLs of etcd, or of a\nmachine that serves its file, separated by commas.\n",
                file);
}

static const Option *find_option(const StoreSubcommand *subcommand, const char *word) {
        for (size_t i = 0; i < subcommand->n_options; i++)
                if (option_matches(&subcommand->options[i], word))
                        return &subcommand->options[i];
        return NULL;
}

static int parse(const StoreSubcommand *subcommand, int argc, char **argv,
                 StoreArguments *arguments, Diag *diag) {
        for (int i = 1; i < argc; i++) {
                const Option *option = find_option(subcommand, argv[i]);
                int r = 0;

                if (option)
                        r = option_take(option, argv[i], argv[i + 1], arguments, diag);
                else if (argv[i][0] == '-')
                        r = diag_set(diag, -EINVAL, "there is no option %s", argv[i]);
                else if (arguments->operand || !subcommand->operands)
                        r = diag_set(diag, -EINVAL, "unexpected argument %s", argv[i]);
                else
                        arguments->operand = argv[i];
                if (r < 0)
                        return r;
                i += r;
        }
        if (arguments->is_empty && arguments->operand)
                return diag_set(diag, -EINVAL, "unexpected argument %s", arguments->operand);
        if (subcommand->operands && !arguments->is_empty && !arguments->operand)
                return diag_set(diag, -EINVAL, "%s is missing", subcommand->operands);
        return 0;
}

int store_command_fail(const StoreSubcommand *subcommand, const Diag *diag) {
        (void)fprintf(stderr, "fleetd store %s: %s\n", subcommand->name, diag->message);
        return EXIT_FAILURE;
}

static int run(const StoreSubcommand *subcommand, int argc, char **argv) {
        const StatePath own = state_path(STATE_STORE);
        StoreArguments arguments = { .path = own.text };
        Diag diag = { 0 };
        int r = parse(subcommand, argc, argv, &arguments, &diag)
                        ?: subcommand->run(&arguments, &diag);

        if (r >= 0)
                return fflush(stdout) == 0 ? r : EXIT_FAILURE;
        if (!diag.message[0])
                (void)diag_set(&diag, r, "%s", strerror(-r));
        return store_command_fail(subcommand, &diag);
}

int store_command_main(int argc, char **argv) {
        const char *name = argc > 1 ? argv[1] : "";

        if (streq(name, "--help") || streq(name, "-h") || streq(name, "help")) {
                print_help(stdout);
                return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
        }
        for (size_t i = 0; i < ELEMENTSOF(subcommands); i++) {
                if (!streq(name, subcommands[i]->name))
                        continue;
                if (argc == 3 && (streq(argv[2], "--help") || streq(argv[2], "-h"))) {
                        print_subcommand(stdout, subcommands[i]);
                        return fflush(stdout) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
                }
                return run(subcommands[i], argc - 1, argv + 1);
        }

        if (*name)
                (void)fprintf(stderr,
                              "fleetd store has no subcommand %s; see: fleetd store --help\n",
                              name);
        else
                print_help(stderr);
        return EXIT_FAILURE;
}

int store_file_adopt(Diag *diag) {
        return state_write(STATE_BACKUP_DUE, "", diag) ?: state_remove(STATE_WITNESS, diag);
}

void store_file_format_size(int64_t n_bytes, char *text, size_t n_text_bytes) {
        if (n_bytes < 1000000)
                (void)snprintf(text, n_text_bytes, "%lld kB", (long long)(n_bytes + 999) / 1000);
        else
                (void)snprintf(text, n_text_bytes, "%lld.%lld MB", (long long)n_bytes / 1000000,
                               (long long)n_bytes / 100000 % 10);
}
