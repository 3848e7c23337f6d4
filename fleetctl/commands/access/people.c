/* SPDX-License-Identifier: Apache-2.0 */

/* whoami, list-users, set-role, revoke: the people of a cluster, and their keys. */

#include <errno.h>
#include <stdio.h>

#include "fleetctl/client/access.h"
#include "fleetctl/commands/access/access.h"
#include "fleetctl/maintenance/maintenance.h"
#include "fleetctl/print/date.h"
#include "lib/base/system/file.h"
#include "lib/model/machine-name.h"

enum {
        KEY_SHORT = 12,     /* digits of a fingerprint that are shown... */
        KEY_PREFIX_MIN = 8, /* ...and that must be given */
        FILE_MAX_BYTES = 64 * 1024,
};

/* whoami */

static int run_whoami(Cli *cli) {
        _cleanup_(whoami_done) Whoami who = { 0 };
        char date[DATE_BYTES];
        Diag diag = { 0 };
        int r;

        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_whoami(cli->client, &who, &diag);
        if (r < 0)
                return access_fail("Cannot ask who you are", r, &diag);
        if (cli->options.is_json) {
                json_print(&whoami_schema, &who);
                return EXIT_OK;
        }

        text_print_line(stdout, "User:     %s", who.user);
        text_print_line(stdout, "Role:     %s", role_to_string(who.role));
        if (cli->options.login)
                text_print_line(stdout, "Cluster:  %s", cli->options.login->name);
        if (who.fingerprint)
                text_print_line(stdout, "Key:      %s", who.fingerprint);
        if (who.expires_s > 0)
                text_print_line(stdout, "Expires:  %s", date_format(who.expires_s, date));
        return EXIT_OK;
}

static const Flag whoami_rows[] = { OUTPUT_FLAG("table, or json for the API's object") };
static const FlagTable whoami_flags = { whoami_rows, ELEMENTSOF(whoami_rows) };

const Command cmd_whoami = {
        .name = "whoami",
        .usage = "[-o json]",
        .summary = "Show your name and role in the cluster",
        .description = "Asks the API who you are to it. With a certificate, also shows the\n"
                       "fingerprint of your key, and when the certificate expires.\n",
        .flags = &whoami_flags,
        .args_message = "No arguments are expected",
        .args_exit = EXIT_USAGE,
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

        if (key->revoked_s == 0)
                cell_append(cell, role_to_string(key->role));
}

static void append_state(Cell *cell, const void *row) {
        cell_append(cell, ((const KeyEntry *)row)->key.revoked_s > 0 ? "revoked" : "valid");
}

static void append_since(Cell *cell, const void *row) {
        const KeyRecord *key = &((const KeyEntry *)row)->key;
        char date[DATE_BYTES];

        cell_append(cell, date_format(key->revoked_s ?: key->issued_s, date));
}

static const Column columns[] = {
        { "by", COLUMN_TEXT(KeyEntry, key.by) },
        { "key", append_key },
        { "name", COLUMN_TEXT(KeyEntry, key.name) },
        { "role", append_role },
        { "since", append_since },
        { "state", append_state },
};

/* People by name, then machines. */
static int compare_keys(const void *a, const void *b) {
        const KeyEntry *x = a, *y = b;

        return (x->key.kind == HOLDER_MACHINE) - (y->key.kind == HOLDER_MACHINE)
                       ?: strcmp(x->key.name ?: "", y->key.name ?: "")
                       ?: strcmp(x->fingerprint, y->fingerprint);
}

static int run_list(Cli *cli) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        _cleanup_(table_done) Table table = { 0 };
        Diag diag = { 0 };
        size_t n = 0;
        int r = table_init(&table, columns, ELEMENTSOF(columns), cli->options.fields, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_list_keys(cli->client, &keys, &diag);
        if (keys.n_items > 0)
                qsort(keys.items, keys.n_items, sizeof(KeyEntry), compare_keys);
        while (n < keys.n_items && keys.items[n].key.kind != HOLDER_MACHINE)
                n++;
        if (r < 0)
                return access_fail("Cannot list the users", r, &diag);
        table_print_rows(&table, &cli->options,
                         (TableRows){ &key_entry_schema, keys.items, n, sizeof(KeyEntry) });
        return EXIT_OK;
}

static const Flag list_rows[] = {
        LISTING_FIELDS_FLAG("name,role,key,state,since", "by, key, name, role, since, state"),
        LISTING_FULL_FLAG("Do not shorten fingerprints"),
        LISTING_NO_LEGEND_FLAG,
        OUTPUT_FLAG(OUTPUT_HELP),
};
static const FlagTable list_flags = { list_rows, ELEMENTSOF(list_rows) };

const Command cmd_list_users = {
        .name = "list-users",
        .usage = "[--fields=LIST] [-l] [--no-legend] [-o json]",
        .summary = "List the people who have logged in, and their keys",
        .description = "Shows a row for each key, revoked ones included. Open invitations\n"
                       "are in list-tokens. The rules of access.conf are not shown.\n",
        .flags = &list_flags,
        .args_message = "No arguments are expected",
        .args_exit = EXIT_USAGE,
        .run = run_list,
};

/* set-role */

static int run_set_role(Cli *cli) {
        _cleanup_(key_list_done) KeyList keys = { 0 };
        const char *name = cli->args.items[0];
        Role role = ROLE_NONE;
        Diag diag = { 0 };
        int r = access_check_name(name, &diag)
                        ?: access_parse_role(cli->args.items[1], &role, &diag);

        if (r < 0)
                return cli_fail_usage(cli, r, &diag);
        if (cli_connect(cli) < 0)
                return EXIT_FAILED;
        r = client_set_role(cli->client, name, role, &keys, &diag);
        if (r < 0)
                return access_fail("Cannot change the role", r, &diag);
        (void)printf("User %s has the role %s\n", name, role_to_string(role));
        return EXIT_OK;
}

const Command cmd_set_role = {
        .name = "set-role",
        .usage = "NAME view|operate|admin",
        .summary = "Change the role of a person",
        .description = "Applies to all keys and open invitations of that name, on every\n"
                       "machine within seconds. Nobody has to log in again. A higher role\n"
                       "in a machine's access.conf still counts there.\n",
        .min_args = 2,
        .max_args = 2,
        .args_message = "A name and a role must be given",
        .args_exit = EXIT_USAGE,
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

/* A whole fingerprint need not be known to the cluster: it may be that of a key from fleet-certs. */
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
                r = access_check_name(request.person, &diag);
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
                (void)diag_set(
                        &diag, r,
                        "nobody called %s has been invited; see: fleetctl list-users. For a certificate of fleet-certs, use --key=FILE",
                        request.person);
        if (r < 0)
                return access_fail("Cannot revoke", r, &diag);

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
        { .name = "force",
          .help = "With --key, also revoke the key of a machine",
          FLAG_SETS(force) },
};
static const FlagTable revoke_flags = { revoke_rows, ELEMENTSOF(revoke_rows) };

const Command cmd_revoke = {
        .name = "revoke",
        .usage = "NAME | --key=KEY [--force]",
        .summary = "Revoke the keys of a person, or one key",
        .description = "Every machine refuses the keys within seconds, and closes their\n"
                       "connections. NAME also loses its open invitations. A revocation\n"
                       "cannot be undone, but the name can be invited again. --key also\n"
                       "works for certificates of fleet-certs.\n",
        .flags = &revoke_flags,
        .max_args = 1,
        .args_message = "Only one name can be given",
        .args_exit = EXIT_USAGE,
        .run = run_revoke,
};
