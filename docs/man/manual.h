/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Parts of the manual pages and of the completion script that are generated from the programs' own
 * tables. Each function writes man(7) source or bash, which generate.c puts in place of a
 * marker. */

#include <stdio.h>

/* fleetctl's commands, each with its usage, description, examples and flags. */
void manual_commands(FILE *out);

/* The names of fleetctl's commands, grouped by task. */
void manual_command_groups(FILE *out);

/* fleetctl's global flags. */
void manual_global_flags(FILE *out);

/* The environment variables of fleetctl. */
void manual_environment(FILE *out);

/* The keys of fleetd's configuration that have an effect, with their defaults. */
void manual_config_keys(FILE *out);

/* The keys that are accepted but have no effect, with the reason. */
void manual_unused_keys(FILE *out);

/* The subcommands of `fleetd store`, with their options. */
void manual_store_commands(FILE *out);

/* For bash: the names of all commands. */
void completion_commands(FILE *out);

/* For bash: the global flags. */
void completion_global_flags(FILE *out);

/* For bash: a branch of a case statement for each command, which sets its kind of arguments and its
 * flags. */
void completion_cases(FILE *out);
