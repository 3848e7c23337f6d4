/* SPDX-License-Identifier: Apache-2.0 */

/* invite, create-token, list-tokens, revoke-token: the tokens with which people and machines enter. */

#include <errno.h>
#include <stdio.h>

#include "fleetctl/client/access.h"
#include "fleetctl/commands/access/access.h"
#include "fleetctl/print/date.h"
#include "lib/base/env.h"
#include "lib/pki/client.h"
#include "lib/unit/options/exclusive.h"

static int parse_expires(const char *text, uint64_t *ret_s, Diag *diag) {
        uint64_t span_us = 0;

        if (timespan_parse(text, &span_us) < 0 || span_us < US_PER_S ||
            span_us / US_PER_S > TOKEN_TTL_MAX_S)
                return diag_set(diag, -EINVAL,
                                "--expires must be a time from 1s to 365d, such as 30min or 7d");
        *ret_s = span_us / US_PER_S;
        return 0;
}

/* The secret is made here; the cluster gets only its hash. */
static int create(Client *client, TokenRequest request, PkiToken *ret_token, TokenEntry *ret_entry,
                  Diag *diag) {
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

static int create_and_print(Cli *cli, TokenRequest request) {
        _cleanup_(token_entry_done) TokenEntry entry = { 0 };
        char text[PKI_TOKEN_BYTES], date[DATE_BYTES];
        _cleanup_(freep) char *host = NULL;
        const char *address;
        PkiToken token = { 0 };
        Diag diag = { 0 };
        uint16_t port = 0;
        int r = parse_expires(cli->options.expires, &request.ttl_s, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = create(cli->client, request, &token, &entry, &diag);
        if (r == 0)
                r = pki_address_parse(entry.authorities.items[0], &host, &port, &diag);
        if (r != 0)
                return access_fail("Cannot create the token", r, &diag);

        address = port == PKI_PORT ? host : entry.authorities.items[0];
        pki_token_format(&token, text);
        (void)date_format(entry.token.expires_s, date);
        if (cli->options.quiet)
                (void)puts(text);
        else if (request.token.kind == HOLDER_PERSON)
                (void)printf("Invited %s with the role %s. The invitation works once, until %s.\n"
                             "On the workstation, run:\n    fleetctl login %s %s\n",
                             request.token.name, role_to_string(request.token.role), date, address,
                             text);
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
        TokenRequest request = { .token = { .kind = HOLDER_PERSON, .name = cli->args.items[0] } };
        Diag diag = { 0 };
        int r = access_check_name(request.token.name, &diag)
                        ?: access_parse_role(cli->options.role, &request.token.role, &diag);

        return r < 0 ? cli_fail_usage(cli, r, &diag) : create_and_print(cli, request);
}

static int run_create(Cli *cli) {
        return create_and_print(cli,
                                (TokenRequest){ .token = { .kind = HOLDER_MACHINE,
                                                           .is_for_store = cli->options.store } });
}

static const Flag create_rows[] = {
        { .name = "role",
          .metavar = "ROLE",
          .fallback = "view",
          .help = "What the person may do: view, operate or admin",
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
static const FlagTable create_flags = { create_rows + 1, ELEMENTSOF(create_rows) - 1 };

const Command cmd_invite = {
        .name = "invite",
        .usage = "[--role=ROLE] [--expires=TIME] [-q] NAME",
        .summary = "Invite a person, and print their login command",
        .description = "The invitation works once, for one workstation. Invite the same\n"
                       "name again for another workstation, or after a key was lost. The\n"
                       "token is shown only now. An admin is root on every machine.\n",
        .flags = &invite_flags,
        .min_args = 1,
        .max_args = 1,
        .args_message = "One name must be given",
        .args_exit = EXIT_USAGE,
        .run = run_invite,
};

const Command cmd_create_token = {
        .name = "create-token",
        .usage = "[--store] [--expires=TIME] [-q]",
        .summary = "Create a token with which machines join",
        .description = "Any number of machines can join with the token until it expires or\n"
                       "is revoked. It is shown only now. Whoever has it is root on the\n"
                       "cluster, and can obtain every secret.\n",
        .flags = &create_flags,
        .args_message = "No arguments are expected",
        .args_exit = EXIT_USAGE,
        .run = run_create,
};

/* list-tokens */

static void append_kind(Cell *cell, const void *row) {
        const TokenRecord *token = &((const TokenEntry *)row)->token;

        cell_append(cell, token->kind == HOLDER_PERSON ? "invitation"
                          : token->is_for_store        ? "store"
                                                       : "join");
}

static void append_role(Cell *cell, const void *row) {
        const TokenRecord *token = &((const TokenEntry *)row)->token;

        if (token->role != ROLE_NONE)
                cell_append(cell, role_to_string(token->role));
}

static void append_state(Cell *cell, const void *row) {
        const TokenRecord *token = &((const TokenEntry *)row)->token;

        cell_append(cell, token->used_by ? "used" : token->is_revoked ? "revoked" : "valid");
}

static void append_expires(Cell *cell, const void *row) {
        char date[DATE_BYTES];

        cell_append(cell, date_format(((const TokenEntry *)row)->token.expires_s, date));
}

static const Column columns[] = {
        { "by", COLUMN_TEXT(TokenEntry, token.by) },
        { "expires", append_expires },
        { "id", COLUMN_TEXT(TokenEntry, id) },
        { "kind", append_kind },
        { "name", COLUMN_TEXT(TokenEntry, token.name) },
        { "role", append_role },
        { "state", append_state },
};

static int run_list(Cli *cli) {
        _cleanup_(token_list_done) TokenList tokens = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        int r = table_init(&table, columns, ELEMENTSOF(columns), cli->options.fields, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_list_tokens(cli->client, &tokens, &diag);
        if (r < 0)
                return access_fail("Cannot list the tokens", r, &diag);
        table_print_rows(&table, &cli->options,
                         (TableRows){ &token_entry_schema, tokens.items, tokens.n_items,
                                      sizeof(TokenEntry) });
        return EXIT_OK;
}

static const Flag list_rows[] = {
        LISTING_FIELDS_FLAG("id,kind,name,role,state,expires",
                            "by, expires, id, kind, name, role, state"),
        LISTING_NO_LEGEND_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};
static const FlagTable list_flags = { list_rows, ELEMENTSOF(list_rows) };

const Command cmd_list_tokens = {
        .name = "list-tokens",
        .usage = "[--fields=LIST] [--no-legend] [-o json]",
        .summary = "List the join tokens and invitations",
        .description = "Shows the ID of each, which is the part after fleet1-. The cluster\n"
                       "does not have the tokens themselves.\n",
        .flags = &list_flags,
        .args_message = "No arguments are expected",
        .args_exit = EXIT_USAGE,
        .run = run_list,
};

/* revoke-token */

static int revoke_one(Client *client, const char *word, Diag *diag) {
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

static int run_revoke(Cli *cli) {
        int code = EXIT_OK;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        for (size_t i = 0; i < cli->args.n_items; i++) {
                Diag diag = { 0 };
                int r = revoke_one(cli->client, cli->args.items[i], &diag);

                if (r < 0)
                        code = access_fail("Cannot revoke the token", r, &diag);
        }
        return code;
}

const Command cmd_revoke_token = {
        .name = "revoke-token",
        .usage = "ID|TOKEN...",
        .summary = "Revoke join tokens and invitations",
        .description = "Machines and people that have entered with them stay: see remove\n"
                       "and revoke.\n",
        .min_args = 1,
        .max_args = COMMAND_ARGS_ANY,
        .args_message = "One or more tokens must be named",
        .args_exit = EXIT_USAGE,
        .run = run_revoke,
};
