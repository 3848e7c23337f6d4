/* SPDX-License-Identifier: Apache-2.0 */

/* secrets-key: gives all machines the same keys, by running `fleetd secrets-key` there over SSH.
 *
 *   export from each machine -> merge, newest first -> (add a key) -> import on each -> (prune)
 *
 * The keys pass through pipes and this process's memory only. No key is lost before the last step,
 * so an interrupted command can be repeated. */

#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/secrets.h"
#include "fleetctl/remote/fan.h"
#include "fleetctl/remote/place.h"
#include "fleetctl/remote/remote.h"
#include "lib/base/system/keyring.h"

enum { PARALLEL = 32 };

/* One run of a `fleetd secrets-key` subcommand on all machines. */
typedef struct Round {
        Fan fan;
        Cli *cli;
        Places places;
        const char *subcommand;
        Keyring keyring; /* all keys found */
        size_t n_failed;
} Round;

static void round_done(Round *round) {
        places_done(&round->places);
        keyring_done(&round->keyring);
}

static Place place_of(const Round *round, size_t job) {
        return places_get(&round->places, round->places.machines.machines[job].id);
}

/* Replaces stdin with a pipe that holds the keys. They fit into any pipe, so write() cannot block. */
static int set_input(const Keyring *keyring) {
        char text[KEYRING_TEXT_BYTES];
        const size_t n_bytes = keyring_print(keyring, text);
        int fds[2], r = 0;

        if (pipe2(fds, O_CLOEXEC) < 0)
                return -errno;
        if (write(fds[1], text, n_bytes) < 0 || dup2(fds[0], STDIN_FILENO) < 0)
                r = -errno;
        (void)close(fds[0]);
        (void)close(fds[1]);
        return r;
}

static int run_job(Fan *fan, size_t job) {
        const Round *round = container_of(fan, Round, fan);
        const bool imports = streq(round->subcommand, "import");
        const Place place = place_of(round, job);
        _cleanup_(freep) char *command = xformat(
                "$(test \"$(id -u)\" = 0 || echo sudo -n) fleetd secrets-key %s",
                round->subcommand);
        const SshJob ssh_job = { place.address, command, .leaves_stdin = !imports };
        Diag diag = { 0 };
        int r = place_check(&place, &diag);

        if (r == 0 && imports)
                r = set_input(&round->keyring);
        if (r == 0)
                r = ssh_run(round->cli->ssh, &ssh_job, &diag);
        return r < 0 ? cli_fail_because("Unable to establish SSH connection", r, &diag) : r;
}

static int on_err(Fan *fan, size_t job, const Buf *line) {
        const Place place = place_of(container_of(fan, Round, fan), job);

        fan_print(stderr, place_heading(&place).text, line);
        return 0;
}

/* Collects the keys that "export" prints. Other lines, such as those from a shell's start-up files, are
 * dropped and never printed, because they might contain part of a key. */
static int on_out(Fan *fan, size_t job, const Buf *line) {
        Round *round = container_of(fan, Round, fan);
        _cleanup_(keyring_done) Keyring one = { 0 };
        Diag diag = { 0 };
        int r;

        if (!streq(round->subcommand, "export") ||
            keyring_parse(line->data, line->n_bytes, &one, NULL) < 0)
                return 0;
        r = keyring_merge(&round->keyring, &one, &diag);
        if (r < 0)
                (void)on_err(fan, job,
                             &(Buf){ .data = diag.message, .n_bytes = strlen(diag.message) });
        return r;
}

static void on_end(Fan *fan, size_t job, int code) {
        Round *round = container_of(fan, Round, fan);
        char text[64];

        if (code == 0)
                return;
        round->n_failed++;
        (void)snprintf(text, sizeof(text), "fleetd secrets-key %s failed", round->subcommand);
        (void)on_err(fan, job, &(Buf){ .data = text, .n_bytes = strlen(text) });
}

/* Returns EXIT_OK, even if machines have failed, or an exit code after printing an error. */
static int run_round(Round *round, const char *subcommand) {
        Diag diag = { 0 };
        int r;

        round->subcommand = subcommand;
        round->n_failed = 0;
        round->fan = (Fan){ .n_jobs = round->places.machines.n_machines,
                            .n_parallel = PARALLEL,
                            .run = run_job,
                            .on_out = on_out,
                            .on_err = on_err,
                            .on_end = on_end };
        r = fan_run(&round->fan, round->cli, &diag);
        return r < 0 ? cli_fail_because("Unable to proceed", r, &diag) : EXIT_OK;
}

static int fail_for_machines(const Round *round, const char *outcome) {
        return cli_fail(
                "%zu of %zu machines failed; %s. Each needs a login by SSH as root, or with sudo without a password. Then run this again.",
                round->n_failed, round->fan.n_jobs, outcome);
}

static int compare_newest_first(const void *a, const void *b) {
        return strcmp(((const KeyringKey *)b)->id, ((const KeyringKey *)a)->id);
}

/* Collects the keys of all machines, and makes a new one if needed. A machine that fails may have the
 * only key, or a newer one, so then "install" at most distributes the keys that were found. */
static int collect(Round *round, const char *verb) {
        Keyring *keyring = &round->keyring;
        Diag diag = { 0 };
        int code = run_round(round, "export");

        if (code != EXIT_OK)
                return code;
        if (round->n_failed > 0 && (keyring->n_keys == 0 || !streq(verb, "install")))
                return fail_for_machines(round, "nothing was changed");
        if (keyring->n_keys == 0 && !streq(verb, "install"))
                return cli_fail("No machine has a secrets key. Run: fleetctl secrets-key install");

        ARRAY_SORT(keyring->keys, keyring->n_keys, compare_newest_first);
        if ((keyring->n_keys == 0 || streq(verb, "replace")) &&
            keyring_generate(keyring, env_system(), &diag) < 0)
                return cli_fail("Unable to proceed: %s", diag.message);
        return EXIT_OK;
}

/* Fails if a secret still needs an old key. This cannot change later, because all machines encrypt with
 * the newest key by now. */
static int check_unused(const Round *round) {
        _cleanup_(secret_list_done) SecretList list = { 0 };
        Diag diag = { 0 };
        int r = secrets_list(round->cli->client, &list, &diag);

        if (r < 0)
                return cli_fail_because("Unable to list the secrets", r, &diag);
        for (size_t i = 0; i < list.keys.n_items; i++)
                if (!streq(list.keys.items[i], round->keyring.keys->id) &&
                    keyring_find(&round->keyring, list.keys.items[i]))
                        return cli_fail(
                                "Secrets are still encrypted with the former key %s. First run: fleetctl secret reencrypt",
                                list.keys.items[i]);
        return EXIT_OK;
}

static int prune(Round *round) {
        int code = check_unused(round);

        if (code == EXIT_OK)
                code = run_round(round, "prune");
        if (code == EXIT_OK && round->n_failed > 0)
                return fail_for_machines(round, "they still have the former keys");
        return code;
}

static int run(Cli *cli) {
        _cleanup_(round_done) Round round = { .cli = cli };
        const char *verb = cli->args.items[0];
        int code;

        if (!streq(verb, "install") && !streq(verb, "replace") && !streq(verb, "prune"))
                return cli_fail_usage(cli, -EINVAL,
                                      &(Diag){ "the subcommands are install, replace and prune" });
        if (places_read(cli, &round.places) < 0)
                return EXIT_FAILED;
        if (!cli->options.strict_host_key_checking)
                return cli_fail(
                        "The secrets key is sent only to machines whose SSH host keys are checked. Leave out --strict-host-key-checking=false.");
        if (round.places.machines.n_machines == 0)
                return cli_fail("The cluster has no machines.");

        code = collect(&round, verb);
        if (code == EXIT_OK)
                code = run_round(&round, "import");
        if (code == EXIT_OK && round.n_failed > 0)
                return cli_fail(
                        "The key %s is missing on %zu of %zu machines. When they can be reached, run: fleetctl secrets-key install",
                        round.keyring.keys->id, round.n_failed, round.fan.n_jobs);
        if (code == EXIT_OK && streq(verb, "prune"))
                code = prune(&round);
        if (code != EXIT_OK)
                return code;

        (void)printf("The secrets key %s is %son %zu machine%s.\n", round.keyring.keys->id,
                     streq(verb, "prune") ? "the only one " : "", round.fan.n_jobs,
                     round.fan.n_jobs == 1 ? "" : "s");
        if (streq(verb, "replace"))
                (void)puts(
                        "/var/lib/fleet/secrets.key has changed; " KEYRING_COPY_ADVICE
                        ".\nTo retire the former keys, run 'fleetctl secret reencrypt', and then 'fleetctl secrets-key prune'.");
        return EXIT_OK;
}

static const Flag rows[] = { SSH_PORT_FLAG };

const Command cmd_secrets_key = {
        .name = "secrets-key",
        .usage = "[--ssh-port=PORT] install|replace|prune",
        .summary = "Create, install or replace the key for secrets",
        .description = "install gives every machine the keys that any machine has, and\n"
                       "creates a key if none has one. A cluster made by 'fleetd init'\n"
                       "has a key already.\n"
                       "\n"
                       "replace adds a new key, which encrypts from now on. After\n"
                       "'fleetctl secret reencrypt', prune removes the former keys. It\n"
                       "refuses while a secret needs one. No unit is restarted.\n"
                       "\n"
                       "The keys travel over SSH only. The user there must be root, or\n"
                       "have sudo without a password.\n",
        .examples = { { "Give the key to the machines that lack it", "install" } },
        .flags = FLAG_TABLE(rows),
        TAKES_ONE(COMMAND_ARGS_NONE, "One of install, replace and prune must be given", EXIT_USAGE),
        .run = run,
};
