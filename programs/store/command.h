/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleetd store SUBCOMMAND: maintenance of a store by hand, beside the daemons. One table of
 * subcommands, in command.c, drives the dispatch, the help and the manual page. Each subcommand has
 * a file of its own.
 */

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include "lib/base/option.h"

/* The arguments of all subcommands; each has options for some. Strings are borrowed, or NULL. */
typedef struct StoreArguments {
        const char *operand;
        const char *path;      /* of the built-in store's file; never NULL */
        const char *from, *to; /* stores */
        const char *config;
        const char *to_config; /* NULL = the same as `config` */
        bool forces, waits, moves, replaces;
        bool is_empty; /* in place of the operand */
} StoreArguments;

/* The option that names the file. */
#define STORE_FILE_OPTION                                                                      \
        {                                                                                      \
                .name = "--store", .value = "PATH", .help = "in place of this machine's file", \
                .offset = offsetof(StoreArguments, path)                                       \
        }

/* A subcommand. All strings are static. */
typedef struct StoreSubcommand {
        const char *name;
        const char *operands; /* the one argument after the options, for the help; NULL = none */
        const char *summary;
        const Option *options;
        size_t n_options;
        /* Returns the exit code, or a negative errno with a message. */
        int (*run)(const StoreArguments *arguments, Diag *diag);
} StoreSubcommand;

/* Get the i-th subcommand, in the order in which they are shown; NULL after the last. */
const StoreSubcommand *store_subcommand_at(size_t i);

/* Run the subcommand that argv[1] names; argv[0] is "store". Returns the exit code. */
int store_command_main(int argc, char **argv);

/* Print to stderr why a subcommand failed. Returns EXIT_FAILURE. */
int store_command_fail(const StoreSubcommand *subcommand, const Diag *diag);

/* Note that the admin has replaced the records of this machine's file: fleetd accepts it, and makes a backup. */
int store_file_adopt(Diag *diag);

/* Format a size for people: "1.2 MB". */
void store_file_format_size(int64_t n_bytes, char *text, size_t n_text_bytes);

/* The subcommands. */
extern const StoreSubcommand store_subcommand_check;
extern const StoreSubcommand store_subcommand_backup;
extern const StoreSubcommand store_subcommand_restore;
extern const StoreSubcommand store_subcommand_copy;
extern const StoreSubcommand store_subcommand_open;
