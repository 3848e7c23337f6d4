/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* fleetd store SUBCOMMAND: maintenance of a store by hand, beside the daemons. One table of
 * subcommands, in command.c, drives the dispatch, the help and the manual page. */

#include "lib/base/option.h"

typedef struct StoreArguments StoreArguments;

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
[[nodiscard]] int store_command_main(int argc, char **argv);
