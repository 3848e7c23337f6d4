/* SPDX-License-Identifier: Apache-2.0 */

/* The logins of this workstation (fleetctl/client/login/login.h).
 *
 * login exchanges an invitation for a certificate, and saves it. An invitation works for one key only,
 * so the key is written to disk before the authority is asked. A repeated command finds that key again:
 * among the pending keys, or in the login that was made with the same token. */

#include <pwd.h>
#include <stdio.h>
#include <unistd.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/client/login/login.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/print/text.h"
#include "lib/base/address.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/pki/client.h"
#include "lib/pki/key.h"

enum {
        API_PORT = 4443,
        HOST_NAME_BYTES = 100, /* how much of the host's name goes into a login's name */
        RETRY_FACTOR = 3,      /* retry for this many times --request-timeout */
};

/* The state of one login command. All members are owned. */
typedef struct Attempt {
        PkiToken token;
        char *host;    /* as the user gave it */
        char *pending; /* the folder for keys that have no certificate yet */
        char key_name[PKI_TOKEN_ID_BYTES + sizeof(".key")];
        char *key;
        PkiGrant grant;
        char *name; /* the name under which the login is saved, for --cluster */
        Diag diag;
} Attempt;

static void attempt_done(Attempt *attempt) {
        free(attempt->host);
        free(attempt->pending);
        pki_secret_freep(&attempt->key);
        pki_grant_done(&attempt->grant);
        free(attempt->name);
}

static int read_token(const Cli *cli, PkiToken *ret_token, Diag *diag) {
        const char *word = cli->args.n_items > 1 ? cli->args.items[1] : NULL;
        const char *path = cli->options.token_file;
        _cleanup_(pki_secret_freep) char *text = NULL;
        char line[PKI_TOKEN_LINE_BYTES];
        int r;

        if (word && path)
                return diag_set(diag, -EINVAL, "give either a token or --token-file");
        if (word && !streq(word, "-"))
                return pki_token_parse(word, ret_token, diag);
        if (path && !streq(path, "-")) {
                r = file_read(path, PKI_TOKEN_LINE_BYTES, &text, NULL);
                return r < 0 ? diag_set(diag, r, "cannot read %s: %s", path, strerror(-r))
                             : pki_token_parse(text, ret_token, diag);
        }
        return pki_token_ask(line, diag) ?: pki_token_parse(line, ret_token, diag);
}

static bool is_of_token(const Login *login, const PkiToken *token) {
        _cleanup_(freep) char *id = NULL;

        return streq(login->pin, token->pin) &&
               pki_file_read(login->directory, LOGIN_TOKEN, &id, NULL) == 0 && streq(id, token->id);
}

static int find_key(Attempt *attempt, const StrList *names) {
        for (size_t i = 0; i < names->n_items; i++) {
                _cleanup_(login_freep) Login *login = NULL;

                if (login_load(names->items[i], &login, NULL) == 0 &&
                    is_of_token(login, &attempt->token) &&
                    pki_file_read(login->directory, LOGIN_KEY, &attempt->key, NULL) == 0)
                        return 0;
        }
        return pki_file_key(attempt->pending, attempt->key_name, &attempt->key, &attempt->diag);
}

static void drop_pending_key(const Attempt *attempt) {
        _cleanup_(freep) char *path = xformat("%s/%s", attempt->pending, attempt->key_name);

        (void)unlink(path);
}

/* Is it a login of the same person to the same cluster? */
static bool is_same(const Login *login, const Attempt *attempt) {
        return streq(login->pin, attempt->token.pin) &&
               streq(login->certificate.name, attempt->grant.issued.name);
}

/* Uses the name in --cluster. Replacing another login needs --force, since its key would be lost. */
static int take_given_name(Attempt *attempt, const Options *options) {
        _cleanup_(login_freep) Login *login = NULL;

        if (!options->force && login_load(options->cluster, &login, NULL) == 0 &&
            !is_same(login, attempt))
                return diag_set(
                        &attempt->diag, -EEXIST,
                        "%s is the login of %s%s; repeat the command with another --cluster, or with --force to replace it",
                        login->name, login->certificate.name,
                        streq(login->pin, attempt->token.pin) ? "" : " under another authority");
        attempt->name = xstrdup(options->cluster);
        return 0;
}

static int choose_name(Attempt *attempt, const StrList *names) {
        for (size_t i = 0; !attempt->name && i < names->n_items; i++) {
                _cleanup_(login_freep) Login *login = NULL;

                if (login_load(names->items[i], &login, NULL) == 0 && is_same(login, attempt))
                        attempt->name = TAKE(login->name);
        }
        if (attempt->name)
                return 0;

        attempt->name = xstrndup(attempt->host, HOST_NAME_BYTES);
        for (unsigned n = 2; strlist_has(names, attempt->name); n++) {
                free(attempt->name);
                attempt->name = xformat("%.*s-%u", HOST_NAME_BYTES, attempt->host, n);
        }
        return login_name_check(attempt->name, &attempt->diag);
}

/* The token's ID is written last: once it exists, a repeated command takes its key from this login. */
static int write_files(Attempt *attempt, const char *directory) {
        const PkiGrant *grant = &attempt->grant;
        _cleanup_(freep) char *endpoint = xformat("https://%s\n",
                                                  address_join_port(grant->host, API_PORT).text);
        const char *const files[][2] = {
                { LOGIN_KEY, attempt->key },        { LOGIN_CERTIFICATE, grant->certificate },
                { LOGIN_CA, grant->machines_ca },   { LOGIN_ENDPOINTS, endpoint },
                { LOGIN_TOKEN, attempt->token.id },
        };
        int r = login_write_lines(directory, LOGIN_AUTHORITIES, &grant->authorities,
                                  &attempt->diag);

        for (size_t i = 0; r == 0 && i < ELEMENTSOF(files); i++)
                r = pki_file_write(directory, files[i][0], files[i][1], 0600, &attempt->diag);
        return r;
}

/* Retries until the API accepts the new key, which it learns of a moment after the authority. */
static void await_admission(const Login *login, const Options *options) {
        const Deadline deadline = deadline_begin(options->request_timeout_ms);
        Diag why = { 0 };
        int r;

        do
                r = login_learn_endpoints(login, options, &why);
        while (r == -EREMOTEIO && deadline_pause(&deadline));
        if (r < 0)
                (void)cli_fail_escaped("Warning: the login is saved, but the API cannot be used", r,
                                       &why);
}

static int save(Attempt *attempt, const Options *options) {
        _cleanup_(freep) char *below = xformat("/clusters/%s", attempt->name), *directory = NULL;
        _cleanup_(login_freep) Login *login = NULL;
        _cleanup_(fd_closep) int lock_fd = -1;
        int r = login_path(below, &directory, &attempt->diag);

        if (r < 0)
                return r;
        lock_fd = login_lock(directory);
        r = write_files(attempt, directory);
        if (r == 0)
                r = login_load(attempt->name, &login, &attempt->diag);
        if (r == 0)
                await_admission(login, options);
        return r;
}

static void report_other_address(const Attempt *attempt, const char *given) {
        _cleanup_(freep) char *host = NULL;

        if (pki_address_parse(given, &host, NULL, NULL) == 0 && !streq(host, attempt->grant.host))
                (void)fprintf(
                        stderr,
                        "Warning: the login will not use %s, which that machine's certificate lacks, but %s. To change that, run 'fleetd init --name %s' there, and log in again\n",
                        host, attempt->grant.host, host);
}

static int redeem(Attempt *attempt, const Cli *cli) {
        return pki_request(&(PkiRequest){ .kind = PKI_PERSON,
                                          .authorities = &(StrList){ cli->args.items, 1 },
                                          .key = attempt->key,
                                          .token = &attempt->token,
                                          .retry_for_us = RETRY_FACTOR * US_PER_MS *
                                                          cli->options.request_timeout_ms },
                           &attempt->grant, &attempt->diag);
}

/* --print: such a login never learns endpoints later, so it lists every machine with the authority. */
static int print_line(Attempt *attempt, const Cli *cli) {
        _cleanup_(strlist_done) StrList endpoints = { 0 };
        _cleanup_(pki_secret_freep) char *line = NULL;
        _cleanup_(freep) char *list = NULL;
        const PkiGrant *grant = &attempt->grant;
        const int r = pki_key_new(&attempt->key) ?: redeem(attempt, cli);

        if (r != 0)
                return r;
        xstrlist_addf(&endpoints, "https://%s", address_join_port(grant->host, API_PORT).text);
        for (size_t i = 0; i < grant->authorities.n_items; i++) {
                _cleanup_(freep) char *host = NULL;

                if (pki_address_parse(grant->authorities.items[i], &host, NULL, NULL) == 0 &&
                    !streq(host, grant->host))
                        xstrlist_addf(&endpoints, "https://%s",
                                      address_join_port(host, API_PORT).text);
        }
        list = must_have(strlist_join(&endpoints, "\n"));
        line = login_to_line(
                (const char *[]){ attempt->key, grant->certificate, grant->machines_ca, list });
        (void)puts(line);
        return 0;
}

static int log_in(Attempt *attempt, const Cli *cli) {
        _cleanup_(strlist_done) StrList names = { 0 };
        const Options *options = &cli->options;
        int r;

        (void)snprintf(attempt->key_name, sizeof(attempt->key_name), "%s.key", attempt->token.id);
        r = login_path("/pending", &attempt->pending, &attempt->diag);
        if (r == 0)
                r = login_list(&names, &attempt->diag) ?: find_key(attempt, &names);
        if (r != 0)
                return r;

        r = redeem(attempt, cli);
        if (r == 0)
                r = options->cluster && *options->cluster ? take_given_name(attempt, options)
                                                          : choose_name(attempt, &names);
        if (r == 0)
                report_other_address(attempt, cli->args.items[0]);
        if (r == 0)
                r = save(attempt, options);
        if (r == 0 || r == -EKEYREJECTED || r == -EKEYREVOKED)
                drop_pending_key(attempt);
        return r;
}

/* Is this root, with its usual home directory, on a machine of the cluster? Its scripts rely on the
 * socket, so a login must not become its default. */
static bool is_root_on_machine(void) {
        const struct passwd *root = geteuid() == 0 ? getpwuid(0) : NULL;

        return root && !getenv("XDG_CONFIG_HOME") && streq_optional(getenv("HOME"), root->pw_dir) &&
               access("/run/fleet.sock", F_OK) == 0;
}

static void print_welcome(const char *cluster, const PkiGrant *grant) {
        const char *word = grant->role ?: "none";
        const Role role = role_from_string(word), whole = role_without_sets(role);

        (void)printf("Logged in to the cluster %s as %s, with the role %s%s\n", cluster,
                     grant->issued.name, whole == role ? word : role_to_string(whole),
                     whole == role ? "" : " for some sets; see: fleetctl whoami");
}

static int conclude(Attempt *attempt, const Cli *cli) {
        _cleanup_(freep) char *chosen = login_default();
        const char *given = cli->options.cluster, *name = attempt->name;
        bool is_default = streq_optional(chosen, name);
        int r = 0;

        if (!is_default && !is_root_on_machine() && (!chosen || !given || !*given)) {
                r = login_set_default(name, &attempt->diag);
                is_default = true;
        }
        if (r < 0)
                return r;

        print_welcome(name, &attempt->grant);
        if (cli_has_own_target(cli))
                (void)printf(
                        "Your fleetctl.conf or environment sets an endpoint, a tunnel or TLS files, so this login needs --cluster=%s\n",
                        name);
        else if (!is_default)
                (void)printf("To use it, add --cluster=%s, or run: fleetctl use-cluster %s\n", name,
                             name);
        else if (chosen && !streq(chosen, name))
                (void)printf("It is now the default, instead of %s\n", chosen);
        return 0;
}

static int run_login(Cli *cli) {
        _cleanup_(attempt_done) Attempt attempt = { 0 };
        const char *cluster = cli->options.cluster;
        int r = pki_address_parse(cli->args.items[0], &attempt.host, NULL, &attempt.diag);

        if (r == 0 && cluster && *cluster)
                r = login_name_check(cluster, &attempt.diag);
        if (r == 0)
                r = read_token(cli, &attempt.token, &attempt.diag);
        if (r == -EINVAL)
                return cli_fail_usage(cli, r, &attempt.diag);
        if (r == 0 && cli->options.print)
                r = print_line(&attempt, cli);
        else if (r == 0)
                r = log_in(&attempt, cli) ?: conclude(&attempt, cli);
        return r < 0 ? cli_fail_escaped("Cannot log in", r, &attempt.diag) : EXIT_OK;
}

static const Flag login_rows[] = {
        { .name = "token-file",
          .metavar = "FILE",
          .help = "Read the token from this file",
          FLAG_SETS(token_file) },
        { .name = "print",
          .help = "Save nothing, and print the login as one line, for FLEETCTL_LOGIN in a CI job",
          FLAG_SETS(print) },
        FORCE_FLAG("Replace the login that --cluster names, even if it is another's"),
};

const Command cmd_login = {
        .name = "login",
        .usage = "[--cluster=NAME] [--force] [--print] [--token-file=FILE] ADDRESS [TOKEN]",
        .summary = "Log in to a cluster with an invitation",
        .description = "Makes a key, which never leaves this workstation, and gets a\n"
                       "certificate for it. Other commands then use and renew it. Without\n"
                       "TOKEN, the token is read from standard input. It is safe to repeat.\n"
                       "\n"
                       "--cluster gives the login a name. Otherwise it is named after\n"
                       "ADDRESS, and becomes the default; so does the first login. For\n"
                       "root on a machine, the default remains the socket.\n",
        .examples = { { "Log in with the token that 'fleetctl invite' has printed",
                        "10.0.0.1 fleet1-..." } },
        .flags = FLAG_TABLE(login_rows),
        TAKES(COMMAND_ARGS_NONE, 1, 2,
              "An address and a token must be given, as fleetctl invite prints them", EXIT_USAGE),
        .run = run_login,
};

/* ---- list-clusters, use-cluster, logout. They do not contact any cluster. */

/* A row of list-clusters. The strings are borrowed. */
typedef struct Row {
        const char *name, *is_default, *user, *endpoint, *expires;
} Row;

static const Column columns[] = {
        { "cluster", COLUMN_TEXT(Row, name) },      { "default", COLUMN_TEXT(Row, is_default) },
        { "endpoint", COLUMN_TEXT(Row, endpoint) }, { "expires", COLUMN_TEXT(Row, expires) },
        { "user", COLUMN_TEXT(Row, user) },
};

static void add_row(Table *table, const char *name, const char *chosen) {
        Row row = { name, streq_optional(chosen, name) ? "yes" : "no" };
        _cleanup_(login_freep) Login *login = NULL;
        char date[DATE_BYTES];
        Diag diag = { 0 };
        int r = login_load(name, &login, &diag);

        if (r < 0) {
                (void)cli_fail_escaped("Warning", r, &diag);
        } else {
                row.user = login->certificate.name;
                row.endpoint = login->last;
                row.expires = login_check_expiry(login, NULL) < 0
                                      ? "expired"
                                      : date_format(login->certificate.expires_s, date);
        }
        table_add_row(table, &row, NULL);
}

static int run_list(Cli *cli) {
        _cleanup_(freep) char *chosen = login_default();
        _cleanup_(strlist_done) StrList names = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        int r = table_init(&table, columns, ELEMENTSOF(columns), cli->options.fields, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        r = login_list(&names, &diag);
        for (size_t i = 0; r == 0 && i < names.n_items; i++)
                add_row(&table, names.items[i], chosen);
        if (r < 0)
                return cli_fail_escaped("Cannot list the clusters", r, &diag);
        table_print(&table, !cli->options.no_legend, stdout);
        return EXIT_OK;
}

static const Flag list_rows[] = {
        LISTING_FIELDS_FLAG("cluster,default,user,endpoint,expires",
                            "cluster, default, endpoint, expires, user"),
        LISTING_NO_LEGEND_FLAG,
};

const Command cmd_list_clusters = {
        .name = "list-clusters",
        .usage = "[--fields=LIST] [--no-legend]",
        .summary = "List the clusters that you have logged in to",
        .description = "Shows for each the name that --cluster takes, the endpoint that\n"
                       "answered last, and when your certificate expires.\n",
        .examples = { { "See the names that --cluster takes", "" } },
        .flags = FLAG_TABLE(list_rows),
        TAKES_NONE("No arguments are expected"),
        .run = run_list,
};

static int run_use(Cli *cli) {
        const char *name = *cli->args.items[0] ? cli->args.items[0] : NULL;
        _cleanup_(login_freep) Login *login = NULL;
        Diag diag = { 0 };
        int r = name ? login_load(name, &login, &diag) : 0;

        if (r == 0)
                r = login_set_default(name, &diag);
        if (r < 0)
                return cli_fail_escaped("Cannot choose the cluster", r, &diag);
        (void)printf("The default is %s\n", name ?: "the socket of this machine");
        if (cli_has_own_target(cli) || cli->options.cluster)
                (void)puts(
                        "But your fleetctl.conf or environment sets a cluster, an endpoint, a tunnel or TLS files, which take precedence");
        return EXIT_OK;
}

const Command cmd_use_cluster = {
        .name = "use-cluster",
        .usage = "NAME",
        .summary = "Choose the cluster that commands go to by default",
        .description = "It counts unless an option, a variable or fleetctl.conf sets a\n"
                       "cluster, an endpoint, a tunnel or TLS files. With an empty NAME,\n"
                       "the default is the socket of this machine again.\n",
        .examples = { { "Send commands to the cluster prod from now on", "prod" } },
        TAKES_ONE(COMMAND_ARGS_NONE, "One cluster must be named", EXIT_USAGE),
        .run = run_use,
};

static int run_logout(Cli *cli) {
        _cleanup_(freep) char *chosen = login_default();
        const char *name = cli->options.cluster ?: chosen;
        _cleanup_(login_freep) Login *login = NULL;
        Diag diag = { 0 };
        _cleanup_(fd_closep) int lock_fd = -1;
        int r;

        if (cli->args.n_items > 0)
                name = cli->args.items[0];
        if (!name)
                return cli_fail(
                        "There is no default cluster: name one; see: fleetctl list-clusters");
        if (login_load(name, &login, NULL) == 0)
                lock_fd = login_lock(login->directory);
        r = login_forget(name, &diag);
        if (r < 0)
                return cli_fail_escaped("Cannot log out", r, &diag);
        (void)printf("The login for %s is deleted\n", name);
        return EXIT_OK;
}

const Command cmd_logout = {
        .name = "logout",
        .usage = "[NAME]",
        .summary = "Forget a cluster, and delete your key for it",
        .description = "Without NAME, this is the cluster that commands go to. To return,\n"
                       "you need a new invitation. The cluster is not told: if a copy of\n"
                       "the key may exist, have it revoked.\n",
        .examples = { { "Delete your key for the cluster staging", "staging" } },
        TAKES_ONE_OR_NONE(COMMAND_ARGS_NONE, "Only one cluster can be named", EXIT_USAGE),
        .run = run_logout,
};
