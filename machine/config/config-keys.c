/* SPDX-License-Identifier: Apache-2.0 */

/* The keys of the configuration: the parsers of their values, their table, and the help and the
 * sample file that show them.
 *
 * Values that fleet 1.0 silently ignored because it could not parse them (section 8 of
 * tests/compatibility.md) are errors here: better to refuse at once than to run with another
 * configuration than the admin wrote. */

#include "machine/config/config-keys.h"

#include <arpa/inet.h>
#include <assert.h>

#include "lib/base/env.h"
#include "lib/base/macro.h"
#include "lib/base/number.h"
#include "lib/base/text.h"
#include "lib/base/timespan.h"
#include "lib/etcd/endpoints.h"
#include "lib/store-server/serve.h"
#include "lib/store/store.h"

enum {
        DAY_S = 86400,
        PREFIX_MAX_BYTES = 255, /* the registry allows 256, and may append a slash */
};

/* ---- the parsers (ConfigValueFn) */

/* bool: true, yes, on, 1, or false, no, off, 0; case does not matter. */
static int config_value_bool(const char *text, void *target, Diag *diag) {
        int value = boolean_parse(text);

        if (value < 0)
                return diag_set(diag, value, "\"%s\" is neither true nor false", text);

        *(bool *)target = value;
        return 0;
}

static int read_uint16(const char *text, unsigned min, unsigned max, uint16_t *target, Diag *diag) {
        uint64_t number;
        const int r = number_parse_within(text, min, max, &number);

        if (r == -EINVAL)
                return diag_set(diag, r, "\"%s\" is not a whole number from %u to %u", text, min,
                                max);
        if (r < 0)
                return diag_set(diag, -EINVAL, "%s is not in the range from %u to %u", text, min,
                                max);
        *target = (uint16_t)number;
        return 0;
}

/* StoreMode: auto, builtin, etcd. */
static int config_value_store(const char *text, void *target, Diag *diag) {
        static const char *const names[_STORE_MODE_MAX] = {
                [STORE_MODE_AUTO] = "auto",
                [STORE_MODE_BUILTIN] = "builtin",
                [STORE_MODE_ETCD] = "etcd",
        };

        for (size_t i = 0; i < ELEMENTSOF(names); i++)
                if (streq(text, names[i])) {
                        *(StoreMode *)target = (StoreMode)i;
                        return 0;
                }
        return diag_set(diag, -EINVAL, "\"%s\" is none of auto, builtin and etcd", text);
}

/* uint16_t: 1 to 65535. */
static int config_value_page_size(const char *text, void *target, Diag *diag) {
        return read_uint16(text, 1, UINT16_MAX, target, diag);
}

/* uint16_t: 0 to 100. */
static int config_value_up_to_100(const char *text, void *target, Diag *diag) {
        return read_uint16(text, 0, 100, target, diag);
}

int config_value_evictions(const char *text, void *target, Diag *diag) {
        size_t n_bytes = strlen(text);
        bool is_percent = n_bytes > 0 && text[n_bytes - 1] == '%';
        char digits[16];
        uint16_t number = 0;

        if (is_percent)
                n_bytes--;
        if (n_bytes == 0 || n_bytes >= sizeof(digits))
                return diag_set(diag, -EINVAL,
                                "\"%s\" is neither a number of machines nor a share of them (33%%)",
                                text);

        memcpy(digits, text, n_bytes);
        digits[n_bytes] = '\0';
        if (read_uint16(digits, is_percent, is_percent ? 100 : UINT16_MAX, &number, diag) < 0)
                return -EINVAL;

        *(EvictRule *)target = is_percent ? (EvictRule){ .percent = number }
                                          : (EvictRule){ .count = number };
        return 0;
}

/* `range` has the limits as text, for the message. */
static int read_duration(const char *text, uint64_t min_us, uint64_t max_days, const char *range,
                         uint64_t *ret_us, Diag *diag) {
        uint64_t us;

        if (timespan_parse(text, &us) < 0)
                return diag_set(diag, -EINVAL,
                                "\"%s\" is not a duration such as 15s, 1m30s or 2500ms", text);
        if (us < min_us || us > max_days * DAY_S * US_PER_S)
                return diag_set(diag, -EINVAL, "%s is not in the range from %s", text, range);

        *ret_us = us;
        return 0;
}

/* double: a duration from 0.1 s to a day, in seconds. */
static int config_value_seconds(const char *text, void *target, Diag *diag) {
        uint64_t us = 0;
        const int r = read_duration(text, US_PER_S / 10, 1, "0.1s to 24h", &us, diag);

        if (r == 0)
                *(double *)target = (double)us / US_PER_S;
        return r;
}

/* uint64_t: a duration from 2 s, the shortest lease that etcd grants, to
 * a day; in microseconds. "auto" is 0. */
static int config_value_ttl(const char *text, void *target, Diag *diag) {
        static_assert(STORE_LEASE_TTL_MIN_S == 2, "as the message says");

        if (streq(text, "auto")) {
                *(uint64_t *)target = 0;
                return 0;
        }
        return read_duration(text, (uint64_t)STORE_LEASE_TTL_MIN_S * US_PER_S, 1,
                             "2s, the shortest lease that etcd grants, to 24h", target, diag);
}

/* uint64_t: a duration from 0 to a day, in microseconds. */
static int config_value_duration(const char *text, void *target, Diag *diag) {
        return read_duration(text, 0, 1, "0 to 24h", target, diag);
}

/* uint64_t: a duration of up to ten years, in microseconds. */
static int config_value_age(const char *text, void *target, Diag *diag) {
        return read_duration(text, 0, 3650, "0 to 3650d", target, diag);
}

/* char *: anything. */
static int config_value_string(const char *text, void *target, Diag *) {
        char *copy = strdup(text);

        if (!copy)
                return -ENOMEM;
        free(*(char **)target);
        *(char **)target = copy;
        return 0;
}

/* char *: an IPv4 or IPv6 address, or nothing. */
static int config_value_address(const char *text, void *target, Diag *diag) {
        if (*text && !address_is_numeric(text))
                return diag_set(diag, -EINVAL, "\"%s\" is neither an IPv4 nor an IPv6 address",
                                text);
        return config_value_string(text, target, diag);
}

/* char *: an absolute path. */
static int config_value_path(const char *text, void *target, Diag *diag) {
        if (*text != '/')
                return diag_set(diag, -EINVAL, "\"%s\" is not an absolute path", text);
        return config_value_string(text, target, diag);
}

/* char *: an absolute path, or nothing. */
static int config_value_optional_path(const char *text, void *target, Diag *diag) {
        return *text ? config_value_path(text, target, diag)
                     : config_value_string(text, target, diag);
}

/* char *: 1 to 255 printable ASCII characters without blanks, since every key begins with it. */
static int config_value_prefix(const char *text, void *target, Diag *diag) {
        if (*text == '\0' || strlen(text) > PREFIX_MAX_BYTES)
                return diag_set(diag, -EINVAL, "it must have 1 to %d characters, and has %zu",
                                PREFIX_MAX_BYTES, strlen(text));
        for (const char *c = text; *c; c++)
                if (*c <= ' ' || *c > '~')
                        return diag_set(
                                diag, -EINVAL,
                                "\"%s\" holds a blank or a character outside of printable ASCII",
                                text);
        return config_value_string(text, target, diag);
}

/* Adds the items of a comma-separated list, with the characters in `around` trimmed off each. */
static int split_list(const char *text, const char *around, StrList *list) {
        for (;;) {
                const char *end = strchrnul(text, ','), *start = text + strspn(text, around);
                const char *last = end;

                /* Trimming ']' never damages an IPv6 address, since a port follows it. */
                while (last > start && strchr(around, last[-1]))
                        last--;
                if (last > start && strlist_add_bytes(list, start, (size_t)(last - start)) < 0)
                        return -ENOMEM;
                if (*end == '\0')
                        return 0;
                text = end + 1;
        }
}

int config_value_endpoints(const char *text, void *target, Diag *diag) {
        _cleanup_(strlist_done) StrList list = { 0 };
        EtcdEndpoints endpoints = { 0 };
        int r;

        if (!*text) {
                strlist_done(target);
                return 0;
        }

        r = split_list(text, " \t\"'[]", &list);
        if (r < 0)
                return r;
        if (list.n_items == 0)
                return diag_set(diag, -EINVAL,
                                "no server is named; write http://HOST:2379 or https://HOST:2379");
        r = etcd_endpoints_init(&endpoints, &list, env_system(), diag);
        if (r < 0)
                return r;

        etcd_endpoints_done(&endpoints);
        strlist_done(target);
        *(StrList *)target = list;
        list = (StrList){ 0 };
        return 0;
}

/* StrList: addresses to listen on (serve_address_parse()), separated by commas; an empty list
 * listens nowhere. */
static int config_value_listen(const char *text, void *target, Diag *diag) {
        _cleanup_(strlist_done) StrList list = { 0 };
        int r = split_list(text, " \t", &list);

        for (size_t i = 0; r == 0 && i < list.n_items; i++) {
                ServeAddress address;

                r = serve_address_parse(list.items[i], &address, diag);
        }
        if (r < 0)
                return r;

        strlist_done(target);
        *(StrList *)target = list;
        list = (StrList){ 0 };
        return 0;
}

/* char *: one address to listen on, or nothing. */
static int config_value_listen_one(const char *text, void *target, Diag *diag) {
        ServeAddress address;
        int r = *text ? serve_address_parse(text, &address, diag) : 0;

        return r < 0 ? r : config_value_string(text, target, diag);
}

/* Metadata: k=v,k=v (metadata_parse()). */
static int config_value_metadata(const char *text, void *target, Diag *diag) {
        Metadata metadata = { 0 };
        const int r = metadata_parse(text, &metadata, diag);

        if (r < 0)
                return r;

        metadata_done(target);
        *(Metadata *)target = metadata;
        return 0;
}

/* ---- the table */

#define MEMBER(member) ((Config *)NULL)->member
#define KIND_OF(value) \
        _Generic(value, char *: KIND_STRING, StrList: KIND_LIST, Metadata: KIND_METADATA, default: KIND_PLAIN)

/* The first fields of a row. */
#define KEY(name, member, parse) \
        name, parse, KIND_OF(MEMBER(member)), offsetof(Config, member), sizeof(MEMBER(member))

const ConfigKey config_keys[] = {
        { KEY("store", store, config_value_store), .needs_restart = true, .initial = "auto",
          .help = "Where the records of the cluster are: builtin, in a file on this machine, which is a\n"
                  "cluster of its own; or etcd. With auto it is etcd if etcd_servers is set, else the\n"
                  "store that this machine used before, else builtin." },
        { KEY("store_listen", store_listen, config_value_listen), .needs_restart = true,
          .initial = "",
          .help = "Where to serve the built-in store to other machines, which use it\n"
                  "with etcd_servers=http://ADDRESS:PORT: addresses ADDRESS:PORT separated by\n"
                  "commas, 0.0.0.0 or [::] for all that this machine has; a port alone is one of\n"
                  "the loopback. Whoever reaches it can read and write every record, and so run\n"
                  "anything as root on every machine. Empty: nowhere." },
        { KEY("store_certfile", store_certfile, config_value_optional_path), .needs_restart = true,
          .initial = "",
          .help = "PEM file of the certificate to present at store_listen, with its\n"
                  "intermediates; other machines then use https://. Read again for\n"
                  "every new connection." },
        { KEY("store_keyfile", store_keyfile, config_value_optional_path), .needs_restart = true,
          .initial = "", .help = "PEM file of its key." },
        { KEY("store_cafile", store_cafile, config_value_optional_path), .needs_restart = true,
          .initial = "",
          .help = "PEM file of the authorities that sign client certificates for store_listen:\n"
                  "clients without one are refused. Empty: all clients are admitted." },
        { KEY("store_admit_plain", store_admit_plain, config_value_bool), .needs_restart = true,
          .initial = "false",
          .help = "Beside TLS, admit anybody without it at store_listen. fleetd init sets this\n"
                  "while the members of an open cluster switch to TLS, and then removes it." },
        { KEY("etcd_servers", etcd_servers, config_value_endpoints), .initial = "",
          .help = "URLs of etcd's members, http://HOST:PORT or https://HOST:PORT, separated by\n"
                  "commas. Every machine of a cluster names the same etcd. Empty: ports 2379 and 4001 of\n"
                  "this machine, if etcd is used at all." },
        { KEY("etcd_username", etcd_username, config_value_string), .initial = "",
          .help = "Name for etcd's authentication; empty for none." },
        { KEY("etcd_password", etcd_password, config_value_string), .initial = "",
          .help = "Its password. A file that holds one should be readable by root only." },
        { KEY("etcd_cafile", etcd_cafile, config_value_optional_path), .initial = "",
          .help = "PEM file of the certificate authorities that are trusted for etcd, with https://.\n"
                  "Empty: those that the system trusts. etcd's certificate is always verified, and\n"
                  "has to name the host or address of the URL." },
        { KEY("etcd_certfile", etcd_certfile, config_value_optional_path), .initial = "",
          .help = "PEM file of the certificate to present to etcd, with its\n"
                  "intermediates. Read again for every new connection." },
        { KEY("etcd_keyfile", etcd_keyfile, config_value_optional_path), .initial = "",
          .help = "PEM file of its key, without a passphrase. Should be readable by root only." },
        { KEY("etcd_key_prefix", etcd_key_prefix, config_value_prefix), .needs_restart = true,
          .initial = "/fleet/",
          .help = "Where in etcd the records of this cluster are. Every machine of a cluster has\n"
                  "the same; one etcd can hold several clusters." },
        { KEY("access_file", access_file, config_value_path), .needs_restart = true,
          .initial = "/etc/fleet/access.conf",
          .help = "Says who may do what through the API: fleet-access.conf(5). If there is no\n"
                  "such file, whoever reaches the socket may do everything." },
        { KEY("api_listen", api_listen, config_value_listen_one), .needs_restart = true,
          .initial = "",
          .help = "Where to serve the API by TLS, to clients with a certificate: ADDRESS:PORT,\n"
                  "with 0.0.0.0 or [::] for all addresses. Needs the next three keys, and admits\n"
                  "those with a role in the cluster or in access_file. Empty: only on the\n"
                  "sockets of fleet.socket." },
        { KEY("api_certfile", api_certfile, config_value_optional_path), .needs_restart = true,
          .initial = "",
          .help = "PEM file of the certificate to present at api_listen, with its\n"
                  "intermediates. Read again for every new connection, like the next two." },
        { KEY("api_keyfile", api_keyfile, config_value_optional_path), .needs_restart = true,
          .initial = "", .help = "PEM file of its key." },
        { KEY("api_cafile", api_cafile, config_value_optional_path), .needs_restart = true,
          .initial = "",
          .help = "PEM file of the authorities that sign users' certificates. The store must not\n"
                  "trust them, or everybody with a certificate is root." },
        { KEY("metrics_listen", metrics_listen, config_value_listen_one), .needs_restart = true,
          .initial = "",
          .help = "Where to serve /metrics, /healthz and /readyz in plain HTTP: ADDRESS:PORT.\n"
                  "Anybody who reaches it sees the names of services and domains. Empty: nowhere." },
        { KEY("public_ip", public_ip, config_value_address), .initial = "",
          .help = "Address by which others reach this machine, IPv4 or IPv6; no two machines have\n"
                  "the same. Empty: the one from which this machine reaches the store or, if that\n"
                  "is unknown, that of the interface with the default route." },
        { KEY("metadata", metadata, config_value_metadata), .initial = "",
          .help = "What MachineMetadata= of a unit is compared with: KEY=VALUE,KEY=VALUE." },
        { KEY("agent_ttl", agent_ttl_us, config_value_ttl), .initial = "auto",
          .help = "If this machine is silent for this time, the others consider it lost and run\n"
                  "its units. It sends three heartbeats in this time. At least 2s, or auto: 15s\n"
                  "in a cluster of up to 200 machines, 30s up to 1000, and 60s in a larger one." },
        { KEY("leave_timeout", leave_timeout_us, config_value_duration), .initial = "60s",
          .help = "How long systemctl stop fleet waits for other machines to start the units of\n"
                  "this one. Then it stops them here in any case. 0: do not wait." },
        { KEY("backup_generations", backup_generations, config_value_up_to_100), .initial = "5",
          .help = "How many daily backups are kept in /var/lib/fleet/backups, up to 100, on a machine\n"
                  "with the built-in or the replicated store. With 0, none are made." },
        { KEY("keep_schedule", keep_schedule, config_value_bool), .needs_restart = true,
          .initial = "false",
          .help = "Keep this machine's units in /var/lib/fleet/schedule, and start them from there\n"
                  "if the store cannot be reached within agent_ttl after a boot. fleetd init and\n"
                  "fleetd join set this." },
        { KEY("schedule_max_age", schedule_max_age_us, config_value_age), .initial = "7d",
          .help = "Start nothing from that file if this machine last reached the store longer ago\n"
                  "than this: a number of days, or a duration such as 36h. 0: no limit." },
        { KEY("units_directory", units_directory, config_value_path), .needs_restart = true,
          .initial = "/run/fleet/units/",
          .help = "Where the unit files of this machine are kept." },
        { KEY("systemd_user", systemd_user, config_value_bool), .needs_restart = true,
          .initial = "false",
          .help = "Run units in the service manager of the user that runs fleetd, in place of the\n"
                  "system's. units_directory must be one that this user can write." },
        { KEY("host_names", host_names, config_value_bool), .needs_restart = true,
          .initial = "false",
          .help = "Let every program of this machine resolve the names in fleet.internal, by a\n"
                  "routing domain of systemd-resolved. Without systemd-resolved, this only keeps\n"
                  "fleet's resolver running at 127.0.0.153, for the machine's own to forward to." },
        { KEY("token_limit", token_limit, config_value_page_size), .initial = "100",
          .help = "Entries of a page of the HTTP API, 1 to 65535." },
        { KEY("disable_engine", disable_engine, config_value_bool), .initial = "false",
          .help = "Never lead the cluster. At least one machine must be able to." },
        { KEY("eviction_limit", eviction_limit, config_value_evictions), .initial = "33%",
          .help = "When more machines than this vanish within twice the longest agent_ttl, no\n"
                  "unit is moved away from them until they are back, or fleetctl evict gives them\n"
                  "up: a share of the machines, rounded and never less than 2, or a number of\n"
                  "them. 0: no unit ever moves without fleetctl evict; 100%: they always move. The\n"
                  "leader's value applies, so every machine of a cluster should have the same." },
        { KEY("verbosity", verbosity, config_value_up_to_100), .initial = "0",
          .help = "Above 0, debug lines are logged." },
        { KEY("etcd_request_timeout", etcd_request_timeout, config_value_seconds), .initial = "2.5",
          .help = "After this many seconds without an answer, an ordinary request to etcd times\n"
                  "out, and the API answers 503; fleetctl waits for 2.7. Requests that no user\n"
                  "waits for get more time if etcd is slow or the cluster large. Renewals of\n"
                  "leases and long lists have deadlines of their own." },
        { KEY("etcd_compact_after", etcd_compact_after_us, config_value_duration), .initial = "0",
          .help = "While this machine leads, it compacts the history of etcd that is older than\n"
                  "this, such as 1h. That affects all users of that etcd. 0: never." },
        { KEY("disable_history", disable_history, config_value_bool), .initial = "false",
          .help = "While this machine leads, events are not recorded in the store." },
        { KEY("disable_watches", disable_watches, config_value_bool), .initial = "false",
          .help = "Poll etcd instead of watching it: for networks that break\n"
                  "long-lived streams. This loads etcd, and changes wait for the next poll." },
        { KEY("engine_reconcile_interval", engine_reconcile_interval, config_value_seconds),
          .initial = "2.0",
          .help = "Seconds between polls with disable_watches. Without that, every\n"
                  "change is acted upon at once, and nothing waits for this." },

        /* Validated, but without effect. */
        { KEY("enable_grpc", unused.flag, config_value_bool), .initial = "false",
          .unused = "machines share nothing but etcd" },
        { KEY("verify_units", unused.text, config_value_string), .initial = "",
          .unused = "there are no signed units" },
        { KEY("authorized_keys_file", unused.text, config_value_string), .initial = "",
          .unused = "there are no signed units" },
};

const size_t config_n_keys = ELEMENTSOF(config_keys);
static_assert(ELEMENTSOF(config_keys) <= CONFIG_KEYS_MAX, "a reader has room for each key");

static void print_comment(FILE *file, const char *text) {
        while (*text) {
                size_t n = strcspn(text, "\n");

                (void)fprintf(file, "# %.*s\n", (int)n, text);
                text += n + (text[n] == '\n');
        }
}

void config_print_help(FILE *file) {
        for (size_t i = 0; i < config_n_keys; i++)
                if (config_keys[i].help)
                        (void)fprintf(file, "  %s%s%s%s\n", config_keys[i].name,
                                      *config_keys[i].initial ? " (default " : "",
                                      config_keys[i].initial, *config_keys[i].initial ? ")" : "");

        (void)fputs("  accepted from older configurations, without effect:\n", file);
        for (size_t i = 0; i < config_n_keys; i++)
                if (config_keys[i].unused)
                        (void)fprintf(file, "      %s\n", config_keys[i].name);
}

void config_print_sample(FILE *file) {
        (void)fputs(
                "# The configuration of fleetd: " CONFIG_DEFAULT_PATH
                ". systemctl reload fleet reads it again.\n"
                "#\n"
                "# Every key is shown with its default. Values may be quoted with ' or \"; there are no escapes. The environment variable\n"
                "# FLEET_ followed by the key in capitals overrides this file.\n",
                file);
        for (size_t i = 0; i < config_n_keys; i++) {
                if (!config_keys[i].help)
                        continue;
                (void)fputc('\n', file);
                print_comment(file, config_keys[i].help);
                if (config_keys[i].needs_restart)
                        print_comment(file, "A change needs a restart.");
                (void)fprintf(file, "#%s=%s\n", config_keys[i].name, config_keys[i].initial);
        }
}
