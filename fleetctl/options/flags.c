/* SPDX-License-Identifier: Apache-2.0 */

/* The flag parser. Each flag is a row that names the field of Options it sets. To add a flag, add a
 * row; the help texts, the environment and the parser all follow it.
 *
 * The rules are those that fleet 1.0 intended: "--name value" and "--name=value" both work, a
 * boolean is set to false with "=", a flag may come before or after the command, letters take one
 * dash or two, and "--" ends the flags. An unknown flag is an error with a suggestion and is never
 * taken as an argument.
 *
 * Values are borrowed from argv and the environment, which live as long as the process, so Options
 * needs no destructor. */

#include "fleetctl/options/flags.h"

#include <assert.h>
#include <ctype.h>
#include <stdio.h>

#include "fleetctl/alloc/alloc.h"
#include "fleetctl/options/suggest.h"
#include "lib/base/collections/foreach.h"
#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/number.h"
#include "lib/base/timespan.h"

enum { SECONDS_MAX = 24 * 60 * 60 }; /* a longer wait is a typing error */

/* As FLAG_SETS(), for a flag that the environment and fleetctl.conf can set, too. */
#define SETTING(field) FLAG_SETS(field), .has_environment = true

/* If two flags set one field, the later row's environment variable wins, so old names come first. */
static const Flag global_rows[] = {
        { .name = "endpoint",
          .metavar = "URL",
          .fallback = "unix:///var/run/fleet.sock",
          .help = "Where the fleet API is: unix:///PATH, http://HOST:PORT or https://HOST:PORT",
          SETTING(endpoint) },
        { .name = "cluster",
          .metavar = "NAME",
          .help = "Use this login instead of the default one; see list-clusters",
          SETTING(cluster) },
        { .name = "request-timeout",
          .metavar = "SECONDS",
          .fallback = "3",
          .help = "Retry until the API has been silent for this long",
          SETTING(request_timeout_ms) },
        { .name = "etcd-cafile", .metavar = "FILE", SETTING(ca_file) },
        { .name = "etcd-certfile", .metavar = "FILE", SETTING(cert_file) },
        { .name = "etcd-keyfile", .metavar = "FILE", SETTING(key_file) },
        { .name = "ca-file",
          .metavar = "FILE",
          .help = "Authorities to trust for an https:// endpoint, instead of the system's",
          SETTING(ca_file) },
        { .name = "cert-file",
          .metavar = "FILE",
          .help = "Client certificate to present to an https:// endpoint",
          SETTING(cert_file) },
        { .name = "key-file",
          .metavar = "FILE",
          .help = "The private key of that certificate",
          SETTING(key_file) },
        { .name = "driver",
          .metavar = "NAME",
          .fallback = "API",
          .help = "How to reach the cluster; API is the only way",
          SETTING(driver) },
        { .name = "etcd-key-prefix", .metavar = "PREFIX", SETTING(etcd_key_prefix) },
        { .name = "experimental-api", SETTING(experimental_api) },
        { .name = "no-pager", FLAG_SETS(no_pager) },
        { .name = "debug", .help = "Log each request to stderr", SETTING(debug) },
        { .name = "tunnel",
          .metavar = "HOST[:PORT]",
          .help = "Reach the API and the machines through this SSH host",
          SETTING(tunnel) },
        { .name = "ssh-username",
          .metavar = "USER",
          .help = "User to log in as; if not given, the one in ssh's configuration, then core",
          SETTING(ssh_username) },
        { .name = "ssh-timeout",
          .metavar = "SECONDS",
          .fallback = "10",
          .help = "Give up if an SSH connection takes longer than this",
          SETTING(ssh_timeout_ms) },
        { .name = "known-hosts-file",
          .metavar = "FILE",
          .fallback = "~/.fleetctl/known_hosts",
          .help = "Where the keys of known SSH hosts are kept",
          SETTING(known_hosts_file) },
        { .name = "strict-host-key-checking",
          .fallback = "true",
          .help = "Check the keys of SSH hosts; =false checks and stores none",
          SETTING(strict_host_key_checking) },
        { .name = "help",
          .help = "Show what a command does, and its options",
          FLAG_SETS(help),
          .letter = 'h' },
        { .name = "version", .help = "Show the version", FLAG_SETS(version), .letter = 'v' },
};

const FlagTable global_flags = { global_rows, ELEMENTSOF(global_rows) };

/* The spellings that Go's flag parser, and therefore fleet 1.0, accepted. */
static int parse_bool(const char *text, bool *ret_value) {
        const bool is_true = STREQ_ANY(text, "1", "t", "T", "true", "True", "TRUE");

        if (!is_true && !STREQ_ANY(text, "0", "f", "F", "false", "False", "FALSE"))
                return -EINVAL;
        *ret_value = is_true;
        return 0;
}

static int parse_count(const char *text, uint64_t min, uint64_t max, Count *ret_count) {
        uint64_t value;

        if (number_parse_within(text, min, max, &value) < 0)
                return -EINVAL;
        *ret_count = (Count){ value, true };
        return 0;
}

static int parse_duration(const char *text, uint64_t *ret_ms) {
        uint64_t us;

        if (timespan_parse(text, &us) < 0 || us < US_PER_MS ||
            us > (uint64_t)SECONDS_MAX * US_PER_S)
                return -EINVAL;
        *ret_ms = us / US_PER_MS;
        return 0;
}

static int flag_set(const Flag *flag, const char *text, Options *options) {
        void *field = (char *)options + flag->offset;

        switch (flag->kind) {
        case FLAG_BOOL:
                return parse_bool(text, field);
        case FLAG_COUNT:
                return parse_count(text, 0, UINT32_MAX, field);
        case FLAG_PORT:
                return parse_count(text, 1, UINT16_MAX, field);
        case FLAG_SECONDS:
                return parse_duration(text, field);
        case FLAG_FORMAT:
                *(bool *)field = streq(text, "json");
                return streq(text, "json") || streq(text, "table") ? 0 : -EINVAL;
        case FLAG_STRING:
        case FLAG_OPTIONAL:
                *(const char **)field = text;
                return 0;
        case FLAG_LIST:
                xstrlist_add(field, text);
                return 0;
        case FLAG_ARGUMENT:
                break;
        }
        return -EINVAL;
}

void flags_set_defaults(const FlagTable *table, Options *options) {
        FOREACH_IN_ARRAY (const Flag, flag, table->flags, table->n_flags) {
                if (!flag->fallback)
                        continue;
                (void)flag_set(flag, flag->fallback, options);
                if (flag->kind == FLAG_COUNT)
                        ((Count *)((char *)options + flag->offset))->is_given = false;
        }
}

void flag_environment_name(const Flag *flag, char ret_name[FLAG_ENVIRONMENT_BYTES]) {
        (void)snprintf(ret_name, FLAG_ENVIRONMENT_BYTES, "FLEETCTL_%s", flag->name);
        for (char *c = ret_name; *c; c++)
                *c = *c == '-' ? '_' : (char)toupper((unsigned char)*c);
}

void flags_read_environment(const FlagTable *table, Options *options) {
        for (size_t i = 0; i < table->n_flags; i++) {
                char name[FLAG_ENVIRONMENT_BYTES];
                const char *value;

                if (!table->flags[i].has_environment)
                        continue;
                flag_environment_name(&table->flags[i], name);
                value = getenv(name);
                if (value && value[0] != '\0')
                        (void)flag_set(&table->flags[i], value, options);
        }
}

static bool flag_is_called(const Flag *flag, const char *name, size_t n_bytes, bool is_short) {
        if (n_bytes == 1 && flag->letter && name[0] == flag->letter)
                return true;
        return !is_short && strlen(flag->name) == n_bytes && memcmp(flag->name, name, n_bytes) == 0;
}

static const Flag *flag_find(const FlagParse *parse, const char *name, size_t n_bytes,
                             bool is_short) {
        for (size_t t = 0; t < parse->n_tables; t++)
                for (size_t i = 0; i < parse->tables[t]->n_flags; i++)
                        if (flag_is_called(&parse->tables[t]->flags[i], name, n_bytes, is_short))
                                return &parse->tables[t]->flags[i];
        return NULL;
}

/* `word` is the flag as typed; its first `n_bytes` end with the name. */
static int flag_unknown(const FlagParse *parse, const char *word, size_t n_bytes, Diag *diag) {
        size_t n_dashes = word[1] == '-' ? 2 : 1;
        Suggestions near = { .typed = word + n_dashes, .n_typed = n_bytes - n_dashes };

        for (size_t t = 0; t < parse->n_tables; t++)
                for (size_t i = 0; i < parse->tables[t]->n_flags; i++)
                        if (parse->tables[t]->flags[i].help)
                                suggestions_offer(&near, parse->tables[t]->flags[i].name);

        diag_set(diag, -EINVAL, "unknown flag: %.*s", (int)n_bytes, word);
        if (parse->command && habit_append(parse->command, word, n_bytes, diag))
                return -EINVAL;
        return suggestions_append(&near, "--", diag, -EINVAL);
}

int flag_assign(const Flag *flag, const char *value, Options *options, Diag *diag) {
        static const char *const expectations[] = {
                [FLAG_BOOL] = "true or false",
                [FLAG_COUNT] = "a whole number of 0 or more",
                [FLAG_PORT] = "a port, from 1 to 65535",
                [FLAG_SECONDS] = "seconds, or a duration such as 5m; from 1ms to a day",
                [FLAG_FORMAT] = "table or json",
        };

        if (flag_set(flag, value, options) < 0)
                return diag_set(diag, -EINVAL, "invalid value \"%s\" for flag --%s: expected %s",
                                value, flag->name, expectations[flag->kind]);
        return 0;
}

/* As in "-n50", "-S-1h", "-uweb" and "-ocat". Not every word may follow a letter, so a mistyped
 * "-name" or "-output" stays an error. */
static bool has_attached_value(const char *name) {
        return isdigit((unsigned char)name[1]) || name[0] == 'S' ||
               (name[0] == 'u' && !STREQ_ANY(name, "unit", "until", "utc") && !strchr(name, '=')) ||
               STREQ_ANY(name, "ocat", "otable", "overbose") || begins_with(name, "ojson") ||
               begins_with(name, "oshort");
}

/* Parses the flag at parse->words[*at], and advances `*at` past the flag and its value. */
static int flag_take(const FlagParse *parse, size_t *at, Options *options, StrList *words,
                     Diag *diag) {
        const char *word = parse->words[*at];
        bool is_short = word[1] != '-';
        const char *name = word + (is_short ? 1 : 2);
        size_t n_bytes = strcspn(name, "=");
        const char *value = name[n_bytes] == '=' ? name + n_bytes + 1 : NULL;
        const Flag *flag;

        flag = flag_find(parse, name, n_bytes, is_short);
        if (!flag && is_short && has_attached_value(name)) {
                flag = flag_find(parse, name, 1, true);
                flag = flag && flag->kind != FLAG_BOOL ? flag : NULL;
                value = name + 1;
        }
        if (!flag)
                return flag_unknown(parse, word, (size_t)(name - word) + n_bytes, diag);

        (*at)++;
        if (!value && flag->kind == FLAG_BOOL)
                value = "true";
        if (!value && flag->kind == FLAG_OPTIONAL)
                value = "";
        if (!value && *at == parse->n_words)
                return diag_set(diag, -EINVAL, "flag --%s needs a value: --%s=%s", flag->name,
                                flag->name, flag->metavar);
        if (!value)
                value = parse->words[(*at)++];

        if (flag->kind != FLAG_ARGUMENT)
                return flag_assign(flag, value, options, diag);
        xstrlist_add(words, value);
        return 0;
}

int flags_parse(const FlagParse *parse, Options *options, StrList *ret_words, size_t *ret_n_taken,
                Diag *diag) {
        bool flags_ended = false;
        size_t at = 0;
        int r;

        assert(options);

        while (at < parse->n_words) {
                const char *word = parse->words[at];

                if (!flags_ended && streq(word, "--")) {
                        flags_ended = true;
                        at++;
                } else if (!flags_ended && word[0] == '-' && word[1] != '\0') {
                        r = flag_take(parse, &at, options, ret_words, diag);
                        if (r < 0)
                                return r;
                } else if (parse->until_word) {
                        break;
                } else {
                        xstrlist_add(ret_words, word);
                        at++;
                }
        }

        *ret_n_taken = at;
        return 0;
}
