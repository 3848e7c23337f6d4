/* SPDX-License-Identifier: Apache-2.0 */

#include "programs/admin/pki/signer.h"

#include <stdio.h>

#include "lib/base/env.h"
#include "lib/base/system/file.h"
#include "lib/model/entity/access.h"
#include "machine/state/hardware.h"
#include "programs/admin/backup/copies.h"
#include "programs/admin/join/setup.h"
#include "programs/admin/pki/local.h"
#include "programs/admin/pki/machine.h"

enum {
        JSON_MAX_BYTES = 16 * 1024,
        CONFIG_TEXT_MAX_BYTES = 1024 * 1024,
        REFUSALS_LOGGED_MAX = 20, /* per minute */
};
constexpr uint64_t DAEMON_TIMEOUT_US = 8 * US_PER_S; /* shorter than a client's own timeout */

/* What is known about the machine on which this authority runs. */
typedef struct Own {
        PkiCertificate certificate;
        StrList certified; /* its certificate's hosts, without the loopback */
        StrList hosts;     /* all its certificate's hosts, its current addresses, and `members` */
        ClusterRecord cluster;
        StrList members; /* the addresses of the members of a replicated store */
} Own;

static void own_done(Own *own) {
        strlist_done(&own->certified);
        strlist_done(&own->hosts);
        cluster_record_done(&own->cluster);
        strlist_done(&own->members);
}

static int own_read_members(Own *own, Diag *diag) {
        int r = peer_is_here() ? cluster_record_load(&own->cluster, diag) : 0;

        for (size_t i = 0; r == 0 && i < own->cluster.n_members; i++) {
                const ClusterMember *member = &own->cluster.members[i];
                char host[CLUSTER_HOST_BYTES];

                if (!strlist_has(&own->cluster.removed, member->machine) &&
                    cluster_url_parse(member->url, host, NULL) && pki_host_is_valid(host))
                        r = strlist_add_once(&own->members, host)
                                    ?: strlist_add_once(&own->hosts, host);
        }
        return r;
}

static int own_read(Own *own, Diag *diag) {
        int r = machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own->certificate, &own->hosts,
                                         diag);

        r = r ?: strlist_copy(&own->hosts, &own->certified);
        if (r < 0)
                return r;
        strlist_remove(&own->certified, "localhost");
        strlist_remove(&own->certified, "127.0.0.1");
        strlist_remove(&own->certified, "::1");
        r = machine_addresses(NULL, SIZE_MAX, &own->hosts, diag);
        return r ?: own_read_members(own, diag);
}

/* Returns as local_call(). All clients wait while a call runs. So after a failed call, further
 * calls fail at once, for as long as the failed call took. */
static int call_daemon(Signer *signer, const char *path, const char *json, Buf *body, Diag *diag) {
        uint64_t began_us = env_system_us();
        int status;

        if (began_us < signer->outage_until_us)
                return diag_set(diag, -EAGAIN, "%s", signer->outage.message);
        status = local_call("POST", path, json, DAEMON_TIMEOUT_US, body, diag);
        if (status < 0 || status >= 500) {
                signer->outage = *diag;
                signer->outage_until_us = 2 * env_system_us() - began_us;
        }
        return status;
}

/* While anybody can write tokens to the store, accepts only those in STATE_AUTHORITY_ONLY_TOKENS. */
static int check_listed(const Applicant *applicant, const char *hash, Diag *diag) {
        _cleanup_(freep) char *text = NULL;
        char wanted[PKI_TOKEN_ID_BYTES + PKI_DIGEST_BYTES], *rest;
        int r = state_read(STATE_AUTHORITY_ONLY_TOKENS, &text, diag);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        (void)snprintf(wanted, sizeof(wanted), "%s:%s", applicant->token.id, hash);
        for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest))
                if (applicant->kind == PKI_MACHINE && pki_secret_equals(line, wanted))
                        return 0;
        return diag_set(
                diag, -EKEYREJECTED,
                "the store is still open, or the authorities are being replaced: until that is finished, only the join tokens that fleetd has printed on the authority's machine are accepted");
}

/* Returns 0, -EKEYREVOKED, -ENOTUNIQ, -EKEYREJECTED, or another negative errno if a later attempt may
 * succeed. */
static int ask_cluster(Signer *signer, const Applicant *applicant, const Source *source,
                       KeyEntry *ret_entry, Diag *diag) {
        _cleanup_(buf_done) Buf json = buf_make(JSON_MAX_BYTES), body = buf_make(JSON_MAX_BYTES);
        char hash[PKI_DIGEST_BYTES];
        KeyRequest request = {
                .fingerprint = applicant->fingerprint,
                .kind = applicant->kind == PKI_MACHINE ? HOLDER_MACHINE : HOLDER_PERSON,
                .name = *applicant->name ? applicant->name : NULL,
                .hostname = *applicant->hostname ? applicant->hostname : NULL,
                .hardware = *applicant->hardware ? applicant->hardware : NULL,
                .lifetime_s = signer->authority.settings.lifetime_s[applicant->kind],
                .is_for_store = *applicant->etcd_version,
                .is_new = applicant->is_new,
        };
        int status;

        if (applicant->has_token) {
                if (!guesses_allow(&signer->guesses, source, env_system_us()))
                        return diag_set(
                                diag, -EAGAIN,
                                "too many wrong tokens have come from this address: try again in a minute");
                if (pki_token_hash(&applicant->token, hash) < 0)
                        return -ENOMEM;
                status = check_listed(applicant, hash, diag);
                if (status == -EKEYREJECTED)
                        guesses_count(&signer->guesses, source, env_system_us());
                if (status < 0)
                        return status;
                request.token = applicant->token.id;
                request.hash = hash;
        }
        if (key_request_encode(&request, &json) < 0)
                return -ENOMEM;

        status = call_daemon(signer, applicant->has_token ? "redemptions" : "renewals", json.data,
                             &body, diag);
        if (status == 404 && applicant->has_token)
                guesses_count(&signer->guesses, source, env_system_us());
        if (status == 410)
                return -EKEYREVOKED;
        if (status == 412)
                return -ENOTUNIQ;
        if (status != 200)
                return status >= 400 && status < 500 && status != 429 ? -EKEYREJECTED : -EAGAIN;
        return key_entry_decode(body.data ? body.data : "", body.n_bytes, ret_entry, diag);
}

static int add_file(PkiMessage *reply, const char *field, StateFile name, Diag *diag) {
        _cleanup_(pki_secret_freep) char *text = NULL;
        int r = state_read(name, &text, diag);

        pki_message_add(reply, field, text);
        return r == -ENOENT ? 0 : r;
}

/* metrics_listen is usually set long after `fleetd init`, so its present value is sent. */
static int add_settings(PkiMessage *reply, Diag *diag) {
        _cleanup_(edit_done) Edit settings = { 0 };
        _cleanup_(freep) char *config = NULL, *listen = NULL;
        const int r = state_read(STATE_AUTHORITY_JOIN_CONF, &settings.text, diag);

        if (r < 0)
                return r == -ENOENT ? 0 : r;
        if (file_read(CONFIG_DEFAULT_PATH, CONFIG_TEXT_MAX_BYTES, &config, NULL) == 0)
                listen = edit_get(config, "metrics_listen");
        edit_delete(&settings, "metrics_listen");
        edit_set(&settings, "metrics_listen", listen);
        pki_message_add(reply, "settings", settings.text);
        return 0;
}

static void add_epoch(PkiMessage *reply) {
        _cleanup_(cluster_record_done) ClusterRecord cluster = { 0 };

        (void)cluster_record_load(&cluster, NULL);
        pki_message_add_number(reply, "epoch", cluster.epoch);
}

/* If the client has this machine's ID, sends our addresses, so that a clone can detect its original.
 * A clone sends none, since it may have taken one of them from the original. */
static void add_own_addresses(const PkiMessage *request, PkiMessage *reply) {
        _cleanup_(strlist_done) StrList addresses = { 0 };
        PkiCertificate own;

        if (machine_read_certificate(STATE_MACHINE_CERTIFICATE, &own, NULL, NULL) == 0 &&
            streq_optional(pki_message_get(request, "machine"), own.name) &&
            hardware_compare("", own.name) == HARDWARE_SAME &&
            machine_addresses(NULL, MACHINE_ADDRESSES_MAX, &addresses, NULL) == 0)
                pki_message_add_all(reply, "address", &addresses);
}

static int grant(const Authority *authority, const Applicant *applicant, const KeyEntry *entry,
                 const char *peer, PkiMessage *reply, Diag *diag) {
        const PkiSubject subject = {
                .kind = applicant->kind,
                .name = *applicant->name ? applicant->name : entry->key.name,
                .holder = peer,
                .hosts = &applicant->addresses,
                .lifetime_s = authority->settings.lifetime_s[applicant->kind],
                .least_expiry_s = applicant->least_expiry_s,
        };
        _cleanup_(freep) char *certificate = NULL;
        int r = subject.name ? pki_sign(authority->keys[subject.kind], &subject,
                                        env_system_wall_s(), &certificate)
                             : -EINVAL;

        if (r < 0)
                return diag_set(diag, r, "cannot sign: %s", strerror(-r));
        pki_message_add(reply, "certificate", certificate);
        pki_message_add(reply, "machines-ca", authority->certificates[PKI_MACHINE]);
        if (subject.kind == PKI_PERSON) {
                pki_message_add(reply, "role", role_to_string(entry->key.role));
                return 0;
        }

        pki_message_add(reply, "people-ca", authority->certificates[PKI_PERSON]);
        add_epoch(reply);
        r = applicant->has_token ? add_file(reply, "keyring", STATE_SECRETS_KEY, diag) : 0;
        return r < 0 ? r : add_settings(reply, diag);
}

static int grant_store(const Authority *authority, const Applicant *applicant, const Own *own,
                       PkiMessage *reply, Diag *diag) {
        _cleanup_(freep) char *json = NULL;
        _cleanup_(quorum_done) Quorum quorum = { 0 };
        int r = 0;

        pki_message_add_all(reply, "member", &own->members);
        if (applicant->kind == PKI_MACHINE && own->cluster.n_members > 0)
                r = cluster_record_encode(&own->cluster, &json);
        pki_message_add(reply, "cluster", json);
        if (r < 0 || !*applicant->etcd_version)
                return r;

        if (!peer_is_here())
                return diag_set(
                        diag, -EKEYREJECTED,
                        "the store is not replicated: run 'fleetd init --replicated' on the authority's machine first");
        if (own->cluster.n_members == 0)
                return diag_set(diag, -EAGAIN, "'fleetd init --replicated' has not finished");
        r = local_get("members", &quorum_schema, &quorum, 0, diag);
        r = r ?: peer_version_check(applicant->etcd_version, &quorum, diag);
        return r ?: peer_send_keys(authority, reply, diag);
}

static int decide(Signer *signer, const PkiMessage *request, const char *peer, const Address *from,
                  PkiMessage *reply, Diag *diag) {
        _cleanup_(applicant_done) Applicant applicant = { 0 };
        _cleanup_(key_entry_done) KeyEntry entry = { 0 };
        _cleanup_(own_done) Own own = { 0 };
        const Authority *authority = &signer->authority;
        const Issuer issuer = {
                .certificates = { authority->certificates[PKI_MACHINE],
                                  authority->certificates[PKI_PERSON] },
                .machine_id = own.certificate.name,
                .hosts = &own.hosts,
                .now_s = env_system_wall_s(),
        };
        const Source source = source_of(from);
        char address[ADDRESS_BYTES];
        int r = own_read(&own, diag);

        r = r ?: applicant_read(&applicant, request, peer, &issuer, diag);
        r = r ?: ask_cluster(signer, &applicant, &source, &entry, diag);
        if (r == 0 && applicant.kind == PKI_MACHINE && !applicant.has_token &&
            pki_message_get(request, "backup"))
                return backup_copies_serve(own.certificate.name, applicant.name, request, reply,
                                           diag);
        (void)address_format(&from->any, address);
        r = r ?: entry_links_admit(&applicant, request, address, diag);
        r = r ?: grant(authority, &applicant, &entry, peer, reply, diag);
        r = r ?: grant_store(authority, &applicant, &own, reply, diag);
        if (r < 0)
                return r;
        pki_message_add_all(reply, "host", &own.certified);
        if (reply->is_short)
                return -ENOMEM;

        log_line(LOG_INFO, "Certified the %s %s at %s, key %s, %s%s", pki_kind_name(applicant.kind),
                 *applicant.name ? applicant.name : entry.key.name, address, applicant.fingerprint,
                 applicant.has_token ? "by the token " : "as a renewal", applicant.token.id);
        if (*applicant.etcd_version)
                log_line(LOG_NOTICE, "Gave the keys of the authorities to %s, for the store",
                         applicant.name);
        return 0;
}

void signer_answer(Signer *signer, const PkiMessage *request, const char *peer, const Address *from,
                   PkiMessage *reply) {
        char address[ADDRESS_BYTES];
        unsigned n_dropped;
        const char *code;
        Diag diag = { 0 };
        int r;

        /* Anybody may ask for the epoch: the machine that ran the old store may have been removed. */
        if (streq_optional(pki_message_get(request, "kind"), "epoch")) {
                add_epoch(reply);
                add_own_addresses(request, reply);
                return;
        }
        r = decide(signer, request, peer, from, reply, &diag);
        if (r == 0)
                return;
        if (r == -ENOMEM)
                diag_set(&diag, r, "out of memory");
        pki_message_done(reply);
        if (r == -EKEYREVOKED)
                code = PKI_CODE_REVOKED;
        else if (r == -ENOTUNIQ)
                code = PKI_CODE_SAME_ID;
        else
                code = r == -EKEYREJECTED ? PKI_CODE_OTHER : NULL;
        pki_message_add(reply, code ? "refused" : "busy", diag.message);
        pki_message_add(reply, "code", code);

        if (!rate_limit_pass(&signer->refusals, REFUSALS_LOGGED_MAX, env_system_us(), &n_dropped))
                return;
        if (n_dropped > 0)
                log_line(LOG_NOTICE, "Refusals that were not logged: %u", n_dropped);
        (void)address_format(&from->any, address);
        log_line(LOG_NOTICE, "Refused %s: %s", address, diag.message);
}
