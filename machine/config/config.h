/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* The configuration of fleetd: defaults, then a file, then the environment (section 8 of
 * tests/compatibility.md). One table of keys, in config-keys.c, defines them all, and produces `fleetd
 * --help` and the sample configuration. */

#include <stdint.h>
#include <stdio.h>

#include "engine/failure/eviction-rule.h"
#include "lib/base/collections/strlist.h"
#include "lib/model/metadata.h"

/* The file to read if none is named; it may be missing. */
#define CONFIG_DEFAULT_PATH "/etc/fleet/fleet.conf"

/* The configured store. */
typedef enum StoreMode {
        STORE_MODE_AUTO,
        STORE_MODE_BUILTIN,
        STORE_MODE_ETCD,
        _STORE_MODE_MAX,
} StoreMode;

/* The settings; each member has the name of its key. Strings are owned and never NULL. */
typedef struct Config {
        uint16_t verbosity;     /* > 0: log debug lines */
        StoreMode store;        /* built-in, etcd, or whichever is found (store-choice.h) */
        StrList store_listen;   /* addresses at which the built-in store is served; may be empty */
        char *store_certfile;   /* to serve the store over TLS; empty = without TLS */
        char *store_keyfile;    /* empty exactly if store_certfile is */
        char *store_cafile;     /* CA for its clients' certificates; empty = clients need none */
        bool store_admit_plain; /* also admit clients without TLS or certificate */
        StrList etcd_servers;   /* http://HOST:PORT or https://HOST:PORT; none = not configured */
        char *etcd_username;    /* empty = no authentication */
        char *etcd_password;    /* empty unless etcd_username is set */
        char *etcd_cafile;      /* absolute path; empty = the system's CAs */
        char *etcd_certfile;    /* absolute path; empty exactly if etcd_keyfile is */
        char *etcd_keyfile;     /* absolute path, or empty */
        char *etcd_key_prefix;  /* prefix of all our keys */
        char *access_file;      /* absolute path */
        char *api_listen;       /* address of the API over TLS; empty = none */
        char *api_certfile;     /* like the next two, empty exactly if api_listen is */
        char *api_keyfile;
        char *api_cafile;
        char *metrics_listen;  /* address of the port for monitors; empty = none */
        char *public_ip;       /* IPv4 or IPv6 address; empty = detected */
        Metadata metadata;     /* of this machine */
        uint64_t agent_ttl_us; /* >= 2 s, or 0 for auto; daemon_ttl_us() is the time in force */
        uint64_t etcd_compact_after_us; /* the leader compacts older history; 0 = never */
        uint64_t leave_timeout_us;      /* how long a stop waits for its units to start elsewhere */
        uint64_t schedule_max_age_us;   /* an older schedule on disk is ignored; 0 = never */
        uint16_t backup_generations;    /* automatic backups that are kept; 0 = none are made */
        bool keep_schedule;             /* keep the schedule on disk, and boot from it */
        char *units_directory;          /* absolute path */
        bool host_names;                /* the whole machine resolves fleet.internal */
        bool systemd_user;              /* use the user's service manager, not the system's */
        uint16_t token_limit;           /* entries of a page of the API, >= 1 */
        bool disable_engine;            /* never lead */
        double etcd_request_timeout;    /* timeout of an ordinary request, in seconds */
        bool disable_history;           /* as the leader, record no events */
        bool disable_watches;           /* poll the store instead of watching it */
        double engine_reconcile_interval; /* seconds between polls */

        /* How many machines may vanish at once before the leader stops moving their units. */
        EvictRule eviction_limit;

        struct {
                bool flag;
                char *text;
        } unused; /* receives the values of keys that are validated but have no effect */

        StrList warnings; /* about values of the file that look like mistakes */
} Config;

/* A string of the configuration, or NULL if it is empty. */
static inline const char *or_null(const char *text) {
        return *text ? text : NULL;
}

/* Read the configuration. `path` is the file, or NULL for CONFIG_DEFAULT_PATH if that exists.
 * `environment` holds "NAME=VALUE" strings up to a NULL (environ(7)). Things that are not errors
 * but worth knowing are added to `notices` as sentences, unless that is NULL. Returns 0; -ENOMEM;
 * or a negative errno with a message in `diag` that names the file, line and key, or the
 * environment variable. */
[[nodiscard]] int config_load(Config *ret_config, const char *path, char *const *environment,
                              StrList *notices, Diag *diag);

/* Like config_load(), for a text read from `path`. Modifies it; text[n_bytes] must be NUL. */
[[nodiscard]] int config_read(Config *ret_config, const char *path, char *text, size_t n_bytes,
                              char *const *environment, StrList *notices, Diag *diag);

/* List the keys with an effect whose values differ: those that can change while the daemon runs in
 * `changed`, the others in `to_restart`. Returns 0 or -ENOMEM. */
[[nodiscard]] int config_compare(const Config *config, const Config *other, StrList *changed,
                                 StrList *to_restart);

/* Put `next` in force: swap the values of all keys that can change while the daemon runs. */
void config_replace(Config *config, Config *next);

/* Free the members (zeroed afterwards). */
void config_done(Config *config);

/* Does the configuration name a store that fleet runs on another machine or as a replicated store? It
 * does if etcd_certfile is the certificate that `fleetd init` or `fleetd join` has installed. */
bool config_names_fleet_store(const Config *config);

/* Log the warnings. */
void config_log_warnings(const Config *config);

/* Write the list of keys with their defaults for --help. */
void config_print_help(FILE *file);

/* Write a sample configuration file: every key, commented out, with its meaning and default. */
void config_print_sample(FILE *file);
