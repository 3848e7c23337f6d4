/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleetd store SUBCOMMAND: maintenance of a store by hand, beside the daemons. One table of
 * subcommands, in command.c, drives the dispatch, the help and the manual page. Each subcommand has
 * a file of its own.
 */

#include <stdbool.h>
#include <stddef.h>
#include <stdio.h>

#include "lib/base/option.h"

/* An option of a subcommand. */
typedef Option StoreOption;

/* A subcommand. All strings are static. */
typedef struct StoreSubcommand {
        const char *name;
        const char *operands; /* the arguments after the options, for the help; NULL = none */
        const char *summary;
        const StoreOption *options;
        size_t n_options;
        int (*run)(int argc, char **argv); /* argv[0] is its name; returns the exit code */
} StoreSubcommand;

/* Get the i-th subcommand, in the order in which they are shown; NULL after the last. */
const StoreSubcommand *store_subcommand_at(size_t i);

/* Run the subcommand that argv[1] names; argv[0] is "store". Returns the exit code. */
int store_command_main(int argc, char **argv);

/* Parse a subcommand's options into `arguments`, at the offsets of its table. Everything else is an
 * operand, of which there must be exactly `n_operands`. Returns 0, or -EINVAL with a message. */
int store_command_parse(const StoreSubcommand *subcommand, int argc, char **argv, void *arguments,
                        const char **ret_operands, size_t n_operands, Diag *diag);

/* Print to stderr why a subcommand failed. Returns EXIT_FAILURE. */
int store_command_fail(const StoreSubcommand *subcommand, const Diag *diag);

/* The subcommands. */
extern const StoreSubcommand store_subcommand_check;
extern const StoreSubcommand store_subcommand_backup;
extern const StoreSubcommand store_subcommand_restore;
extern const StoreSubcommand store_subcommand_copy;
extern const StoreSubcommand store_subcommand_open;
