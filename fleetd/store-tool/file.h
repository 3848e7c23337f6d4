/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Shared by the subcommands of `fleetd store` that work on the built-in store's file. */

#include <stdint.h>

#include "fleetd/store-tool/command.h"

/* The arguments of all of them; each subcommand has options for some. */
typedef struct StoreFileArguments {
        const char *path; /* NULL = this machine's file */
        bool forces;
        bool waits;
        bool is_empty;
} StoreFileArguments;

/* The option that names the file. */
#define STORE_FILE_OPTION                                                                      \
        {                                                                                      \
                .name = "--store", .value = "PATH", .help = "in place of this machine's file", \
                .offset = offsetof(StoreFileArguments, path)                                   \
        }

/* Parse the arguments of a subcommand with `n_operands` operands. `*ret_path`, which the caller
 * frees, is the file. Returns 0, or a negative errno with a message. */
int store_file_parse(const StoreSubcommand *subcommand, int argc, char **argv,
                     StoreFileArguments *ret_arguments, const char **ret_operands,
                     size_t n_operands, char **ret_path, Diag *diag);

/* Note that the admin has replaced the records of this machine's file: fleetd accepts it, and makes a backup. */
int store_file_adopt(Diag *diag);

/* Format a size for people: "1.2 MB". */
void store_file_format_size(int64_t n_bytes, char *text, size_t n_text_bytes);
