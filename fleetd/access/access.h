/* SPDX-License-Identifier: Apache-2.0 */
#pragma once

/* Who is admitted: the rules and certificates (access.c), and the roles and revoked keys of the
 * cluster (keys.c). */

#include "api/api.h"
#include "fleetd/daemon.h"

typedef struct KeyWatch KeyWatch;

enum {
        HTTPS_CONNECTIONS_MAX = 128, /* most clients at api_listen */
        CERTIFICATES_MAX = 6,
};

/* A file of certificates that the configuration names. */
typedef struct Certificate {
        const char *key;  /* the configuration key; static */
        const char *path; /* borrowed from the configuration */
        bool is_authority;
        uint64_t expires_s; /* since 1970 */
} Certificate;

/* What clients are checked against. */
typedef struct DaemonAccess {
        Access rules;               /* those in force */
        char hash[UNIT_HASH_BYTES]; /* of the rules; empty if their file is missing or broken */
        Diag fault;                 /* why clients are locked out; kept until the next reload */
        KeyTable keys;              /* the roles and revocations of the cluster */
        KeyWatch *key_watch;        /* owned; updates `keys`; NULL without a TLS listener */
        uint64_t expires_s[CERTIFICATES_MAX]; /* cache of daemon_certificates() */
        uint64_t certificates_us;             /* when that cache was filled; 0 = never */
} DaemonAccess;

/* Put access.conf in force, disconnect clients whose role it lowers, and serve api_listen unless that
 * is done already. Logs what fails. */
void daemon_renew_access(Daemon *daemon);

/* List the configured certificate files that can be read, with their expiry. Results younger than
 * `max_age_us` are reused. Returns how many there are. */
size_t daemon_certificates(Daemon *daemon, uint64_t max_age_us,
                           Certificate ret_certificates[static CERTIFICATES_MAX]);

/* Add rules and certificates to the daemon's report. */
void daemon_report_access(Daemon *daemon, ReportRecord *report);

/* Load the roles and revoked keys, and follow them, if clients are admitted by their certificates.
 * Returns 0 or -ENOMEM. */
[[nodiscard]] int daemon_start_keys(Daemon *daemon);

/* Stop watching the keys. Save unsaved changes, after the loop has ended. Free the table, after the
 * store has closed. */
void daemon_stop_keys(Daemon *daemon);
void daemon_save_keys(Daemon *daemon);
void daemon_free_keys(Daemon *daemon);

/* What is wrong with the roles and revoked keys, for a doctor run; or NULL. Static. */
const char *daemon_keys_fault(const Daemon *daemon);

/* ServeOptions.refusal, with the Daemon as its userdata. */
const char *daemon_key_refusal(const char *fingerprint, void *userdata);

/* Has `fleetd init` left the keys of the authorities on this machine? */
bool daemon_has_authority(const Daemon *daemon);

/* Read the authority's pin (fingerprint) and addresses, as saved by `fleetd init` or `fleetd join`
 * (ApiAuthorityFn). `userdata` is the daemon, or NULL if the order of the addresses does not matter. */
[[nodiscard]] int daemon_read_authority(char ret_pin[static FINGERPRINT_BYTES], StrList *addresses,
                                        void *userdata);

/* Keep this machine's certificate renewed from now on, if the configuration uses the certificate
 * from fleet's authority. If the last renewal has failed, try again now. */
void daemon_start_renewal(Daemon *daemon);

/* Is `path` the certificate that `fleetd init` or `fleetd join` has installed? And does `config` use
 * that certificate, which means that this machine has joined by token? */
bool daemon_is_own_certificate(const char *path);
bool daemon_has_joined(const Config *config);

/* Is `path` the certificate that this daemon renews? */
bool daemon_renews(const Daemon *daemon, const char *path);
