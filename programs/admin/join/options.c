/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/join/options.h"

#include <stdio.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/option.h"
#include "lib/base/timespan.h"
#include "lib/model/entity/access.h"
#include "lib/model/metadata.h"
#include "lib/pki/sign.h"
#include "machine/config/config.h"

enum { TIMEOUT_DEFAULT_S = 120, TIMEOUT_MAX_S = 86400 };

static int read_seconds(const char *text, uint64_t min_s, uint64_t max_s, uint64_t *ret_s,
                        Diag *diag) {
        uint64_t us;

        if (timespan_parse(text, &us) < 0 || us / US_PER_S < min_s || us / US_PER_S > max_s)
                return diag_set(diag, -EINVAL,
                                "write a time such as 90s, 5m or 24h, from %llus to %lluh",
                                (unsigned long long)min_s, (unsigned long long)max_s / 3600);
        *ret_s = us / US_PER_S;
        return 0;
}

static int read_address(const char *text, void *field, Diag *diag) {
        const AddressList parsed = address_list_parse(text, 1);

        if (parsed.n_items == 0 || !address_format(&parsed.items[0].any, field) ||
            !address_is_reachable(field))
                return diag_set(diag, -EINVAL,
                                "write an IPv4 or IPv6 address that other machines can reach");
        return 0;
}

static int read_lifetime(const char *text, void *field, Diag *diag) {
        return read_seconds(text, PKI_LIFETIME_MIN_S, PKI_LIFETIME_MAX_S, field, diag);
}

static int read_token_ttl(const char *text, void *field, Diag *diag) {
        return read_seconds(text, 1, TOKEN_TTL_MAX_S, field, diag);
}

static int read_timeout(const char *text, void *field, Diag *diag) {
        uint64_t timeout_s = 0;
        int r = read_seconds(text, 1, TIMEOUT_MAX_S, &timeout_s, diag);

        *(uint64_t *)field = timeout_s * US_PER_S;
        return r;
}

static int read_metadata(const char *text, void *field, Diag *diag) {
        _cleanup_(metadata_done) Metadata metadata = { 0 };

        if (*(const char **)field)
                return diag_set(diag, -EINVAL, "give it once, with commas between the pairs");
        *(const char **)field = text;
        if (text[strcspn(text, "\r\n")] || (strchr(text, '"') && strchr(text, '\'')))
                return diag_set(diag, -EINVAL,
                                "fleet.conf cannot hold a line break, or both kinds of quotes");
        return metadata_parse(text, &metadata, diag);
}

static int read_name(const char *text, void *field, Diag *diag) {
        return pki_host_is_valid(text) ? strlist_add_once(field, text)
                                       : diag_set(diag, -EINVAL, "write a host name or an address");
}

static int read_path(const char *text, void *field, Diag *diag) {
        *(const char **)field = text;
        return *text ? 0 : diag_set(diag, -EINVAL, "name a file");
}

#define AT(member) offsetof(SetupOptions, member)

static const struct {
        const char *command; /* the subcommands that have the flag; NULL = all */
        Option option;
} flags[] = {
        { NULL,
          { "--address", "IP", "the address by which others reach this machine", AT(address),
            read_address } },
        { NULL,
          { "--metadata", "KEY=VALUE,..", "replace the metadata of this machine", AT(metadata),
            read_metadata } },
        { "init",
          { "--replicated", NULL, "run etcd as the store, and move the records there",
            AT(wants_store) } },
        { "join",
          { "--store", NULL, "also become a member of the replicated store", AT(wants_store) } },
        { "restore",
          { "--replicated", NULL, "run etcd as the store, in place of the built-in one",
            AT(wants_store) } },
        { "restore",
          { "--secrets-key", "FILE", "a copy of the cluster's secrets.key, on a fresh machine",
            AT(secrets_key) } },
        { "init restore",
          { "--name", "HOST", "a further name for its certificate; may be repeated", AT(names),
            read_name } },
        { "init",
          { "--certificate-lifetime", "TIME", "of new certificates, 2m to 87600h; at first a year",
            AT(lifetime_s), read_lifetime } },
        { "init",
          { "--token-ttl", "TIME", "how long the token is valid (24h)", AT(token_ttl_s),
            read_token_ttl } },
        { "init",
          { "--token-file", "FILE", "write the token there, unless FILE has a valid one",
            AT(token_file), read_path } },
        { "join",
          { "--token-file", "FILE", "read the token from there; - is standard input",
            AT(token_file), read_path } },
        { "init", { "--no-token", NULL, "create no token", AT(wants_no_token) } },
        { "init",
          { "--wait", NULL, "on an open cluster: wait until the store is secured",
            AT(wants_wait) } },
        { "init",
          { "--close", NULL, "secure it now, without the members that are missing",
            AT(wants_close) } },
        { NULL,
          { "--timeout", "TIME", "the limit of each wait (2m)", AT(timeout_us), read_timeout } },
        { "init join restore",
          { "--force", NULL, "do what is otherwise refused with exit status 3", AT(is_forced) } },
        { NULL, { "--help", NULL, "print this", AT(wants_help) } },
};

static bool belongs_to(size_t i, const char *command) {
        return !flags[i].command || strstr(flags[i].command, command);
}

void setup_options_help(const char *command) {
        if (streq(command, "restore"))
                (void)puts(
                        "Usage: fleetd restore [OPTION..] [FILE]\n\n"
                        "Make this machine run the cluster's store, with the records of a backup, and print\n"
                        "the command with which the other machines follow. Without FILE, take the newest\n"
                        "automatic backup on this machine.\n");
        else if (streq(command, "follow"))
                (void)puts(
                        "Usage: fleetd follow [OPTION..] ADDRESS\n\n"
                        "Make this machine use the store that 'fleetd restore' has set up at ADDRESS,\nor whose machine has moved there.\n");
        else
                (void)puts(
                        streq(command, "init")
                                ? "Usage: fleetd init [OPTION..]\n\n"
                                  "Make this machine the first of a cluster, or secure the cluster whose store it has,\n"
                                  "and print the command that adds a machine.\n"
                                : "Usage: fleetd join [OPTION..] ADDRESS [TOKEN]\n"
                                  "       fleetd join [OPTION..] ADDRESS --token-file FILE\n\n"
                                  "Make this machine a member of the cluster that 'fleetd init' has set up at ADDRESS.\n"
                                  "Without TOKEN, the token is read from standard input.\n");
        for (size_t i = 0; i < ELEMENTSOF(flags); i++)
                if (belongs_to(i, command))
                        (void)printf("  %s %-*s %s\n", flags[i].option.name,
                                     28 - (int)strlen(flags[i].option.name),
                                     flags[i].option.value ? flags[i].option.value : "",
                                     flags[i].option.help);
        (void)puts("\nIt is safe to repeat. fleetd(8) has the details and the exit statuses.");
}

/* Returns 1 if the flag has used `next` as its value, 0 if not, or an error. */
static int parse_flag(SetupOptions *options, const char *command, const char *word,
                      const char *next, Diag *diag) {
        const size_t n = strcspn(word, "=");

        for (size_t i = 0; i < ELEMENTSOF(flags); i++)
                if (belongs_to(i, command) && option_matches(&flags[i].option, word))
                        return option_take(&flags[i].option, word, next, options, diag);
        return diag_set(diag, -EINVAL, "there is no option %.*s", (int)(n < 24 ? n : 24), word);
}

static int check(const SetupOptions *options, const char *command, Diag *diag) {
        const bool is_init = streq(command, "init");

        if (options->wants_help || streq(command, "restore"))
                return 0;
        if (streq(command, "follow"))
                return options->authority
                               ? 0
                               : diag_set(diag, -EINVAL,
                                          "give the address that 'fleetd restore' has printed");
        if (is_init && options->token_file && options->wants_no_token)
                return diag_set(diag, -EINVAL, "give either --token-file or --no-token");
        if (is_init && options->token_file && streq(options->token_file, "-"))
                return diag_set(diag, -EINVAL,
                                "--token-file: name a file; without it, the token is printed");
        if (!is_init && (!options->authority || pki_token_find(options->authority) ||
                         (options->token && options->token_file)))
                return diag_set(
                        diag, -EINVAL,
                        "give the address of the first machine, and either a token or --token-file; 'fleetd init' prints both there");
        return 0;
}

static int ask_for_token(SetupOptions *options, const char *command, Diag *diag) {
        if (!streq(command, "join") || options->wants_help || options->token || options->token_file)
                return 0;
        options->token = options->typed;
        return pki_token_ask(options->typed, diag);
}

int setup_options_parse(int argc, char **argv, SetupOptions *ret_options, Diag *diag) {
        *ret_options = (SetupOptions){ .timeout_us = (uint64_t)TIMEOUT_DEFAULT_S * US_PER_S,
                                       .token_ttl_s = TOKEN_TTL_DEFAULT_S };
        if (pki_token_hide(argv) < 0)
                return -ENOMEM;
        for (int i = 1; i < argc; i++) {
                int r = 0;

                if (argv[i][0] == '-')
                        r = parse_flag(ret_options, argv[0],
                                       streq(argv[i], "-h") ? "--help" : argv[i],
                                       i + 1 < argc ? argv[i + 1] : NULL, diag);
                else if (streq(argv[0], "init") || ret_options->token || ret_options->backup ||
                         (streq(argv[0], "follow") && ret_options->authority))
                        r = diag_set(diag, -EINVAL, "there are too many arguments");
                else if (streq(argv[0], "restore"))
                        ret_options->backup = argv[i];
                else if (ret_options->authority)
                        ret_options->token = argv[i];
                else
                        ret_options->authority = argv[i];
                if (r < 0)
                        return r;
                i += r;
        }
        return check(ret_options, argv[0], diag) ?: ask_for_token(ret_options, argv[0], diag);
}

void setup_options_done(SetupOptions *options) {
        strlist_done(&options->names);
        explicit_bzero(options->typed, sizeof(options->typed));
}
