/* SPDX-License-Identifier: Apache-2.0 */

#include <stdio.h>

#include "lib/model/record/machine.h"
#include "programs/admin/pki/machine.h"
#include "programs/admin/pki/signer.h"

enum { MACHINE_ID_DIGITS = 32 };

void applicant_done(Applicant *applicant) {
        strlist_done(&applicant->addresses);
        explicit_bzero(applicant, sizeof(*applicant));
}

static int read_renewal(Applicant *applicant, const PkiCertificate *certificate, const char *peer,
                        const Issuer *issuer, Diag *diag) {
        int r = pki_certificate_verify(peer, issuer->certificates[applicant->kind], issuer->now_s);
        const char *remedy =
                applicant->kind == PKI_MACHINE
                        ? "run 'fleetd join' with a token, which keeps the machine's units"
                        : "ask for an invitation, and run 'fleetctl login'";

        /* The certificate is not valid yet: this clock is behind, or the signer's was ahead. Accept it,
         * and let the new certificate last at least as long, which is right in either case. */
        if (r == -ETIME) {
                r = pki_certificate_verify(peer, issuer->certificates[applicant->kind],
                                           certificate->issued_s);
                applicant->least_expiry_s = certificate->expires_s;
        }
        if (r == -EKEYEXPIRED)
                return diag_set(diag, -EKEYREJECTED, "the certificate has expired: %s", remedy);
        if (r < 0 || !pki_name_is_valid(certificate->name))
                return diag_set(diag, -EKEYREJECTED,
                                "the certificate is not one of a %s of this cluster: %s",
                                pki_kind_name(applicant->kind), remedy);
        memcpy(applicant->name, certificate->name, sizeof(applicant->name));
        return 0;
}

static int read_identity(Applicant *applicant, const PkiMessage *request, Diag *diag) {
        const char *id = pki_message_get(request, "machine");
        const char *hostname = pki_message_get(request, "hostname");
        const char *hardware = pki_message_get(request, "hardware");
        const char *version = pki_message_get(request, "store");

        if (version && !peer_version_parse(version, applicant->etcd_version))
                return diag_set(diag, -EKEYREJECTED, "the request has no valid version of etcd");
        if (!id || strspn(id, "0123456789abcdef") != MACHINE_ID_DIGITS || id[MACHINE_ID_DIGITS])
                return diag_set(diag, -EKEYREJECTED, "the request has no valid machine ID");
        (void)snprintf(applicant->name, sizeof(applicant->name), "%s", id);
        applicant->is_new = pki_message_get(request, "new");
        if (hardware && pki_name_is_valid(hardware))
                (void)snprintf(applicant->hardware, sizeof(applicant->hardware), "%s", hardware);
        if (hostname && pki_name_is_valid(hostname))
                (void)snprintf(applicant->hostname, sizeof(applicant->hostname), "%s", hostname);
        return 0;
}

/* Collects the addresses for a joining machine's certificate. Host names are left out, and so are the
 * store's addresses, at which the machine could pose as the store. They are skipped and not refused,
 * because the bridge for containers has the same address on every machine. */
static int read_addresses(Applicant *applicant, const PkiMessage *request, const Issuer *issuer) {
        _cleanup_(strlist_done) StrList claimed = { 0 };
        int r = pki_message_get_all(request, "address", &claimed);

        for (size_t i = 0; r == 0 && i < claimed.n_items && i < MACHINE_ADDRESSES_MAX; i++) {
                const AddressList parsed = address_list_parse(claimed.items[i], 1);
                char text[ADDRESS_BYTES];

                if (parsed.n_items > 0 && address_format(&parsed.items[0].any, text) &&
                    address_is_reachable(text) && !strlist_has(issuer->hosts, text))
                        r = strlist_add_once(&applicant->addresses, text);
        }
        return r;
}

int applicant_read(Applicant *ret_applicant, const PkiMessage *request, const char *peer,
                   const Issuer *issuer, Diag *diag) {
        const char *kind = pki_message_get(request, "kind");
        const char *token = pki_message_get(request, "token");
        Applicant *applicant = ret_applicant;
        PkiCertificate certificate;
        int r = 0;

        *applicant = (Applicant){ .has_token = token };
        while (applicant->kind < _PKI_KIND_MAX &&
               !streq_optional(kind, pki_kind_name(applicant->kind)))
                applicant->kind++;
        if (applicant->kind == _PKI_KIND_MAX)
                return diag_set(diag, -EKEYREJECTED,
                                "the request is neither for a machine nor for a person");
        if (pki_certificate_read(peer, &certificate) < 0)
                return diag_set(diag, -EKEYREJECTED, "the key is not a P-256 key");
        memcpy(applicant->fingerprint, certificate.fingerprint, sizeof(applicant->fingerprint));

        if (!token)
                r = read_renewal(applicant, &certificate, peer, issuer, diag);
        else if (pki_token_parse(token, &applicant->token, diag) < 0)
                r = -EKEYREJECTED;
        else if (applicant->kind == PKI_MACHINE)
                r = read_identity(applicant, request, diag);
        if (r < 0 || applicant->kind == PKI_PERSON)
                return r;

        if (streq(applicant->name, issuer->machine_id))
                return diag_set(
                        diag, -EKEYREJECTED,
                        "the authority's own machine has this machine ID. If both were made from one image, give this one an ID of its own: " MACHINE_NEW_ID_COMMAND);
        return read_addresses(applicant, request, issuer);
}
