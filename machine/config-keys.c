/* SPDX-License-Identifier: Apache-2.0 */

/* The keys of the configuration, and the help and the sample file that show them. */

#include "machine/config-keys.h"

#include <assert.h>

#include "machine/config-value.h"

const ConfigKey config_keys[] = {
        { .name = "store",
          .parse = config_value_store,
          .offset = offsetof(Config, store),
          .kind = KIND_INT,
          .needs_restart = true,
          .initial = "auto",
          .help = "Where the records of the cluster are: builtin, in a file on this machine, which is a\n"
                  "cluster of its own; or etcd. With auto it is etcd if etcd_servers is set or if etcd\n"
                  "answers on this machine when fleet is first started there, else builtin; that\n"
                  "choice is remembered." },
        { .name = "store_listen",
          .parse = config_value_listen,
          .offset = offsetof(Config, store_listen),
          .kind = KIND_LIST,
          .needs_restart = true,
          .initial = "",
          .help = "Where to serve the built-in store to other machines, which use it\n"
                  "with etcd_servers=http://ADDRESS:PORT: addresses ADDRESS:PORT separated by\n"
                  "commas, 0.0.0.0 or [::] for all that this machine has; a port alone is one of\n"
                  "the loopback. Whoever reaches it can read and write every record, and so run\n"
                  "anything as root on every machine. Empty: nowhere." },
        { .name = "store_certfile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, store_certfile),
          .needs_restart = true,
          .initial = "",
          .help = "PEM file of the certificate to present at store_listen, with its\n"
                  "intermediates; other machines then use https://. Read again for\n"
                  "every new connection." },
        { .name = "store_keyfile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, store_keyfile),
          .needs_restart = true,
          .initial = "",
          .help = "PEM file of its key." },
        { .name = "store_cafile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, store_cafile),
          .needs_restart = true,
          .initial = "",
          .help = "PEM file of the authorities that sign client certificates for store_listen:\n"
                  "clients without one are refused. Empty: all clients are admitted." },
        { .name = "store_admit_plain",
          .parse = config_value_bool,
          .offset = offsetof(Config, store_admit_plain),
          .kind = KIND_BOOL,
          .needs_restart = true,
          .initial = "false",
          .help = "Beside TLS, admit anybody without it at store_listen. fleetd init sets this\n"
                  "while the members of an open cluster switch to TLS, and then removes it." },
        { .name = "etcd_servers",
          .parse = config_value_endpoints,
          .offset = offsetof(Config, etcd_servers),
          .kind = KIND_LIST,
          .initial = "",
          .help = "URLs of etcd's members, http://HOST:PORT or https://HOST:PORT, separated by\n"
                  "commas. Every machine of a cluster names the same etcd. Empty: ports 2379 and 4001 of\n"
                  "this machine, if etcd is used at all." },
        { .name = "etcd_username",
          .parse = config_value_string,
          .offset = offsetof(Config, etcd_username),
          .initial = "",
          .help = "Name for etcd's authentication; empty for none." },
        { .name = "etcd_password",
          .parse = config_value_string,
          .offset = offsetof(Config, etcd_password),
          .initial = "",
          .help = "Its password. A file that holds one should be readable by root only." },
        { .name = "etcd_cafile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, etcd_cafile),
          .initial = "",
          .help = "PEM file of the certificate authorities that are trusted for etcd, with https://.\n"
                  "Empty: those that the system trusts. etcd's certificate is always verified, and\n"
                  "has to name the host or address of the URL." },
        { .name = "etcd_certfile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, etcd_certfile),
          .initial = "",
          .help = "PEM file of the certificate to present to etcd, with its\n"
                  "intermediates. Read again for every new connection." },
        { .name = "etcd_keyfile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, etcd_keyfile),
          .initial = "",
          .help = "PEM file of its key, without a passphrase. Should be readable by root only." },
        { .name = "etcd_key_prefix",
          .parse = config_value_prefix,
          .offset = offsetof(Config, etcd_key_prefix),
          .needs_restart = true,
          .initial = "/fleet/",
          .help = "Where in etcd the records of this cluster are. Every machine of a cluster has\n"
                  "the same; one etcd can hold several clusters." },
        { .name = "access_file",
          .parse = config_value_path,
          .offset = offsetof(Config, access_file),
          .needs_restart = true,
          .initial = "/etc/fleet/access.conf",
          .help = "Says who may do what through the API: fleet-access.conf(5). If there is no\n"
                  "such file, whoever reaches the socket may do everything." },
        { .name = "api_listen",
          .parse = config_value_listen_one,
          .offset = offsetof(Config, api_listen),
          .needs_restart = true,
          .initial = "",
          .help = "Where to serve the API by TLS, to clients with a certificate: ADDRESS:PORT,\n"
                  "with 0.0.0.0 or [::] for all addresses. Needs the next three keys, and admits\n"
                  "those with a role in the cluster or in access_file. Empty: only on the\n"
                  "sockets of fleet.socket." },
        { .name = "api_certfile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, api_certfile),
          .needs_restart = true,
          .initial = "",
          .help = "PEM file of the certificate to present at api_listen, with its\n"
                  "intermediates. Read again for every new connection, like the next two." },
        { .name = "api_keyfile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, api_keyfile),
          .needs_restart = true,
          .initial = "",
          .help = "PEM file of its key." },
        { .name = "api_cafile",
          .parse = config_value_optional_path,
          .offset = offsetof(Config, api_cafile),
          .needs_restart = true,
          .initial = "",
          .help = "PEM file of the authorities that sign users' certificates. The store must not\n"
                  "trust them, or everybody with a certificate is root." },
        { .name = "metrics_listen",
          .parse = config_value_listen_one,
          .offset = offsetof(Config, metrics_listen),
          .needs_restart = true,
          .initial = "",
          .help = "Where to serve /metrics, /healthz and /readyz in plain HTTP: ADDRESS:PORT.\n"
                  "Anybody who reaches it sees the names of units that fail. Empty: nowhere." },
        { .name = "public_ip",
          .parse = config_value_address,
          .offset = offsetof(Config, public_ip),
          .initial = "",
          .help = "Address by which others reach this machine, IPv4 or IPv6; no two machines have\n"
                  "the same. Empty: the one from which this machine reaches the store or, if that\n"
                  "is unknown, that of the interface with the default route." },
        { .name = "metadata",
          .parse = config_value_metadata,
          .offset = offsetof(Config, metadata),
          .kind = KIND_METADATA,
          .initial = "",
          .help = "What MachineMetadata= of a unit is compared with: KEY=VALUE,KEY=VALUE." },
        { .name = "agent_ttl",
          .parse = config_value_ttl,
          .offset = offsetof(Config, agent_ttl_us),
          .kind = KIND_UINT64,
          .initial = "auto",
          .help = "If this machine is silent for this time, the others consider it lost and run\n"
                  "its units. It sends three heartbeats in this time. At least 2s, or auto: 15s\n"
                  "in a cluster of up to 200 machines, 30s up to 1000, and 60s in a larger one." },
        { .name = "leave_timeout",
          .parse = config_value_duration,
          .offset = offsetof(Config, leave_timeout_us),
          .kind = KIND_UINT64,
          .initial = "60s",
          .help = "How long systemctl stop fleet waits for other machines to start the units of\n"
                  "this one. Then it stops them here in any case. 0: do not wait." },
        { .name = "backup_generations",
          .parse = config_value_generations,
          .offset = offsetof(Config, backup_generations),
          .kind = KIND_UINT16,
          .initial = "5",
          .help = "How many daily backups are kept in /var/lib/fleet/backups, up to 100, on a machine\n"
                  "with the built-in or the replicated store. With 0, none are made." },
        { .name = "keep_schedule",
          .parse = config_value_bool,
          .offset = offsetof(Config, keep_schedule),
          .kind = KIND_BOOL,
          .needs_restart = true,
          .initial = "false",
          .help = "Keep this machine's units in /var/lib/fleet/schedule, and start them from there\n"
                  "if the store cannot be reached within agent_ttl after a boot. fleetd init and\n"
                  "fleetd join set this." },
        { .name = "schedule_max_age",
          .parse = config_value_age,
          .offset = offsetof(Config, schedule_max_age_us),
          .kind = KIND_UINT64,
          .initial = "7d",
          .help = "Start nothing from that file if this machine last reached the store longer ago\n"
                  "than this: a number of days, or a duration such as 36h. 0: no limit." },
        { .name = "units_directory",
          .parse = config_value_path,
          .offset = offsetof(Config, units_directory),
          .needs_restart = true,
          .initial = "/run/fleet/units/",
          .help = "Where the unit files of this machine are kept." },
        { .name = "systemd_user",
          .parse = config_value_bool,
          .offset = offsetof(Config, systemd_user),
          .kind = KIND_BOOL,
          .needs_restart = true,
          .initial = "false",
          .help = "Run units in the service manager of the user that runs fleetd, in place of the\n"
                  "system's. units_directory must be one that this user can write." },
        { .name = "host_names",
          .parse = config_value_bool,
          .offset = offsetof(Config, host_names),
          .kind = KIND_BOOL,
          .needs_restart = true,
          .initial = "false",
          .help = "Let every program of this machine resolve the names in fleet.internal, by a\n"
                  "routing domain of systemd-resolved. Without systemd-resolved, this only keeps\n"
                  "fleet's resolver running at 127.0.0.153, for the machine's own to forward to." },
        { .name = "token_limit",
          .parse = config_value_page_size,
          .offset = offsetof(Config, token_limit),
          .kind = KIND_UINT16,
          .initial = "100",
          .help = "Entries of a page of the HTTP API, 1 to 65535." },
        { .name = "disable_engine",
          .parse = config_value_bool,
          .offset = offsetof(Config, disable_engine),
          .kind = KIND_BOOL,
          .initial = "false",
          .help = "Never lead the cluster. At least one machine must be able to." },
        { .name = "eviction_limit",
          .parse = config_value_evictions,
          .offset = offsetof(Config, eviction_limit),
          .kind = KIND_RULE,
          .initial = "33%",
          .help = "When more machines than this vanish within twice the longest agent_ttl, no\n"
                  "unit is moved away from them until they are back, or fleetctl evict gives them\n"
                  "up: a share of the machines, rounded and never less than 2, or a number of\n"
                  "them. 0: no unit ever moves without fleetctl evict; 100%: they always move. The\n"
                  "leader's value applies, so every machine of a cluster should have the same." },
        { .name = "verbosity",
          .parse = config_value_verbosity,
          .offset = offsetof(Config, verbosity),
          .kind = KIND_INT,
          .initial = "0",
          .help = "Above 0, debug lines are logged." },
        { .name = "etcd_request_timeout",
          .parse = config_value_seconds,
          .offset = offsetof(Config, etcd_request_timeout),
          .kind = KIND_SECONDS,
          .initial = "2.5",
          .help = "After this many seconds without an answer, an ordinary request to etcd times\n"
                  "out, and the API answers 503; fleetctl waits for 2.7. Requests that no user\n"
                  "waits for get more time if etcd is slow or the cluster large. Renewals of\n"
                  "leases and long lists have deadlines of their own." },
        { .name = "etcd_compact_after",
          .parse = config_value_duration,
          .offset = offsetof(Config, etcd_compact_after_us),
          .kind = KIND_UINT64,
          .initial = "0",
          .help = "While this machine leads, it compacts the history of etcd that is older than\n"
                  "this, such as 1h. That affects all users of that etcd. 0: never." },
        { .name = "disable_history",
          .parse = config_value_bool,
          .offset = offsetof(Config, disable_history),
          .kind = KIND_BOOL,
          .initial = "false",
          .help = "While this machine leads, events are not recorded in the store." },
        { .name = "disable_watches",
          .parse = config_value_bool,
          .offset = offsetof(Config, disable_watches),
          .kind = KIND_BOOL,
          .initial = "false",
          .help = "Poll etcd instead of watching it: for networks that break\n"
                  "long-lived streams. This loads etcd, and changes wait for the next poll." },
        { .name = "engine_reconcile_interval",
          .parse = config_value_seconds,
          .offset = offsetof(Config, engine_reconcile_interval),
          .kind = KIND_SECONDS,
          .initial = "2.0",
          .help = "Seconds between polls with disable_watches. Without that, every\n"
                  "change is acted upon at once, and nothing waits for this." },

        /* Validated, but without effect. */
        { .name = "enable_grpc",
          .parse = config_value_bool,
          .offset = offsetof(Config, unused.flag),
          .kind = KIND_BOOL,
          .initial = "false",
          .unused = "machines share nothing but etcd" },
        { .name = "verify_units",
          .parse = config_value_string,
          .offset = offsetof(Config, unused.text),
          .initial = "",
          .unused = "there are no signed units" },
        { .name = "authorized_keys_file",
          .parse = config_value_string,
          .offset = offsetof(Config, unused.text),
          .initial = "",
          .unused = "there are no signed units" },
};

const size_t config_n_keys = ELEMENTSOF(config_keys);
static_assert(ELEMENTSOF(config_keys) <= CONFIG_KEYS_MAX, "a reader has room for each key");

bool config_key_at(size_t i, ConfigKeyInfo *ret_key) {
        if (i >= config_n_keys)
                return false;

        *ret_key = (ConfigKeyInfo){
                .name = config_keys[i].name,
                .initial = config_keys[i].initial,
                .help = config_keys[i].help,
                .unused = config_keys[i].unused,
                .needs_restart = config_keys[i].needs_restart,
        };
        return true;
}

/* Prints text with a prefix before each line. */
static void print_lines(FILE *file, const char *before, const char *text) {
        while (*text) {
                size_t n = strcspn(text, "\n");

                (void)fprintf(file, "%s%.*s\n", before, (int)n, text);
                text += n + (text[n] == '\n');
        }
}

static const char restart_note[] = "A change needs a restart.";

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
                print_lines(file, "# ", config_keys[i].help);
                if (config_keys[i].needs_restart)
                        print_lines(file, "# ", restart_note);
                (void)fprintf(file, "#%s=%s\n", config_keys[i].name, config_keys[i].initial);
        }
}
