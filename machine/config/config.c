/* SPDX-License-Identifier: Apache-2.0 */

/* Reads the configuration. Every default is parsed as if it were in a file; then come the file's
 * values, which override the defaults, and then the environment's, which override both. So the
 * defaults shown by --help and the sample file cannot differ from the real ones.
 *
 * Keys of fleet 1.0 that have no effect here are accepted, so that old configuration files still
 * work, and a notice names each. An unknown key is an error: it is most likely a typo, and
 * ignoring it would drop the setting that was meant.
 */

#include "machine/config/config.h"

#include <assert.h>
#include <ctype.h>
#include <stdarg.h>

#include "lib/base/config-text.h"
#include "lib/base/log.h"
#include "lib/base/macro.h"
#include "lib/base/system/file.h"
#include "lib/base/system/state.h"
#include "machine/config/config-keys.h"

enum {
        FILE_MAX_BYTES = 1024 * 1024,
        NAME_MAX_BYTES = 64, /* longest key */
};

static const char environment_prefix[] = "FLEET_";

/* A configuration while it is read. */
typedef struct ConfigReader {
        Config *config;                  /* borrowed */
        StrList *notices;                /* borrowed; or NULL */
        const char *path;                /* borrowed; the file being read */
        unsigned lines[CONFIG_KEYS_MAX]; /* the line of each key in the file, 0 = not in it */
} ConfigReader;

static const ConfigKey *key_find(const char *name) {
        for (size_t i = 0; i < config_n_keys; i++)
                if (streq(config_keys[i].name, name))
                        return &config_keys[i];
        return NULL;
}

static int key_set(const ConfigKey *key, Config *config, const char *text, Diag *diag) {
        return key->parse(text, (char *)config + key->offset, diag);
}

__attribute__((format(printf, 2, 3))) static int notice_add(StrList *notices, const char *format,
                                                            ...) {
        char text[512];
        va_list args;

        va_start(args, format);
        (void)vsnprintf(text, sizeof(text), format, args);
        va_end(args);
        return notices ? strlist_add(notices, text) : 0;
}

/* Sets a key to a value that the user wrote, and adds a notice if the key has no effect. */
static int key_apply(const ConfigKey *key, ConfigReader *reader, const char *where,
                     const char *text, Diag *diag) {
        const int r = key_set(key, reader->config, text, diag);

        if (r < 0 || !key->unused)
                return r;
        return notice_add(reader->notices,
                          "%s: Config option %s is no longer supported - ignoring: %s", where,
                          key->name, key->unused);
}

/* Records a warning if the value looks like a mistake. A comment after the value is cut off only for
 * metadata, since a password may well contain " #". */
static int check_form(ConfigReader *reader, const ConfigKey *key, ConfigAssignment *assignment) {
        const bool is_metadata = key->kind == KIND_METADATA;
        const char *warning;

        if (is_metadata)
                config_text_cut_comment(assignment);
        warning = config_text_warning(assignment, is_metadata);
        return warning ? notice_add(&reader->config->warnings, "%s:%u: %s: %s", reader->path,
                                    assignment->line, key->name, warning)
                       : 0;
}

static int on_assignment(ConfigAssignment *assignment, void *userdata, Diag *diag) {
        ConfigReader *reader = userdata;
        const char *name = assignment->key;
        const unsigned line = assignment->line;
        const ConfigKey *key = key_find(name);
        char where[512];
        int r;

        if (!key)
                return diag_set(diag, -EINVAL,
                                "there is no key \"%s\"; fleetd --help lists all keys", name);

        if (reader->lines[key - config_keys] > 0 &&
            notice_add(reader->notices, "%s:%u: %s is set again; line %u does not count",
                       reader->path, line, name, reader->lines[key - config_keys]) < 0)
                return -ENOMEM;
        reader->lines[key - config_keys] = line;

        (void)snprintf(where, sizeof(where), "%s:%u", reader->path, line);
        r = check_form(reader, key, assignment);
        r = r ?: key_apply(key, reader, where, assignment->value, diag);
        return r == -EINVAL ? diag_wrap(diag, r, "%s", name) : r;
}

/* Sets a key from its variable: "FLEET_AGENT_TTL" is agent_ttl. */
static int on_variable(ConfigReader *reader, const char *variable, Diag *diag) {
        const char *equals = strchr(variable, '=');
        char name[NAME_MAX_BYTES + 1] = "", where[NAME_MAX_BYTES + 32];
        const ConfigKey *key = NULL;
        size_t n;
        int r;

        if (!equals || !begins_with(variable, environment_prefix))
                return 0;

        n = (size_t)(equals - variable) - strlen(environment_prefix);
        if (n <= NAME_MAX_BYTES) {
                for (size_t i = 0; i < n; i++) {
                        char c = variable[strlen(environment_prefix) + i];

                        name[i] = islower((unsigned char)c) ? '?' : (char)tolower((unsigned char)c);
                }
                key = key_find(name);
        }

        (void)snprintf(where, sizeof(where), "environment variable %.*s",
                       (int)(n + strlen(environment_prefix)), variable);
        if (!key)
                return diag_set(diag, -EINVAL,
                                "%s: there is no such key; fleetd --help lists all keys", where);

        r = key_apply(key, reader, where, equals + 1, diag);
        return r == -EINVAL ? diag_wrap(diag, r, "%s", where) : r;
}

static int set_defaults(Config *config) {
        for (size_t i = 0; i < config_n_keys; i++) {
                int r = key_set(&config_keys[i], config, config_keys[i].initial, NULL);

                assert(r == 0 || r == -ENOMEM);
                if (r < 0)
                        return r;
        }
        return 0;
}

/* Setting a TLS file means that TLS is wanted, so no server may be reached without it. */
static int check_tls(const Config *config, Diag *diag) {
        const char *key = NULL;

        if (*config->etcd_cafile)
                key = "etcd_cafile";
        else if (*config->etcd_certfile)
                key = "etcd_certfile";

        if (key && config->etcd_servers.n_items == 0)
                return diag_set(diag, -EINVAL,
                                "%s is set, but etcd_servers is not: name servers, with https://",
                                key);
        for (size_t i = 0; key && i < config->etcd_servers.n_items; i++)
                if (begins_with(config->etcd_servers.items[i], "http:"))
                        return diag_set(
                                diag, -EINVAL,
                                "%s is set, but etcd_servers has \"%s\", which would be reached without TLS: write https://",
                                key, config->etcd_servers.items[i]);
        return 0;
}

/* Rejects settings for serving the store if it is not served. */
static int check_served(const Config *config, Diag *diag) {
        const char *key;

        if (*config->store_certfile)
                key = "store_certfile";
        else if (*config->store_keyfile)
                key = "store_keyfile";
        else if (*config->store_cafile)
                key = "store_cafile";
        else
                return 0;
        if (config->store_listen.n_items == 0)
                return diag_set(diag, -EINVAL,
                                "%s is set, but store_listen is not: say where to serve the store",
                                key);
        if (!*config->store_certfile || !*config->store_keyfile)
                return diag_set(diag, -EINVAL,
                                "%s is set, but %s is not: TLS needs a certificate and its key",
                                key, *config->store_certfile ? "store_keyfile" : "store_certfile");
        return 0;
}

/* api_listen needs all three TLS files, and they need api_listen: the API has no plain TCP mode. */
static int check_api(const Config *config, Diag *diag) {
        const struct {
                const char *key, *path;
        } files[] = { { "api_certfile", config->api_certfile },
                      { "api_keyfile", config->api_keyfile },
                      { "api_cafile", config->api_cafile } };

        for (size_t i = 0; i < ELEMENTSOF(files); i++)
                if (!*files[i].path != !*config->api_listen)
                        return diag_set(diag, -EINVAL, "%s is set, but %s is not: set both or none",
                                        *files[i].path ? files[i].key : "api_listen",
                                        *files[i].path ? "api_listen" : files[i].key);
        if (*config->api_cafile && streq(config->api_cafile, config->store_cafile))
                return diag_set(
                        diag, -EINVAL,
                        "api_cafile and store_cafile are the same, so people could write to the store whatever their role is: give them an authority of their own");
        return 0;
}

/* Why the configuration selects etcd; NULL if it does not. */
static const char *why_etcd(const Config *config) {
        if (config->store != STORE_MODE_AUTO)
                return config->store == STORE_MODE_ETCD ? "store=etcd is set" : NULL;
        if (config->etcd_servers.n_items > 0)
                return "etcd_servers is set";
        return *config->etcd_username ? "etcd_username is set" : NULL;
}

/* Checks settings that depend on each other. */
static int check(const Config *config, Diag *diag) {
        int r;

        if (*config->etcd_password && !*config->etcd_username)
                return diag_set(diag, -EINVAL,
                                "etcd_password is set, but etcd_username is not: set both or none");
        if (!*config->etcd_certfile != !*config->etcd_keyfile)
                return diag_set(diag, -EINVAL, "%s is set, but %s is not: set both or none",
                                *config->etcd_certfile ? "etcd_certfile" : "etcd_keyfile",
                                *config->etcd_certfile ? "etcd_keyfile" : "etcd_certfile");
        if (config->store_listen.n_items > 0 && why_etcd(config))
                return diag_set(
                        diag, -EINVAL,
                        "store_listen is set, but this machine's records are in etcd, since %s: only the built-in store can be served; set one of them",
                        why_etcd(config));
        r = check_served(config, diag);
        r = r ?: check_api(config, diag);
        return r < 0 ? r : check_tls(config, diag);
}

static bool key_is_same(const ConfigKey *key, const Config *config, const Config *other) {
        const void *a = (const char *)config + key->offset, *b = (const char *)other + key->offset;

        switch (key->kind) {
        case KIND_STRING:
                return streq(*(char *const *)a, *(char *const *)b);
        case KIND_LIST:
                return strlist_equals(a, b);
        case KIND_METADATA:
                return metadata_equal(a, b);
        default:
                return memcmp(a, b, key->n_bytes) == 0;
        }
}

static void key_exchange(const ConfigKey *key, Config *config, Config *other) {
        void *a = (char *)config + key->offset, *b = (char *)other + key->offset;
        char kept[sizeof(Config)];

        memcpy(kept, a, key->n_bytes);
        memcpy(a, b, key->n_bytes);
        memcpy(b, kept, key->n_bytes);
}

int config_compare(const Config *config, const Config *other, StrList *changed,
                   StrList *to_restart) {
        int r = 0;

        for (const ConfigKey *key = config_keys; r == 0 && key < config_keys + config_n_keys; key++)
                if (!key->unused && !key_is_same(key, config, other))
                        r = strlist_add(key->needs_restart ? to_restart : changed, key->name);
        return r;
}

void config_replace(Config *config, Config *next) {
        for (size_t i = 0; i < config_n_keys; i++)
                if (!config_keys[i].unused && !config_keys[i].needs_restart)
                        key_exchange(&config_keys[i], config, next);
}

int config_read(Config *ret_config, const char *path, char *text, size_t n_bytes,
                char *const *environment, StrList *notices, Diag *diag) {
        _cleanup_(config_done) Config config = { 0 };
        ConfigReader reader = { .config = &config, .notices = notices, .path = path };
        int r = set_defaults(&config);

        r = r ?: config_text_parse(path, text, n_bytes, on_assignment, &reader, diag);
        for (; r == 0 && *environment; environment++)
                r = on_variable(&reader, *environment, diag);
        r = r ?: check(&config, diag);
        if (r < 0)
                return r;

        *ret_config = config;
        config = (Config){ 0 };
        return 0;
}

int config_load(Config *ret_config, const char *path, char *const *environment, StrList *notices,
                Diag *diag) {
        const char *name = path ? path : CONFIG_DEFAULT_PATH;
        _cleanup_(freep) char *text = NULL;
        char nothing[] = "";
        size_t n_bytes = 0;
        const int r = file_read(name, FILE_MAX_BYTES, &text, &n_bytes);

        if (r == -ENOMEM)
                return r;
        if (r < 0 && (path || r != -ENOENT))
                return diag_set(diag, r, "cannot read the configuration %s: %s", name,
                                strerror(-r));
        return config_read(ret_config, name, text ? text : nothing, n_bytes, environment, notices,
                           diag);
}

bool config_names_fleet_store(const Config *config) {
        return state_is_path(STATE_MACHINE_CERTIFICATE, config->etcd_certfile);
}

void config_log_warnings(const Config *config) {
        for (size_t i = 0; i < config->warnings.n_items; i++)
                log_line(LOG_WARNING, "%s", config->warnings.items[i]);
}

void config_done(Config *config) {
        for (size_t i = 0; i < config_n_keys; i++) {
                void *member = (char *)config + config_keys[i].offset;

                if (config_keys[i].kind == KIND_STRING)
                        free(TAKE(*(char **)member)); /* unused keys share one member */
                else if (config_keys[i].kind == KIND_LIST)
                        strlist_done(member);
                else if (config_keys[i].kind == KIND_METADATA)
                        metadata_done(member);
        }
        strlist_done(&config->warnings);
        *config = (Config){ 0 };
}
