/* SPDX-License-Identifier: Apache-2.0 */

/* Parses the command line. The first word that is not a flag names the command. Only global flags
 * may come before it, because the command's own flags are not known yet; both kinds may follow it.
 * The client is created on first use, so that help, version and a mistyped flag neither wait for a
 * cluster nor fail without one. */

#include "fleetctl/cli.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>

#include "fleetctl/client/login/login.h"
#include "fleetctl/options/suggest.h"
#include "fleetctl/print/text.h"
#include "lib/base/macro.h"

void cli_done(Cli *cli) {
        strlist_done(&cli->args);
        strlist_done(&cli->unreached);
        strlist_done(&cli->options.vars);
        strlist_done(&cli->options.domains);
        strlist_done(&cli->options.profiles);
        strlist_done(&cli->options.without);
        strlist_done(&cli->options.attached_paths);
        strlist_done(&cli->options.data_paths);
        strlist_done(&cli->options.secret_names);
        strlist_done(&cli->options.plain_names);
        strlist_done(&cli->options.var_files);
        strlist_done(&cli->options.reset_vars);
        strlist_done(&cli->options.leave_data);
        cli->client = client_free(cli->client);
        cli->ssh = ssh_free(cli->ssh);
        settings_done(&cli->settings);
        login_refresh_await(cli->login);
        cli->login = login_free(cli->login);
}

/* Is `typed` the name with two neighbouring letters in the wrong order? */
static bool has_swapped_letters(const char *typed, const char *name) {
        for (; *name && *typed == *name; name++)
                typed++;
        return name[0] && name[1] && typed[0] == name[1] && typed[1] == name[0] &&
               streq(typed + 2, name + 2);
}

/* Is `typed` the name with a double letter written once, as in "aply"? */
static bool lacks_double_letter(const char *typed, const char *name) {
        size_t n = 0;

        while (name[n] && typed[n] == name[n])
                n++;
        return n > 0 && name[n] == name[n - 1] && streq(typed + n, name + n + 1);
}

int cli_unknown_command(const char *name, Diag *diag) {
        Suggestions near = { .typed = name, .n_typed = strlen(name) };

        diag_set(diag, -EINVAL, "unknown command \"%s\" for \"fleetctl\"", name);
        if (habit_append(NULL, name, near.n_typed, diag))
                return -EINVAL;

        /* A word that resembles a harmful command may mean something else, as "shop" and "upload"
         * do. Such a command is suggested only after a clear typing error. */
        for (size_t i = 0; i < n_commands; i++)
                if (!command_does_harm(commands[i]) ||
                    has_swapped_letters(name, commands[i]->name) ||
                    lacks_double_letter(name, commands[i]->name))
                        suggestions_offer(&near, commands[i]->name);
        return suggestions_append(&near, "", diag, -EINVAL);
}

/* Shared by all commands that have no flags of their own. */
static const FlagTable no_flags;

/* Notes the origin of each flag set since `before`. Values are borrowed, so its pointer has changed. */
static void note_origins(Cli *cli, Options *before, Origin origin) {
        const Options *now = &cli->options;

        if (now->cluster != before->cluster)
                cli->origins.cluster = origin;
        if (now->endpoint != before->endpoint)
                cli->origins.endpoint = origin;
        if (now->ca_file != before->ca_file)
                cli->origins.ca_file = origin;
        if (now->cert_file != before->cert_file)
                cli->origins.cert_file = origin;
        if (now->key_file != before->key_file)
                cli->origins.key_file = origin;
        *before = *now;
}

static bool has_fields(const Command *command) {
        for (size_t i = 0; command && command->flags && i < command->flags->n_flags; i++)
                if (streq(command->flags->flags[i].name, "fields"))
                        return true;
        return false;
}

/* Applies COMMAND.fields of fleetctl.conf. A mistyped COMMAND is an error, not silently ignored. */
static int take_default_fields(Cli *cli, Diag *diag) {
        const StrList *names = &cli->settings.commands;

        for (size_t i = 0; i < names->n_items; i++)
                if (!has_fields(command_find(names->items[i])))
                        return diag_set(
                                diag, -EINVAL,
                                "fleetctl.conf: %.64s.fields: there is no such command with --fields",
                                names->items[i]);
        cli->options.fields = settings_fields(&cli->settings, cli->command->name)
                                      ?: cli->options.fields;
        return 0;
}

int cli_parse(Cli *cli, char *const *words, size_t n_words, Diag *diag) {
        const FlagTable *tables[2] = { &global_flags };
        FlagParse parse = { tables, 1, words, n_words, true };
        Options before;
        size_t n_taken;
        int r;

        flags_set_defaults(&global_flags, &cli->options);
        before = cli->options;
        settings_apply(&cli->settings, &cli->options);
        note_origins(cli, &before, ORIGIN_FILE);
        flags_read_environment(&global_flags, &cli->options);
        note_origins(cli, &before, ORIGIN_ENVIRONMENT);

        r = flags_parse(&parse, &cli->options, &cli->args, &n_taken, diag);
        if (r < 0 || n_taken == n_words)
                return r;

        cli->command = command_find(words[n_taken]);
        if (!cli->command)
                return cli_unknown_command(words[n_taken], diag);

        tables[0] = cli->command->flags ? cli->command->flags : &no_flags;
        tables[1] = &global_flags;
        flags_set_defaults(tables[0], &cli->options);
        r = take_default_fields(cli, diag);
        if (r < 0)
                return r;
        parse = (FlagParse){
                tables, 2, words + n_taken + 1, n_words - n_taken - 1, false, cli->command->name
        };
        r = flags_parse(&parse, &cli->options, &cli->args, &n_taken, diag);
        note_origins(cli, &before, ORIGIN_COMMAND_LINE);
        return r;
}

static bool is_set(const char *value) {
        return value && *value;
}

static bool has_own_way(const Options *options) {
        return is_set(options->tunnel) || is_set(options->ca_file) || is_set(options->cert_file) ||
               is_set(options->key_file);
}

bool cli_has_own_target(const Cli *cli) {
        return cli->origins.endpoint != ORIGIN_DEFAULT || has_own_way(&cli->options);
}

/* Loads the default login, unless a tunnel, a TLS file or an endpoint not of that login is set. */
static int load_default_login(Cli *cli, Diag *diag) {
        _cleanup_(freep) char *name = has_own_way(&cli->options) ? NULL : login_default();

        if (!name)
                return 0;
        if (cli->origins.endpoint == ORIGIN_DEFAULT)
                return login_load(name, &cli->login, diag);
        if (login_load(name, &cli->login, NULL) == 0 &&
            !strlist_has(&cli->login->endpoints, cli->options.endpoint))
                cli->login = login_free(cli->login);
        return 0;
}

/* Applies the login. Its values override flags from a weaker Origin than that of --cluster. */
static int use_login(Cli *cli, Diag *diag) {
        const Origin origin = cli->origins.cluster ?: ORIGIN_FILE;
        const Options given = cli->options;
        Options *options = &cli->options;
        int r = 0;

        if (!given.cluster && getenv("FLEETCTL_LOGIN"))
                r = login_from_line(getenv("FLEETCTL_LOGIN"), &cli->login, diag);
        else if (!given.cluster)
                r = load_default_login(cli, diag);
        else if (*given.cluster &&
                 (cli->origins.endpoint < origin || begins_with(given.endpoint, "https://")))
                r = login_load(given.cluster, &cli->login, diag);
        if (r < 0 || !cli->login)
                return r;

        login_apply(cli->login, options);
        options->login = cli->login;
        if (cli->origins.endpoint >= origin) {
                options->endpoint = given.endpoint;
                options->remembered_endpoint = given.remembered_endpoint;
        }
        if (cli->origins.ca_file >= origin && is_set(given.ca_file))
                options->ca_file = given.ca_file;
        if (cli->origins.key_file >= origin && is_set(given.key_file))
                options->key_file = given.key_file;
        if (cli->origins.cert_file >= origin && is_set(given.cert_file)) {
                options->cert_file = given.cert_file;
                return 0;
        }
        return login_check_expiry(cli->login, diag);
}

int cli_ssh(Cli *cli, Diag *diag) {
        return cli->ssh ? 0 : ssh_new(&cli->options, &cli->ssh, diag);
}

/* Creates the client first: bad options are then reported before anything connects. */
static int client_through_tunnel(Cli *cli, Diag *diag) {
        int r = cli_ssh(cli, diag);

        if (r == 0)
                r = client_new(&cli->options, ssh_relay(cli->ssh), &cli->client, diag);
        return r < 0 ? r : ssh_open_tunnel(cli->ssh, diag);
}

int cli_connect(Cli *cli) {
        const char *tunnel = cli->options.tunnel;
        Diag diag = { 0 };
        int r;

        if (cli->client)
                return 0;
        r = cli->login ? 0 : use_login(cli, &diag);
        if (r == 0 && is_set(tunnel))
                r = client_through_tunnel(cli, &diag);
        else if (r == 0)
                r = client_new(&cli->options, NULL, &cli->client, &diag);
        if (r < 0)
                (void)cli_fail_because("Unable to initialize client", r, &diag);
        return r;
}

int cli_fail(const char *format, ...) {
        va_list args;

        va_start(args, format);
        (void)vfprintf(stderr, format, args);
        va_end(args);
        (void)fputc('\n', stderr);
        return EXIT_FAILED;
}

void cli_warn(const char *format, ...) {
        va_list args;

        (void)fputs("warning: ", stderr);
        va_start(args, format);
        (void)vfprintf(stderr, format, args);
        va_end(args);
        (void)fputc('\n', stderr);
}

int cli_fail_because(const char *context, int error, const Diag *diag) {
        assert(error < 0);

        return cli_fail("%s: %s", context, diag_cause(diag, error));
}

int cli_fail_escaped(const char *context, int error, const Diag *diag) {
        text_print_line(stderr, "%s: %s", context, diag_cause(diag, error));
        return EXIT_FAILED;
}

static void point_to_help(const Command *command) {
        if (command)
                (void)cli_fail("Run 'fleetctl %s --help' for usage.", command->name);
        else
                (void)cli_fail("Run 'fleetctl --help' for usage.");
}

int cli_fail_arguments(const Command *command) {
        (void)fprintf(stderr, "%s\nExample: ", command->args_message);
        command_print_example(stderr, command, &command->examples[0]);
        (void)fputc('\n', stderr);
        point_to_help(command);
        return command->args_exit;
}

int cli_fail_usage(const Cli *cli, int error, const Diag *diag) {
        (void)cli_fail_because("Error", error, diag);
        point_to_help(cli->command);
        return EXIT_USAGE;
}
