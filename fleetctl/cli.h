/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* One invocation of fleetctl: the parsed command line, and the connection to the cluster. */

#include "fleetctl/client/client.h"
#include "fleetctl/client/login/login.h"
#include "fleetctl/command.h"
#include "fleetctl/options/options.h"
#include "fleetctl/options/settings.h"
#include "fleetctl/ssh/ssh.h"
#include "lib/base/collections/strlist.h"
#include "lib/base/diag.h"

/* Where the value of a global flag comes from. Later ones take precedence. */
typedef enum Origin {
        ORIGIN_DEFAULT,
        ORIGIN_FILE,
        ORIGIN_ENVIRONMENT,
        ORIGIN_COMMAND_LINE,
} Origin;

/* The origins of the flags that say which cluster is meant. */
typedef struct Origins {
        Origin cluster, endpoint, ca_file, cert_file, key_file;
} Origins;

/* What a command has done so far, for its trace (rollout/trace.c). */
typedef struct TraceLog TraceLog;

/* Passed to Command.run(). Start from a zeroed one; cli_parse() fills it in. */
struct Cli {
        Options options;
        const Command *command; /* the command to run, or NULL if none was named */
        StrList args;           /* its arguments without the flags; owned */
        Client *client;         /* owned; NULL until cli_connect() creates it */
        Ssh *ssh;               /* owned; NULL until cli_ssh() creates it */
        StrList unreached;      /* IDs of machines whose own API did not answer */
        bool asks_nothing;      /* ssh fails rather than ask about a host key or for a password */
        Settings settings;      /* owned; load them before cli_parse() */
        Origins origins;
        Login *login;    /* owned; NULL unless cli_connect() has read one */
        TraceLog *trace; /* borrowed; NULL without --trace */
};

/* Free everything that `cli` owns. */
void cli_done(Cli *cli);

/* Read the environment, then `words` (argv without the program name). Returns 0, or
 * -EINVAL with a message. `cli->command` is set as soon as the command is known, even if parsing
 * then fails. */
[[nodiscard]] int cli_parse(Cli *cli, char *const *words, size_t n_words, Diag *diag);

/* Write the message for an unknown command, with suggestions. Returns -EINVAL. */
[[nodiscard]] int cli_unknown_command(const char *name, Diag *diag);

/* Print what is wrong with the command line and where to find help. Returns EXIT_USAGE. */
[[nodiscard]] int cli_fail_usage(const Cli *cli, int error, const Diag *diag);

/* Print that the number of arguments is wrong, an example, and where to find help. Returns the
 * command's `args_exit`. */
[[nodiscard]] int cli_fail_arguments(const Command *command);

/* Is an endpoint, a tunnel or a TLS file set? Such settings take precedence over the default login. */
bool cli_has_own_target(const Cli *cli);

/* Create `cli->client`, unless it exists, with the login that applies. Returns 0, or a negative
 * errno after printing the error. */
[[nodiscard]] int cli_connect(Cli *cli);

/* Create `cli->ssh`, unless it exists. Returns 0, or a negative errno with a message. */
[[nodiscard]] int cli_ssh(Cli *cli, Diag *diag);

/* Print a line on stderr. Returns EXIT_FAILED. */
[[nodiscard]] int cli_fail(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* Print a line on stderr, after "warning: ". */
void cli_warn(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* cli_fail() with "<context>: <cause>". The cause is the message in `diag` or, if that is empty,
 * the description of `error` (a negative errno). */
[[nodiscard]] int cli_fail_because(const char *context, int error, const Diag *diag);

/* As cli_fail_because(), but escapes control characters: the message may quote the server. */
[[nodiscard]] int cli_fail_escaped(const char *context, int error, const Diag *diag);
