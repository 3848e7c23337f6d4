/* SPDX-License-Identifier: Apache-2.0 */

/* /etc/machine-id shows which machine this is. For SSH the words are quoted for the remote shell
 * that sshd starts. */

#include <poll.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/logs.h"
#include "fleetctl/client/machines.h"
#include "fleetctl/remote/remote.h"
#include "fleetctl/ssh/argv.h"
#include "fleetctl/ssh/child.h"

static int run_here(const StrList *words, Escaper *escaper, Diag *diag) {
        _cleanup_(freep) char **argv = xcalloc(words->n_items + 1, sizeof(char *));
        const Spawn spawn = { { -1, escaper->outputs[ESCAPER_STDOUT].write_fd,
                                escaper->outputs[ESCAPER_STDERR].write_fd } };

        memcpy(argv, words->items, words->n_items * sizeof(char *));
        return child_run(&spawn, argv, escaper, diag);
}

/* Has the reader of our output gone, as `head` does? */
static bool is_output_closed(void) {
        struct pollfd out = { .fd = STDOUT_FILENO };

        return poll(&out, 1, 0) > 0;
}

static int run_over_ssh(Cli *cli, const Place *place, const StrList *words, Escaper *escaper,
                        Diag *diag) {
        _cleanup_(buf_done) Buf command = buf_make(SSH_TEXT_MAX_BYTES);
        bool has_terminal = isatty(STDIN_FILENO) && isatty(STDOUT_FILENO);
        SshJob job = {
                .address = place->address,
                .escaper = escaper,
                .has_terminal = has_terminal,
                .leaves_stdin = !has_terminal,
                .probes_host = true,
                .is_batch = cli->asks_nothing,
        };
        int r = place_check(place, diag);

        if (r == 0)
                r = shell_quote_all(&command, words);
        if (r == 0)
                r = cli_ssh(cli, diag);
        if (r < 0)
                return r;
        /* ssh passes TERM to the remote terminal, and sudo keeps it. With "dumb", remote programs use
         * no colours and no pager, whose control characters we would print escaped. */
        if (has_terminal)
                must(setenv("TERM", "dumb", 1));
        job.command = command.data;
        r = ssh_run(cli->ssh, &job, diag);
        /* ssh may print nothing when it loses the connection. It exits with the same code if Ctrl-C on
         * its terminal or a closed pipe has ended the command, which needs no message. */
        if (r == SSH_FAILED && !has_terminal && !is_output_closed())
                (void)cli_fail(
                        "The SSH connection to %s was lost, or the command there was killed.",
                        place->address);
        return r;
}

static int run_at(Cli *cli, const Place *place, const StrList *words) {
        _cleanup_(escaper_done) Escaper escaper = ESCAPER_CLOSED;
        Diag diag = { 0 };
        int r = escaper_open(&escaper);

        if (r < 0)
                return cli_fail_because("Unable to run command", r, &diag);
        if (machine_is_local(place->id)) {
                r = run_here(words, &escaper, &diag);
                return r < 0 ? cli_fail_because("Unable to run command", r, &diag) : r;
        }

        r = run_over_ssh(cli, place, words, &escaper, &diag);
        if (r >= 0)
                return r;
        (void)cli_fail_because("Unable to SSH to remote host", r, &diag);
        return EXIT_NO_SSH;
}

/* A user who needs a tunnel cannot connect to machines directly. */
const char *way_endpoint(const Options *options, const Place *place) {
        if (options->tunnel && *options->tunnel)
                return NULL;
        if (place->api && begins_with(place->api, "https://") && options->cert_file &&
            *options->cert_file)
                return place->api;
        return machine_is_local(place->id) ? options->endpoint : NULL;
}

/* Root needs no help to read the local journal. */
static const char *choose_endpoint(const Options *options, const Place *place) {
        if (options->sudo || (machine_is_local(place->id) && geteuid() == 0))
                return NULL;
        return way_endpoint(options, place);
}

bool way_is_api(const Cli *cli, const Place *place) {
        return choose_endpoint(&cli->options, place);
}

/* Returns as logs_fetch(). A machine whose API was unreachable once is not tried again. */
static int ask_api(Cli *cli, const Place *place, const LogsRequest *logs, Diag *diag) {
        Options options = cli->options;
        int r;

        options.endpoint = choose_endpoint(&cli->options, place);
        if (!options.endpoint || !logs_is_text(logs) || strlist_has(&cli->unreached, place->id))
                return -EHOSTUNREACH;

        /* An older fleetd would ignore the pattern. */
        if (logs->grep && place->level > 0 && place->level < LEVEL_3_0)
                return diag_set(diag, -EOPNOTSUPP,
                                "its fleetd is too old for --grep: it needs fleet %s",
                                level_release(LEVEL_3_0));
        r = logs_fetch(&options, place->id, logs, diag);
        if (r == -EHOSTUNREACH && !machine_is_local(place->id)) {
                (void)cli_fail_because("Using SSH instead of the machine's API", r, diag);
                xstrlist_add(&cli->unreached, place->id);
        }
        return r;
}

int way_read(Cli *cli, const Place *place, const LogsRequest *logs) {
        _cleanup_(strlist_done) StrList words = { 0 };
        Diag diag = { 0 };
        int r = ask_api(cli, place, logs, &diag);

        if (r != -EHOSTUNREACH)
                return r < 0 ? cli_fail_because("Error reading from the machine", r, &diag) : r;

        if (cli->options.sudo)
                xstrlist_add(&words, "sudo");
        must(logs_words(logs, &words));
        return run_at(cli, place, &words);
}
