/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* A command is a row in a table: its help text, its arguments and the function that runs it. A
 * file in commands/ defines one row, or several related ones; commands.c lists them. */

#include <limits.h>
#include <stdio.h>

#include "fleetctl/options/flags.h"

typedef struct Cli Cli;

/* Exit codes (section 2.3 of tests/compatibility.md, as fleet 1.0 intended them). */
enum {
        EXIT_OK = 0,
        EXIT_FAILED = 1, /* the command could not do what was asked */
        EXIT_USAGE = 2,  /* unknown command or flag, bad flag value */
};

enum { COMMAND_ARGS_ANY = INT_MAX }; /* no upper limit */

/* What kind of arguments a command takes, for shell completion. */
typedef enum CommandArgs {
        COMMAND_ARGS_NONE,     /* nothing to complete */
        COMMAND_ARGS_UNITS,    /* units in the cluster */
        COMMAND_ARGS_FILES,    /* unit files, and units in the cluster */
        COMMAND_ARGS_PATHS,    /* files and folders */
        COMMAND_ARGS_MACHINES, /* machines */
        COMMAND_ARGS_PLACES,   /* machines, and units in the cluster */
        COMMAND_ARGS_COMMANDS, /* fleetctl commands */
} CommandArgs;

/* One use of a command, for its help and the manual page. */
typedef struct CommandExample {
        const char *purpose;   /* what the user achieves; one line, without a full stop */
        const char *arguments; /* what follows "fleetctl NAME" in a shell; may be empty */
} CommandExample;

enum { COMMAND_EXAMPLES_MAX = 3 }; /* most examples of one command */

/* One command. */
typedef struct Command {
        const char *name;
        const char *usage;       /* the arguments, shown after "fleetctl NAME"; may be empty */
        const char *summary;     /* one line, for the list of commands */
        const char *description; /* what the user needs to know; lines end in newlines */
        /* At least one. The first is also shown if the number of arguments is wrong. */
        CommandExample examples[COMMAND_EXAMPLES_MAX];
        const FlagTable *flags; /* its own flags, besides global_flags; NULL = none */
        CommandArgs args;       /* what the arguments are */
        size_t min_args;
        size_t max_args;
        const char *args_message; /* printed on stderr if the number of arguments is wrong */
        int args_exit;            /* exit code in that case */
        /* Checks the flags before the command runs, and fills `diag` on an error; may be NULL. */
        int (*check)(const Options *options, Diag *diag);
        int (*run)(Cli *cli); /* runs it, prints any errors and returns the exit code */
} Command;

/* For a Command's initializer: how many arguments it takes, and the error for any other number. */
#define TAKES(kind, min, max, message, code)                                             \
        .args = (kind), .min_args = (min), .max_args = (max), .args_message = (message), \
        .args_exit = (code)
#define TAKES_ONE(kind, message, code)         TAKES(kind, 1, 1, message, code)
#define TAKES_ONE_OR_NONE(kind, message, code) TAKES(kind, 0, 1, message, code)
#define TAKES_ONE_OR_MORE(kind, message, code) TAKES(kind, 1, COMMAND_ARGS_ANY, message, code)
#define TAKES_ANY(kind)                        TAKES(kind, 0, COMMAND_ARGS_ANY, NULL, EXIT_OK)
#define TAKES_NONE(message)                    TAKES(COMMAND_ARGS_NONE, 0, 0, message, EXIT_USAGE)
/* Exits with 0 if no unit is given, as fleet 1.0 did. */
#define TAKES_UNITS(kind) TAKES_ONE_OR_MORE(kind, "No units given", EXIT_OK)
#define TAKES_MACHINES \
        TAKES_ONE_OR_MORE(COMMAND_ARGS_MACHINES, "One or more machines must be named", EXIT_USAGE)

/* All commands, in the order in which help lists them. */
extern const Command *const commands[];
extern const size_t n_commands;

/* Do help and completion offer it? Not if only other programs run it. */
bool command_is_listed(const Command *command);

/* The heading of the group that begins with this command in `commands`; NULL if none does. */
const char *command_heading(const Command *command);

/* Print the command line of an example, without a newline. */
void command_print_example(FILE *out, const Command *command, const CommandExample *example);

/* Find a command by name. Returns NULL if there is none. */
const Command *command_find(const char *name);

/* Can the command stop or delete something, without a flag or a subcommand that says so? */
bool command_does_harm(const Command *command);

/* Print the help text of one command, on stdout. */
void help_print_command(const Command *command);

/* Format a flag as the user types it: "-l, --full" or "--fields=LIST". Returns what snprintf(3)
 * returns. */
[[nodiscard]] int help_format_flag(const Flag *flag, char *text, size_t n_bytes);

/* The commands, defined in commands/. */
extern const Command cmd_submit, cmd_load, cmd_start, cmd_stop, cmd_unload, cmd_restart, cmd_scale,
        cmd_destroy, cmd_cat, cmd_list_units, cmd_list_unit_files, cmd_list_services,
        cmd_list_timers, cmd_list_endpoints, cmd_list_machines, cmd_status, cmd_journal, cmd_backup,
        cmd_doctor, cmd_evict, cmd_ssh, cmd_fd_forward, cmd_version, cmd_verify, cmd_plan,
        cmd_apply, cmd_deploy, cmd_exec, cmd_run, cmd_export, cmd_history, cmd_diff, cmd_rollback,
        cmd_events, cmd_top, cmd_ui, cmd_why, cmd_help, cmd_resume_update;
extern const Command cmd_drain, cmd_undrain, cmd_rebalance, cmd_reboot, cmd_remove, cmd_secret,
        cmd_secrets_key, cmd_data, cmd_network;

/* The commands for containers from elsewhere. */
extern const Command cmd_import, cmd_lock;

/* The commands that are defined in commands/access/. */
extern const Command cmd_login, cmd_logout, cmd_list_clusters, cmd_use_cluster, cmd_whoami,
        cmd_list_users, cmd_set_role, cmd_revoke, cmd_invite, cmd_create_token, cmd_list_tokens,
        cmd_revoke_token;
