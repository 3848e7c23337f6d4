/* SPDX-License-Identifier: Apache-2.0 */

/* The commands that control access. whoami, list-users, set-role and revoke manage people and their
 * keys. invite, create-token, list-tokens and revoke-token manage the tokens with which people and
 * machines get a key. */

#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/client/access.h"
#include "fleetctl/client/deadline.h"
#include "fleetctl/commands/list/listing.h"
#include "fleetctl/folder/folder.h"
#include "fleetctl/print/text.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/base/timespan.h"
#include "lib/model/machine-name.h"
#include "lib/pki/client.h"
#include "lib/unit/options/exclusive.h"

enum {
        KEY_SHORT = 12,     /* how many digits of a fingerprint are shown */
        KEY_PREFIX_MIN = 8, /* how many digits --key needs at least */
        FILE_MAX_BYTES = 64 * 1024,
};

static int check_name(const char *name, Diag *diag) {
        if (person_name_is_valid(name))
                return 0;
        return diag_set(diag, -EINVAL,
                        "the name of a person has up to %d letters, digits and \"-_.@\", and "
                        "begins with a letter or digit",
                        PERSON_NAME_MAX_BYTES);
}

/* Reads a role, and its limits from --set and --exec. The caller calls role_request_done(). */
static int parse_role(const Options *options, const char *word, RoleRequest *role, Diag *diag) {
        _cleanup_(freep) char *sets = xstrdup_optional(options->set);
        const Role whole = role_from_string(word);
        int r = 0;

        if (whole == _ROLE_MAX || (whole < ROLE_VIEW && whole != ROLE_DEPLOY))
                return diag_set(diag, -EINVAL, "the role must be view, operate or admin");
        role->role = sets ? role_with_sets(whole) : whole;
        role->may_exec = options->may_exec;
        if (whole == ROLE_DEPLOY && !sets)
                return diag_set(diag, -EINVAL, "the role deploy needs --set");
        if (whole == ROLE_ADMIN && sets)
                return diag_set(diag, -EINVAL,
                                "an admin cannot be limited to sets: use the role operate");
        if (role->may_exec && role->role == whole)
                return diag_set(diag, -EINVAL, "--exec needs --set, and the role view or operate");
        for (char *rest = sets, *name; r == 0 && (name = strsep(&rest, ","));) {
                r = set_name_check(name, diag);
                xstrlist_add_once(&role->sets, name);
        }
        return r;
}

/* "view", or "operate+exec:shop,staging". The caller frees it. */
static char *role_format(Role role, const StrList *sets, bool may_exec) {
        _cleanup_(freep) char *names = must_have(strlist_join(sets, ","));

        if (!role_is_limited(role) || !*names)
                return xstrdup(role_to_string(role));
        return xformat("%s%s:%s", role_to_string(role_without_sets(role)), may_exec ? "+exec" : "",
                       names);
}

#define EXEC_FLAG \
        { .name = "exec", .help = "With --set, also allow exec and run there", FLAG_SETS(may_exec) }

/* whoami */

static int run_whoami(Cli *cli) {
        _cleanup_(whoami_done) Whoami who = { 0 };
        _cleanup_(freep) char *role = NULL;
        char date[DATE_BYTES];
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_whoami(cli->client, &who, &diag);
        if (r < 0)
                return cli_fail_escaped("Cannot ask who you are", r, &diag);
        if (cli->options.is_json) {
                json_print(&whoami_schema, &who);
                return EXIT_OK;
        }

        role = role_format(who.role, &who.sets, who.may_exec);
        text_print_line(stdout, "User:     %s", who.user);
        text_print_line(stdout, "Role:     %s", role);
        if (cli->options.login)
                text_print_line(stdout, "Cluster:  %s", cli->options.login->name);
        if (who.fingerprint)
                text_print_line(stdout, "Key:      %s", who.fingerprint);
        if (who.expires_s > 0)
                text_print_line(stdout, "Expires:  %s", date_format(who.expires_s, date));
        return EXIT_OK;
}

static const Flag whoami_rows[] = { OUTPUT_FLAG("table, or json for the API's object") };

const Command cmd_whoami = {
        .name = "whoami",
        .usage = "[-o json]",
        .summary = "Show your name and role in the cluster",
        .description = "Asks the API who you are to it. With a certificate, also shows the\n"
                       "fingerprint of your key, and when the certificate expires.\n",
        .examples = { { "See your role in the cluster prod", "--cluster=prod" } },
        .flags = FLAG_TABLE(whoami_rows),
        TAKES_NONE("No arguments are expected"),
        .run = run_whoami,
};

/* list-users */

static void append_key(Cell *cell, const void *row) {
        cell_printf(cell, "%.*s",
                    ((const Options *)cell->context)->full ? FINGERPRINT_BYTES : KEY_SHORT,
                    ((const KeyEntry *)row)->fingerprint);
}

static void append_role(Cell *cell, const void *row) {
        const KeyRecord *key = &((const KeyEntry *)row)->key;
        _cleanup_(freep) char *role = role_format(key->role, &key->sets, key->may_exec);

        if (key->revoked_s == 0)
                cell_append(cell, role);
}

static void append_state(Cell *cell, const void *row) {
        cell_append(cell, ((const KeyEntry *)row)->key.revoked_s > 0 ? "revoked" : "valid");
}

static void append_since(Cell *cell, const void *row) {
        const KeyRecord *key = &((const KeyEntry *)row)->key;
        char date[DATE_BYTES];

        cell_append(cell, date_format(key->revoked_s ?: key->issued_s, date));
}

static const Column key_columns[] = {
        { "by", COLUMN_TEXT(KeyEntry, key.by) },
        { "key", append_key },
        { "name", COLUMN_TEXT(KeyEntry, key.name) },
        { "role", append_role },
        { "since", append_since },
        { "state", append_state },
};

/* Sorts people before machines, and each group by name. */
static int compare_keys(const void *a, const void *b) {
        const KeyEntry *x = a, *y = b;
        int order = (x->key.kind == HOLDER_MACHINE) - (y->key.kind == HOLDER_MACHINE);

        if (order == 0)
                order = strcmp(x->key.name ?: "", y->key.name ?: "");
        return order ?: strcmp(x->fingerprint, y->fingerprint);
}

static int run_list_users(Cli *cli) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        size_t n = 0;
        int r = table_init(&table, key_columns, ELEMENTSOF(key_columns), cli->options.fields,
                           &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_list_keys(cli->client, &keys, &diag);
        ARRAY_SORT(keys.items, keys.n_items, compare_keys);
        while (n < keys.n_items && keys.items[n].key.kind != HOLDER_MACHINE)
                n++;
        if (r < 0)
                return cli_fail_escaped("Cannot list the users", r, &diag);
        table_print_rows(&table, &cli->options,
                         (TableRows){ &key_entry_schema, keys.items, n, sizeof(KeyEntry) });
        return EXIT_OK;
}

static const Flag list_users_rows[] = {
        LISTING_FIELDS_FLAG("name,role,key,state,since", "by, key, name, role, since, state"),
        LISTING_FULL_FLAG("Do not shorten fingerprints"),
        LISTING_NO_LEGEND_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_users = {
        .name = "list-users",
        .usage = "[--fields=LIST] [-l] [--no-legend] [-o json]",
        .summary = "List the people who have logged in, and their keys",
        .description = "Shows a row for each key, revoked ones included. Open invitations\n"
                       "are in list-tokens. The rules of access.conf are not shown.\n",
        .examples = { { "See who has access, and with which role", "" } },
        .flags = FLAG_TABLE(list_users_rows),
        TAKES_NONE("No arguments are expected"),
        .run = run_list_users,
};

/* set-role */

static int run_set_role(Cli *cli) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        const char *name = cli->args.items[0];
        _cleanup_(role_request_done) RoleRequest role = { .lifts_limit = cli->options.force };
        _cleanup_(freep) char *text = NULL;
        Diag diag = { 0 };
        int r = check_name(name, &diag);

        if (r == 0 && role_from_string(cli->args.items[1]) == ROLE_DEPLOY)
                r = diag_set(&diag, -EINVAL, "the role must be view, operate or admin");
        r = r ?: parse_role(&cli->options, cli->args.items[1], &role, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_set_role(cli->client, name, &role, &keys, &diag);
        if (r < 0)
                return cli_fail_escaped("Cannot change the role", r, &diag);
        text = role_format(role.role, &role.sets, role.may_exec);
        (void)printf("User %s has the role %s\n", name, text);
        return EXIT_OK;
}

static const Flag set_role_rows[] = {
        { .name = "set",
          .metavar = "NAMES",
          .help = "Limit view or operate to these sets, separated by commas",
          FLAG_SETS(set) },
        EXEC_FLAG,
        FORCE_FLAG("Without --set, give the whole cluster to a person who is limited to sets"),
};

const Command cmd_set_role = {
        .name = "set-role",
        .usage = "[--set=NAMES [--exec] | --force] NAME view|operate|admin",
        .summary = "Change the role of a person",
        .description = "Applies to all keys and open invitations of that name, on every\n"
                       "machine within seconds. Nobody has to log in again. A higher role\n"
                       "in a machine's access.conf still counts there.\n",
        .examples = { { "Make anna an admin", "anna admin" },
                      { "Let kim operate two sets, and no others",
                        "--set=staging,demo kim operate" } },
        .flags = FLAG_TABLE(set_role_rows),
        TAKES(COMMAND_ARGS_NONE, 2, 2, "A name and a role must be given", EXIT_USAGE),
        .run = run_set_role,
};

/* revoke */

static int read_fingerprint(const char *path, char ret_fingerprint[static FINGERPRINT_BYTES],
                            Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        PkiCertificate certificate;
        int r = file_read(path, FILE_MAX_BYTES, &text, NULL);

        if (r < 0)
                return diag_set(
                        diag, r,
                        "--key takes at least %d digits of a fingerprint, or the file of a certificate; %s: %s",
                        KEY_PREFIX_MIN, path, strerror(-r));
        if (pki_certificate_read(text, &certificate) < 0)
                return diag_set(diag, -EBADMSG,
                                "%s holds no certificate with a P-256 key: give the fingerprint",
                                path);
        memcpy(ret_fingerprint, certificate.fingerprint, FINGERPRINT_BYTES);
        return 0;
}

/* Resolves --key to a whole fingerprint. If it is given in full, the cluster need not know the key,
 * which may have been made by fleet-certs. */
static int find_key(const Cli *cli, char ret_fingerprint[static FINGERPRINT_BYTES], Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        const char *word = cli->options.key;
        size_t n_digits = strspn(word, "0123456789abcdef");
        const KeyEntry *found = NULL;
        int r = 0;

        if (word[n_digits] || n_digits < KEY_PREFIX_MIN || n_digits >= FINGERPRINT_BYTES)
                r = read_fingerprint(word, ret_fingerprint, diag);
        else
                memcpy(ret_fingerprint, word, n_digits + 1);
        if (r == 0)
                r = client_list_keys(cli->client, &keys, diag);
        for (size_t i = 0; r == 0 && i < keys.n_items; i++) {
                if (!begins_with(keys.items[i].fingerprint, ret_fingerprint))
                        continue;
                if (found)
                        return diag_set(diag, -ENOTUNIQ,
                                        "several keys begin with %s: give more digits", word);
                found = &keys.items[i];
        }
        if (r != 0)
                return r;

        if (found && found->key.kind == HOLDER_MACHINE && !cli->options.force)
                return diag_set(
                        diag, -EPERM,
                        "it is the key of machine %s: use fleetctl remove, which moves its units first, or --force",
                        machine_name(found->key.name ?: "-", found->key.hostname, false).text);
        if (found)
                (void)snprintf(ret_fingerprint, FINGERPRINT_BYTES, "%s", found->fingerprint);
        if (!fingerprint_is_valid(ret_fingerprint))
                return diag_set(diag, -ENOENT, "no key begins with %s; see: fleetctl list-users",
                                word);
        return 0;
}

static int run_revoke(Cli *cli) {
        RevocationRequest request = { .person = cli->args.n_items > 0 ? cli->args.items[0] : NULL };
        _cleanup_(key_list_done) KeyList keys = { 0 };
        char fingerprint[FINGERPRINT_BYTES] = "";
        Diag diag = { 0 };
        int r = 0;

        if (!request.person == !cli->options.key)
                r = diag_set(&diag, -EINVAL, "give either the name of a person or --key");
        else if (request.person)
                r = check_name(request.person, &diag);
        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;

        if (cli->options.key) {
                r = find_key(cli, fingerprint, &diag);
                request.fingerprint = fingerprint;
        }
        if (r == 0)
                r = client_revoke(cli->client, &request, &keys, &diag);
        if (r == -ENOENT && request.person)
                diag_set(
                        &diag, r,
                        "nobody called %s has been invited; see: fleetctl list-users. For a certificate of fleet-certs, use --key=FILE",
                        request.person);
        if (r < 0)
                return cli_fail_escaped("Cannot revoke", r, &diag);

        for (size_t i = 0; i < keys.n_items; i++)
                text_print_line(stdout, "Key %.*s%s%s is revoked", KEY_SHORT,
                                keys.items[i].fingerprint, keys.items[i].key.name ? " of " : "",
                                keys.items[i].key.name ?: "");
        if (request.person && (keys.n_invitations > 0 || keys.n_items == 0))
                (void)printf("The open invitations of %s are revoked\n", request.person);
        return EXIT_OK;
}

static const Flag revoke_rows[] = {
        { .name = "key",
          .metavar = "KEY",
          .help = "Revoke only this key: a fingerprint, as in list-users, or a certificate's file",
          FLAG_SETS(key) },
        FORCE_FLAG("With --key, also revoke the key of a machine"),
};

const Command cmd_revoke = {
        .name = "revoke",
        .usage = "NAME | --key=KEY [--force]",
        .summary = "Revoke the keys of a person, or one key",
        .description = "Every machine refuses the keys within seconds, and closes their\n"
                       "connections. NAME also loses its open invitations. A revocation\n"
                       "cannot be undone, but the name can be invited again. --key also\n"
                       "works for certificates of fleet-certs.\n",
        .examples = { { "Take away anna's access", "anna" } },
        .flags = FLAG_TABLE(revoke_rows),
        TAKES_ONE_OR_NONE(COMMAND_ARGS_NONE, "Only one name can be given", EXIT_USAGE),
        .run = run_revoke,
};

/* invite, create-token */

static int parse_expires(const char *text, uint64_t *ret_s, Diag *diag) {
        uint64_t span_us = 0;

        if (timespan_parse(text, &span_us) < 0 || span_us < US_PER_S ||
            span_us / US_PER_S > TOKEN_TTL_MAX_S)
                return diag_set(diag, -EINVAL,
                                "--expires must be a time from 1s to 365d, such as 30min or 7d");
        *ret_s = span_us / US_PER_S;
        return 0;
}

/* The token's secret is generated here; the cluster gets only its hash. */
static int create_token(Client *client, TokenRequest request, PkiToken *ret_token,
                        TokenEntry *ret_entry, Diag *diag) {
        char hash[PKI_DIGEST_BYTES];
        int r = pki_token_new("", ret_token) ?: pki_token_hash(ret_token, hash);

        request.token.hash = hash;
        if (r == 0)
                r = client_create_token(client, ret_token->id, &request, ret_entry, diag);
        if (r != 0)
                return r;
        if (!ret_entry->pin || !fingerprint_is_valid(ret_entry->pin) ||
            ret_entry->authorities.n_items == 0) {
                (void)client_revoke_token(client, ret_token->id, &(Diag){ 0 });
                return diag_set(
                        diag, -EOPNOTSUPP,
                        "the machine that was asked knows no authority: tokens need a cluster that 'fleetd init' has secured");
        }
        memcpy(ret_token->pin, ret_entry->pin, sizeof(ret_token->pin));
        return 0;
}

/* Roles belong to keys, so a further workstation would otherwise get the whole cluster. */
static int check_keeps_limit(Client *client, const TokenRecord *token, Diag *diag) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        int r;

        if (token->kind != HOLDER_PERSON || role_is_limited(token->role))
                return 0;
        r = client_list_keys(client, &keys, diag);
        if (is_transient(r))
                return r;
        FOREACH_IN_ARRAY (const KeyEntry, entry, keys.items, keys.n_items)
                if (entry->key.revoked_s == 0 && streq_optional(entry->key.name, token->name) &&
                    role_is_limited(entry->key.role))
                        return diag_set(
                                diag, -EPERM,
                                "%s is limited to sets: give --role and --set as in fleetctl list-users, or first lift the limit with fleetctl set-role --force",
                                token->name);
        return 0;
}

static int create_and_print(Cli *cli, TokenRequest request) {
        _cleanup_(token_entry_done) TokenEntry entry = { 0 };
        char text[PKI_TOKEN_BYTES], date[DATE_BYTES];
        _cleanup_(freep) char *host = NULL, *role = NULL;
        const char *address;
        PkiToken token = { 0 };
        Diag diag = { 0 };
        uint16_t port = 0;
        int r = parse_expires(cli->options.expires, &request.ttl_s, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = check_keeps_limit(cli->client, &request.token, &diag)
                    ?: create_token(cli->client, request, &token, &entry, &diag);
        if (r == 0)
                r = pki_address_parse(entry.authorities.items[0], &host, &port, &diag);
        if (r != 0)
                return cli_fail_escaped("Cannot create the token", r, &diag);

        address = port == PKI_PORT ? host : entry.authorities.items[0];
        pki_token_format(&token, text);
        (void)date_format(entry.token.expires_s, date);
        role = role_format(request.token.role, &request.token.sets, request.token.may_exec);
        if (cli->options.quiet)
                (void)puts(text);
        else if (request.token.role == ROLE_DEPLOY)
                (void)printf(
                        "Invited %s with the role deploy. The invitation works once, until %s.\n"
                        "Run this, and store its output as the CI job's secret FLEETCTL_LOGIN:\n    fleetctl login --print %s %s\n",
                        request.token.name, date, address, text);
        else if (request.token.kind == HOLDER_PERSON)
                (void)printf("Invited %s with the role %s. The invitation works once, until %s.\n"
                             "On the workstation, run:\n    fleetctl login %s %s\n",
                             request.token.name, role, date, address, text);
        else if (request.token.is_for_store)
                (void)printf(
                        "The token works for any number of machines, until %s. Whoever has it is root on the cluster, and can get the authorities' keys.\n"
                        "To add a member of the store, run there:\n"
                        "    fleetd join --store %s %s\n",
                        date, address, text);
        else
                (void)printf(
                        "The token works for any number of machines, until %s. Whoever has it is root on the cluster.\n"
                        "To add a machine, run there:\n    fleetd join %s %s\n",
                        date, address, text);
        return EXIT_OK;
}

static int run_invite(Cli *cli) {
        _cleanup_(role_request_done) RoleRequest role = { 0 };
        const char *name = cli->args.items[0];
        Diag diag = { 0 };
        const int r = check_name(name, &diag)
                              ?: parse_role(&cli->options, cli->options.role, &role, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        return create_and_print(cli, (TokenRequest){ .token = { .kind = HOLDER_PERSON,
                                                                .role = role.role,
                                                                .sets = role.sets,
                                                                .may_exec = role.may_exec,
                                                                .name = name } });
}

static int run_create(Cli *cli) {
        return create_and_print(cli,
                                (TokenRequest){ .token = { .kind = HOLDER_MACHINE,
                                                           .is_for_store = cli->options.store } });
}

static const Flag create_rows[] = {
        { .name = "set",
          .metavar = "NAMES",
          .help = "Limit the role to these sets, separated by commas",
          FLAG_SETS(set) },
        EXEC_FLAG,
        { .name = "role",
          .metavar = "ROLE",
          .fallback = "view",
          .help = "What the person may do: view, operate, admin or deploy",
          FLAG_SETS(role) },
        { .name = "expires",
          .metavar = "TIME",
          .fallback = "1d",
          .help = "How long the token works, such as 30min or 7d",
          FLAG_SETS(expires) },
        { .name = "quiet", .help = "Print only the token", FLAG_SETS(quiet), .letter = 'q' },
        { .name = "store",
          .help = "The token also admits members of the replicated store",
          FLAG_SETS(store) },
};
static const FlagTable invite_flags = { create_rows, ELEMENTSOF(create_rows) - 1 };
static const FlagTable create_flags = { create_rows + 3, ELEMENTSOF(create_rows) - 3 };

const Command cmd_invite = {
        .name = "invite",
        .usage = "[--role=ROLE] [--set=NAMES [--exec]] [--expires=TIME] [-q] NAME",
        .summary = "Invite a person, and print their login command",
        .description = "The invitation works once, for one workstation. Invite the same\n"
                       "name again for another workstation, or after a key was lost. The\n"
                       "token is shown only now. An admin is root on every machine.\n",
        .examples = { { "Invite anna, who may then see the cluster but not change it",
                        "--role=view anna" },
                      { "Invite kim, who may see, start and stop only the set staging",
                        "--role=operate --set=staging kim" } },
        .flags = &invite_flags,
        TAKES_ONE(COMMAND_ARGS_NONE, "One name must be given", EXIT_USAGE),
        .run = run_invite,
};

const Command cmd_create_token = {
        .name = "create-token",
        .usage = "[--store] [--expires=TIME] [-q]",
        .summary = "Create a token with which machines join",
        .description = "Any number of machines can join with the token until it expires or\n"
                       "is revoked. It is shown only now. Whoever has it is root on the\n"
                       "cluster, and can obtain every secret.\n",
        .examples = { { "Create a join token that is valid for two hours", "--expires=2h" } },
        .flags = &create_flags,
        TAKES_NONE("No arguments are expected"),
        .run = run_create,
};

/* list-tokens */

static void append_kind(Cell *cell, const void *row) {
        const TokenRecord *token = &((const TokenEntry *)row)->token;

        if (token->kind == HOLDER_PERSON)
                cell_append(cell, "invitation");
        else
                cell_append(cell, token->is_for_store ? "store" : "join");
}

static void append_token_role(Cell *cell, const void *row) {
        const TokenRecord *token = &((const TokenEntry *)row)->token;
        _cleanup_(freep) char *role = role_format(token->role, &token->sets, token->may_exec);

        if (token->role != ROLE_NONE)
                cell_append(cell, role);
}

static void append_token_state(Cell *cell, const void *row) {
        const TokenRecord *token = &((const TokenEntry *)row)->token;

        if (token->used_by)
                cell_append(cell, "used");
        else
                cell_append(cell, token->is_revoked ? "revoked" : "valid");
}

static void append_expires(Cell *cell, const void *row) {
        char date[DATE_BYTES];

        cell_append(cell, date_format(((const TokenEntry *)row)->token.expires_s, date));
}

static const Column token_columns[] = {
        { "by", COLUMN_TEXT(TokenEntry, token.by) },
        { "expires", append_expires },
        { "id", COLUMN_TEXT(TokenEntry, id) },
        { "kind", append_kind },
        { "name", COLUMN_TEXT(TokenEntry, token.name) },
        { "role", append_token_role },
        { "state", append_token_state },
};

static int run_list_tokens(Cli *cli) {
        _cleanup_(token_list_done) TokenList tokens = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        int r = table_init(&table, token_columns, ELEMENTSOF(token_columns), cli->options.fields,
                           &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_list_tokens(cli->client, &tokens, &diag);
        if (r < 0)
                return cli_fail_escaped("Cannot list the tokens", r, &diag);
        table_print_rows(&table, &cli->options,
                         (TableRows){ &token_entry_schema, tokens.items, tokens.n_items,
                                      sizeof(TokenEntry) });
        return EXIT_OK;
}

static const Flag list_tokens_rows[] = {
        LISTING_FIELDS_FLAG("id,kind,name,role,state,expires",
                            "by, expires, id, kind, name, role, state"),
        LISTING_NO_LEGEND_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};

const Command cmd_list_tokens = {
        .name = "list-tokens",
        .usage = "[--fields=LIST] [--no-legend] [-o json]",
        .summary = "List the join tokens and invitations",
        .description = "Shows the ID of each, which is the part after fleet1-. The cluster\n"
                       "does not have the tokens themselves.\n",
        .examples = { { "See which tokens exist, and when they expire", "" } },
        .flags = FLAG_TABLE(list_tokens_rows),
        TAKES_NONE("No arguments are expected"),
        .run = run_list_tokens,
};

/* revoke-token */

static int revoke_token(Client *client, const char *word, Diag *diag) {
        bool is_whole = begins_with(word, "fleet1-");
        PkiToken token = { 0 };
        const char *id = is_whole ? token.id : word;
        int r = is_whole ? pki_token_parse(word, &token, diag) : 0;

        if (r == 0 && !token_id_is_valid(id))
                r = diag_set(diag, -EINVAL, "give a token or its ID; see: fleetctl list-tokens");
        if (r == 0)
                r = client_revoke_token(client, id, diag);
        if (r == 0)
                (void)printf("Token %s is revoked\n", id);
        return r;
}

static int run_revoke_token(Cli *cli) {
        int code = EXIT_OK;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        for (size_t i = 0; i < cli->args.n_items; i++) {
                Diag diag = { 0 };
                int r = revoke_token(cli->client, cli->args.items[i], &diag);

                if (r < 0)
                        code = cli_fail_escaped("Cannot revoke the token", r, &diag);
        }
        return code;
}

const Command cmd_revoke_token = {
        .name = "revoke-token",
        .usage = "ID|TOKEN...",
        .summary = "Revoke join tokens and invitations",
        .description = "Machines and people that have entered with them stay: see remove\n"
                       "and revoke.\n",
        .examples = { { "Revoke the token with an ID that list-tokens has shown",
                        "3fa9c1d27b40" } },
        TAKES_ONE_OR_MORE(COMMAND_ARGS_NONE, "One or more tokens must be named", EXIT_USAGE),
        .run = run_revoke_token,
};
