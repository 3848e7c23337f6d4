/* SPDX-License-Identifier: Apache-2.0 */

/* Access control: access.conf, the API over TLS, and the certificates in use.
 *
 * An error in any of these denies access, but never ends the daemon, whose units would then move. It is
 * logged and shown by `fleetctl doctor`, and each reload tries again.
 */

#include <sys/stat.h>

#include "fleetd/daemon-private.h"
#include "lib/base/system/file.h"

/* --- the rules */

static int rules_read(Access *ret_access, const char *path, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        struct stat st;
        size_t n_bytes;
        int r;

        /* A link that leads nowhere is a broken file, not a missing one. */
        if (lstat(path, &st) < 0 && errno == ENOENT) {
                *ret_access = (Access){ .is_open = true };
                return 0;
        }
        if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
                return diag_set(diag, -EINVAL, "%s is not a regular file", path);

        r = file_read(path, ACCESS_FILE_MAX_BYTES, &text, &n_bytes);
        if (r < 0)
                return diag_set(diag, r, "cannot read %s: %s", path, strerror(-r));
        r = access_parse(ret_access, path, text, n_bytes, diag);
        return r == -ENOMEM ? diag_set(diag, r, "out of memory for %s", path) : r;
}

/* The rules before and after a reload. */
typedef struct RulesChange {
        const Access *before, *after;
        const KeyTable *keys;
} RulesChange;

static bool is_demoted(const HttpPeer *peer, void *userdata) {
        const RulesChange *change = userdata;

        return access_role_with_keys(change->after, change->keys, peer) <
               access_role_with_keys(change->before, change->keys, peer);
}

static int rules_renew(Daemon *daemon, Diag *diag) {
        _cleanup_(access_done) Access before = daemon->access.rules;
        RulesChange change = { .before = &before,
                               .after = &daemon->access.rules,
                               .keys = &daemon->access.keys };
        const char *path = daemon->config->access_file;
        int r;

        daemon->access.rules = (Access){ 0 };
        *daemon->access.hash = '\0';
        r = rules_read(&daemon->access.rules, path, diag);
        daemon->access.rules.is_broken = r < 0;
        http_server_expel(daemon->http, is_demoted, &change);
        if (daemon->https)
                http_server_expel(daemon->https, is_demoted, &change);
        if (r < 0)
                return diag_wrap(diag, r, "only root on the socket is admitted");

        if (!daemon->access.rules.is_open) {
                (void)access_hash(&daemon->access.rules, daemon->access.hash);
                log_line(LOG_INFO, "Rules in force from %s: %zu", path,
                         daemon->access.rules.n_rules);
        } else if (*daemon->config->api_listen)
                log_line(LOG_INFO,
                         "There is no %s: api_listen admits only people with a role in the cluster",
                         path);
        return 0;
}

/* --- the API over TLS */

static StreamTlsServer api_files(const Config *config) {
        return (StreamTlsServer){ .cert_path = config->api_certfile,
                                  .key_path = config->api_keyfile,
                                  .client_ca_path = config->api_cafile,
                                  .protocol = "http/1.1" };
}

static int https_open(Daemon *daemon, Diag *diag) {
        const HttpTls tls = { .files = api_files(daemon->config),
                              .refused = api_handle_tls_refusal };
        const char *address = daemon->config->api_listen;
        _cleanup_(http_server_freep) HttpServer *server = NULL;
        int r;

        if (daemon->https || !*address)
                return 0;

        r = daemon_make_server(daemon, HTTPS_CONNECTIONS_MAX, &server);
        if (r == 0) {
                http_server_use_tls(server, &tls);
                r = listen_at(server, address);
        }
        if (r < 0)
                return diag_set(diag, r, "cannot listen at api_listen=%s: %s", address,
                                strerror(-r));

        daemon->https = TAKE(server);
        log_line(LOG_NOTICE, "Serving the API at %s, by TLS, to clients with a certificate",
                 address);
        return 0;
}

static int https_check_files(const Daemon *daemon, Diag *diag) {
        const StreamTlsServer files = api_files(daemon->config);
        int r = daemon->https ? stream_tls_server_check(&files, diag) : 0;

        return r < 0 ? diag_wrap(diag, r, "api_listen admits nobody") : 0;
}

void daemon_renew_access(Daemon *daemon) {
        Diag *fault = &daemon->access.fault;

        *fault->message = '\0';
        daemon->access.certificates_us = 0;
        if (https_open(daemon, fault) < 0 || https_check_files(daemon, fault) < 0)
                log_line(LOG_ERR, "API: %s", fault->message);
        if (rules_renew(daemon, fault) < 0)
                log_line(LOG_ERR, "API: %s", fault->message);
}

/* --- the certificate from the authority */

bool daemon_is_own_certificate(const char *path) {
        return state_is_path(STATE_MACHINE_CERTIFICATE, path);
}

bool daemon_has_joined(const Config *config) {
        return daemon_is_own_certificate(config->api_certfile) ||
               config_names_fleet_store(config) ||
               daemon_is_own_certificate(config->store_certfile);
}

bool daemon_renews(const Daemon *daemon, const char *path) {
        return daemon->renewal && daemon_is_own_certificate(path);
}

void daemon_start_renewal(Daemon *daemon) {
        if (daemon->is_closing || !daemon_has_joined(daemon->config))
                daemon->renewal = renewal_free(daemon->renewal);
        else if (daemon->renewal)
                renewal_retry(daemon->renewal);
        else if (renewal_new(&daemon->renewal, daemon->loop, FLEET_ADMIN) < 0)
                log_line(
                        LOG_ERR,
                        "Out of memory: the certificate of this machine is not renewed until fleet is reloaded");
}

/* --- all certificates */

/* A chain expires with its first certificate to expire, a file of authorities with its last. Returns 0
 * if the file cannot be read: its users report why. */
static uint64_t read_expiry_s(const Certificate *file) {
        TlsExpiry expiry;

        if (!*file->path || stream_tls_expiry(file->path, &expiry, NULL) < 0)
                return 0;
        return file->is_authority ? expiry.last_s : expiry.first_s;
}

size_t daemon_certificates(Daemon *daemon, uint64_t max_age_us,
                           Certificate ret_certificates[static CERTIFICATES_MAX]) {
        const Config *config = daemon->config;
        const Certificate files[CERTIFICATES_MAX] = {
                { "api_certfile", config->api_certfile },
                { "api_cafile", config->api_cafile, .is_authority = true },
                { "etcd_certfile", config->etcd_certfile },
                { "etcd_cafile", config->etcd_cafile, .is_authority = true },
                { "store_certfile", config->store_certfile },
                { "store_cafile", config->store_cafile, .is_authority = true },
        };
        uint64_t now_us = loop_now_us(daemon->loop);
        size_t n = 0;

        if (daemon->access.certificates_us == 0 ||
            now_us - daemon->access.certificates_us >= max_age_us) {
                daemon->access.certificates_us = now_us;
                for (size_t i = 0; i < CERTIFICATES_MAX; i++)
                        daemon->access.expires_s[i] = read_expiry_s(&files[i]);
        }
        for (size_t i = 0; i < CERTIFICATES_MAX; i++) {
                if (daemon->access.expires_s[i] == 0)
                        continue;
                ret_certificates[n] = files[i];
                ret_certificates[n++].expires_s = daemon->access.expires_s[i];
        }
        return n;
}

/* Without access.conf only invited people are admitted, and only a machine that knows the authority can
 * invite them. */
static bool admits_nobody(const Daemon *daemon) {
        _cleanup_(strlist_done) StrList addresses = { 0 };
        char pin[FINGERPRINT_BYTES] = "";

        if (!*daemon->config->api_listen || !daemon->access.rules.is_open)
                return false;
        for (size_t i = 0; i < daemon->access.keys.n_items; i++)
                if (daemon->access.keys.items[i].role != ROLE_NONE)
                        return false;
        return daemon_read_authority(pin, &addresses, NULL) == 0 && !*pin;
}

void daemon_report_access(Daemon *daemon, ReportRecord *report) {
        Certificate certificates[CERTIFICATES_MAX];
        size_t n = daemon_certificates(daemon, 0, certificates);

        if (*daemon->access.hash)
                report->access = daemon->access.hash;
        /* The files may have been replaced with broken ones since the last reload. */
        if (*daemon->access.fault.message || https_check_files(daemon, &daemon->access.fault) < 0)
                report->access_fault = daemon->access.fault.message;
        else if (admits_nobody(daemon))
                report->access_fault =
                        "api_listen admits nobody, since there is no access.conf, and nobody has a role in the cluster";
        else
                report->access_fault = daemon_keys_fault(daemon);
        for (size_t i = 0; i < n; i++) {
                /* A short-lived certificate always expires soon: report only a failed renewal. */
                if (daemon_renews(daemon, certificates[i].path)) {
                        if (!report->access_fault)
                                report->access_fault = renewal_fault(daemon->renewal,
                                                                     certificates[i].expires_s);
                        continue;
                }
                if (report->certificate && report->expires_s <= certificates[i].expires_s)
                        continue;
                report->certificate = certificates[i].path;
                report->expires_s = certificates[i].expires_s;
        }
}
