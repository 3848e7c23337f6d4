/* SPDX-License-Identifier: Apache-2.0 */

/* fleetctl: the administrator's command line for a fleet cluster. main() runs a command, prints
 * help or reports a usage error. commands/NAME.c implements each command; client/client.h is the
 * connection to the cluster. */

#include <fcntl.h>
#include <stdio.h>
#include <time.h>
#include <unistd.h>

#include "fleetctl/cli.h"
#include "fleetctl/rollout/run.h"
#include "fleetctl/ssh/ask.h"
#include "fleetctl/units/found.h"
#include "lib/base/env.h"
#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "lib/pki/token.h"

static int run(Cli *cli) {
        const Command *command = cli->command;
        Diag diag = { 0 };

        if (cli->options.version)
                command = &cmd_version;
        else if (!command)
                command = &cmd_help;

        if (cli->options.help && cli->command) {
                help_print_command(cli->command);
                return EXIT_OK;
        }

        if (cli->args.n_items < command->min_args || cli->args.n_items > command->max_args)
                return cli_fail_arguments(command);
        if (command == cli->command && former_complete_args(cli) != EXIT_OK)
                return EXIT_FAILED;
        if (command->check && command->check(&cli->options, &diag) < 0)
                return cli_fail_usage(cli, -EINVAL, &diag);
        return trace_run(cli, command);
}

/* A full disk or a closed pipe must not look like success. */
static int flush_output(int code) {
        if (fflush(stdout) == 0 && !ferror(stdout))
                return code;
        /* If only an earlier write has failed, its errno is lost; EIO stands in for 0. */
        return cli_fail("Error writing output: %s", strerror(errno ?: EIO));
}

/* If a standard descriptor is closed, the connection to fleet would get its number and receive our
 * output. /dev/null takes its place, opened read-only so that writing to it fails. */
static int keep_standard_fds(void) {
        for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
                if (fcntl(fd, F_GETFD) < 0 && open("/dev/null", O_RDONLY) != fd)
                        return -1;
        return 0;
}

/* Log lines begin with the time, as fleet 1.0's did (section 2.4 of tests/compatibility.md). */
static void log_with_time(int priority, const LogSubject *subject, const char *text) {
        time_t now = (time_t)env_system_wall_s();
        char stamp[32];
        struct tm local;

        if (localtime_r(&now, &local) &&
            strftime(stamp, sizeof(stamp), "%Y/%m/%d %H:%M:%S ", &local) > 0)
                (void)fputs(stamp, stderr);
        log_to_stderr(priority, subject, text);
}

int main(int argc, char **argv) {
        _cleanup_(cli_done) Cli cli = { 0 };
        Diag diag = { 0 };
        int r;

        if (argc > 0 && ask_is_helper(argv[0]))
                return ask_help(argv);
        if (pki_token_hide(argv) < 0)
                return cli_fail("Error: %s", strerror(ENOMEM));
        if (keep_standard_fds() < 0)
                return cli_fail("Error opening /dev/null: %s", strerror(errno));

        log_set_sink(log_with_time);
        r = settings_load(&cli.settings, &diag);
        if (r < 0)
                return cli_fail_because("Error", r, &diag);
        r = cli_parse(&cli, argv + 1, argc > 0 ? (size_t)argc - 1 : 0, &diag);
        if (r < 0)
                return cli_fail_usage(&cli, r, &diag);

        log_set_max_priority(cli.options.debug ? LOG_DEBUG : LOG_INFO);
        r = flush_output(run(&cli));
        if (cli.client)
                service_name_suggest(cli.client, r != EXIT_OK && !cli.options.local);
        return r;
}
